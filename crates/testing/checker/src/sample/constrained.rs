// SPDX-License-Identifier: GPL-2.0-or-later
//! Services with the constraints of the shipped recipes, and with the rarer kinds of constraints.

use super::{Draft, Kind, RACK_ATTRIBUTE, Service, Site, TICKET};

pub(super) fn all<'a>(site: Site) -> Vec<Service<'a>> {
    let mut all: Vec<Service<'a>> = vec![
        Draft::postgresql,
        Draft::galera,
        Draft::nfs,
        Draft::gfs2,
        Draft::spool,
        Draft::alternatives,
        Draft::ring,
        Draft::tagged,
    ];
    if site.has_fixed_nodes {
        all.push(Draft::racks);
    }
    all
}

impl Draft<'_> {
    /// `postgresql.crm`: the address starts after the promotion, and stops after the demotion.
    fn postgresql(&mut self) -> &'static str {
        let selection = ("notifications", "pre-promote,post-promote,pre-demote,pre-stop");
        let meta = [("notify", "true"), selection];
        let count = 1 + self.rng.below(2);
        self.clone_with("paf", Kind::Promotable, Some("master-paf-r"), &meta[..count]);
        self.single("ip-paf", &[], "");
        self.with_promoted("ip-paf", "paf");
        self.sequence(("paf", "promote"), ("ip-paf", "start"), "symmetrical='false'");
        self.sequence(("paf", "demote"), ("ip-paf", "stop"), "symmetrical='false'");
        self.ban_somewhere("rsc='paf' role='Promoted'");
        self.need_ticket("rsc='paf' rsc-role='Promoted' loss-policy='demote'");
        "paf"
    }

    /// `galera.crm`: several instances are promoted.
    fn galera(&mut self) -> &'static str {
        self.clone_with("peers", Kind::TwoPromoted, Some("master-peers-r"), &[("promoted-max", "2")]);
        self.single("ip-peers", &[], "");
        self.with_promoted("ip-peers", "peers");
        "peers"
    }

    /// `nfs.crm`: a group on the promoted half of a mirror.
    fn nfs(&mut self) -> &'static str {
        self.clone_with("pair", Kind::Pair, Some("master-pair-r"), &[("notify", "true"), ("clone-max", "2")]);
        let group = self.group("share", &["volume", "client-nfs", "ip-nfs"], Kind::Single);
        self.sample.resources += &group;
        self.with_promoted("share", "pair");
        self.order("pair", "promote", "share");
        self.need_ticket("rsc='share' loss-policy='stop'");
        "share"
    }

    /// `gfs2.crm`: a cloned group.
    fn gfs2(&mut self) -> &'static str {
        let group = self.group("storage", &["dlm", "files"], Kind::Cloned);
        self.clone_of("storages", &group, &[("interleave", "true")]);
        "storages"
    }

    /// Orderings after a stop.
    fn spool(&mut self) -> &'static str {
        ["client-w", "spool", "reader"].into_iter().for_each(|id| self.single(id, &[], ""));
        for then in [("spool", "stop"), ("reader", "start")] {
            let attributes = *self.rng.one_of(&["", "symmetrical='false'", "kind='Optional'"]);
            self.sequence(("client-w", "stop"), then, attributes);
        }
        self.ban_somewhere("rsc='spool'");
        "spool"
    }

    /// A client that needs either of two links.
    fn alternatives(&mut self) -> &'static str {
        ["link1", "link2", "client-f"].into_iter().for_each(|id| self.single(id, &[], ""));
        let sets = self.set_with(&["link1", "link2"], "sequential='false' require-all='false'");
        let sets = sets + &self.set(&["client-f"], true);
        self.constraint("rsc_order", "", &sets);
        self.need_ticket("rsc='link2' loss-policy='stop'");
        "link1"
    }

    /// A client that needs two instances of a clone.
    fn ring(&mut self) -> &'static str {
        self.clone_with("ring", Kind::Cloned, None, &[("clone-min", "2")]);
        self.single("client-g", &[], "");
        self.order("ring", "start", "client-g");
        "ring"
    }

    /// The resources of a tag follow those of a template.
    fn tagged(&mut self) -> &'static str {
        const AGENT: &str = "class='ocf' provider='lab' type='Service'";
        self.sample.resources += &format!("<template id='base' {AGENT}/>");
        for id in ["base1", "base2"] {
            let primitive = self.primitive(id, Kind::Single, 1, &[], "");
            self.sample.resources += &primitive.replace(AGENT, "template='base'");
        }
        ["app1", "app2"].into_iter().for_each(|id| self.single(id, &[], ""));
        self.sample.tags =
            "<tags><tag id='apps'><obj_ref id='app1'/><obj_ref id='app2'/></tag></tags>".to_owned();
        self.order("base", "start", "apps");
        if self.rng.one_in(2) {
            self.colocate("apps", "base1", "INFINITY");
        }
        self.ban_somewhere("rsc='apps'");
        self.need_ticket("rsc='apps' loss-policy='stop'");
        "base1"
    }

    /// A service with a client in its rack, and a copy in the other.
    fn racks(&mut self) -> &'static str {
        let all = ["store", "client-h", "copy"];
        all.into_iter().for_each(|id| self.single(id, &[], ""));
        for (id, score) in [("client-h", "INFINITY"), ("copy", "-INFINITY")] {
            let attributes =
                format!("rsc='{id}' with-rsc='store' score='{score}' node-attribute='{RACK_ATTRIBUTE}'");
            self.constraint("rsc_colocation", &attributes, "");
        }
        let rule = format!(
            "<rule id='rack-rule' score='-INFINITY'>\
             <expression id='rack-unknown' attribute='{RACK_ATTRIBUTE}' operation='not_defined'/></rule>"
        );
        let content = self.set_with(&all, "") + &rule;
        self.constraint("rsc_location", "", &content);
        "store"
    }

    fn group(&mut self, id: &str, members: &[&str], kind: Kind) -> String {
        let members: String = members.iter().map(|id| self.primitive(id, kind, 1, &[], "")).collect();
        format!("<group id='{id}'>{members}</group>")
    }

    fn with_promoted(&mut self, dependent: &str, primary: &str) {
        let attributes =
            format!("rsc='{dependent}' with-rsc='{primary}' with-rsc-role='Promoted' score='INFINITY'");
        self.constraint("rsc_colocation", &attributes, "");
    }

    /// Orders two actions, each given with its resource.
    fn sequence(&mut self, first: (&str, &str), then: (&str, &str), attributes: &str) {
        let ((first, first_action), (then, then_action)) = (first, then);
        let sides = format!(
            "first='{first}' first-action='{first_action}' then='{then}' then-action='{then_action}'"
        );
        self.constraint("rsc_order", &format!("{sides} {attributes}"), "");
    }

    /// Perhaps bans the subject from one node.
    fn ban_somewhere(&mut self, subject: &str) {
        if self.site.has_fixed_nodes && self.rng.one_in(2) {
            let node = self.rng.one_of(self.nodes);
            self.constraint("rsc_location", &format!("{subject} node='{node}' score='-INFINITY'"), "");
        }
    }

    /// Perhaps makes the subject depend on the ticket.
    fn need_ticket(&mut self, subject: &str) {
        if self.site.has_ticket && self.rng.one_in(2) {
            self.constraint("rsc_ticket", &format!("{subject} ticket='{TICKET}'"), "");
        }
    }
}
