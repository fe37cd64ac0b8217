// SPDX-License-Identifier: GPL-2.0-or-later
//! Records each score as a list of terms with their causes. The ledger never affects a decision. Unless
//! [`crate::unpack_with_reasons`] enabled it, each call costs one comparison.
//!
//! The lists share their prefixes, so rolling back a trial assignment or keeping the state behind a score line copies
//! no terms.

use super::add_scores;
use super::colocations::ColocationId;
use crate::plan::actions::orderings::Side;
use crate::plan::{ActionGraph, Placement, Status};
use crate::{ActionId, Cluster, NodeId, ResourceId, Task};
use model::{Role, Score};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The source of one term of a score.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Cause {
    /// The node's base score: usually zero, or `-INFINITY` if it cannot run resources.
    Node,
    /// A location constraint (or its rule).
    Location {
        /// The constraint's ID.
        id: Arc<str>,
        /// The rule's ID, if any.
        rule: Option<Arc<str>>,
    },
    /// Node health.
    Health {
        /// `node-health-strategy`.
        strategy: Arc<str>,
    },
    /// No constraint with `resource-discovery=exclusive` names the node.
    Discovery,
    /// `resource-stickiness` on the current node.
    Stickiness,
    /// The resource or a descendant reached its migration threshold.
    FailCount {
        of: ResourceId,
        count: i32,
        /// `migration-threshold`.
        threshold: i32,
    },
    /// A single failure that bans the resource.
    Failure {
        of: ResourceId,
        task: Task,
        /// The agent's exit status.
        rc: i32,
        kind: FailureKind,
    },
    /// The `on-fail` of a failed operation bans the resource from the node.
    FailedThere { of: ResourceId },
    /// A shutdown lock binds the resource to another node.
    ShutdownLock { to: NodeId },
    /// A required ticket is not granted, or is in standby.
    Ticket {
        /// The constraint's ID.
        id: Arc<str>,
        ticket: Arc<str>,
    },
    /// `target-role` or a failure determines the role.
    Role {
        /// The highest role allowed.
        role: Role,
    },
    /// The resource is no longer configured.
    Removed,
    /// The resource is unmanaged and active on the node.
    Unmanaged,
    /// The resource is multiply active with `multiple-active=stop_only`.
    MultiplyActive,
    /// A colocation with an assigned primary.
    Colocation {
        /// The constraint's ID.
        id: Arc<str>,
        /// The primary.
        with: ResourceId,
    },
    /// The preferences of a colocated dependent.
    Dependent {
        /// The constraint's ID.
        id: Arc<str>,
        /// The dependent.
        of: ResourceId,
    },
    /// The node has reached its instance limit, or cannot run instances.
    InstanceLimit {
        /// The clone or bundle.
        of: ResourceId,
    },
    /// The maximum number of instances has been assigned.
    InstancesPlaced {
        /// The clone or bundle.
        of: ResourceId,
    },
    /// The node has insufficient capacity.
    Capacity {
        /// The utilization of the resource and of those that must run with it.
        needs: Vec<(Arc<str>, i64)>,
        /// The node's remaining capacity for the same attributes.
        free: Vec<(Arc<str>, i64)>,
    },
    /// The resource cannot run on remote or guest nodes.
    ClusterNodesOnly,
    /// The resource is confined to its container's guest node.
    Container,
    /// A bundle node runs only the bundled resource.
    BundleNode,
    /// The promotion score, a node attribute that the agent sets.
    PromotionScore,
    /// The agent set no promotion score on the node.
    PromotionUnset,
    /// An instance's total promotion priority, as a term of its clone's score.
    PromotionPriority { of: ResourceId },
    /// A missing ticket forbids promotion.
    PromotionBarred,
    /// An unrecorded change, which indicates a bug.
    Unknown,
}

/// The class of a failure that bans a resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailureKind {
    /// The agent or one of its dependencies is missing.
    NotInstalled,
    /// The resource cannot run on this node.
    Hard,
    /// The resource cannot run on any node.
    Fatal,
    /// A stop failed.
    Stop,
    /// A probe found that the resource cannot run on this node.
    Probe,
    /// `on-fail=stop`.
    OnFailStop,
}

/// An index into the recorded causes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct CauseId(u32);

