// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks that a fault or command explains every fencing, resource stop and loss of quorum.
//!
//! A cause is active from its fault until the cluster has been healthy and quiet for [`QUIET`]. A failure
//! explains the fencing of its own node, and of those that have stopped meanwhile, whose state the DC may be unable to verify
//! (rule L6). A loss of quorum does not explain the fencing of a node that a running peer saw stop.

use super::{Kind, Violation};
use crate::fault::{Fault, Part, WitnessFault};
use crate::machines::{Fact, What};
use crate::topology::{Feature, REMOTE, Topology};
use crate::workload::{WITH_ATTRIBUTE, WITH_TICKET};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Longer than `failure-timeout` and `cluster-recheck-interval` of the workload, after which resources may move back.
const QUIET: Duration = Duration::from_secs(130);

/// After more causes than this without a rest, the daemons' backoffs and long timeouts may still run, for up to [`LONG_QUIET`].
const FEW_CAUSES: usize = 6;
const LONG_QUIET: Duration = Duration::from_secs(900);

/// The time that maintenance mode takes to reach all controllers of a healthy cluster.
const MAINTENANCE_DELAY: Duration = Duration::from_secs(1);

/// The time in which two nodes agree on a sound witness.
const PAIRING: Duration = Duration::from_secs(10);

/// The active causes.
#[derive(Debug, Default, PartialEq, Eq)]
struct Open {
    /// Any resource may be stopped.
    any_stop: bool,
    /// Resources may move, and take along those that depend on them.
    moves: bool,
    /// Nodes that were told to stop: their resources stop.
    departed: BTreeSet<String>,
    /// Nodes with a fault: they may be fenced.
    failed: BTreeSet<String>,
    /// Nodes that have truly lost quorum.
    outvoted: BTreeSet<String>,
    /// Resources that may be stopped anywhere.
    stoppable: BTreeSet<String>,
    anything: bool,
}

/// The clean stops for which a running node can vouch (rule L6).
#[derive(Debug, Default)]
struct Sightings {
    /// Nodes that have run ever since they were in a healthy cluster with quorum.
    witnesses: BTreeSet<String>,
    /// For each node that was told to stop, those of them that were there.
    stopped: BTreeMap<String, BTreeSet<String>>,
}

impl Sightings {
    fn stop(&mut self, node: &str) {
        self.end(node);
        self.stopped.entry(node.to_owned()).or_insert_with(|| self.witnesses.clone());
    }

    /// Notes the end of a node's cluster services.
    fn end(&mut self, node: &str) {
        self.witnesses.remove(node);
        self.stopped.values_mut().for_each(|witnesses| _ = witnesses.remove(node));
    }

    /// Whether one of the `quorate` nodes saw this one stop.
    fn is_vouched_for(&self, node: &str, quorate: &BTreeSet<String>) -> bool {
        !quorate.contains(node) && self.stopped.get(node).is_some_and(|seen_by| !seen_by.is_disjoint(quorate))
    }
}

/// Tracks causes during a run and collects unexplained events.
#[derive(Debug)]
pub(crate) struct Causes {
    topology: Topology,
    nodes: Vec<String>,
    independent: BTreeSet<String>,
    open: Open,
    /// The number of active faults and commands.
    count: usize,
    quiet_since: Duration,
    maintenance_since: Option<Duration>,
    /// The ticket was revoked in a cluster without faults.
    is_revoked: bool,
    /// Until then, the nodes may do without their witness.
    lacks_witness_until: Duration,
    /// The nodes that cannot reach it.
    without_witness: BTreeSet<String>,
    /// Nodes whose controller reports quorum.
    quorate: BTreeSet<String>,
    /// Nodes that have not been probed since their boot. A parked node returns to service long after its fault.
    unprobed: BTreeSet<String>,
    /// Nodes that have ever been probed.
    probed: BTreeSet<String>,
    sightings: Sightings,
    /// The number of facts already checked.
    judged: usize,
    pub violations: Vec<Violation>,
}

