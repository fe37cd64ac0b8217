// SPDX-License-Identifier: GPL-2.0-or-later
//! Reading a CIB into a [`Cluster`].
//!
//! Decides: the order in which it is read. Given: a CIB, the time. Leaves to others: planning.
//!
//! Some actions follow from the history alone (a failed resource is to be stopped, a lost node to be fenced, an expired
//! fail count to be cleared), so reading makes them.

pub(crate) mod constraints;
mod nodes;
mod options;
mod resources;
pub(crate) mod status;
pub(crate) mod validate;

use crate::cluster::Defaults;
use crate::notation::is_true;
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

/// Reads a CIB; see [`crate::unpack()`].
pub fn unpack(cib: &Element, now: WallTime, with_reasons: bool) -> (Cluster, Vec<ConfigIssue>) {
    // Names of connections in the history that turned out to have no node. There are none but in odd cases.
    let mut not = BTreeSet::new();
    loop {
        let (cluster, issues) = unpack_without(cib, now, &not, with_reasons);
        let known = not.len();
        let unborn = cluster.nodes.iter().filter(|node| node.unborn);
        not.extend(unborn.map(|node| node.name.to_string()));
        if not.len() == known {
            return (cluster, issues);
        }
    }
}

fn unpack_without(
    cib: &Element,
    now: WallTime,
    not: &BTreeSet<String>,
    with_reasons: bool,
) -> (Cluster, Vec<ConfigIssue>) {
    let mut cluster = empty(cib.clone(), now);
    let Plan { mut status, mut placement, mut actions, mut cache, mut report } = Plan::default();
    if with_reasons {
        placement.ledger = Ledger::kept();
    }

    OptionReader::new(&mut cluster, &mut report).unpack_options();
    if !cluster.quorate && cluster.options.quorum_policy != QuorumPolicy::Ignore {
        let issue = "Fencing and resource management disabled due to lack of quorum";
        report.note_issue(ConfigIssue::state_warning(issue).logged_by("cluster_status"));
    }
    let implicit = NodeReader::new(&mut cluster, &mut status, &mut report).unpack_nodes(not);

    let mut reader =
        ResourceReader::new(&mut cluster, &mut status, &mut placement, &mut actions, &mut cache, &mut report);
    reader.unpack_resources(implicit);
    reader.unpack_tags();

    let mut reader =
        StatusReader::new(&mut cluster, &mut status, &mut placement, &mut actions, &mut cache, &mut report);
    reader.unpack_status();
    reader.note_possible_nodes();
    reader.count_resources();
    reader.apply_node_health();

    let mut validator = Validator::new(&cluster, &mut report);
    validator.note_old_words();
    validator.doubt_fencing_levels();
    validator.doubt_tags();
    validator.doubt_nodes();

    let before_constraints = report.issues.len();
    Validator::new(&cluster, &mut report).note_old_words_of_constraints();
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
        failed: Vec::new(),
        blocked_count: 0,
        disabled_count: 0,
        recheck_by: None,
        ticket_terms: Vec::new(),
        tags: Default::default(),
        defaults,
        by_id: Default::default(),
        by_history: Default::default(),
        forgotten: Default::default(),
        have_fencing: false,
        unfencing: false,
        initial: Plan::default(),
    }
}
