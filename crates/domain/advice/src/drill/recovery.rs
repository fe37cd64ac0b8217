// SPDX-License-Identifier: GPL-2.0-or-later
//! Simulates the transitions after a fault, and checks each fencing and start against the evidence.

use super::duration::Spans;
use super::inspection::{Judgement, Step};
use super::{
    Basis, Drill, Finding, Prediction, Readiness, Service, Votes, fencing, inject, promotion, services, worst,
};
use crate::explain::reason_to_stay_down;
use crate::health::{Subject, primitives};
use crate::plan::{Execute, ROUNDS_MAX};
use crate::risks::{self, Hazard, Risk, acceptance};
use model::status::base_name;
use scheduler::{
    Action, Cluster, NodeId, NodeKind, Options, QuorumPolicy, ResourceId, Schedule, Task, Variant,
};
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// Limits the resources whose reason to stay down is looked for.
const REASONS_MAX: usize = 100;

struct Recovery<'a> {
    drill: &'a Drill<'a>,
    /// The nodes without power.
    lost: Vec<&'a str>,
    prediction: Prediction,
    detection_ms: Option<u64>,
    spans: Spans,
    /// The services that are started or promoted.
    begun: BTreeMap<(String, bool), Basis>,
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
    let quorum = quorum(drill, nodes);
    let mut cib = cluster.cib.clone();
    if worst(quorum.as_slice()) == Readiness::NotReady {
        cib.set_attr("have-quorum", 0);
    }
    let prediction = &mut recovery.prediction;
    prediction.quorum = Some(worst(quorum.as_slice()));
    prediction.findings.extend(quorum.filter(|_| cluster.options.quorum_policy != QuorumPolicy::Ignore));
    if !cluster.options.fencing_enabled {
        prediction.fencing = Some(Readiness::NotReady);
        prediction.findings.extend(drill.hazards_at(risks::Step::Fencing, |it| it.nodes.is_empty()));
    }
    for &node in nodes {
        prediction.findings.extend(inject::loss(&mut cib, cluster, node).err());
        let inspections = drill.evidence.inspections.iter();
        prediction.findings.extend(inspections.flat_map(|all| all.at_boot(&cluster.node(node).name)));
    }
    recovery.run(cib, execute).0
}

/// `None` if quorum is kept without these nodes.
fn quorum(drill: &Drill<'_>, lost: &[NodeId]) -> Option<Finding> {
    let cluster = drill.cluster;
    let why = match &drill.evidence.ring {
        Ok(ring) => return ring.votes.without_nodes(cluster, lost),
        Err(why) => why,
    };
    if Votes::majority(cluster).without_nodes(cluster, lost).is_none() {
        return Some(Finding::unknown(format!("Corosync's votes were not read: {why}")));
    }
    let stays = |it: &Hazard| !lost.iter().any(|&node| it.nodes.contains(&cluster.node(node).name));
    let known = drill.hazards_at(risks::Step::Quorum, stays).into_iter().next();
    known.or_else(|| {
        Some(Finding::unknown("no majority is left, so quorum depends on two_node or a quorum device"))
    })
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
    Recovery { unattended, ..Recovery::new(drill, Some(interval_ms)) }.run(cib, execute).0
}

/// Recovers from the faults that a CIB has.
pub(super) fn from_state(drill: &Drill<'_>, cib: Element, execute: &mut Execute<'_>) -> (Prediction, Spans) {
    Recovery::new(drill, None).run(cib, execute)
}

/// Whether an action changes what runs.
fn is_step(action: &&Action) -> bool {
    action.in_graph
        && matches!(action.task, Task::Fence | Task::Start | Task::Stop | Task::Promote | Task::Demote)
}

