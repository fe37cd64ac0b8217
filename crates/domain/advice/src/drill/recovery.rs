// SPDX-License-Identifier: GPL-2.0-or-later
//! Simulates the transitions after a fault, and checks each fencing and start against the evidence.

use super::inspection::Inspections;
use super::{
    Drill, Estimate, Finding, Prediction, Readiness, Service, Votes, fencing, inject, promotion, services,
    worst,
};
use crate::explain::reason_to_stay_down;
use crate::plan::{Execute, ROUNDS_MAX};
use model::status::base_name;
use scheduler::{Action, Cluster, NodeId, NodeKind, Options, QuorumPolicy, ResourceId, Schedule, Task};
use std::collections::BTreeSet;
use xml::Element;

/// Limits the resources whose reason to stay down is looked for.
const REASONS_MAX: usize = 20;

struct Recovery<'a> {
    drill: &'a Drill<'a>,
    /// The nodes without power.
    lost: Vec<&'a str>,
    prediction: Prediction,
    estimate: Estimate,
    /// The services that are started or promoted.
    begun: BTreeSet<(String, bool)>,
    /// The starts that would fail. The simulation goes on with those nodes banned.
    failed_starts: Vec<Finding>,
    /// A crashed primitive and its node, until an action attends to it.
    unattended: Option<(String, String)>,
}

pub(super) fn from_loss(drill: &Drill<'_>, nodes: &[NodeId], execute: &mut Execute<'_>) -> Prediction {
    let (cluster, ring) = (drill.cluster, &drill.evidence.ring);
    let has_remote = nodes.iter().any(|&node| cluster.node(node).kind != NodeKind::Cluster);
    let mut recovery =
        Recovery::new(drill, ring.as_ref().ok().filter(|_| !has_remote).map(|it| it.detection_ms));
    recovery.lost = nodes.iter().map(|&node| &*cluster.node(node).name).collect();
    let quorum = match ring {
        Ok(ring) => ring.votes.without_nodes(cluster, nodes),
        Err(why) => Some(Finding::unknown(match Votes::majority(cluster).without_nodes(cluster, nodes) {
            None => format!("Corosync's votes were not read: {why}"),
            Some(_) => "no majority is left, so quorum depends on two_node or a quorum device".to_owned(),
        })),
    };
    let mut cib = cluster.cib.clone();
    if worst(quorum.as_slice()) == Readiness::NotReady {
        cib.set_attr("have-quorum", 0);
    }
    let prediction = &mut recovery.prediction;
    prediction.quorum = Some(worst(quorum.as_slice()));
    prediction.findings.extend(quorum.filter(|_| cluster.options.quorum_policy != QuorumPolicy::Ignore));
    if !cluster.options.fencing_enabled {
        prediction.fencing = Some(Readiness::NotReady);
        prediction.findings.push(Finding::not_ready(
            "fencing is disabled, so the services of a node that only seems lost would run twice",
            "configure fence devices, and enable fencing",
        ));
    }
    for &node in nodes {
        prediction.findings.extend(inject::loss(&mut cib, cluster, node).err());
        let inspections = drill.evidence.inspections.iter();
        prediction.findings.extend(inspections.flat_map(|all| all.at_boot(&cluster.node(node).name)));
    }
    recovery.run(cib, execute)
}

pub(super) fn from_crash(
    drill: &Drill<'_>,
    id: ResourceId,
    node: NodeId,
    execute: &mut Execute<'_>,
) -> Prediction {
    let (cluster, mut cib) = (drill.cluster, drill.cluster.cib.clone());
    let interval_ms = match inject::crash(&mut cib, cluster, id, node) {
        Ok(interval_ms) => interval_ms,
        Err(finding) => return Prediction { findings: vec![finding], ..Prediction::default() },
    };
    let unattended =
        Some((base_name(&cluster.resource(id).id).to_owned(), cluster.node(node).name.to_string()));
    Recovery { unattended, ..Recovery::new(drill, Some(interval_ms)) }.run(cib, execute)
}

/// Whether an action changes what runs.
fn is_step(action: &&Action) -> bool {
    action.in_graph
        && matches!(action.task, Task::Fence | Task::Start | Task::Stop | Task::Promote | Task::Demote)
}

