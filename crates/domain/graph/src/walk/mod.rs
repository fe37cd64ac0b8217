// SPDX-License-Identifier: GPL-2.0-or-later
//! The state machine that executes a transition graph. It handles ordering, concurrency limits, timeouts and
//! aborts. The caller runs the actions, classifies their results, and reports lost nodes.
//!
//! ```text
//! let mut walk = Walk::new(graph, Limits::default());
//! loop {
//!     while let Some(output) = walk.poll(now) {
//!         match output {
//!             Output::Passed(id) => { /* a pseudo action; it counts as confirmed already */ }
//!             Output::Run(id) => { /* carry walk.action(id) out; later: walk.confirm(id, Outcome::Done) */ }
//!             Output::Lost(id) => { /* no result came in time; it counts as failed already */ }
//!             Output::Finished(ending) => { /* look at walk.next() */ }
//!         }
//!     }
//!     // wait for a result, or until walk.next_timeout()
//! }
//! ```
//!
//! A caller that confirms each action before polling again, as a simulation does, sees Pacemaker's simulation
//! order. Synapses are scanned in passes, in graph order; one that becomes ready behind the current position
//! waits for the next pass.

mod due;
mod load;
mod overlap;
mod spared;
mod step;
#[cfg(test)]
mod tests;
mod types;

use crate::{Action, TransitionGraph};
use due::Due;
use load::Loads;
pub use load::Usage;
use model::{Flaw, Instant, Score, flaw};
use spared::Spared;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;
use step::{Progress, Step, StepState};
pub use types::{Counts, Ending, Limits, Next, Outcome, Output};

/// The number of an action in its graph.
pub type ActionId = i32;

/// The execution state of one transition.
#[derive(Clone, Debug)]
pub struct Walk {
    graph: TransitionGraph,
    steps: Vec<Step>,
    /// The synapse index of each action, and its index in that synapse.
    places: BTreeMap<ActionId, (usize, usize)>,
    /// The synapses that wait for each action.
    dependents: BTreeMap<ActionId, Vec<usize>>,
    due: Due,
    /// The position of the current pass, and whether it has fired a synapse.
    pass: Pass,
    pending: usize,
    /// The actions that are confirmed, but not as done.
    failed: BTreeMap<ActionId, Outcome>,
    /// The number of confirmed actions.
    confirmed: usize,
    last_initiated: Instant,
    /// The limit on this transition's in-flight synapses.
    batch_limit: Option<u32>,
    /// `batch-limit`, which applies to all transitions together.
    shared_batch_limit: Option<u32>,
    cluster_delay: Duration,
    loads: Loads,
    deadlines: BTreeSet<(Instant, ActionId)>,
    abort_priority: i32,
    abort_reason: Option<String>,
    spared: Option<Spared>,
    next: Next,
    outputs: VecDeque<Output>,
    ending: Option<Ending>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Pass {
    from: usize,
    fired: bool,
}

impl Walk {
    /// Prepares a graph for execution. Nothing is initiated before [`Walk::poll`].
    pub fn new(graph: TransitionGraph, limits: Limits) -> Walk {
        let steps: Vec<Step> = graph.synapses.iter().map(Step::new).collect();
        let (mut places, mut dependents) = (BTreeMap::new(), BTreeMap::<ActionId, Vec<usize>>::new());
        for (at, synapse) in graph.synapses.iter().enumerate() {
            for (nth, action) in synapse.actions.iter().enumerate() {
                places.insert(action.identity.id, (at, nth));
            }
            for input in &synapse.inputs {
                let waiting = dependents.entry(input.id).or_default();
                if waiting.last() != Some(&at) {
                    waiting.push(at);
                }
            }
        }
        let migration_limit = graph.options.migration_limit.as_deref().and_then(positive);
        Walk {
            due: Due::new(&graph.synapses, &steps),
            batch_limit: limits.batch.or_else(|| positive(&graph.options.batch_limit)),
            shared_batch_limit: positive(&graph.options.batch_limit),
            cluster_delay: graph.options.cluster_delay.parse::<model::Interval>().unwrap_or_default().into(),
            loads: Loads::new(limits.jobs_per_node, migration_limit),
            places,
            dependents,
            steps,
            graph,
            pass: Pass::default(),
            pending: 0,
            confirmed: 0,
            last_initiated: Instant::default(),
            failed: BTreeMap::new(),
            deadlines: BTreeSet::new(),
            abort_priority: 0,
            abort_reason: None,
            spared: None,
            next: Next::Done,
            outputs: VecDeque::new(),
            ending: None,
        }
    }

