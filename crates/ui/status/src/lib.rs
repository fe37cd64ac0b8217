// SPDX-License-Identifier: GPL-2.0-or-later
//! The cluster status, as shown by `crm_mon`, `crm_simulate`, `crm_resource` and the web interface.
//!
//! A [`View`] selects parts of an unpacked cluster. Each section has a module that renders it twice: into an
//! [`Outline`] for text and HTML, and into report entries for XML and JSON.
//!
//! ```
//! use status::{Sections, Show};
//!
//! let text = "<cib validate-with='pacemaker-4.0' admin_epoch='0' epoch='1' num_updates='0'><configuration>
//!     <crm_config/><nodes><node id='1' uname='n1'/></nodes><resources/><constraints/>
//!     </configuration><status/></cib>";
//! let (cluster, _issues) = scheduler::unpack(&xml::parse(text).unwrap(), model::WallTime::from_secs(0));
//! let sections = Sections { nodes: true, ..Sections::default() };
//! let printed = status::rendered(true, false, |lists| {
//!     status::print_status(lists, &cluster, sections, Show::default());
//! });
//! assert!(printed.contains("Node List:") && printed.contains("n1"));
//! ```

mod attributes;
mod bans;
mod brief;
mod bundle;
mod clone;
pub mod dry_run;
mod failures;
pub mod fencing;
mod filter;
pub mod find;
mod group;
mod history;
pub mod live;
mod nodes;
mod primitive;
mod resources;
mod sections;
mod summary;
mod tickets;

pub use fencing::FencingHistory;
pub use filter::NameFilter;
pub use resources::Counts;
pub use sections::{Sections, Show};
pub use summary::friendly_state;
pub use summary::{Daemons, maintenance_notice};

use model::options::cluster as option;
use output::{Entry, Lists, Outline};
use scheduler::{Cluster, ResourceId};

/// The human-readable format. The wording differs in a few places.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Medium {
    #[default]
    Text,
    /// A page of HTML.
    Page,
}

/// A cluster with the sections, filters and display options to render.
#[derive(Clone, Copy, Debug)]
pub struct View<'a> {
    pub cluster: &'a Cluster,
    pub sections: Sections,
    pub show: Show,
    /// Ignored for report entries.
    pub medium: Medium,
    pub nodes: &'a NameFilter,
    pub resources: &'a NameFilter,
    /// Only bans whose ID has this prefix are shown.
    pub ban_prefix: &'a str,
    /// Daemon state that is not in the CIB.
    pub daemons: &'a Daemons,
    /// The fencing history, if it was requested.
    pub fencing: Option<&'a FencingHistory>,
    /// Adds to the report entry of each primitive.
    pub annotate: fn(&Cluster, ResourceId, Entry) -> Entry,
}

impl<'a> View<'a> {
    /// All nodes and resources of a cluster, as text.
    pub fn new(cluster: &'a Cluster, sections: Sections, show: Show) -> View<'a> {
        View {
            cluster,
            sections,
            show,
            medium: Medium::Text,
            nodes: &NameFilter::ALL,
            resources: &NameFilter::ALL,
            ban_prefix: "",
            daemons: &Daemons::UNKNOWN,
            fencing: None,
            annotate: |_, _, entry| entry,
        }
    }

    /// Removes the resource filter.
    fn of_all_resources(self) -> View<'a> {
        View { resources: &NameFilter::ALL, ..self }
    }