impl<'a> Recovery<'a> {
    fn new(drill: &'a Drill<'a>, detection_ms: Option<u64>) -> Recovery<'a> {
        let (lost, prediction, spans, begun, failed_starts, unattended) = Default::default();
        Recovery { drill, lost, prediction, detection_ms, spans, begun, failed_starts, unattended }
    }

    fn run(mut self, mut cib: Element, execute: &mut Execute<'_>) -> (Prediction, Spans) {
        for _ in 0..ROUNDS_MAX + self.drill.cluster.nodes.len() {
            let cluster = scheduler::unpack(&cib, self.drill.cluster.now).0;
            let schedule = scheduler::plan(&cluster, &Options::default());
            let Ok(fencing_ms) = self.check_fencing(&cluster, &schedule) else {
                return self.conclude(&cluster);
            };
            if schedule.actions.iter().filter(is_step).all(|it| it.pseudo) {
                return self.conclude(&cluster);
            }
            if self.check_starts(&cluster, &schedule, &mut cib) {
                self.drill.durations.add(&mut self.spans, &cluster, &schedule, fencing_ms);
                let Some(next) = execute(&cluster, schedule.graph, cib) else { break };
                cib = next;
            }
        }
        self.prediction.findings.push(Finding::unknown("the simulated cluster does not come to rest"));
        self.prediction.findings.extend(self.failed_starts);
        (self.prediction, self.spans)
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
            self.prediction.findings.extend(fencing::weaknesses(self.drill, &node.name));
            self.prediction.findings.extend(fencing::proofs(self.drill, &node.name));
        }
        Ok(longest_ms)
    }

    /// Returns whether a transition can run. Otherwise, records the starts that would fail in `cib`.
    fn check_starts(&mut self, cluster: &Cluster, schedule: &Schedule, cib: &mut Element) -> bool {
        let steps =
            || schedule.actions.iter().filter(is_step).filter_map(|it| Some((it, it.resource?, it.node?)));
        let (mut doubts, mut begun, known) = (Vec::new(), Vec::new(), self.failed_starts.len());
        // The start of a live migration is a pseudo-action, and needs the same of its node.
        for (action, id, node) in steps().filter(|(it, ..)| matches!(it.task, Task::Start | Task::Promote)) {
            let Some(service) = services::name(cluster, id) else { continue };
            let is_promotion = action.task == Task::Promote;
            let (Judgement { findings, for_clients, is_fatal, .. }, basis) =
                judge(self.drill, cluster, (id, node), is_promotion);
            if worst(&findings) == Readiness::NotReady && !is_promotion {
                let banned = (0..cluster.nodes.len()).map(NodeId::new).filter(|&it| it == node || is_fatal);
                banned.for_each(|node| inject::failed_start(cib, cluster, id, node));
                self.failed_starts.extend(findings.into_iter().filter(|it| it.readiness != Readiness::Ready));
            } else {
                doubts.extend(findings.into_iter().chain(for_clients));
                if is_promotion {
                    doubts.extend(judge_rivals(self.drill, cluster, id, node));
                }
                begun.push(((service.to_owned(), is_promotion), basis));
            }
        }
        if self.failed_starts.len() > known {
            return false;
        }
        self.prediction.findings.extend(doubts);
        for (service, basis) in begun {
            self.begun.entry(service).and_modify(|known| *known = basis.min(*known)).or_insert(basis);
        }
        for (_, id, node) in steps() {
            self.unattended.take_if(|(name, on)| {
                name == base_name(&cluster.resource(id).id) && **on == *cluster.node(node).name
            });
        }
        true
    }

    fn conclude(self, after: &Cluster) -> (Prediction, Spans) {
        let Recovery { drill, mut prediction, failed_starts, .. } = self;
        let placement = services::placement(after);
        let services = services::affected(&drill.placement, &placement, &self.begun);
        if let Ok(inspections) = &drill.evidence.inspections {
            prediction.findings.extend(inspections.parted(drill.cluster, &drill.placement, &placement));
        }
        let (down, kept): (Vec<&Service>, Vec<&Service>) = services.iter().partition(|it| it.to.is_empty());
        if let Some((name, node)) = self.unattended {
            let remedy = "end its maintenance, let the cluster manage it, or change on-fail of its monitor";
            let finding = Finding::not_ready(format!("would not be recovered on {node}"), remedy);
            prediction.findings.push(finding.about(&name).with_risk("no-recovery", &name));
        }
        let root_of =
            |name: &String| after.resource_named(name).map(|id| &*after.resource(after.root_of(id)).id);
        let is_down = |root: &&str| down.iter().any(|it| it.root == *root);
        let failed = |finding: &Finding| finding.subject.as_ref().and_then(root_of).filter(is_down);
        let explained = BTreeSet::from_iter(failed_starts.iter().filter_map(failed));
        // After a failed start the agent has to stop the resource, and the node is fenced if that fails too.
        let limit =
            |it: &Finding| if failed(it).is_some() { Readiness::NotReady } else { Readiness::Unknown };
        prediction.findings.extend(
            failed_starts.iter().map(|it| Finding { readiness: limit(it).min(it.readiness), ..it.clone() }),
        );
        // Without quorum or fencing, everything stays down for that one reason.
        let is_halted = [
            prediction.quorum.filter(|_| after.options.quorum_policy != QuorumPolicy::Ignore),
            prediction.fencing.filter(|_| after.options.fencing_enabled),
        ]
        .contains(&Some(Readiness::NotReady));
        let down = Vec::from_iter(down.iter().copied().filter(|it| !explained.contains(&*it.root)));
        if !down.is_empty() && !is_halted {
            prediction.findings.extend(reasons(after, &down));
        }
        let begun = || kept.iter().filter(|it| it.basis.is_some());
        prediction.findings.extend(drill.hazards_at(risks::Step::Start, |hazard| {
            let is_lost = hazard.nodes.iter().any(|node| self.lost.iter().any(|lost| node == lost));
            !is_lost && begun().any(|service| meets(drill.cluster, service, hazard))
        }));
        prediction.findings.extend(kept.into_iter().filter_map(|it| promotion::doubt(drill, after, it)));
        let estimate = (!self.begun.is_empty()).then(|| self.spans.estimate(self.detection_ms, |_| true));
        (Prediction { estimate, services, ..prediction }, self.spans)
    }
}