/// One term of a score.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Term {
    pub cause: Cause,
    /// The amount added. In a sum, `-INFINITY` takes precedence, then `INFINITY`.
    pub value: i32,
    /// The value replaces all earlier terms.
    pub replaces: bool,
    /// The running total, including this term.
    pub sum: i32,
}

#[derive(Clone, Copy, Debug)]
struct Step {
    /// One-based index of the previous step; zero for the first.
    before: u32,
    cause: CauseId,
    value: i32,
    replaces: bool,
    sum: i32,
}

/// The last step and the total of one score; no total if the node is not in the resource's table.
#[derive(Clone, Copy, Debug, Default)]
struct Head {
    step: u32,
    sum: Option<i32>,
}

/// A ledger state to roll back to. Empty if the ledger is disabled.
#[derive(Debug, Default)]
pub(crate) struct Checkpoint(Vec<(ResourceId, Vec<Head>)>);

/// Terms collected while a score table is modified, to be recorded if the change is kept. Empty if the ledger is
/// disabled.
#[derive(Debug)]
pub(crate) struct PendingTerms(Option<Vec<(NodeId, i32)>>);

impl PendingTerms {
    pub(crate) fn add(&mut self, node: NodeId, value: i32) {
        if let Some(lines) = &mut self.0 {
            lines.push((node, value));
        }
    }
}

/// The history of every score; `None` if disabled.
#[derive(Clone, Debug, Default)]
pub(crate) struct Ledger(Option<Box<Records>>);

#[derive(Clone, Debug, Default)]
struct Records {
    causes: Vec<Cause>,
    steps: Vec<Step>,
    heads: Vec<Vec<Head>>,
    lines: Vec<u32>,
    choices: Vec<Option<Choice>>,
    promotions: BTreeMap<ResourceId, Vec<Term>>,
    orderings: Vec<(usize, Arc<str>)>,
}

/// The record of a primitive's node selection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Choice {
    pub by: ChoiceBy,
    /// The allowed nodes at the time, best first.
    pub candidates: Vec<Candidate>,
}

/// The rule that selected a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChoiceBy {
    /// An unmanaged resource stays on its current node.
    Unmanaged,
    /// `stop-all-resources`.
    StopAll,
    /// The first candidate by score, then by load, then by name.
    Order,
    /// A node that ties with the best and was preferred, as the instance's current node or for its free capacity.
    Preferred,
    /// The current node, which ties with the best.
    Stays,
}

/// A node's state at the time of an assignment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Candidate {
    pub node: NodeId,
    pub score: i32,
    /// The node could run resources.
    pub available: bool,
    /// Number of resources already assigned to the node.
    pub load: usize,
}

impl Ledger {
    /// Returns an enabled ledger.
    pub(crate) fn enabled() -> Ledger {
        Ledger(Some(Box::default()))
    }

    pub(crate) const fn is_enabled(&self) -> bool {
        self.0.is_some()
    }

    /// Registers a cause; `None` if the ledger is disabled.
    pub(crate) fn cause(&mut self, cause: impl FnOnce() -> Cause) -> Option<CauseId> {
        let records = self.0.as_mut()?;
        records.causes.push(cause());
        Some(CauseId(records.causes.len() as u32 - 1))
    }

    pub(crate) fn pending_terms(&self) -> PendingTerms {
        PendingTerms(self.is_enabled().then(Vec::new))
    }

    /// Records the state of a score for the next score line.
    pub(crate) fn line(&mut self, resource: ResourceId, node: NodeId) {
        if let Some(records) = &mut self.0 {
            let step = records.head(resource, node).step;
            records.lines.push(step);
        }
    }

    /// Records a primitive's node selection.
    pub(crate) fn choose(&mut self, resource: ResourceId, choice: Choice) {
        if let Some(records) = &mut self.0 {
            if records.choices.len() <= resource.index() {
                records.choices.resize(resource.index() + 1, None);
            }
            records.choices[resource.index()] = Some(choice);
        }
    }

    /// Attributes the orderings from index `first` up to the next mark to a constraint, or to none if the ID is
    /// empty.
    pub(crate) fn orderings_of(&mut self, first: usize, constraint: &str) {
        if let Some(records) = &mut self.0 {
            records.orderings.push((first, Arc::from(constraint)));
        }
    }
}

