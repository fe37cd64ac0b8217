// SPDX-License-Identifier: GPL-2.0-or-later
//! Explains a resource's score on each node, and how its node was chosen.

use super::describe::score;
use super::{NodeView, Term, Verdict, View};
use model::Score;
use scheduler::{Candidate, Cause, ChoiceBy, NodeId, NodeKind, ResourceId, Variant, release_command};

/// Maximum number of excluded nodes listed with the choice.
const EXCLUDED_SHOWN: usize = 3;

impl View<'_> {
    /// Explains why a node cannot run resources; `None` if it can.
    pub(super) fn unavailable(&self, node: NodeId) -> Option<String> {
        let known = self.cluster.node(node);
        // Scheduling can change a node's state: mark it unclean, or bring it online by starting its connection.
        let state = self.schedule.nodes.get(node.index()).unwrap_or(&known.state);
        if state.is_available() && !state.pending {
            return None;
        }
        let mut words: Vec<&str> = Vec::new();
        let unfenceable = self.unfenceable(node).map(|why| format!("it {why}"));
        if let Some(why) = &unfenceable {
            words.push(why);
        } else if state.unclean {
            words.push("it is unclean and must be fenced");
        } else if !state.online {
            words.push("it is offline");
        }
        let reason =
            self.dc_fence_reason(node).filter(|_| state.unclean).map(|reason| format!("reason: {reason}"));
        words.extend(reason.as_deref());
        if state.corosync_only.is_some() {
            words.push("only Corosync runs there");
        } else if state.pending {
            words.push("it is still joining");
        }
        let unverified = state.watchdog_problem.as_ref();
        let unverified =
            unverified.map(|problem| format!("it can only be fenced by watchdog, and {problem}"));
        let parked = state.parked.as_ref().map(|series| {
            format!("it is parked: {}; release it with: {}", series.reason(), release_command(&known.name))
        });
        let failed = state.standby_on_fail.then(|| {
            let command = crate::blocked::end_standby_command(known);
            format!("it is in standby after a resource failure (on-fail=standby); end that with: {command}")
        });
        if let Some(why) = parked.as_ref().or(unverified.as_ref()).or(failed.as_ref()) {
            words.push(why);
        } else if state.standby {
            words.push("it is in standby");
        }
        if state.maintenance {
            words.push("it is in maintenance");
        }
        if state.shutdown {
            words.push("it is shutting down");
        }
        Some(words.join("; "))
    }

    /// Returns the reason that the DC has recorded for fencing a node.
    fn dc_fence_reason(&self, node: NodeId) -> Option<&str> {
        let state = node_state::find(&self.cluster.cib, &self.cluster.node(node).id)?;
        state.attr(model::status::FENCE_REASON).filter(|reason| !reason.is_empty())
    }

    /// Explains why a lost node cannot be fenced, which blocks recovery of its resources.
    pub(super) fn unfenceable(&self, node: NodeId) -> Option<&'static str> {
        let known = self.cluster.node(node);
        let state = self.schedule.nodes.get(node.index()).unwrap_or(&known.state);
        if !state.unclean || state.online || self.cluster.can_fence(node) {
            return None;
        }
        let is_guest = self.cluster.launcher_of(node).is_some();
        Some(match (self.cluster.options.fencing_enabled, self.cluster.has_fencing()) {
            (false, _) => "is unclean and cannot be fenced because fencing is disabled",
            (true, false) => "is unclean and cannot be fenced without a fence device",
            (true, true) if !self.cluster.quorate => "is unclean and cannot be fenced without quorum",
            _ if is_guest => "is unclean, and its VM or container cannot be stopped",
            _ => "is unclean and cannot be fenced",
        })
    }

    /// Whether a primitive stays on a node that is lost and cannot be fenced.
    pub(super) fn is_lost(&self, id: ResourceId) -> bool {
        self.destination(id).is_some_and(|node| self.unfenceable(node).is_some())
    }

    /// Returns the terms of a resource's score on a node; `None` if the node is not allowed.
    pub(super) fn terms(&self, id: ResourceId, node: NodeId) -> Option<Vec<scheduler::Term>> {
        self.schedule.reasons.as_ref()?.terms(id, node)
    }

    /// Returns the effective `-INFINITY` terms that ban a resource from a node.
    pub(super) fn obstacles(&self, id: ResourceId, node: NodeId) -> Vec<scheduler::Term> {
        let terms = self.terms(id, node).unwrap_or_default();
        let from = terms.iter().rposition(|term| term.replaces).unwrap_or(0);
        let counting = terms.into_iter().skip(from);
        counting.filter(|term| term.value <= Score::MINUS_INFINITY.value()).collect()
    }

    pub(super) fn nodes(&self, id: ResourceId, only: Option<NodeId>) -> Vec<NodeView> {
        let all = (0..self.cluster.nodes.len()).map(NodeId::new);
        all.filter(|node| only.is_none_or(|only| only == *node)).map(|node| self.node(id, node)).collect()
    }

    fn node(&self, id: ResourceId, node: NodeId) -> NodeView {
        let terms = self.terms(id, node);
        let value = terms.as_deref().map(scheduler::sum);
        let assigned = self.schedule.placements.get(id.index()).and_then(|placement| placement.assigned);
        let unavailable = self.unavailable(node);
        let verdict = match (value, &unavailable) {
            _ if assigned == Some(node) => Verdict::Chosen,
            (_, Some(_)) => Verdict::Unavailable,
            (None, None) => Verdict::Unknown,
            (Some(score), None) if score < 0 => Verdict::Banned,
            (Some(_), None) => Verdict::Possible,
        };
        let mut view = NodeView {
            node: self.node_name(node),
            verdict,
            score: value,
            reasons: Vec::new(),
            terms: terms.iter().flatten().map(|term| self.term(id, node, term)).collect(),
        };
        view.reasons = self.against(id, node, &view, unavailable);
        view
    }

    /// Lists the reasons why a node was not chosen.
    fn against(
        &self,
        id: ResourceId,
        node: NodeId,
        view: &NodeView,
        unavailable: Option<String>,
    ) -> Vec<String> {
        let mut reasons: Vec<String> = unavailable.into_iter().collect();
        if view.verdict == Verdict::Chosen {
            return Vec::new();
        }
        let mut known = std::collections::BTreeSet::from_iter(reasons.clone());
        for term in counting(&view.terms).filter(|term| term.value <= Score::MINUS_INFINITY.value()) {
            // An unavailable node's state is already listed.
            if (term.kind != "node" || reasons.is_empty()) && known.insert(term.text.clone()) {
                reasons.push(term.text.clone());
            }
        }
        match view.verdict {
            Verdict::Unknown => {
                let text = match self.cluster.options.symmetric {
                    true => "the node is not among its allowed nodes".to_owned(),
                    false => "no location constraint allows it (symmetric-cluster=false)".to_owned(),
                };
                reasons.push(text);
            }
            Verdict::Banned if reasons.is_empty() => {
                reasons.push("its score is negative".to_owned());
            }
            Verdict::Possible => reasons.push(self.rejection_reason(id, node)),
            _ => {}
        }
        reasons
    }

    /// Explains why an eligible node was not chosen.
    fn rejection_reason(&self, id: ResourceId, node: NodeId) -> String {
        let choice = self.schedule.reasons.as_ref().and_then(|reasons| reasons.choice(id));
        let assigned = self.schedule.placements.get(id.index()).and_then(|placement| placement.assigned);
        let (Some(choice), Some(assigned)) = (choice, assigned) else {
            return match choice.map(|choice| choice.by) {
                Some(ChoiceBy::StopAll) => "stop-all-resources is set".to_owned(),
                Some(ChoiceBy::Unmanaged) => "it is not managed".to_owned(),
                _ => "it is not scheduled to run".to_owned(),
            };
        };
        if choice.by == ChoiceBy::Unmanaged {
            return "it is not managed, so it stays where it is".to_owned();
        }
        let candidate = |wanted: NodeId| choice.candidates.iter().find(|candidate| candidate.node == wanted);
        let better = self.node_name(assigned);
        let (Some(here), Some(there)) = (candidate(node), candidate(assigned)) else {
            return format!("{better} was chosen");
        };
        if here.score < there.score {
            return format!(
                "{better} has the higher score: {} vs. {}",
                score(there.score),
                score(here.score)
            );
        }
        self.tie(choice.by, here, there, &better)
    }

    fn tie(&self, by: ChoiceBy, here: &Candidate, there: &Candidate, better: &str) -> String {
        match by {
            ChoiceBy::Stays => format!("scores are equal, and it is already running on {better}"),
            ChoiceBy::Preferred => format!("scores are equal, and {better} is the preferred node"),
            _ if there.load < here.load => format!(
                "scores are equal, and {better} had fewer resources assigned ({} vs. {})",
                resources(there.load),
                resources(here.load)
            ),
            _ => format!("scores are equal, and {better} wins the tie-break"),
        }
    }

    /// Explains in one sentence how a primitive's node was chosen.
    pub(super) fn choice(&self, id: ResourceId) -> Option<String> {
        let choice = self.schedule.reasons.as_ref()?.choice(id)?;
        let placement = self.schedule.placements.get(id.index())?;
        let assigned = placement.assigned.map(|node| self.node_name(node));
        if let Some(root_blocker) = self.root_blocker(id) {
            let what =
                assigned.map_or("no node can run it".to_owned(), |node| format!("it cannot start on {node}"));
            return Some(format!("{what}: {}", root_blocker.text));
        }
        if let Some(why) = self.stuck(id) {
            return Some(why);
        }
        let chosen = assigned?;
        let left = self.departure_reason(id, placement);
        let barred = self.barred(id, placement.assigned);
        let best = |candidate: &&Candidate| candidate.available && candidate.score >= 0;
        let others: Vec<&Candidate> = choice
            .candidates
            .iter()
            .filter(|candidate| Some(candidate.node) != placement.assigned)
            .filter(best)
            .collect();
        let own = choice.candidates.iter().find(|candidate| Some(candidate.node) == placement.assigned);
        let words = match (choice.by, own) {
            (ChoiceBy::Unmanaged, _) => {
                let why = self.unmanaged_reason(id).unwrap_or_else(|| "it is not managed".to_owned());
                format!("{chosen}: it runs there, and {why}")
            }
            (_, Some(_)) if others.is_empty() => format!("{chosen}: the only node that can run it"),
            (by, Some(own)) => {
                let rival = others.iter().max_by_key(|candidate| candidate.score);
                match rival {
                    Some(rival) if rival.score == own.score => format!(
                        "{chosen}, tied with {}: {}",
                        self.node_name(rival.node),
                        self.tie(by, rival, own, &chosen)
                    ),
                    Some(rival) => format!(
                        "{chosen}: the highest score, {} (next: {} with {})",
                        score(own.score),
                        self.node_name(rival.node),
                        score(rival.score)
                    ),
                    None => format!("{chosen}: the highest score, {}", score(own.score)),
                }
            }
            (_, None) => format!("{chosen}: assigned through its parent resource"),
        };
        let wanted = placement.assigned.and_then(|node| self.move_constraint(id, node)).unwrap_or_default();
        Some(format!("{left}{words}{wanted}{barred}"))
    }

    /// Lists the cluster nodes that are excluded by their state or by a ban specific to this resource.
    fn barred(&self, id: ResourceId, assigned: Option<NodeId>) -> String {
        let is_particular = |cause: &Cause| {
            matches!(
                cause,
                Cause::Location { .. }
                    | Cause::FailCount { .. }
                    | Cause::Failure { .. }
                    | Cause::FailedThere { .. }
                    | Cause::Health { .. }
                    | Cause::Capacity { .. }
            ) || matches!(cause, Cause::Colocation { id, .. } if !id.starts_with('#'))
        };
        let current = self.schedule.placements.get(id.index()).and_then(|placement| placement.current);
        let leader = self.leader(id);
        let nodes = (0..self.cluster.nodes.len()).map(NodeId::new);
        let others = nodes.filter(|node| Some(*node) != assigned && Some(*node) != current);
        let others = others.filter(|&node| self.cluster.node(node).kind == NodeKind::Cluster);
        let mut others: Vec<NodeId> = others.collect();
        // Most preferred nodes first.
        let wish = |node: NodeId| -> i32 {
            let terms = self.terms(id, node).unwrap_or_default();
            terms.iter().map(|term| term.value.max(0)).fold(0, i32::saturating_add)
        };
        others.sort_by_key(|&node| std::cmp::Reverse(wish(node)));
        let mut words: Vec<String> = Vec::new();
        let mut more = 0;
        for node in others {
            let particular = |id: ResourceId| {
                let obstacles = self.obstacles(id, node);
                let term = obstacles
                    .iter()
                    .find(|it| is_particular(&it.cause) || self.origin(it, node).is_some())?;
                Some(self.term(id, node, term).text)
            };
            let why = self.unavailable(node).or_else(|| particular(id)).or_else(|| particular(leader));
            let Some(why) = why else { continue };
            if words.len() < EXCLUDED_SHOWN {
                words.push(format!("not {}: {why}", self.node_name(node)));
            } else {
                more += 1;
            }
        }
        if more > 0 {
            words.push(format!("and {more} more {}", if more == 1 { "node" } else { "nodes" }));
        }
        if words.is_empty() { String::new() } else { format!(" ({})", words.join("; ")) }
    }

    /// Returns a clone instance's promotion score and its terms.
    pub(super) fn promotion(&self, id: ResourceId) -> Option<(i32, Vec<Term>)> {
        let resource = self.cluster.resource(id);
        let parent = self.cluster.resource(resource.parent?);
        if parent.variant != Variant::Clone {
            return None;
        }
        let score = self.schedule.scores.iter().rev().find_map(|line| match line {
            scheduler::ScoreLine::Promotion { resource: of, score, .. } if *of == resource.id => {
                Some(score.value())
            }
            _ => None,
        })?;
        let reasons = self.schedule.reasons.as_ref()?;
        let placed = |id: &ResourceId| self.schedule.placements.get(id.index())?.assigned;
        let node = self.primitives(id).iter().find_map(placed).unwrap_or(NodeId::new(0));
        let terms = reasons.promotion(id);
        Some((score, terms.iter().map(|term| self.term(id, node, term)).collect()))
    }
}

/// Returns the effective terms: the last overriding term and all after it.
pub(crate) fn counting(terms: &[Term]) -> impl Iterator<Item = &Term> {
    let from = terms.iter().rposition(|term| term.replaces).unwrap_or(0);
    terms.iter().skip(from)
}

fn resources(count: usize) -> String {
    match count {
        1 => "1 resource".to_owned(),
        count => format!("{count} resources"),
    }
}
