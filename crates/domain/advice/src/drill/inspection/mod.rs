// SPDX-License-Identifier: GPL-2.0-or-later
//! What each node has found of the resources that it may have to start.
//!
//! The nodes are asked twice. First each lists the [`Need`]s of those resources, by their definitions and by the processes of
//! the ones that it runs. Then each reports a [`Fact`] for all things that any node has listed, and `comparison` judges them.

mod candidate;
mod comparison;
mod needs;
mod outline;
mod parting;

pub use candidate::{Candidate, Follows, candidates, provided_paths};
pub(super) use comparison::{Judgement, Step};
pub use needs::{Fact, Kind, Need, Source, Thing};
pub use outline::Outline;

use super::{Finding, Readiness, Ring};
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// One node's report.
#[derive(Clone, Debug, Default)]
pub struct Inspection {
    /// By the primitive's ID, without an instance number.
    pub resources: BTreeMap<String, Checked>,
    pub facts: BTreeMap<Thing, Fact>,
    /// The mount points and links that resources would add to the node.
    pub later: BTreeSet<String>,
    /// The numbers of Corosync's links that are down; `None` if it did not say.
    pub dead_links: Option<BTreeSet<u8>>,
    pub ring: Option<Ring>,
    /// The user may only read, so the resources and facts are those of an earlier drill, if any.
    pub is_for_reader: bool,
    /// When the resources were checked, in seconds since the epoch.
    pub at_s: Option<i64>,
    /// The version of the configuration at that time.
    pub version: Option<String>,
    /// When the node has started, in seconds since the epoch.
    pub booted_s: Option<i64>,
    /// The digest that tells this machine from another of the same name.
    pub machine: Option<u64>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Checked {
    pub is_active: bool,
    /// The text is a clause that names neither the resource nor the node.
    pub obstacle: Option<Finding>,
    pub validation: Validation,
    pub needs: BTreeSet<Need>,
    pub follows: Follows,
    /// The resource runs here, and may be a daemon, but none was found.
    pub lacks_processes: bool,
    /// A configuration file that the validation refuses, and that has changed since the resource's processes began.
    pub unloaded: Option<String>,
}

/// The result of an agent's `validate-all` or a unit's `ExecStartPre`, in isolation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Validation {
    #[default]
    NotNeeded,
    Passed,
    Refused(String),
    /// With the reason.
    NotRun(String),
}

/// Each node's report, or the reason why there is none.
#[derive(Clone, Debug, Default)]
pub struct Inspections(pub BTreeMap<String, Result<Inspection, String>>);

impl Inspections {
    pub fn reports(&self) -> impl Iterator<Item = (&str, &Inspection)> {
        self.0.iter().filter_map(|(node, report)| Some((node.as_str(), report.as_ref().ok()?)))
    }

    /// Returns the things that any node has listed.
    pub fn things(&self) -> BTreeSet<&Thing> {
        let resources = self.reports().flat_map(|(_, report)| report.resources.values());
        resources.flat_map(|it| &it.needs).map(|need| &need.thing).collect()
    }

    /// Returns the links that are down anywhere, and whether all nodes have said.
    pub(super) fn dead_links(&self) -> (BTreeSet<u8>, bool) {
        let reports = || self.0.values().map(|it| it.as_ref().ok()?.dead_links.as_ref());
        (reports().flatten().flatten().copied().collect(), reports().all(|it| it.is_some()))
    }
}

impl Checked {
    fn to_xml(&self, id: &str) -> Element {
        let mut resource = Element::new("resource").with_attr("id", id).with_attr("active", self.is_active);
        let flags = [
            ("lacks-processes", self.lacks_processes),
            ("follows-address", self.follows.address),
            ("follows-path", self.follows.path),
            ("follows-other", self.follows.other),
        ];
        flags.into_iter().for_each(|(name, is_set)| resource.set_attr_opt(name, is_set.then_some(true)));
        resource.set_attr_opt("unloaded", self.unloaded.as_ref());
        if let Some(obstacle) = &self.obstacle {
            resource.set_attr("result", obstacle.readiness.as_str());
            resource.set_attr("obstacle", &obstacle.text);
            resource.set_attr_opt("remedy", obstacle.remedy.as_ref());
        }
        match &self.validation {
            Validation::NotNeeded => {}
            Validation::Passed => resource.set_attr("validated", true),
            Validation::Refused(why) => resource.set_attr("refused", why),
            Validation::NotRun(why) => resource.set_attr("not-validated", why),
        }
        resource.with_children(self.needs.iter().map(Need::to_xml))
    }