impl Records {
    fn head(&mut self, resource: ResourceId, node: NodeId) -> &mut Head {
        if self.heads.len() <= resource.index() {
            self.heads.resize(resource.index() + 1, Vec::new());
        }
        let heads = &mut self.heads[resource.index()];
        if heads.len() <= node.index() {
            heads.resize(node.index() + 1, Head::default());
        }
        &mut heads[node.index()]
    }

    fn step(&self, resource: ResourceId, node: NodeId) -> u32 {
        let head = self.heads.get(resource.index()).and_then(|heads| heads.get(node.index()));
        head.map_or(0, |head| head.step)
    }

    fn push(&mut self, resource: ResourceId, node: NodeId, step: Step) {
        self.steps.push(step);
        let number = self.steps.len() as u32;
        *self.head(resource, node) = Head { step: number, sum: Some(step.sum) };
    }

    /// Records a new score. `value` is the amount added, if known.
    fn enter(&mut self, resource: ResourceId, node: NodeId, score: i32, value: Option<i32>, cause: CauseId) {
        let head = *self.head(resource, node);
        let adds = |value: i32| head.sum.is_some_and(|sum| add(sum, value) == score);
        let step =
            |value: i32, replaces: bool| Step { before: head.step, cause, value, replaces, sum: score };
        if let Some(value) = value.filter(|&value| adds(value)) {
            if value != 0 {
                self.push(resource, node, step(value, false));
            }
            return;
        }
        if head.sum == Some(score) {
            return;
        }
        // Record the difference or, if infinities hide it, the new total.
        let infinite = Score::new(i64::from(score)).is_infinite();
        let difference = if infinite { score } else { score.saturating_sub(head.sum.unwrap_or(0)) };
        match adds(difference) {
            true => self.push(resource, node, step(difference, false)),
            false => self.push(resource, node, step(score, true)),
        }
    }

    fn terms(&self, mut number: u32) -> Vec<Term> {
        let mut terms = Vec::new();
        while let Some(step) = number.checked_sub(1).and_then(|index| self.steps.get(index as usize)) {
            let cause = self.causes.get(step.cause.0 as usize).cloned().unwrap_or(Cause::Unknown);
            terms.push(Term { cause, value: step.value, replaces: step.replaces, sum: step.sum });
            number = step.before;
        }
        terms.reverse();
        terms
    }
}

fn add(a: i32, b: i32) -> i32 {
    add_scores(a, b)
}

/// Adds terms with score arithmetic.
pub fn sum(terms: &[Term]) -> i32 {
    terms.iter().fold(0, |sum, term| if term.replaces { term.value } else { add(sum, term.value) })
}

impl Placement {
    /// Records a term that was added to one node's score.
    pub(crate) fn record_term(&mut self, id: ResourceId, node: NodeId, value: i32, cause: Option<CauseId>) {
        let Some(cause) = cause else { return };
        let Some(Some(allowed)) = self.resource(id).allowed.get(node.index()) else { return };
        let score = allowed.score;
        if let Some(records) = &mut self.ledger.0 {
            records.enter(id, node, score, Some(value), cause);
        }
    }

    /// Records all changes to a resource's scores since the last entry.
    pub(crate) fn record_changes(&mut self, id: ResourceId, cause: impl FnOnce() -> Cause) {
        if self.ledger.is_enabled() {
            let cause = self.ledger.cause(cause);
            self.record_differences(id, cause);
        }
    }

    fn record_differences(&mut self, id: ResourceId, cause: Option<CauseId>) {
        let (Some(records), Some(cause)) = (&mut self.ledger.0, cause) else { return };
        for (index, allowed) in self.resources[id.index()].allowed.iter().enumerate() {
            if let Some(allowed) = allowed {
                records.enter(id, NodeId::new(index), allowed.score, None, cause);
            }
        }
    }

    /// Records the collected terms, and any other changes.
    pub(crate) fn record_pending(
        &mut self,
        id: ResourceId,
        pending_terms: PendingTerms,
        cause: impl FnOnce() -> Cause,
    ) {
        let Some(lines) = pending_terms.0 else { return };
        let cause = self.ledger.cause(cause);
        for (node, value) in lines {
            self.record_term(id, node, value, cause);
        }
        self.record_differences(id, cause);
    }

