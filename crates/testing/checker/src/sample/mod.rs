// SPDX-License-Identifier: GPL-2.0-or-later
//! Random configurations of the kinds that people run. Two healthy nodes can run all of each.
//!
//! Every primitive has the agent `ocf:lab:Service`, which the lab installs and the simulator models. It keeps a pid file, and with
//! the parameter `sets` a node attribute: its promotion score, or [`PING_ATTRIBUTE`].

mod constrained;
mod services;

use rng::Rng;

/// The attribute that is 1 where the gateway can be reached, and otherwise 0.
pub const PING_ATTRIBUTE: &str = "pingd";
/// The resource that migrates live.
pub const MACHINE: &str = "machine";
/// The prefix of the resources that need a backend outside the cluster.
pub const CLIENT: &str = "client";
/// The prefix of the resources that are IP addresses.
pub const ADDRESS: &str = "ip";
/// The folder of the pid files, which are named after their resources.
pub const PID_FOLDER: &str = "/run/service/";

/// The ticket that some resources need.
pub const TICKET: &str = "site";

/// The permanent attribute that divides the nodes into two halves.
const RACK_ATTRIBUTE: &str = "rack";
/// The capacity of each node.
const CPUS: u64 = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Single,
    /// One instance on each cluster node.
    Cloned,
    /// The same, and one is promoted.
    Promotable,
    /// The same, and two are promoted.
    TwoPromoted,
    /// Two instances, of which one is promoted.
    Pair,
}

impl Kind {
    /// Returns the numbers of active and of promoted instances in a healthy cluster.
    pub fn instances(self, nodes: usize) -> (usize, usize) {
        match self {
            Kind::Single => (1, 0),
            Kind::Cloned => (nodes, 0),
            Kind::Promotable => (nodes, 1),
            Kind::TwoPromoted => (nodes, 2),
            Kind::Pair => (2, 1),
        }
    }

    fn is_promotable(self) -> bool {
        self.instances(2).1 > 0
    }
}

/// The features of a cluster that the constraints of [`Sample::constrained`] may use.
#[derive(Clone, Copy, Debug, Default)]
pub struct Site {
    /// An administrator grants [`TICKET`].
    pub has_ticket: bool,
    /// No node is removed or renamed.
    pub has_fixed_nodes: bool,
}

/// The parts of a configuration, as XML text.
#[derive(Clone, Debug, Default)]
pub struct Sample {
    /// Cluster options.
    pub options: String,
    pub resources: String,
    pub constraints: String,
    /// The whole section; empty without a tag.
    pub tags: String,
    pub primitives: Vec<(String, Kind)>,
}

struct Draft<'a> {
    sample: Sample,
    rng: Rng,
    nodes: &'a [String],
    interval_s: u64,
    /// The number of constraints.
    count: usize,
    site: Site,
}

/// Adds a service, and returns the resource after which another may be ordered.
type Service<'a> = fn(&mut Draft<'a>) -> &'static str;

impl Sample {
    /// Generates two or three services. Monitors run every `interval_s` seconds, and a few at three times that interval.
    pub fn new(seed: u64, nodes: &[String], interval_s: u64) -> Sample {
        Sample::draw(seed, nodes, interval_s, Site::default(), services::all())
    }

    /// Like [`Sample::new`], with the shipped recipes and the rarer kinds of constraints.
    pub fn constrained(seed: u64, nodes: &[String], interval_s: u64, site: Site) -> Sample {
        Sample::draw(seed, nodes, interval_s, site, constrained::all(site))
    }

    fn draw<'a>(
        seed: u64,
        nodes: &'a [String],
        interval_s: u64,
        site: Site,
        mut services: Vec<Service<'a>>,
    ) -> Sample {
        let rng = Rng::new(seed ^ 0x05E4_71CE);
        let mut draft = Draft { sample: Sample::default(), rng, nodes, interval_s, count: 0, site };
        let mut previous = None;
        for _ in 0..2 + draft.rng.roll(2) {
            let service = services.remove(draft.rng.below(services.len()))(&mut draft);
            if let Some(first) = previous.replace(service).filter(|_| draft.rng.one_in(4)) {
                draft.order(first, "start", service);
            }
        }
        draft.sample
    }

    /// Returns the entry of a cluster node.
    pub fn node(id: usize, name: &str) -> String {
        let capacity = pairs("utilization", &format!("node-{id}"), &[("cpu", &CPUS.to_string())]);
        let rack =
            pairs("instance_attributes", &format!("node-{id}"), &[(RACK_ATTRIBUTE, &(id % 2).to_string())]);
        format!("<node id='{id}' uname='{name}'>{rack}{capacity}</node>")
    }
}