impl Causes {
    /// Creates the state for a cluster that starts without the `absent` nodes.
    pub fn new(
        topology: &Topology,
        independent: &BTreeSet<String>,
        nodes: &[String],
        absent: &[String],
    ) -> Causes {
        Causes {
            topology: topology.clone(),
            nodes: nodes.to_vec(),
            independent: independent.clone(),
            open: Open { moves: true, failed: absent.iter().cloned().collect(), ..Open::default() },
            count: 0,
            quiet_since: Duration::ZERO,
            maintenance_since: None,
            is_revoked: false,
            lacks_witness_until: PAIRING,
            without_witness: BTreeSet::new(),
            quorate: BTreeSet::new(),
            unprobed: BTreeSet::new(),
            probed: BTreeSet::new(),
            sightings: Sightings::default(),
            judged: 0,
            violations: Vec::new(),
        }
    }

    /// Records a fault as a cause.
    pub fn add(&mut self, at: Duration, fault: &Fault) {
        let is_calm = !self.is_any_open();
        let is_unmanaged = self.maintenance_since.is_some_and(|since| since + MAINTENANCE_DELAY <= at);
        // Both nodes keep quorum, and race to fence.
        self.lacks_witness_until = match fault {
            Fault::Witness(_) => Duration::MAX,
            Fault::Mend => self.lacks_witness_until.min(at + PAIRING),
            _ => self.lacks_witness_until,
        };
        match fault {
            Fault::Witness(WitnessFault::Away(nodes)) => self.without_witness.extend(nodes.iter().cloned()),
            Fault::Mend => self.without_witness.clear(),
            // Such a node loses the split that follows (rule W4), and its lease ends before it has given up its claim.
            Fault::HangSbd(_) => self.open.outvoted.extend(self.without_witness.iter().cloned()),
            _ => {}
        }
        let has_witness = self.topology.has(Feature::Witness);
        let is_duel = self.topology.has(Feature::TwoNode) || has_witness && at < self.lacks_witness_until;
        match fault {
            Fault::Stop(node) | Fault::RemoveNode(node) | Fault::RenameNode(node) => {
                self.sightings.stop(node)
            }
            Fault::Start(node) | Fault::AddNode(node) | Fault::Replace(node, _) => {
                _ = self.sightings.stopped.remove(node)
            }
            _ => {}
        }
        let open = &mut self.open;
        match fault {
            Fault::Maintenance(true) => return self.maintenance_since = self.maintenance_since.or(Some(at)),
            Fault::Maintenance(false) => return self.maintenance_since = None,
            // A new `pacemaker-remoted` starts without transient attributes. Its connection is placed anew, which shifts the load.
            Fault::RestartRemote if is_calm && is_unmanaged => {
                open.stoppable.insert(WITH_ATTRIBUTE.to_owned());
                open.moves = true;
            }
            Fault::Heal
            | Fault::Mend
            | Fault::Thaw(_)
            | Fault::Start(_)
            | Fault::Change(_)
            | Fault::CleanUp(..)
            | Fault::Refresh
            | Fault::ShutdownLock
            | Fault::SetOption(..)
            | Fault::Stuck(..)
            | Fault::SlowSwitch(..)
            | Fault::SlowBoot(..)
            | Fault::MisreportingSwitch(_)
            | Fault::LinkBlip(..)
            | Fault::BadLink(..)
            | Fault::SlowQuorumDevice(_)
            | Fault::Witness(_)
            | Fault::Drift(..)
            | Fault::Late(_, Part::PacemakerServant | Part::ClusterServant | Part::Readings, _)
            | Fault::AwaitService(_)
            | Fault::Calendar(..)
            | Fault::Operate(..)
            | Fault::Cancel
            | Fault::KillWorker
            | Fault::Snapshot(_)
            | Fault::Votes(..)
            | Fault::NoQuorum => return,
            Fault::Ticket(is_granted) => (open.moves, self.is_revoked) = (true, is_calm && !is_granted),
            Fault::SetAttribute
            | Fault::Online(_)
            | Fault::Release(_)
            | Fault::BackendAway(..)
            | Fault::CarrierBlip(_)
            | Fault::NoGateway(_)
            | Fault::BestReplica(_)
            | Fault::Clear(_)
            | Fault::AddNode(_) => open.moves = true,
            Fault::Standby(node) => _ = open.departed.insert(node.clone()),
            // A node that has never been probed is in an unknown state, and `startup-fencing` fences it (rule L1).
            Fault::Stop(node) if !self.probed.contains(node) => _ = open.failed.insert(node.clone()),
            Fault::Stop(node) | Fault::RemoveNode(node) | Fault::RenameNode(node) if node != REMOTE => {
                open.departed.insert(node.clone());
            }
            Fault::Place(..)
            | Fault::Edit(..)
            | Fault::AddFabric
            | Fault::Fail(_)
            | Fault::Flap(..)
            | Fault::Moody(_)
            | Fault::NoStart(..)
            | Fault::NotStarted(_)
            | Fault::QueuedStart(..)
            | Fault::LongStart(..) => open.any_stop = true,
            // The resource seems active twice, so its healthy instance is stopped as well.
            Fault::NoProbe(_, node) => {
                open.failed.insert(node.clone());
                open.any_stop = true;
            }
            Fault::RestartRemote => _ = open.failed.insert(REMOTE.to_owned()),
            Fault::Split(_)
            | Fault::Deaf(_)
            | Fault::FlappingLink(..)
            | Fault::Unplug(_)
            | Fault::Freeze(_)
                if is_duel =>
            {
                open.anything = true;
            }
            // The node that serves wins, whichever was cut off.
            Fault::Split(_) | Fault::Deaf(_) | Fault::FlappingLink(..) | Fault::Unplug(_) if has_witness => {
                open.failed.extend(self.nodes.iter().cloned())
            }
            // Votes and quorum devices can let either side lose, unless one node is cut off from several.
            Fault::Split(nodes) if nodes.len() > 1 => open.failed.extend(self.nodes.iter().cloned()),
            Fault::Split(nodes) => open.failed.extend(nodes.iter().cloned()),
            Fault::Crash(node)
            | Fault::Stop(node)
            | Fault::RemoveNode(node)
            | Fault::RenameNode(node)
            | Fault::Deaf(node)
            | Fault::FlappingLink(node, ..)
            | Fault::Unplug(node)
            | Fault::Freeze(node)
            | Fault::Starve(node)
            | Fault::Kill(_, node, _)
            | Fault::Doom(_, node)
            | Fault::ShortLived(node)
            | Fault::NoStop(_, node)
            | Fault::SlowDisk(node, _)
            | Fault::FullDisk(node)
            | Fault::OldDisk(node)
            | Fault::BlankDisk(node)
            | Fault::Restore(node)
            | Fault::Replace(node, _)
            | Fault::Burst(node, _)
            | Fault::Lag(node, _)
            | Fault::Late(node, Part::Arbiter, _)
            | Fault::LoseSbdDisk(node)
            | Fault::KillServants(node)
            | Fault::HangSbd(node)
            | Fault::Fence(_, node) => _ = open.failed.insert(node.clone()),
            // Only a timeout is a cause; see `run::timeouts`.
            Fault::Slow(..) | Fault::Unkillable(..) => return,
            Fault::LoseRings(_) => open.anything = true,
            // These break a premise.
            Fault::FalseSwitch(_)
            | Fault::FalseStop(_)
            | Fault::ByHand(..)
            | Fault::Confirm(..)
            | Fault::Pause(_)
            | Fault::Wipe(_) => open.anything = true,
        }
        self.count += 1;
        self.quiet_since = at;
    }