    /// Records the changes caused by a dependent's preferences.
    pub(crate) fn record_dependent(&mut self, primary: ResourceId, colocation: ColocationId) {
        if self.ledger.is_enabled() {
            let terms = self.colocation(colocation);
            let (id, of) = (terms.id.clone(), terms.dependent);
            self.record_changes(primary, || Cause::Dependent { id, of });
        }
    }

    /// Links a resource's score lines to their terms.
    pub(crate) fn record_lines(&mut self, cluster: &Cluster, id: ResourceId) {
        if !self.ledger.is_enabled() {
            return;
        }
        self.record_changes(id, || Cause::Unknown);
        for node in cluster.node_ids() {
            if self.resource(id).allowed.get(node.index()).is_some_and(Option::is_some) {
                self.ledger.line(id, node);
            }
        }
    }

    /// Records a primitive's candidates and the rule that selected one.
    pub(crate) fn record_choice(&mut self, status: &Status, id: ResourceId, by: ChoiceBy, nodes: &[NodeId]) {
        if !self.ledger.is_enabled() {
            return;
        }
        let candidate = |&node: &NodeId| {
            let allowed = self.resource(id).allowed.get(node.index())?.as_ref()?;
            let state = status.node(node);
            let (score, available) = (allowed.score, state.is_available());
            Some(Candidate { node, score, available, load: self.node(node).resource_count })
        };
        let candidates = nodes.iter().filter_map(candidate).collect();
        self.ledger.choose(id, Choice { by, candidates });
    }

    /// Records a change of an instance's promotion priority. `set` discards earlier terms.
    pub(crate) fn record_promotion(
        &mut self,
        status: &Status,
        id: ResourceId,
        set: bool,
        cause: impl FnOnce() -> Cause,
    ) {
        let Some(records) = &mut self.ledger.0 else { return };
        let now = status.resource(id).priority;
        let terms = records.promotions.entry(id).or_default();
        if set {
            terms.clear();
        }
        let before = sum(terms);
        if before == now && !set {
            return;
        }
        let infinite = Score::new(i64::from(now)).is_infinite();
        let value = if infinite { now } else { now.saturating_sub(before) };
        let replaces = set || add(before, value) != now;
        terms.push(Term { cause: cause(), value: if replaces { now } else { value }, replaces, sum: now });
    }

    /// Completes an instance's promotion terms with the clone's terms for its node.
    pub(crate) fn close_promotion(
        &mut self,
        status: &Status,
        clone: ResourceId,
        id: ResourceId,
        node: Option<NodeId>,
    ) {
        let total = self.resource(id).promotion_priority;
        let forced = !status.resource(id).managed && total == Score::INFINITY.value();
        let Some(records) = &mut self.ledger.0 else { return };
        let mut terms = records.promotions.remove(&id).unwrap_or_default();
        let whole = match node {
            Some(node) if sum(&terms) >= 0 => records.terms(records.step(clone, node)),
            _ => Vec::new(),
        };
        let from = whole.iter().rposition(|term| term.replaces).unwrap_or(0);
        let is_own = |term: &Term| term.cause == Cause::PromotionPriority { of: id };
        if whole.iter().take(from).any(is_own) {
            // A replacing term on the clone also replaced the instance's own terms.
            terms.clear();
        }
        for term in whole.into_iter().skip(from).filter(|term| !is_own(term) && term.value != 0) {
            let sum = add(sum(&terms), term.value);
            terms.push(Term { replaces: false, sum, ..term });
        }
        if sum(&terms) != total {
            let cause = match node {
                _ if forced => Cause::Unmanaged,
                Some(_) if total == Score::INFINITY.value() => Cause::Role { role: Role::Promoted },
                Some(_) => Cause::Unknown,
                None => Cause::Role { role: Role::Stopped },
            };
            terms.push(Term { cause, value: total, replaces: true, sum: total });
        }
        records.promotions.insert(id, terms);
    }

    /// Saves the ledger state of these resources.
    pub(crate) fn checkpoint_ledger(&self, ids: impl IntoIterator<Item = ResourceId>) -> Checkpoint {
        let Some(records) = &self.ledger.0 else { return Checkpoint::default() };
        let heads = |id: ResourceId| records.heads.get(id.index()).cloned().unwrap_or_default();
        Checkpoint(ids.into_iter().map(|id| (id, heads(id))).collect())
    }