    // --- queries ------------------------------------------------------------------------------------------------

    /// The graph being walked.
    pub fn graph(&self) -> &TransitionGraph {
        &self.graph
    }

    /// The transition's number.
    pub fn transition_id(&self) -> i32 {
        self.graph.options.transition_id
    }

    /// Returns the actions that wait for this one, directly or through pseudo-actions.
    pub fn successors(&self, id: ActionId) -> Vec<&Action> {
        let (mut found, mut seen, mut open) = (Vec::new(), BTreeSet::new(), vec![id]);
        while let Some(id) = open.pop() {
            let places = self.dependents.get(&id).into_iter().flatten().filter(|place| seen.insert(**place));
            for action in
                places.filter_map(|place| self.graph.synapses.get(*place)).flat_map(|it| &it.actions)
            {
                if action.identity.kind == crate::ActionKind::Pseudo {
                    open.push(action.identity.id);
                } else {
                    found.push(action);
                }
            }
        }
        found
    }

    /// An action of the graph.
    pub fn action(&self, id: ActionId) -> Option<&Action> {
        let &(at, nth) = self.places.get(&id)?;
        self.graph.synapses.get(at)?.actions.get(nth)
    }

    /// The priority of the synapse an action belongs to.
    pub fn priority(&self, id: ActionId) -> Option<i32> {
        let &(at, _) = self.places.get(&id)?;
        self.graph.synapses.get(at).map(|synapse| synapse.priority)
    }

    /// Whether an action is confirmed, however it ended.
    pub fn is_confirmed(&self, id: ActionId) -> bool {
        matches!(self.progress(id), Some(Progress::Confirmed))
    }

    /// Whether an action has been confirmed as failed.
    pub fn has_failed(&self, id: ActionId) -> bool {
        self.failed.contains_key(&id)
    }

    /// Whether an action has taken place, with any result.
    pub fn has_run(&self, id: ActionId) -> bool {
        self.is_confirmed(id) && self.failed.get(&id) != Some(&Outcome::Incomplete)
    }

    /// Whether an action has been initiated and has no result yet.
    pub fn is_in_flight(&self, id: ActionId) -> bool {
        self.progress(id).is_some_and(Progress::is_in_flight)
    }

    /// All actions with whether they are confirmed, in the order of the graph.
    pub fn actions(&self) -> impl Iterator<Item = (&Action, bool)> {
        let actions = self.graph.synapses.iter().flat_map(|synapse| &synapse.actions);
        actions.map(|action| (action, self.is_confirmed(action.identity.id)))
    }

    /// Returns the final status; `None` while the transition is in progress.
    pub fn ending(&self) -> Option<Ending> {
        self.ending
    }

    /// Returns the action to take after the transition.
    pub fn next(&self) -> Next {
        self.next
    }

    /// Returns the reason for the abort; `None` if none was recorded.
    pub fn abort_reason(&self) -> Option<&str> {
        self.abort_reason.as_deref()
    }

    /// Counts the synapses in each state.
    pub fn counts(&self) -> Counts {
        let mut counts = Counts::default();
        for (step, synapse) in self.steps.iter().zip(&self.graph.synapses) {
            match step.state {
                StepState::Confirmed => counts.completed += 1,
                StepState::Fired => counts.pending += 1,
                StepState::Abandoned => counts.skipped += 1,
                StepState::Waiting => {
                    counts.incomplete += 1;
                    let due = step.inputs_left.is_empty();
                    if due && step.obeys_aborts && synapse.priority < self.abort_priority {
                        counts.skipped += 1;
                    }
                }
            }
        }
        counts
    }

    /// Returns the earliest deadline, at which [`Walk::poll`] must be called.
    pub fn next_timeout(&self) -> Option<Instant> {
        let of_action = self.deadlines.first().map(|&(deadline, _)| deadline);
        of_action.into_iter().chain(self.spared.as_ref().map(|spared| spared.until)).min()
    }

    // --- inputs -------------------------------------------------------------------------------------------------