fn meets(cluster: &Cluster, service: &Service, hazard: &Hazard) -> bool {
    match &hazard.subject {
        Subject::Cluster => true,
        Subject::Node(node) => service.to.contains(node),
        Subject::Resource(root) if hazard.risk == Risk::FailedDrill => {
            service.root == *root && hazard.nodes.iter().any(|node| service.to.iter().any(|to| node == to))
        }
        Subject::Resource(_) if matches!(hazard.risk, Risk::CheckNeverPassed | Risk::CheckUntried) => {
            let checked =
                hazard.found.as_ref().and_then(|it| cluster.resource_known_as(it.subject.as_ref()?));
            checked.is_some_and(|id| {
                services::name(cluster, id) == Some(&service.name)
                    && cluster.is_promotable(id) == service.is_promoted
            })
        }
        Subject::Resource(root) => service.root == *root,
    }
}

/// Judges a start or a promotion in the simulated `cluster`.
fn judge(
    drill: &Drill<'_>,
    cluster: &Cluster,
    (id, node): (ResourceId, NodeId),
    is_promotion: bool,
) -> (Judgement, Basis) {
    let (resource, name) = (base_name(&cluster.resource(id).id), &*cluster.node(node).name);
    let inspections = match &drill.evidence.inspections {
        Ok(all) => all,
        Err(why) => {
            let findings = vec![Finding::unknown(format!("the nodes were not checked: {why}"))];
            return (Judgement { findings, ..Judgement::default() }, Basis::Planned);
        }
    };
    // The replicas of a bundle are not checked, which their start has said already.
    if is_promotion && cluster.resource(cluster.root_of(id)).variant == Variant::Bundle {
        return (Judgement::default(), Basis::Planned);
    }
    let nodes = drill.placement.get(&(resource.to_owned(), is_promotion)).map(|(_, nodes)| nodes);
    let from = nodes.and_then(|all| all.get(name).or(all.first())).map(String::as_str);
    let parameters = |node| cluster.parameters_on(id, Some(node));
    let is_alike =
        from.and_then(|it| cluster.node_named(it)).is_none_or(|other| parameters(other) == parameters(node));
    let key = (resource.to_owned(), name.to_owned(), is_promotion);
    let ran_s = drill.evidence.past.iter().find_map(|past| past.ran.get(&key)).copied();
    let mut judgement = inspections.judge(&Step { resource, node: name, is_promotion, from, is_alike });
    let is_clear = worst(&judgement.findings).max(worst(&judgement.for_clients)) == Readiness::Ready;
    // The plan goes on as if an accepted risk did not exist.
    judgement.findings.iter_mut().for_each(|it| it.accept_if_configured(drill.cluster));
    let basis = match ran_s.filter(|&at_s| judgement.changed_s <= at_s && is_clear) {
        _ if !judgement.is_compared => Basis::Planned,
        Some(at_s) => Basis::Ran(at_s),
        None => Basis::Compared,
    };
    (judgement, basis)
}

