// SPDX-License-Identifier: GPL-2.0-or-later
//! Services with the constraints that most clusters have. Scenarios of the simulator depend on what each seed draws here.

use super::{Draft, Kind, MACHINE, PING_ATTRIBUTE, Service, pairs};

pub(super) fn all<'a>() -> Vec<Service<'a>> {
    vec![Draft::database, Draft::proxy, Draft::machine, Draft::site, Draft::tiers, Draft::pinged, Draft::jobs]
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
}