    /// Records an action's result. The action need not have been initiated: a node may be fenced manually.
    /// Returns false if it is unknown or already confirmed, or if the transition has ended.
    pub fn confirm(&mut self, id: ActionId, outcome: Outcome) -> bool {
        let Some(&(at, nth)) = self.places.get(&id) else { return false };
        if self.is_confirmed(id) || self.ending.is_some() {
            return false;
        }
        self.settle(at, nth);
        self.release(id, outcome);
        true
    }

    /// Records that an action from [`Output::Run`] could not be initiated. It fails, and the abort priority
    /// becomes infinite.
    pub fn refuse(&mut self, id: ActionId) {
        let Some(&(at, nth)) = self.places.get(&id) else { return };
        self.settle(at, nth);
        self.failed.insert(id, Outcome::Incomplete);
        self.raise_abort_priority(Score::INFINITY.value());
    }

    /// Stops firing synapses below `priority`, and records `next` if it is more urgent than before. In-flight
    /// actions continue. The reason of the highest-priority abort is kept. Returns whether anything changed.
    pub fn abort(&mut self, priority: i32, next: Next, reason: &str) -> bool {
        if self.ending.is_some() {
            return false;
        }
        self.stop_sparing();
        let mut changed = false;
        if self.abort_priority < priority {
            self.raise_abort_priority(priority);
            self.abort_reason = Some(reason.to_owned());
            changed = true;
        }
        if self.next < next {
            self.next = next;
            self.abort_reason.get_or_insert_with(|| reason.to_owned());
            changed = true;
        }
        changed
    }

    /// Fails all unconfirmed actions on a lost node except fencing, and aborts the transition if there were
    /// any. Returns those that were in flight. `node_name` matches actions routed through the node to remote
    /// nodes.
    pub fn lose_node(&mut self, node_id: &str, node_name: &str) -> Vec<ActionId> {
        if self.ending.is_some() {
            return Vec::new();
        }
        let (mut under_way, mut any) = (Vec::new(), false);
        for at in 0..self.steps.len() {
            let open = self.steps.get(at).is_some_and(|step| step.state.is_open());
            let Some(synapse) = self.graph.synapses.get(at).filter(|_| open) else { continue };
            let hit = synapse.actions.iter().enumerate().filter(|(_, action)| {
                step::needs_node(action, node_id, node_name) && !self.is_confirmed(action.identity.id)
            });
            let hit: Vec<(usize, ActionId)> = hit.map(|(nth, action)| (nth, action.identity.id)).collect();
            for (nth, id) in hit {
                any = true;
                if self.is_in_flight(id) {
                    under_way.push(id);
                }
                self.abandon(at);
                self.settle(at, nth);
                self.release(id, Outcome::Incomplete);
            }
        }
        if any {
            self.abort(Score::INFINITY.value(), Next::Restart, "Node failure");
        }
        under_way
    }

    /// Limits the number of in-flight synapses; `None` removes the limit.
    pub fn limit_batch(&mut self, limit: Option<u32>) {
        self.batch_limit = limit;
    }

    /// Limits the number of in-flight resource actions on a node; `None` removes the limit.
    pub fn limit_jobs(&mut self, node_name: &str, limit: Option<u32>) {
        self.loads.limit(node_name, limit);
    }

    // --- execution ----------------------------------------------------------------------------------------------

    /// Returns the next output; `None` until there is new input or [`Walk::next_timeout`] is reached.
    pub fn poll(&mut self, now: Instant) -> Option<Output> {
        if self.spared.as_ref().is_some_and(|spared| spared.until <= now) {
            self.stop_sparing();
        }
        loop {
            if let Some(output) = self.outputs.pop_front() {
                return Some(output);
            }
            if self.ending.is_some() {
                return None;
            }
            if let Some(id) = self.expire(now) {
                self.confirm(id, Outcome::Incomplete);
                self.abort(Score::INFINITY.value(), Next::Restart, "Action lost");
                return Some(Output::Lost(id));
            }
            if let Some(at) = self.fireable() {
                self.pass = Pass { from: at + 1, fired: true };
                self.fire(at, now);
                continue;
            }
            let pass = std::mem::take(&mut self.pass);
            if pass.from > 0 && pass.fired {
                continue;
            }
            if self.pending == 0 && !(self.loads.others.synapses > 0 && self.is_throttled()) {
                self.finish();
                continue;
            }
            return None;
        }
    }