    fn from_xml(resource: &Element) -> Checked {
        let text = |name| resource.attr(name).map(str::to_owned);
        let flag = |name| resource.attr(name) == Some("true");
        let readiness = Readiness::named(resource.attr("result").unwrap_or_default());
        let obstacle = |clause| Finding { readiness, remedy: text("remedy"), ..Finding::unknown(clause) };
        let validation = (flag("validated").then_some(Validation::Passed))
            .or(text("refused").map(Validation::Refused))
            .or(text("not-validated").map(Validation::NotRun));
        Checked {
            is_active: flag("active"),
            // A node with 0.3.0 always sends one, and marks a placeholder as `untested`.
            obstacle: text("obstacle").filter(|_| !flag("untested")).map(obstacle),
            validation: validation.unwrap_or_default(),
            needs: resource.elements_named("need").filter_map(Need::from_xml).collect(),
            follows: Follows {
                address: flag("follows-address"),
                path: flag("follows-path"),
                other: flag("follows-other"),
            },
            lacks_processes: flag("lacks-processes"),
            unloaded: text("unloaded"),
        }
    }
}

impl Inspection {
    pub fn to_xml(&self) -> Element {
        let mut xml = Element::new("inspection");
        let links =
            self.dead_links.as_ref().map(|all| Vec::from_iter(all.iter().map(u8::to_string)).join(" "));
        xml.set_attr_opt("dead-links", links);
        xml.set_attr_opt("reader", self.is_for_reader.then_some(true));
        xml.set_attr_opt("at", self.at_s);
        xml.set_attr_opt("booted", self.booted_s);
        xml.set_attr_opt("machine", self.machine);
        xml.set_attr_opt("version", self.version.as_ref());
        xml.with_children(self.ring.iter().map(Ring::to_xml))
            .with_children(self.later.iter().map(|path| Element::new("later").with_attr("path", path)))
            .with_children(self.resources.iter().map(|(id, checked)| checked.to_xml(id)))
            .with_children(self.facts.iter().map(|(thing, fact)| fact.to_xml(thing)))
    }

    pub fn from_xml(xml: &Element) -> Inspection {
        let resource = |it: &Element| Some((it.id()?.to_owned(), Checked::from_xml(it)));
        Inspection {
            resources: xml.elements_named("resource").filter_map(resource).collect(),
            facts: xml.elements_named("fact").filter_map(Fact::from_xml).collect(),
            later: xml.elements_named("later").filter_map(|it| it.attr("path")).map(str::to_owned).collect(),
            dead_links: xml
                .attr("dead-links")
                .map(|all| all.split(' ').filter_map(|it| it.parse().ok()).collect()),
            ring: xml.child("ring").and_then(Ring::from_xml),
            is_for_reader: xml.attr("reader").is_some(),
            at_s: xml.attr("at").and_then(|it| it.parse().ok()),
            booted_s: xml.attr("booted").and_then(|it| it.parse().ok()),
            machine: xml.attr("machine").and_then(|it| it.parse().ok()),
            version: xml.attr("version").map(str::to_owned),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_placeholder_of_0_3_0_is_no_obstacle() {
        let old =
            "<resource id='web' untested='true' result='unknown' obstacle='its node runs a later release'/>";
        assert_eq!(Checked::from_xml(&xml::parse(old).unwrap()), Checked::default());
        assert_eq!(Checked::default().to_xml("web").attr("obstacle"), None);
    }
}