    /// Rolls back to a saved state.
    pub(crate) fn restore_ledger(&mut self, mark: &Checkpoint) {
        let Some(records) = &mut self.ledger.0 else { return };
        for (id, heads) in &mark.0 {
            if let Some(account) = records.heads.get_mut(id.index()) {
                account.clone_from(heads);
            }
        }
    }

    pub(crate) fn take_reasons(&mut self, actions: &ActionGraph) -> Option<Reasons> {
        let records = self.ledger.0.take()?;
        let orderings = &actions.orderings;
        let mut configured = Vec::new();
        let mut marks = records.orderings.iter().peekable();
        while let Some((first, constraint)) = marks.next() {
            let end = marks.peek().map_or(orderings.len(), |(next, _)| *next);
            if constraint.is_empty() {
                continue;
            }
            for ordering in orderings.get(*first..end).unwrap_or_default() {
                let side = |side: &Side| ConfiguredSide {
                    resource: side.resource,
                    task: side.task(actions),
                    action: side.action,
                };
                configured.push(ConfiguredOrdering {
                    id: Arc::clone(constraint),
                    first: side(&ordering.first),
                    then: side(&ordering.then),
                });
            }
        }
        let mut by_sides: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        for (place, ordering) in configured.iter().enumerate() {
            let sides =
                [&ordering.first, &ordering.then].map(|side| side.resource.filter(|_| side.action.is_none()));
            by_sides.entry(sides).or_default().push(place);
        }
        Some(Reasons { records: *records, orderings: configured, by_sides })
    }
}

/// One side of a [`ConfiguredOrdering`].
#[derive(Clone, Debug)]
pub struct ConfiguredSide {
    /// `None` for a gate pseudo-action.
    pub resource: Option<ResourceId>,
    pub task: Option<Task>,
    /// The gate pseudo-action (`clone-one-or-more:…`, `one-or-more:…`), if this side is one.
    pub action: Option<ActionId>,
}

/// An ordering created by a configured constraint.
#[derive(Clone, Debug)]
pub struct ConfiguredOrdering {
    /// The constraint's ID.
    pub id: Arc<str>,
    pub first: ConfiguredSide,
    pub then: ConfiguredSide,
}

/// The recorded causes of a schedule's scores, node choices and orderings.
#[derive(Clone, Debug)]
pub struct Reasons {
    records: Records,
    orderings: Vec<ConfiguredOrdering>,
    /// The positions in `orderings`, by the resources of both sides; `None` for a gate.
    by_sides: BTreeMap<[Option<ResourceId>; 2], Vec<usize>>,
}

impl Reasons {
    /// Returns the earliest ordering that `fits`, among those from one of `firsts` or a gate to one of `thens` or a gate.
    pub fn find_ordering(
        &self,
        firsts: &[ResourceId],
        thens: &[ResourceId],
        fits: impl Fn(&ConfiguredOrdering) -> bool,
    ) -> Option<&ConfiguredOrdering> {
        let [firsts, thens] = [firsts, thens].map(|ids| ids.iter().copied().map(Some).chain([None]));
        let lists =
            firsts.flat_map(|first| thens.clone().filter_map(move |then| self.by_sides.get(&[first, then])));
        let place =
            lists.filter_map(|places| places.iter().find(|&&place| fits(&self.orderings[place]))).min()?;
        self.orderings.get(*place)
    }

    /// Returns the terms of a resource's final score on a node; `None` if it has no score there.
    pub fn terms(&self, resource: ResourceId, node: NodeId) -> Option<Vec<Term>> {
        let head = self.records.heads.get(resource.index())?.get(node.index())?;
        head.sum?;
        Some(self.records.terms(head.step))
    }

    /// Returns the terms of a line of [`crate::Schedule::scores`], counting allocation lines only.
    pub fn terms_of_line(&self, line: usize) -> Vec<Term> {
        self.records.lines.get(line).map(|&step| self.records.terms(step)).unwrap_or_default()
    }

    /// Returns the terms of an instance's promotion priority; empty if it is not promotable.
    pub fn promotion(&self, instance: ResourceId) -> &[Term] {
        self.records.promotions.get(&instance).map(Vec::as_slice).unwrap_or_default()
    }

    /// Returns the record of a primitive's node selection, if there was one.
    pub fn choice(&self, resource: ResourceId) -> Option<&Choice> {
        self.records.choices.get(resource.index())?.as_ref()
    }
}
