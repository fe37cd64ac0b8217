// SPDX-License-Identifier: GPL-2.0-or-later
//! Safety and liveness checks on the ground truth, the disks and the daemons' replies. They share no code with the
//! daemons, so that they cannot share their bugs.

mod agreement;
mod dc;
mod explained;
mod fencing;
mod kept;
mod serving;
mod twice;
mod unfencing;

pub(crate) use explained::Causes;

use crate::machines::{Allowed, Fact};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use xml::Element;

/// The class of a violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// A forbidden event occurred: data may be corrupted or lost.
    Safety,
    /// The cluster failed to make required progress.
    Liveness,
}

/// A failure of a check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// Safety or liveness.
    pub kind: Kind,
    /// The checker that found it.
    pub check: &'static str,
    /// A human-readable description.
    pub text: String,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = if self.kind == Kind::Safety { "safety" } else { "liveness" };
        write!(f, "{kind}, {}: {}", self.check, self.text)
    }
}

/// An acknowledged configuration change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The ID of the added element.
    pub id: String,
    /// Whether the change was made with quorum.
    pub had_quorum: bool,
    /// Nodes that had stored the change when it was acknowledged, still have that disk, and never counted for quorum
    /// with an unresponsive CIB manager.
    pub kept_by: BTreeSet<String>,
    /// The acknowledging node, if the change was not on its disk, and no peer had to stand in for a slow one.
    pub unwritten: Option<String>,
    /// Whether all members of a partition with quorum had stored it, however few they were.
    pub is_stored_by_quorum: bool,
    /// Whether the last disk that had it was replaced.
    pub is_destroyed: bool,
}

/// The replacement of a CIB that its node has then set aside.
#[derive(Clone, Debug)]
pub struct Defeat {
    pub node: String,
    pub loser: Element,
    pub winner: Element,
    /// Whether the loser descends from the scenario's CIB, and not from a blank one or another cluster's.
    pub is_own: bool,
}

/// The fate of the CIBs on the nodes' disks.
#[derive(Clone, Debug, Default)]
pub struct Disks {
    /// The files of configurations that are set aside, on any node.
    pub set_aside: Vec<Element>,
    pub defeats: Vec<Defeat>,
    /// Whether every quorum was a majority of the nodes, and none of them has lost its disk.
    pub do_quorums_intersect: bool,
    /// Whether no command but `change` has changed the configuration.
    pub are_all_changes_known: bool,
    pub has_pacemaker_nodes: bool,
}

/// A node's state as its daemons report it at the end of a run.
#[derive(Clone, Debug, Default)]
pub struct NodeReport {
    /// The node's name.
    pub node: String,
    /// The node's complete CIB.
    pub cib: Option<Element>,
    /// The state of its controller.
    pub state: Option<String>,
}

/// The input of the checks.
#[derive(Clone, Copy, Debug)]
pub struct Evidence<'a> {
    /// Ground-truth events.
    pub facts: &'a [Fact],
    /// Resources that may run on more nodes than one.
    pub allowed: &'a BTreeMap<String, Allowed>,
    /// Resources that must run: ID, limits, active nodes, promoted nodes.
    pub wanted: &'a [(String, Allowed, Vec<String>, Vec<String>)],
    /// Reports of the connected nodes.
    pub node_reports: &'a [NodeReport],
    /// Acknowledged changes.
    pub changes: &'a [Change],
    pub disks: &'a Disks,
    /// The cluster size.
    pub nodes: usize,
}

/// A property that must hold.
pub trait Check {
    /// The name shown in reports.
    fn name(&self) -> &'static str;
    /// The class of this check's violations.
    fn kind(&self) -> Kind;
    /// Returns a message for each violation.
    fn judge(&self, evidence: &Evidence<'_>) -> Vec<String>;
}

/// Checks that must hold at all times.
const ALWAYS: [&dyn Check; 3] = [&twice::Twice, &fencing::Fencing, &unfencing::Unfencing];
/// Checks that must hold once the cluster has settled.
const SETTLED: [&dyn Check; 4] = [&serving::Serving, &dc::OneDc, &agreement::Agreement, &kept::Kept];

fn judge(checks: &[&dyn Check], evidence: &Evidence<'_>) -> Vec<Violation> {
    let found = checks.iter().flat_map(|check| {
        let violation = |text| Violation { kind: check.kind(), check: check.name(), text };
        check.judge(evidence).into_iter().map(violation)
    });
    found.collect()
}

/// Runs the checks that must hold at all times.
pub fn always(facts: &[Fact], allowed: &BTreeMap<String, Allowed>) -> Vec<Violation> {
    let disks = &Disks::default();
    let evidence = Evidence { facts, allowed, wanted: &[], node_reports: &[], changes: &[], disks, nodes: 0 };
    judge(&ALWAYS, &evidence)
}

/// Runs the checks for a settled cluster.
pub fn settled(evidence: &Evidence<'_>) -> Vec<Violation> {
    judge(&SETTLED, evidence)
}

fn allowance(allowed: &BTreeMap<String, Allowed>, resource: &str) -> Allowed {
    allowed.get(resource).copied().unwrap_or(Allowed::ONE)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machines::What;
    use model::Instant;
    use std::time::Duration;

    /// Returns the checks that fail for these facts, spaced one second apart.
    fn wrong(facts: &[(&str, What)], allowed: &[(&str, Allowed)]) -> Vec<&'static str> {
        let at = |second| Instant::since_origin(Duration::from_secs(second));
        let fact = |(second, (node, what)): (u64, &(&str, What))| Fact {
            at: at(second),
            node: (*node).to_owned(),
            what: what.clone(),
        };
        let facts: Vec<Fact> = (0..).zip(facts).map(fact).collect();
        let allowed = allowed.iter().map(|(name, allowed)| ((*name).to_owned(), *allowed)).collect();
        always(&facts, &allowed).iter().map(|found| found.check).collect()
    }

    fn start(node: &'static str) -> [(&'static str, What); 2] {
        [(node, What::Starting("db".to_owned())), (node, What::Started("db".to_owned()))]
    }

    #[test]
    fn two_that_run_are_one_too_many() {
        let facts = [start("n1"), start("n2")].concat();
        assert_eq!(wrong(&facts, &[]), ["active twice", "recovered before fencing"]);
        assert!(wrong(&facts, &[("db", Allowed { copies: 2, promoted: 0 })]).is_empty());
        let stopped =
            [start("n1").to_vec(), vec![("n1", What::Stopped("db".to_owned()))], start("n2").to_vec()];
        assert!(wrong(&stopped.concat(), &[]).is_empty());
    }

    #[test]
    fn a_dead_node_has_what_it_had_until_that_is_confirmed() {
        let mut facts = [start("n1").to_vec(), vec![("n1", What::Dead)], start("n2").to_vec()].concat();
        assert_eq!(wrong(&facts, &[]), ["recovered before fencing"]);
        facts.insert(3, ("n1", What::Confirmed));
        assert!(wrong(&facts, &[]).is_empty());
    }

    #[test]
    fn one_is_promoted() {
        let two = Allowed { copies: 2, promoted: 1 };
        let promoted = |node| (node, What::Promoted("db".to_owned()));
        let mut facts = [start("n1"), start("n2")].concat();
        facts.extend([promoted("n1"), promoted("n2")]);
        assert_eq!(wrong(&facts, &[("db", two)]), ["active twice"]);
        facts.insert(5, ("n1", What::Demoted("db".to_owned())));
        assert!(wrong(&facts, &[("db", two)]).is_empty());
    }
}