impl<'a> Recovery<'a> {
    fn new(drill: &'a Drill<'a>, detection_ms: Option<u64>) -> Recovery<'a> {
        let (lost, prediction, begun, failed_starts, unattended) = Default::default();
        let estimate = Estimate { detection_ms, recovery_ms: Some(0), limit_ms: 0 };
        Recovery { drill, lost, prediction, estimate, begun, failed_starts, unattended }
    }

    fn run(mut self, mut cib: Element, execute: &mut Execute<'_>) -> Prediction {
        for _ in 0..ROUNDS_MAX + self.drill.cluster.nodes.len() {
            let cluster = scheduler::unpack(&cib, self.drill.cluster.now).0;
            let schedule = scheduler::schedule(&cluster, &Options { is_for_dc: true, ..Options::default() });
            let Ok(fencing_ms) = self.check_fencing(&cluster, &schedule) else {
                return self.conclude(&cluster);
            };
            if schedule.actions.iter().filter(is_step).all(|it| it.pseudo) {
                return self.conclude(&cluster);
            }
            if self.check_starts(&cluster, &schedule, &mut cib) {
                self.drill.durations.add(&mut self.estimate, &cluster, &schedule, fencing_ms);
                let Some(next) = execute(&cluster, schedule.graph, cib) else { break };
                cib = next;
            }
        }
        self.prediction.findings.push(Finding::unknown("the simulated cluster does not come to rest"));
        self.prediction.findings.extend(self.failed_starts);
        self.prediction
    }

    /// Returns the time for the fencing of the unclean nodes, if it is known. Fails if one cannot be fenced.
    fn check_fencing(&mut self, cluster: &Cluster, schedule: &Schedule) -> Result<Option<u64>, ()> {
        let nodes = cluster.nodes.iter().zip(&schedule.nodes).filter(|_| cluster.options.fencing_enabled);
        let mut longest_ms = Some(0);
        for (node, _) in nodes.filter(|(node, state)| state.unclean && node.kind != NodeKind::Guest) {
            let judged = fencing::judge(self.drill, &node.name, &self.lost);
            let readiness = judged.as_ref().map_or_else(|it| it.readiness, |_| Readiness::Ready);
            self.prediction.fencing = self.prediction.fencing.max(Some(readiness));
            longest_ms = longest_ms.zip(judged.as_ref().ok()).map(|(known, ms)| known.max(*ms));
            self.prediction.findings.extend(judged.err());
            if readiness == Readiness::NotReady {
                return Err(());
            }
        }
        Ok(longest_ms)
    }

    /// Returns whether a transition can run. Otherwise, records the starts that would fail in `cib`.
    fn check_starts(&mut self, cluster: &Cluster, schedule: &Schedule, cib: &mut Element) -> bool {
        let steps =
            || schedule.actions.iter().filter(is_step).filter_map(|it| Some((it, it.resource?, it.node?)));
        let (mut doubts, known) = (Vec::new(), self.failed_starts.len());
        // The start of a live migration is a pseudo-action, and needs the same of its node.
        for (_, id, node) in
            steps().filter(|(it, id, _)| it.task == Task::Start && services::name(cluster, *id).is_some())
        {
            let findings = Inspections::judge_start(&self.drill.evidence.inspections, cluster, id, node);
            if worst(&findings) == Readiness::NotReady {
                inject::failed_start(cib, cluster, id, node);
                self.failed_starts
                    .extend(findings.into_iter().filter(|it| it.readiness == Readiness::NotReady));
            } else {
                doubts.extend(findings);
            }
        }
        if self.failed_starts.len() > known {
            return false;
        }
        self.prediction.findings.extend(doubts);
        for (action, id, node) in steps() {
            self.unattended.take_if(|(name, on)| {
                name == base_name(&cluster.resource(id).id) && **on == *cluster.node(node).name
            });
            if let (Task::Start | Task::Promote, Some(name)) = (&action.task, services::name(cluster, id)) {
                self.begun.insert((name.to_owned(), action.task == Task::Promote));
            }
        }
        true
    }

    fn conclude(self, after: &Cluster) -> Prediction {
        let Recovery { drill, mut prediction, failed_starts, .. } = self;
        let services = services::affected(&drill.placement, &services::placement(after), &self.begun);
        let (down, kept): (Vec<&Service>, Vec<&Service>) = services.iter().partition(|it| it.to.is_empty());
        if let Some((name, node)) = self.unattended {
            prediction.findings.push(Finding::not_ready(
                format!("the cluster would not recover {name} on {node}"),
                "end its maintenance, let the cluster manage it, or change on-fail of its monitor",
            ));
        }
        // After a failed start the agent has to stop the resource, and the node is fenced if that fails too.
        let readiness = if down.is_empty() { Readiness::Unknown } else { Readiness::NotReady };
        prediction.findings.extend(failed_starts.into_iter().map(|it| Finding { readiness, ..it }));
        if !down.is_empty() && prediction.readiness() != Readiness::NotReady {
            prediction.findings.extend(reasons(after, &down));
        }
        prediction.findings.extend(kept.into_iter().filter_map(|it| promotion::doubt(drill, after, it)));
        Prediction { estimate: (!self.begun.is_empty()).then_some(self.estimate), services, ..prediction }
    }
}

/// Explains why services stay down. A missing promotion comes first, since the others may only follow from it.
fn reasons(after: &Cluster, down: &[&Service]) -> Vec<Finding> {
    let unpromoted = down.iter().filter(|it| it.is_promoted);
    let of_agents = Vec::from_iter(unpromoted.filter_map(|it| promotion::without_successor(after, &it.root)));
    if !of_agents.is_empty() {
        return of_agents;
    }
    let cluster = scheduler::unpack_with_reasons(&after.cib, after.now).0;
    let schedule = scheduler::schedule(&cluster, &Options::default());
    let reason = |root: &String| {
        let why = cluster.resource_named(root).and_then(|id| reason_to_stay_down(&cluster, &schedule, id));
        Finding::not_ready(
            format!("{root} stays down{}", why.map(|why| format!(": {why}")).unwrap_or_default()),
            format!("let it run on another node; 'systole explain {root}' shows what keeps it from each"),
        )
    };
    BTreeSet::from_iter(down.iter().map(|it| &it.root)).into_iter().take(REASONS_MAX).map(reason).collect()
}
