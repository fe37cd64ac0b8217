// SPDX-License-Identifier: GPL-2.0-or-later
//! Lint rules for replicated PostgreSQL.

use crate::failure::one_line;
use crate::lint::facts::{Facts, at, name};
use crate::lint::{Found, Rule, Severity};
use crate::postgresql::Database;
use replication::Hosts;

pub(super) const RULES: &[Rule] = &[
    Rule {
        id: "SL200",
        name: "any-receiver-confirms",
        severity: Severity::Warning,
        consequence: "a WAL archiver or a backup can confirm a commit that no standby has, and a failover then loses it",
        remedy: "name the nodes in synchronous_standby_names, or use ocf:systole:postgresql",
        check: any_receiver,
    },
    Rule {
        id: "SL201",
        name: "postgresql-members",
        severity: Severity::Danger,
        consequence: "a new database does not start, and a running one cannot get these members",
        remedy: "set members to the names of three to seven nodes",
        check: wrong_members,
    },
];

fn any_receiver(facts: &Facts<'_>, found: &mut Vec<Found>) {
    for primitive in facts.primitives() {
        if let Some(names) =
            facts.agents.standby_names.get(name(primitive)).filter(|names| names.contains('*'))
        {
            let names = one_line(names);
            found.push(at(
                primitive,
                format!("on this node, synchronous_standby_names of {} is {names}", name(primitive)),
            ));
        }
    }
}

fn wrong_members(facts: &Facts<'_>, found: &mut Vec<Found>) {
    for database in Database::all(&facts.cluster) {
        let Some(primitive) = facts.by_id.get(database.primitive.as_str()) else { continue };
        let unknown = database.wanted.iter().find(|node| facts.cluster.node_named(node).is_none());
        let problem = match unknown {
            _ if database.wanted.is_empty() => format!("is not {}", Hosts::EXPECTED),
            Some(node) if !facts.cluster.nodes.is_empty() => format!("has {node}, which is not a node"),
            _ => continue,
        };
        found.push(at(primitive, format!("the parameter members of {} {problem}", database.primitive)));
    }
}