    /// Raises the abort priority, and drops ready synapses below it: the priority never decreases.
    fn raise_abort_priority(&mut self, priority: i32) {
        (self.abort_priority, self.spared) = (priority, None);
        let cancelled = Vec::from_iter(self.due.iter().filter(|&at| self.is_cancelled(at)));
        cancelled.into_iter().for_each(|at| self.due.remove(at));
    }

    fn progress(&self, id: ActionId) -> Option<Progress> {
        let &(at, nth) = self.places.get(&id)?;
        self.steps.get(at)?.actions.get(nth).copied()
    }

    /// Returns an action that is lost. The second half of `cluster-delay` counts from when the first is seen to have ended: a
    /// caller that was stalled has yet to read the results that arrived meanwhile.
    fn expire(&mut self, now: Instant) -> Option<ActionId> {
        while let Some(&(deadline, id)) = self.deadlines.first().filter(|(deadline, _)| *deadline <= now) {
            let &(at, nth) = self.places.get(&id)?;
            let progress = self.steps.get_mut(at)?.actions.get_mut(nth)?;
            if matches!(progress, Progress::Overdue { .. }) {
                return Some(id);
            }
            self.deadlines.remove(&(deadline, id));
            let deadline = now + self.cluster_delay / 2;
            *progress = Progress::Overdue { deadline };
            self.deadlines.insert((deadline, id));
        }
        None
    }

    /// Returns the number of in-flight synapses that count against `batch-limit`.
    fn batch(&self) -> usize {
        self.pending.saturating_sub(self.loads.of_devices)
    }

    /// Returns the next synapse that can fire in this pass.
    fn fireable(&self) -> Option<usize> {
        let reaches = |count: usize, limit: Option<u32>| limit.is_some_and(|limit| count >= limit as usize);
        let others = self.loads.others.synapses;
        let full = reaches(self.batch(), self.batch_limit)
            || others > 0 && reaches(self.batch() + others, self.shared_batch_limit);
        let fits = |at: usize| !full || self.steps.get(at).is_some_and(|step| step.unlimited);
        let ready = |at: &usize| fits(*at) && self.may_fire(*at);
        let next = self.due.find(self.pass.from, ready)?;
        // Give a node's last job slot to an action that others may wait for, in preference to a recurring
        // monitor.
        let Some(node) = self.recurring_on(next).filter(|node| self.loads.free_slots(node) == Some(1)) else {
            return Some(next);
        };
        let urgent = |at: &usize| self.works_once_on(*at, node) && ready(at);
        Some(self.due.find(0, urgent).unwrap_or(next))
    }

    fn recurring_on(&self, at: usize) -> Option<&str> {
        let actions = &self.graph.synapses.get(at)?.actions;
        actions.iter().find(|action| step::is_recurring(action)).and_then(load::node)
    }

    fn works_once_on(&self, at: usize, node: &str) -> bool {
        let actions = self.graph.synapses.get(at).into_iter().flat_map(|synapse| &synapse.actions);
        actions.into_iter().any(|action| !step::is_recurring(action) && load::node(action) == Some(node))
    }

    fn may_fire(&self, at: usize) -> bool {
        let Some(synapse) = self.graph.synapses.get(at) else { return false };
        !self.is_cancelled(at) && synapse.actions.iter().all(|action| self.loads.admits(action))
    }

    /// Whether an abort keeps a synapse from firing.
    fn is_cancelled(&self, at: usize) -> bool {
        let obeys = self.steps.get(at).is_some_and(|step| step.obeys_aborts)
            && !self.spared.as_ref().is_some_and(|spared| spared.synapses.contains(&at));
        obeys && self.graph.synapses.get(at).is_some_and(|synapse| synapse.priority < self.abort_priority)
    }

    fn fire(&mut self, at: usize, now: Instant) {
        self.due.remove(at);
        let Some(step) = self.steps.get_mut(at) else { return };
        step.state = StepState::Fired;
        self.pending += 1;
        // Iterate by index, because `start` borrows `self` mutably.
        let count = step.actions.len();
        if count == 0 {
            self.close_if_confirmed(at);
        }
        for nth in 0..count {
            self.start(at, nth, now);
        }
    }