/// Returns the doubts about the replicas that an agent may elect in place of the `planned` one.
fn judge_rivals(drill: &Drill<'_>, cluster: &Cluster, id: ResourceId, planned: NodeId) -> Vec<Finding> {
    let of_rival = |node| {
        let findings = judge(drill, cluster, (id, node), true).0.for_clients.into_iter();
        findings.filter(|it| it.readiness != Readiness::Ready).map(|it| Finding {
            readiness: Readiness::Unknown,
            text: format!("{}; that standby is promoted if it has the newest data", it.text),
            ..it
        })
    };
    promotion::electable(cluster, id).filter(|&node| node != planned).flat_map(of_rival).collect()
}

/// Explains why services stay down. A missing promotion stands for the services that are colocated with it.
fn reasons(after: &Cluster, down: &[&Service]) -> Vec<Finding> {
    let unpromoted = down.iter().filter(|it| it.is_promoted);
    let of_agents = BTreeMap::from_iter(
        unpromoted.filter_map(|it| Some((&*it.root, promotion::without_successor(after, &it.root)?))),
    );
    let is_with_unpromoted = |root: &str| {
        let Some(id) = after.resource_named(root) else { return false };
        services::primaries(after, id)
            .into_iter()
            .map(|it| after.root_of(it))
            .chain([id])
            .any(|it| of_agents.contains_key(&*after.resource(it).id))
    };
    let roots = BTreeSet::from_iter(down.iter().map(|it| &it.root).filter(|it| !is_with_unpromoted(it)));
    let cluster = scheduler::unpack_with_reasons(&after.cib, after.now).0;
    let schedule = scheduler::plan(&cluster, &Options::default());
    let reason = |(index, root): (usize, &String)| {
        let id = cluster.resource_named(root);
        if id.is_some_and(|id| primitives(&cluster, id).iter().any(|&it| !cluster.resource(it).state.managed))
        {
            let finding = Finding::not_ready(
                "would stay down, being unmanaged or in maintenance",
                "let the cluster manage it again",
            );
            return finding.about(root).with_risk("no-recovery", root);
        }
        let why =
            id.filter(|_| index < REASONS_MAX).and_then(|id| reason_to_stay_down(&cluster, &schedule, id));
        let text = format!("would stay down{}", why.map(|why| format!(": {why}")).unwrap_or_default());
        let remedy = "let it run on another node; 'systole explain RESOURCE' shows what keeps it from each";
        Finding::not_ready(text, remedy).about(root).with_risk(acceptance::NO_NODE, root)
    };
    roots.into_iter().enumerate().map(reason).chain(of_agents.into_values()).collect()
}
