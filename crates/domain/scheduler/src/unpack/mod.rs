// SPDX-License-Identifier: GPL-2.0-or-later
//! Unpacks a CIB into a [`Cluster`], with one reader per section.
//!
//! The history alone implies some bans and actions, such as stopping a failed resource or fencing a lost node. The
//! readers therefore also build the initial [`Plan`]. They keep states in its `Status`, which `Cluster::seal`
//! publishes at the end.

mod constraints;
mod nodes;
mod options;
mod resources;
pub(crate) mod status;
pub(crate) mod validate;

use crate::cluster::Defaults;
use crate::parse::is_true;
use crate::plan::Plan;
use crate::plan::placement::ledger::Ledger;
use crate::{Cluster, ClusterOptions, ConfigIssue, QuorumPolicy};
use constraints::ConstraintReader;
use model::{Flaw, WallTime, flaw};
use nodes::NodeReader;
use options::OptionReader;
use resources::ResourceReader;
use status::StatusReader;
use std::collections::BTreeSet;
use validate::Validator;
use xml::Element;

pub fn unpack(cib: &Element, now: WallTime, with_reasons: bool) -> (Cluster, Vec<ConfigIssue>) {
    // Reserved node names that turned out to have no node. Rarely non-empty; unpacking is then repeated without them.
    let mut excluded = BTreeSet::new();
    loop {
        let (cluster, issues) = unpack_without(cib, now, &excluded, with_reasons);
        let known = excluded.len();
        let reserved = cluster.nodes.iter().filter(|node| node.reserved);
        excluded.extend(reserved.map(|node| node.name.to_string()));
        if excluded.len() == known {
            return (cluster, issues);
        }
    }
}

fn unpack_without(
    cib: &Element,
    now: WallTime,
    excluded: &BTreeSet<String>,
    with_reasons: bool,
) -> (Cluster, Vec<ConfigIssue>) {
    let mut cluster = empty(cib.clone(), now);
    let Plan { mut status, mut placement, mut actions, mut cache, mut report } = Plan::default();
    if with_reasons {
        placement.ledger = Ledger::enabled();
    }

    OptionReader::new(&mut cluster, &mut report).unpack_options();
    if !cluster.quorate && cluster.options.quorum_policy != QuorumPolicy::Ignore {
        let issue = "Fencing and resource management disabled due to lack of quorum";
        report.add_issue(ConfigIssue::state_warning(issue).logged_by("cluster_status"));
    }
    let implicit = NodeReader::new(&mut cluster, &mut status, &mut report).unpack_nodes(excluded);

    let mut reader =
        ResourceReader::new(&mut cluster, &mut status, &mut placement, &mut actions, &mut cache, &mut report);
    reader.unpack_resources(implicit);
    reader.unpack_tags();

    let mut reader =
        StatusReader::new(&mut cluster, &mut status, &mut placement, &mut actions, &mut cache, &mut report);
    reader.unpack_status();
    reader.set_possible_nodes();
    reader.count_resources();
    reader.apply_node_health();

    let mut validator = Validator::new(&cluster, &mut report);
    validator.check_deprecated_syntax();
    validator.check_fencing_levels();
    validator.check_tags();
    validator.check_nodes();

    let before_constraints = report.issues.len();
    Validator::new(&cluster, &mut report).check_constraint_roles();
    ConstraintReader::new(&mut cluster, &status, &mut placement, &mut actions, &mut cache, &mut report)
        .unpack_constraints();
    let mut issues = std::mem::take(&mut report.issues);
    issues.iter_mut().skip(before_constraints).for_each(|issue| issue.planning = true);

    (cluster.seal(Plan { status, placement, actions, cache, report }), issues)
}

fn empty(cib: Element, now: WallTime) -> Cluster {
    let configuration = cib.child("configuration");
    let defaults = |name: &str| configuration.and_then(|c| c.child(name)).cloned();
    let defaults = Defaults { resources: defaults("rsc_defaults"), operations: defaults("op_defaults") };
    let quorate = is_true(cib.attr("have-quorum")) || flaw::has(Flaw::AlwaysQuorate);
    Cluster {
        cib,
        now,
        options: ClusterOptions::default(),
        quorate,
        dc: None,
        nodes: Vec::new(),
        resources: Vec::new(),
        top: Vec::new(),
        locations: Vec::new(),
        tickets: Default::default(),
        missing_tickets: Vec::new(),
        failed: Vec::new(),
        blocked_count: 0,
        disabled_count: 0,
        recheck_by: None,
        ticket_constraints: Vec::new(),
        tags: Default::default(),
        defaults,
        by_id: Default::default(),
        configured: Default::default(),
        by_history: Default::default(),
        failed_by_name: Default::default(),
        expired_recurring: Default::default(),
        unprobed_nodes: Vec::new(),
        have_fencing: false,
        unfencing: false,
        initial: Plan::default(),
    }
}