    /// Records the loss of power of a node that has stopped cleanly. Like a loss of quorum, that explains its own fencing, unless
    /// a running peer saw it stop.
    pub fn power_off(&mut self, at: Duration, node: &str) {
        self.open.outvoted.insert(node.to_owned());
        self.quiet_since = at;
    }

    /// Records an operation's plan as the cause of these resources' stops.
    pub fn add_plan(&mut self, at: Duration, resources: &BTreeSet<String>) {
        self.open.stoppable.extend(resources.iter().cloned());
        self.quiet_since = at;
    }

    pub fn is_any_open(&self) -> bool {
        self.open != Open::default()
    }

    /// Whether the failure of this node is the only active cause, apart from commands that move resources.
    pub fn is_only_fault(&self, node: &str) -> bool {
        let failed = BTreeSet::from([node.to_owned()]);
        let open = Open { moves: self.open.moves, failed, ..Open::default() };
        self.open == open && self.maintenance_since.is_none()
    }

    /// Checks the new facts. `outvoted` lists the nodes that actually lost quorum since the last call; `is_whole`
    /// tells whether all machines and the network are healthy.
    pub fn observe(&mut self, at: Duration, facts: &[Fact], outvoted: Vec<String>, is_whole: bool) {
        self.open.outvoted.extend(outvoted);
        if self.maintenance_since.is_some() {
            // They leave resources running.
            self.open.failed.extend(self.open.departed.iter().cloned());
        }
        for fact in facts.iter().skip(self.judged) {
            if let Some(text) = self.judge(fact) {
                let text = format!("{text}, after {:.3?}", fact.at.elapsed());
                self.violations.push(Violation { kind: Kind::Liveness, check: "explained", text });
            }
            self.unprobed.extend((fact.what == What::Booted).then(|| fact.node.clone()));
            if !matches!(fact.what, What::Absent(_)) {
                self.quiet_since = at;
            } else if self.unprobed.remove(&fact.node) {
                (self.open.moves, self.quiet_since) = (true, at);
            }
        }
        self.judged = facts.len();
        if !self.is_any_open() {
            return;
        }
        if self.maintenance_since.is_some() || !is_whole {
            self.quiet_since = at;
        } else if at >= self.quiet_since + if self.count > FEW_CAUSES { LONG_QUIET } else { QUIET } {
            self.count = 0;
            self.sightings = Sightings { witnesses: self.quorate.clone(), ..Sightings::default() };
            let had_no_fault = std::mem::take(&mut self.open) == Open { moves: true, ..Open::default() };
            if std::mem::take(&mut self.is_revoked) && had_no_fault && runs(facts, WITH_TICKET) {
                let text = format!("{WITH_TICKET} runs although its ticket was revoked, after {at:.3?}");
                self.violations.push(Violation {
                    kind: Kind::Safety,
                    check: "runs without its ticket",
                    text,
                });
            }
        }
    }

