// SPDX-License-Identifier: GPL-2.0-or-later
//! Random configurations of the kinds that people run. Two healthy nodes can run all of each.
//!
//! Every primitive has the agent `ocf:lab:Service`, which the lab installs and the simulator models. It keeps a pid file, and with
//! the parameter `sets` a node attribute: its promotion score, or [`PING_ATTRIBUTE`].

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

/// The capacity of each node.
const CPUS: u64 = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Single,
    /// One instance on each cluster node.
    Cloned,
    /// The same, and one is promoted.
    Promotable,
}

/// The parts of a configuration, as XML text.
#[derive(Clone, Debug, Default)]
pub struct Sample {
    /// Cluster options.
    pub options: String,
    pub resources: String,
    pub constraints: String,
    pub primitives: Vec<(String, Kind)>,
}

struct Draft<'a> {
    sample: Sample,
    rng: Rng,
    nodes: &'a [String],
    interval_s: u64,
    /// The number of constraints.
    count: usize,
}

impl Sample {
    /// Generates two or three services. Monitors run every `interval_s` seconds, and a few at three times that interval.
    pub fn new(seed: u64, nodes: &[String], interval_s: u64) -> Sample {
        let rng = Rng::new(seed ^ 0x05E4_71CE);
        let mut draft = Draft { sample: Sample::default(), rng, nodes, interval_s, count: 0 };
        // Each returns the resource after which another service may be ordered.
        let mut services = vec![
            Draft::database,
            Draft::proxy,
            Draft::machine,
            Draft::site,
            Draft::tiers,
            Draft::pinged,
            Draft::jobs,
        ];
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
        format!("<node id='{id}' uname='{name}'>{capacity}</node>")
    }
}

impl Draft<'_> {
    /// A replicated database with an address and clients.
    fn database(&mut self) -> &'static str {
        self.clone("pg", Kind::Promotable, Some("master-pg-r"));
        self.single("ip-pg", &[], "");
        self.constraint(
            "rsc_colocation",
            "rsc='ip-pg' with-rsc='pg' with-rsc-role='Promoted' score='INFINITY'",
            "",
        );
        self.order("pg", "promote", "ip-pg");
        for client in ["client-a", "client-b"] {
            self.single(client, &[], "");
            let action = *self.rng.one_of(&["start", "start", "promote"]);
            self.order("pg", action, client);
        }
        if self.rng.one_in(3) {
            self.single("backup", &[], "");
            let attributes = "rsc='backup' with-rsc='pg' with-rsc-role='Promoted' score='-INFINITY'";
            self.constraint("rsc_colocation", attributes, "");
        }
        "pg"
    }

    /// A cloned proxy, an address that needs it on its node, and perhaps a clone on top.
    fn proxy(&mut self) -> &'static str {
        self.clone("lb", Kind::Cloned, None);
        self.single("ip-lb", &[], "");
        self.colocate("ip-lb", "lb", "INFINITY");
        self.single("client-c", &[], "");
        self.order("lb", "start", "client-c");
        if self.rng.one_in(2) {
            self.clone("cache", Kind::Cloned, None);
            self.order("lb", "start", "cache");
            self.colocate("cache", "lb", "INFINITY");
        }
        "lb"
    }

    fn machine(&mut self) -> &'static str {
        self.single(MACHINE, &[("allow-migrate", "true")], "");
        if self.rng.one_in(2) {
            self.single("client-d", &[], "");
            self.order(MACHINE, "start", "client-d");
        }
        MACHINE
    }

    /// A group with a failure budget and rare monitors.
    fn site(&mut self) -> &'static str {
        let threshold = (1 + self.rng.roll(3)).to_string();
        let meta = pairs("meta_attributes", "site", &[("migration-threshold", &threshold)]);
        let members = ["ip-site", "client-e"].map(|id| self.primitive(id, Kind::Single, 3, &[], "")).concat();
        self.sample.resources += &format!("<group id='site'>{meta}{members}</group>");
        "site"
    }

    /// Resources in ordered and colocated sets.
    fn tiers(&mut self) -> &'static str {
        let tiers = ["tier1", "tier2", "tier3"];
        tiers.into_iter().for_each(|id| self.single(id, &[], ""));
        let (front, back) = tiers.split_at(1 + self.rng.below(2));
        let is_sequential = self.rng.one_in(2);
        let sets = self.set(front, is_sequential) + &self.set(back, is_sequential);
        self.constraint("rsc_order", "", &sets);
        match self.rng.roll(3) {
            0 => {
                let set = self.set(&tiers, true);
                self.constraint("rsc_colocation", "score='INFINITY'", &set);
            }
            1 => self.colocate("tier3", "tier1", "-INFINITY"),
            _ => {}
        }
        "tier1"
    }

    /// A service that needs the gateway.
    fn pinged(&mut self) -> &'static str {
        self.clone("gateway", Kind::Cloned, Some(PING_ATTRIBUTE));
        self.single("web", &[], "");
        let rule = format!(
            "<rule id='web-rule' score='-INFINITY' boolean-op='or'>\
             <expression id='web-unknown' attribute='{PING_ATTRIBUTE}' operation='not_defined'/>\
             <expression id='web-cut' attribute='{PING_ATTRIBUTE}' operation='lt' value='1'/></rule>"
        );
        self.constraint("rsc_location", "rsc='web'", &rule);
        "web"
    }

    /// Resources that compete for capacity, or start one at a time.
    fn jobs(&mut self) -> &'static str {
        let jobs = ["job1", "job2", "job3"];
        for (id, cpus) in jobs.into_iter().zip(["2", "2", "1"]) {
            self.single(id, &[], &pairs("utilization", id, &[("cpu", cpus)]));
        }
        let strategy = *self.rng.one_of(&["default", "utilization", "balanced"]);
        self.sample.options +=
            &format!("<nvpair id='strategy' name='placement-strategy' value='{strategy}'/>");
        if strategy == "default" || self.rng.one_in(2) {
            let set = self.set(&jobs, true);
            self.constraint("rsc_order", "kind='Serialize'", &set);
        }
        "job1"
    }

    fn single(&mut self, id: &str, meta: &[(&str, &str)], content: &str) {
        let primitive = self.primitive(id, Kind::Single, 1, meta, content);
        self.sample.resources += &primitive;
        if self.rng.one_in(2) {
            let node = self.rng.one_of(self.nodes);
            self.constraint("rsc_location", &format!("rsc='{id}' node='{node}' score='200'"), "");
        }
    }

    fn clone(&mut self, id: &str, kind: Kind, sets: Option<&str>) {
        let flags =
            [kind == Kind::Promotable, !self.rng.one_in(3), !self.rng.one_in(3)].map(|it| it.to_string());
        let meta = [("promotable", &*flags[0]), ("notify", &flags[1]), ("interleave", &flags[2])];
        let parameters =
            sets.map(|name| pairs("instance_attributes", id, &[("sets", name)])).unwrap_or_default();
        let primitive = self.primitive(&format!("{id}-r"), kind, 1, &[], &parameters);
        self.sample.resources +=
            &format!("<clone id='{id}'>{}{primitive}</clone>", pairs("meta_attributes", id, &meta));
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
            Kind::Promotable => format!(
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
        self.count += 1;
        let members: String = members.iter().map(|id| format!("<resource_ref id='{id}'/>")).collect();
        format!("<resource_set id='set-{}' sequential='{is_sequential}'>{members}</resource_set>", self.count)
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