impl Draft<'_> {
    fn single(&mut self, id: &str, meta: &[(&str, &str)], content: &str) {
        let primitive = self.primitive(id, Kind::Single, 1, meta, content);
        self.sample.resources += &primitive;
        if self.rng.one_in(2) {
            let node = self.rng.one_of(self.nodes);
            self.constraint("rsc_location", &format!("rsc='{id}' node='{node}' score='200'"), "");
        }
    }

    fn clone(&mut self, id: &str, kind: Kind, sets: Option<&str>) {
        let [notify, interleave] = [!self.rng.one_in(3), !self.rng.one_in(3)].map(|it| it.to_string());
        self.clone_with(id, kind, sets, &[("notify", &notify), ("interleave", &interleave)]);
    }

    fn clone_with(&mut self, id: &str, kind: Kind, sets: Option<&str>, meta: &[(&str, &str)]) {
        let parameters =
            sets.map(|name| pairs("instance_attributes", id, &[("sets", name)])).unwrap_or_default();
        let primitive = self.primitive(&format!("{id}-r"), kind, 1, &[], &parameters);
        let promotable = kind.is_promotable().to_string();
        self.clone_of(id, &primitive, &[&[("promotable", &*promotable)], meta].concat());
    }

    /// Adds a clone that runs on cluster nodes only.
    fn clone_of(&mut self, id: &str, child: &str, meta: &[(&str, &str)]) {
        self.sample.resources +=
            &format!("<clone id='{id}'>{}{child}</clone>", pairs("meta_attributes", id, meta));
        let rule = format!(
            "<rule id='{id}-rule' score='-INFINITY'>\
             <expression id='{id}-kind' attribute='#kind' operation='ne' value='cluster'/></rule>"
        );
        self.constraint("rsc_location", &format!("rsc='{id}'"), &rule);
    }

    fn primitive(
        &mut self,
        id: &str,
        kind: Kind,
        intervals: u64,
        meta: &[(&str, &str)],
        content: &str,
    ) -> String {
        self.sample.primitives.push((id.to_owned(), kind));
        let interval_s = self.interval_s * intervals;
        let monitors = match kind {
            _ if kind.is_promotable() => format!(
                "<op id='{id}-m' name='monitor' interval='{}s' role='Promoted'/>\
                 <op id='{id}-u' name='monitor' interval='{interval_s}s' role='Unpromoted'/>",
                interval_s + 1
            ),
            _ => format!("<op id='{id}-m' name='monitor' interval='{interval_s}s'/>"),
        };
        let pid_file = format!("{PID_FOLDER}{id}");
        let meta = pairs("meta_attributes", id, &[meta, &[("monitor-pid-file", &pid_file)]].concat());
        format!(
            "<primitive id='{id}' class='ocf' provider='lab' type='Service'>{meta}{content}\
             <operations>{monitors}</operations></primitive>"
        )
    }

    fn order(&mut self, first: &str, action: &str, then: &str) {
        let attributes = format!("first='{first}' first-action='{action}' then='{then}' then-action='start'");
        self.constraint("rsc_order", &attributes, "");
    }

    fn colocate(&mut self, dependent: &str, primary: &str, score: &str) {
        self.constraint(
            "rsc_colocation",
            &format!("rsc='{dependent}' with-rsc='{primary}' score='{score}'"),
            "",
        );
    }

    fn set(&mut self, members: &[&str], is_sequential: bool) -> String {
        self.set_with(members, &format!("sequential='{is_sequential}'"))
    }

    fn set_with(&mut self, members: &[&str], attributes: &str) -> String {
        self.count += 1;
        let members: String = members.iter().map(|id| format!("<resource_ref id='{id}'/>")).collect();
        format!("<resource_set id='set-{}' {attributes}>{members}</resource_set>", self.count)
    }

    fn constraint(&mut self, kind: &str, attributes: &str, content: &str) {
        self.count += 1;
        self.sample.constraints +=
            &format!("<{kind} id='{kind}-{}' {attributes}>{content}</{kind}>", self.count);
    }
}

/// Returns a set of name-value pairs of this kind, for the element `owner`.
pub fn pairs(kind: &str, owner: &str, pairs: &[(&str, &str)]) -> String {
    let pair =
        |(name, value): &(&str, &str)| format!("<nvpair id='{owner}-{name}' name='{name}' value='{value}'/>");
    format!("<{kind} id='{owner}-{kind}'>{}</{kind}>", pairs.iter().map(pair).collect::<String>())
}