    /// Replaces the display options.
    fn shown(self, show: Show) -> View<'a> {
        View { show, ..self }
    }

    /// Renders the status into `out`. Returns whether anything was added.
    pub fn render(self, out: &mut Outline) -> bool {
        let mut shown_any = summary::render(out, self);
        if self.sections.nodes {
            shown_any |= nodes::render(out, self, shown_any);
        }
        if self.sections.resources {
            shown_any |= resources::render(out, self, shown_any);
        }
        if self.sections.attributes {
            shown_any |= attributes::render(out, self, shown_any);
        }
        if self.sections.fail_counts || self.sections.operations {
            shown_any |= history::render(out, self, shown_any);
        }
        if self.sections.failures {
            shown_any |= failures::render(out, self, shown_any);
        }
        let mut history_failure_shown = false;
        shown_any |= fencing::render_failed(out, self, shown_any, &mut history_failure_shown);
        // The fencing history precedes tickets and bans in HTML, and follows them in text.
        if self.medium == Medium::Page {
            shown_any |= fencing::render_others(out, self, shown_any, false);
        }
        if self.sections.tickets {
            shown_any |= tickets::render(out, self, shown_any);
        }
        if self.sections.bans {
            shown_any |= bans::render(out, self, shown_any);
        }
        if self.medium == Medium::Text {
            shown_any |= fencing::render_others(out, self, shown_any, history_failure_shown);
        }
        shown_any
    }

    /// Renders one resource and its children. Returns whether anything was added.
    pub fn render_resource(self, out: &mut Outline, id: ResourceId) -> bool {
        resources::render_one(out, self, id)
    }

    /// Returns one report entry per section.
    pub fn entries(self) -> Vec<Entry> {
        // Structured output is never brief.
        let view = self.shown(Show { brief: false, ..self.show });
        let sections = [
            summary::entry(view),
            view.sections.nodes.then(|| nodes::entry(view)),
            view.sections.resources.then(|| resources::entry(view)).flatten(),
            view.sections.attributes.then(|| attributes::entry(view)).flatten(),
            (view.sections.fail_counts || view.sections.operations).then(|| history::entry(view)).flatten(),
            view.sections.failures.then(|| failures::entry(view)).flatten(),
            fencing::entry(view),
            view.sections.tickets.then(|| tickets::entry(view)).flatten(),
            view.sections.bans.then(|| bans::entry(view)).flatten(),
        ];
        sections.into_iter().flatten().collect()
    }

    /// Returns the entry of one resource and its children, or `None` if it is filtered out.
    pub fn resource_entry(self, id: ResourceId) -> Option<Entry> {
        resources::entry_of(self, id)
    }
}

/// Prints the status. Returns whether anything was printed.
pub fn print_status(lists: &mut Lists<'_>, cluster: &Cluster, sections: Sections, show: Show) -> bool {
    let mut outline = Outline::default();
    let shown_any = View::new(cluster, sections, show).render(&mut outline);
    outline.print(lists);
    shown_any
}

/// Prints one resource and its children. Returns whether anything was printed.
pub fn print_resource(lists: &mut Lists<'_>, cluster: &Cluster, id: ResourceId, show: Show) -> bool {
    let mut outline = Outline::default();
    let shown_any = View::new(cluster, Sections::default(), show).render_resource(&mut outline, id);
    outline.print(lists);
    shown_any
}

/// Captures list output as a string, discarding errors.
pub fn rendered(fancy: bool, quiet: bool, print: impl FnOnce(&mut Lists<'_>)) -> String {
    let (mut out, mut err) = (Vec::new(), Vec::new());
    print(&mut Lists::new(&mut out, &mut err, fancy, quiet));
    String::from_utf8_lossy(&out).into_owned()
}

/// Returns a primitive's status line without its location.
pub fn state_of(cluster: &Cluster, id: ResourceId) -> String {
    let show = Show { resource_only: true, pending: true, ..Show::default() };
    let name = resources::printable_id(cluster.resource(id));
    primitive::describe(View::new(cluster, Sections::default(), show), id, name, None)
}

/// Returns whether the `migrate-on-red` or `only-green` health strategy bans resources from a node.
pub fn is_banned_by_health(cluster: &Cluster, node: scheduler::NodeId) -> bool {
    let health = nodes::health(cluster, cluster.node(node));
    match cluster.options.value(option::NODE_HEALTH_STRATEGY.name()) {
        Some("migrate-on-red") => health == nodes::Health::Red,
        Some("only-green") => health != nodes::Health::Green,
        _ => false,
    }
}