    fn judge(&mut self, Fact { node, what, .. }: &Fact) -> Option<String> {
        let open = &self.open;
        let has_lost_a_node =
            !(open.failed.is_empty() && open.departed.is_empty() && open.outvoted.is_empty());
        // A remote or guest node depends on the host of its connection, and a guest on its container.
        let is_remote = self.topology.remote_nodes().contains(&node.as_str());
        let is_vouched_for = open.failed.is_empty() && self.sightings.is_vouched_for(node, &self.quorate);
        let may_be_fenced = open.anything
            || open.departed.contains(node) && !open.failed.is_empty()
            || open.failed.contains(node)
            || open.outvoted.contains(node)
            || (is_remote && !(open.failed.is_empty() && open.outvoted.is_empty()));
        match what {
            What::Absent(_) => _ = self.probed.insert(node.clone()),
            What::Quorate => _ = self.quorate.insert(node.clone()),
            What::Booted => _ = self.sightings.stopped.remove(node),
            What::Dead => {
                self.quorate.remove(node);
                self.sightings.end(node);
            }
            What::Fenced if is_vouched_for && !open.anything => {
                return Some(format!("{node} is fenced although a running node saw it stop"));
            }
            What::Outvoted
                if self.quorate.remove(node) && !may_be_fenced && !open.departed.contains(node) =>
            {
                return Some(format!("{node} is notified of quorum loss"));
            }
            What::Fenced if !may_be_fenced => return Some(format!("{node} is fenced")),
            What::Stopped(resource) if open.stoppable.contains(resource) => {}
            What::Stopped(resource) => {
                let may_move =
                    (open.moves || has_lost_a_node) && (is_remote || !self.independent.contains(resource));
                if !(may_be_fenced || may_move || open.any_stop || open.departed.contains(node)) {
                    return Some(format!("{resource} is stopped on {node}"));
                }
            }
            _ => {}
        }
        None
    }
}