    fn start(&mut self, at: usize, nth: usize, now: Instant) {
        let Some(action) = self.graph.synapses.get(at).and_then(|synapse| synapse.actions.get(nth)) else {
            return;
        };
        let id = action.identity.id;
        if self.is_confirmed(id) {
            self.close_if_confirmed(at);
            return;
        }
        let handling = step::handling(action);
        if handling.waits {
            self.last_initiated = now;
        }
        if handling.counts {
            self.loads.add(action);
        }
        let deadline = handling.timeout.map(|timeout| {
            let timeout = if timeout.is_zero() { self.cluster_delay } else { timeout };
            now + timeout + self.cluster_delay / 2
        });
        if let Some(deadline) = deadline {
            self.deadlines.insert((deadline, id));
        }
        if let Some(progress) = self.steps.get_mut(at).and_then(|step| step.actions.get_mut(nth)) {
            *progress = Progress::Running { deadline };
        }
        self.outputs.push_back(if handling.passes { Output::Passed(id) } else { Output::Run(id) });
        if !handling.waits {
            self.confirm(id, Outcome::Done);
        }
    }

    /// Marks an action as confirmed, and releases its deadline and job slot.
    fn settle(&mut self, at: usize, nth: usize) {
        let Some(progress) = self.steps.get_mut(at).and_then(|step| step.actions.get_mut(nth)) else {
            return;
        };
        let was = std::mem::replace(progress, Progress::Confirmed);
        self.confirmed += usize::from(was != Progress::Confirmed);
        let action = self.graph.synapses.get(at).and_then(|synapse| synapse.actions.get(nth));
        if let Some(action) = action.filter(|_| was.is_in_flight()) {
            if let Some(deadline) = was.deadline() {
                self.deadlines.remove(&(deadline, action.identity.id));
            }
            if step::handling(action).counts {
                self.loads.remove(action);
            }
        }
        self.close_if_confirmed(at);
    }

    fn close_if_confirmed(&mut self, at: usize) {
        let Some(step) = self.steps.get_mut(at) else { return };
        let all = step.actions.iter().all(|&progress| progress == Progress::Confirmed);
        if all && step.state == StepState::Fired {
            step.state = StepState::Confirmed;
            self.pending = self.pending.saturating_sub(1);
        }
    }

    /// Abandons a synapse that is held, or whose node was lost.
    fn abandon(&mut self, at: usize) {
        let Some(step) = self.steps.get_mut(at) else { return };
        if step.state == StepState::Fired {
            self.pending = self.pending.saturating_sub(1);
        }
        if step.state != StepState::Confirmed {
            step.state = StepState::Abandoned;
        }
        self.due.remove(at);
    }

    /// Unblocks the synapses that wait for an action.
    fn release(&mut self, id: ActionId, outcome: Outcome) {
        if outcome != Outcome::Done {
            self.failed.insert(id, outcome);
        }
        // A round of notifications ends without a recipient that is lost.
        let has_ended = outcome != Outcome::Incomplete
            || self.action(id).is_some_and(|it| it.identity.operation == "notify");
        let Some(waiting) = self.dependents.get(&id) else { return };
        for &at in waiting {
            let (Some(step), Some(synapse)) = (self.steps.get_mut(at), self.graph.synapses.get(at)) else {
                continue;
            };
            let passes = outcome == Outcome::Done || has_ended && synapse.priority == Score::INFINITY.value();
            if passes && step.state == StepState::Waiting {
                step.inputs_left.remove(&id);
                if flaw::has(Flaw::FirstInputIsEnough) {
                    step.inputs_left.clear();
                }
                // A cancelled synapse would hide the spared ones of its class.
                if step.inputs_left.is_empty() && !self.is_cancelled(at) {
                    self.due.insert(at);
                }
            }
        }
    }

    fn finish(&mut self) {
        self.stop_sparing();
        let counts = self.counts();
        let ending = if counts.incomplete > 0 && counts.skipped == 0 && !self.is_aborted() {
            Ending::Terminated
        } else if counts.skipped > 0 {
            Ending::Stopped
        } else {
            Ending::Complete
        };
        self.ending = Some(ending);
        self.outputs.push_back(Output::Finished(ending));
    }
}

/// Parses a limit; `None` (unlimited) unless it is a positive integer.
fn positive(text: &str) -> Option<u32> {
    text.trim().parse().ok().filter(|&limit| limit > 0)
}