fn runs(facts: &[Fact], wanted: &str) -> bool {
    let mut nodes = BTreeSet::new();
    for Fact { node, what, .. } in facts {
        match what {
            What::Started(resource) if resource == wanted => _ = nodes.insert(node),
            What::Stopped(resource) | What::Failed(resource) if resource == wanted => _ = nodes.remove(node),
            What::Dead => _ = nodes.remove(node),
            _ => {}
        }
    }
    !nodes.is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;
    use model::Instant;

    /// Counts the violations for a fact that occurs `after_s` seconds after these faults in a settled cluster.
    fn unexplained(faults: &[&str], after_s: u64, node: &str, what: What) -> usize {
        let mut causes = Causes::new(&Topology::default(), &["c".to_owned()].into(), &[], &[]);
        causes.observe(QUIET, &[], Vec::new(), true);
        causes.probed = ["n1", "n2"].map(str::to_owned).into();
        faults.iter().for_each(|fault| causes.add(QUIET, &fault.parse().unwrap()));
        let at = QUIET + Duration::from_secs(after_s);
        causes.observe(at, &[], Vec::new(), true);
        let fact = Fact { at: Instant::since_origin(at), node: node.to_owned(), what };
        causes.observe(at, &[fact], Vec::new(), true);
        causes.violations.len()
    }

    #[test]
    fn a_fault_explains_its_own_node_for_a_while() {
        assert_eq!(unexplained(&["crash n1"], 1, "n1", What::Fenced), 0);
        assert_eq!(unexplained(&["crash n1"], 1, "n2", What::Fenced), 1);
        assert_eq!(unexplained(&["crash n1"], 200, "n1", What::Fenced), 1);
        assert_eq!(unexplained(&["stop n1"], 1, "n1", What::Fenced), 1);
        assert_eq!(unexplained(&["crash n1", "crash n3"], 1, "n2", What::Fenced), 1);
        assert_eq!(unexplained(&["crash n1", "stop n2"], 1, "n2", What::Fenced), 0);
    }

    #[test]
    fn quorum_loss_does_not_explain_the_fencing_of_a_node_that_was_seen_to_stop() {
        let fact = |node: &str, what| Fact { at: Instant::default(), node: node.to_owned(), what };
        let facts = [
            fact("n1", What::Quorate),
            fact("n2", What::Quorate),
            fact("n2", What::Outvoted),
            fact("n2", What::Fenced),
        ];
        for (faults, expected) in
            [(&["stop n2"][..], 1), (&["stop n2", "start n2"], 0), (&["stop n2", "stop n1"], 0), (&[], 0)]
        {
            let mut causes = Causes::new(&Topology::default(), &BTreeSet::new(), &[], &[]);
            causes.probed = ["n1", "n2"].map(str::to_owned).into();
            causes.observe(Duration::ZERO, &facts[..2], Vec::new(), true);
            causes.observe(QUIET, &facts[..2], Vec::new(), true);
            faults.iter().for_each(|fault| causes.add(QUIET, &fault.parse().unwrap()));
            causes.observe(QUIET, &facts, vec!["n2".to_owned()], true);
            assert_eq!(causes.violations.len(), expected, "{faults:?}");
        }
    }

    #[test]
    fn a_revoked_ticket_has_to_stop_its_resource() {
        let fact = |what| Fact { at: Instant::default(), node: "n1".to_owned(), what };
        let facts =
            [fact(What::Started(WITH_TICKET.to_owned())), fact(What::Stopped(WITH_TICKET.to_owned()))];
        for (facts, expected) in [(&facts[..1], 1), (&facts[..], 0)] {
            let mut causes = Causes::new(&Topology::default(), &BTreeSet::new(), &[], &[]);
            causes.observe(QUIET, &[], Vec::new(), true);
            causes.add(QUIET, &Fault::Ticket(false));
            for round in [2, 3] {
                causes.observe(QUIET * round, facts, Vec::new(), true);
            }
            assert_eq!(causes.violations.len(), expected);
        }
    }

    #[test]
    fn only_dependent_resources_stop_elsewhere() {
        let stopped = |resource: &str| What::Stopped(resource.to_owned());
        assert_eq!(unexplained(&["crash n1"], 1, "n2", stopped("r")), 0);
        assert_eq!(unexplained(&["crash n1"], 1, "n2", stopped("c")), 1);
        assert_eq!(unexplained(&["refresh"], 1, "n2", stopped("r")), 1);
    }
}
