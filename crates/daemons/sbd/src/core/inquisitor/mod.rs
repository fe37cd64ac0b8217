// SPDX-License-Identifier: GPL-2.0-or-later
//! The inquisitor's state machine: decides when to arm and feed the watchdog, restart servants, and self-fence.
//!
//! Each servant monitors one disk, Pacemaker or the cluster layer. The rules are those of `sbd-inquisitor.c` of
//! ClusterLabs' sbd. With disks, a majority (or one of two) must be readable, or else Pacemaker and the cluster layer
//! must be healthy. Without disks, those two must stay healthy once they have been. The watchdog is armed when the node
//! is first healthy. Rule F5 of `docs/internals/protocol.md` is stricter about quorum and about disarming.

#[cfg(test)]
mod lease_tests;
mod leasing;
#[cfg(test)]
mod tests;
mod types;

pub use types::{Action, Event, InquisitorConfig, PanicAction, ServantExit, Subject};

use super::disarming::Disarming;
use super::trust::ArmedWatchdog;
use leasing::{Leasing, Tenure};
use messages::fencer::SbdState;
use model::lease::LeaseReport;
use model::sbd::WatchdogTest;
use model::{Flaw, Instant, Level, flaw};
use std::time::Duration;

/// The number of healthy reports that show contact with the cluster after a stop request. The first may rest on an earlier reply.
const REPORTS_AFTER_STOP: u32 = 2;

#[derive(Clone, Copy, Debug, Default)]
struct Servant {
    runs: bool,
    /// The time of the last healthy report.
    healthy_at: Option<Instant>,
    was_healthy: bool,
    was_formed: bool,
    is_fresh: bool,
    started_at: Option<Instant>,
    restarts: u32,
    is_blocked: bool,
}

/// The state machine that controls the watchdog.
#[derive(Debug)]
pub struct Inquisitor {
    terms: InquisitorConfig,
    servants: Vec<Servant>,
    /// The watchdog is armed.
    is_armed: bool,
    /// Pacemaker and the cluster layer have been healthy, and must stay so.
    has_cluster: bool,
    /// The cluster layer's last report was that there is no quorum.
    lacks_quorum: bool,
    is_unknown_node: bool,
    has_resources: bool,
    is_remote_node: bool,
    /// The number of the Pacemaker servant's healthy reports since a stop request; `None` without such a request.
    reports_since_stop: Option<u32>,
    survives_on_cluster: bool,
    leasing: Leasing,
    disarming: Disarming,
    /// The last feeding before the watchdog's test; `None` outside a test.
    unfed_since: Option<Instant>,
    /// The last time at which the node was healthy.
    healthy_at: Instant,
    fed_at: Instant,
    has_warned: bool,
    has_flushed: bool,
    is_over: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Verdict {
    feed: bool,
    arm: bool,
}

impl Inquisitor {
    /// Creates an inquisitor. The first [`Event::Tick`] starts the servants.
    pub fn new(terms: InquisitorConfig, now: Instant) -> Inquisitor {
        let servants = vec![Servant::default(); terms.subjects.len()];
        Inquisitor {
            leasing: Leasing::new(ArmedWatchdog::unknown(terms.watchdog)),
            terms,
            servants,
            is_armed: false,
            has_cluster: false,
            lacks_quorum: false,
            is_unknown_node: false,
            has_resources: false,
            is_remote_node: false,
            reports_since_stop: None,
            survives_on_cluster: false,
            disarming: Disarming::default(),
            unfed_since: None,
            healthy_at: now,
            fed_at: now,
            has_warned: false,
            has_flushed: false,
            is_over: false,
        }
    }

    /// Handles an event, and returns the actions to perform in order.
    pub fn handle(&mut self, now: Instant, event: Event) -> Vec<Action> {
        let mut orders = Vec::new();
        if self.is_over {
            return orders;
        }
        if let Some(order) = self.take(now, event, &mut orders) {
            self.is_over = true;
            orders.push(order);
            return orders;
        }
        self.note_freshness(now, &mut orders);
        let verdict = self.evaluate(&mut orders);
        self.advance_test(now, &mut orders);
        if verdict.feed {
            self.disarming.node_is_healthy();
        }
        let verdict = Verdict { feed: verdict.feed || self.disarming.is_disarmed(), ..verdict };
        if verdict.feed {
            self.healthy_at = now;
        }
        if self.disarming.is_disarmed() {
            self.leasing.release();
        }
        let tenure = self.leasing.advance(now, self.can_promise(), &mut orders);
        let is_borne = now.since(self.healthy_at) + self.terms.watchdog < self.patience();
        if verdict.feed || is_borne {
            self.fed_at = now;
            self.has_warned = false;
            let feeds = !self.is_testing() && tenure == Tenure::Safe && self.leasing.takes_feeding(now);
            orders.extend(feeds.then_some(Action::Feed));
        }
        self.flush_before_reset(now, tenure, &mut orders);
        if verdict.arm && !self.is_armed {
            self.is_armed = true;
            orders.push(Action::Arm);
        }
        let last = match tenure {
            Tenure::RunOut => Some(Self::lease_has_run_out(&mut orders)),
            Tenure::Safe | Tenure::Ending { .. } => self.check_watchdog_timeout(now, &mut orders),
        };
        if let Some(order) = last {
            self.is_over = true;
            orders.push(order);
            return orders;
        }
        self.restart(now, &mut orders);
        orders
    }

    /// Whether this node is one that the others may fence by its lease, and is going to stay so (rule F12).
    fn can_promise(&self) -> bool {
        let has_disks = self.terms.subjects.iter().any(Subject::is_disk);
        matches!(self.state(), SbdState::Armed { .. })
            && !has_disks
            && !self.is_remote_node
            && self.reports_since_stop.is_none()
    }

    /// Returns the final action of a node whose promise has come due. The watchdog has not been fed since [`Tenure::Ending`].
    fn lease_has_run_out(orders: &mut Vec<Action>) -> Action {
        orders.push(Action::Log(
            Level::Critical,
            "The lease has run out: no majority has confirmed it".to_owned(),
        ));
        Action::Panic(PanicAction::Timeout)
    }

    /// Starts to sync when half of the watchdog's time is left. At the deadline, nothing may delay the reset (rule F5).
    fn flush_before_reset(&mut self, now: Instant, tenure: Tenure, orders: &mut Vec<Action>) {
        let half = self.terms.watchdog / 2;
        let is_near =
            now.since(self.fed_at) > half || matches!(tenure, Tenure::Ending { left } if left < half);
        if !std::mem::replace(&mut self.has_flushed, is_near) && is_near && self.is_armed {
            orders.push(Action::Flush);
        }
    }

    /// Returns what the fencer and the controller have to know of the leases.
    pub fn leases(&self, now: Instant) -> LeaseReport {
        self.leasing.report(now, self.can_promise())
    }

    /// Returns the time at which a beacon or the lease's deadline needs an [`Event::Tick`].
    pub fn next_timeout(&self) -> Option<Instant> {
        self.leasing.next_timeout()
    }

    /// Whether the watchdog has to be kept open by another process, see [`Event::Kept`].
    pub fn needs_keeper(&self) -> bool {
        self.leasing.needs_keeper(self.can_promise())
    }

    /// Returns the longest time between two events. A driver's pretimeout may leave less than the loop's time.
    pub fn tick_interval(&self) -> Duration {
        if self.is_testing() {
            WatchdogTest::INTERVAL
        } else {
            self.terms.watchdog.min(self.leasing.watchdog().earliest()) / 4
        }
    }

    /// Returns the time for which the node may be unhealthy.
    fn patience(&self) -> Duration {
        let watchdog_s = u32::try_from(self.terms.watchdog.as_secs()).unwrap_or(u32::MAX);
        Duration::from_secs(model::sbd::patience_s(watchdog_s, self.leasing.is_on()).into())
    }

    fn is_testing(&self) -> bool {
        self.unfed_since.is_some()
    }

    fn begin_test(&mut self, now: Instant, orders: &mut Vec<Action>) {
        if self.has_resources || self.is_testing() || !matches!(self.state(), SbdState::Armed { .. }) {
            let text =
                "Not testing the watchdog: that needs an armed SBD without disks, and no active resource";
            return orders.push(Action::Log(Level::Warning, text.to_owned()));
        }
        orders.push(Action::Log(Level::Warning, "Letting the watchdog fire, as a test".to_owned()));
        orders.push(Action::Feed);
        self.unfed_since = Some(now);
    }

    /// Reports that this node still lives, and ends a test in which the watchdog has not fired.
    fn advance_test(&mut self, now: Instant, orders: &mut Vec<Action>) {
        let Some(since) = self.unfed_since else { return };
        let watchdog = self.leasing.watchdog();
        let test = WatchdogTest {
            unfed_ms: millis(now.since(since)),
            timeout_ms: millis(watchdog.timeout),
            earliest_ms: millis(watchdog.earliest()),
            setup: watchdog.setup,
        };
        orders.push(Action::ReportTest(test));
        if test.is_given_up() {
            self.unfed_since = None;
            let text = "The watchdog has not fired: do not rely on it";
            orders.push(Action::Log(Level::Critical, text.to_owned()));
        }
    }

    /// Returns whether the watchdog must fire if this node loses contact with the cluster.
    pub fn state(&self) -> SbdState {
        let has_disks = self.terms.subjects.iter().any(Subject::is_disk);
        match self.pacemaker_servant() {
            _ if self.disarming.is_disarmed() => SbdState::Disarmed,
            _ if !self.terms.has_watchdog => SbdState::NoWatchdog,
            _ if has_disks && self.terms.disks_decide => SbdState::UsesDisks,
            None => SbdState::IgnoresPacemaker,
            Some(_) if self.leasing.is_release_unknown() => SbdState::Starting,
            Some(servant) if self.is_armed && self.is_guarded_by(servant) => {
                let timeout = self.patience() + self.leasing.lateness(self.terms.watchdog);
                SbdState::Armed { timeout_s: millis(timeout).div_ceil(1000) }
            }
            Some(_) if self.is_unknown_node => SbdState::UnknownNode,
            Some(_) => SbdState::Starting,
        }
    }

    /// Whether the Pacemaker servant's silence, and a loss of quorum, would lead to a reset. A remote node loses its connection instead.
    fn is_guarded_by(&self, pacemaker: &Servant) -> bool {
        let is_strict = self.has_cluster && (pacemaker.was_formed || self.is_remote_node);
        pacemaker.was_healthy && (is_strict || flaw::has(Flaw::GuardsBeforeHealth))
    }

    /// Returns the state for the fencer to announce, which withdraws a promise before [`Inquisitor::state`] ends it (rule N2).
    pub fn published_state(&self) -> SbdState {
        self.disarming.published(self.state())
    }

    /// Checks the relations between the fields, after an event at `now`. The simulator calls this; the daemon does not.
    ///
    /// # Errors
    /// The first invariant that does not hold.
    pub fn check_invariants(&self, now: Instant) -> Result<(), String> {
        if self.is_over {
            return Ok(());
        }
        if now.since(self.fed_at) > self.terms.watchdog {
            return Err("the watchdog has expired, and the inquisitor goes on".to_owned());
        }
        if self.has_cluster && !self.is_armed {
            return Err("the cluster was healthy, and the watchdog is not armed".to_owned());
        }
        for (servant, subject) in self.servants.iter().zip(&self.terms.subjects) {
            if servant.is_fresh
                && servant.healthy_at.is_none_or(|at| now.since(at) >= self.terms.report_timeout)
            {
                return Err(format!("servant {} counts as healthy without a recent report", subject.name()));
            }
            if servant.runs == servant.is_blocked {
                return Err(format!("servant {} is neither running nor blocked, or both", subject.name()));
            }
        }
        self.leasing.check_invariants()
    }

    fn pacemaker_servant(&self) -> Option<&Servant> {
        self.servants.get(self.terms.subjects.iter().position(|subject| *subject == Subject::Pacemaker)?)
    }

    /// Whether the node has lost the cluster while armed. It cannot withdraw its announcement then.
    fn owes_reset(&self) -> bool {
        let is_out_of_touch = self.pacemaker_servant().is_some_and(|servant| !servant.is_fresh);
        is_out_of_touch && self.has_resources && matches!(self.state(), SbdState::Armed { .. })
    }

    /// Whether the cluster may still rely on this SBD to reset the node, `reports` healthy reports after a stop request (rule F5).
    /// A clean stop of Pacemaker ends that: it resets `was_healthy`, and with it the state.
    fn is_relied_on(&self, reports: u32) -> bool {
        match self.state() {
            _ if !self.has_resources => false,
            // systemd stops a remote node's SBD together with its executor, not after it, and a message that no one reads counts
            // as a successful fencing.
            SbdState::UsesDisks => {
                self.is_remote_node && self.pacemaker_servant().is_some_and(|servant| servant.was_healthy)
            }
            // The node may have lost the cluster or its daemons since the last report, so that its withdrawal reaches no one.
            SbdState::Armed { .. } => reports < REPORTS_AFTER_STOP || self.leasing.is_bound(),
            _ => false,
        }
    }

    /// Applies an event. Returns the final action if the inquisitor has to exit or self-fence.
    fn take(&mut self, now: Instant, event: Event, orders: &mut Vec<Action>) -> Option<Action> {
        match event {
            Event::Tick => {}
            Event::Stop if self.owes_reset() => {
                let text =
                    "Not disarming: resources are active, and the cluster may be waiting for this watchdog";
                orders.push(Action::Log(Level::Critical, text.to_owned()));
                return Some(Action::Panic(PanicAction::Timeout));
            }
            Event::Active(has_resources) => self.has_resources = has_resources,
            Event::UsesLeases(uses_leases) => self.leasing.turn(uses_leases),
            Event::Proof(proof) => self.leasing.set_proof(proof),
            Event::Armed(watchdog) => self.leasing.set_watchdog(watchdog),
            Event::Kept(is_kept) => self.leasing.set_kept(is_kept),
            Event::Lease(input) => self.leasing.handle(now, input),
            Event::TestWatchdog => self.begin_test(now, orders),
            Event::Disarming(order) => self.disarming.obey(order),
            Event::RemoteNode => self.is_remote_node = true,
            Event::Stop => {
                if self.is_relied_on(0) {
                    let text =
                        "Not exiting yet: resources are active, and the cluster may need to fence this node";
                    orders.push(Action::Log(Level::Notice, text.to_owned()));
                }
                self.reports_since_stop.get_or_insert(0);
            }
            Event::NotArmed => return Some(Action::End { is_good: false }),
            Event::StartAll => {
                self.servants
                    .iter_mut()
                    .for_each(|servant| (servant.restarts, servant.is_blocked) = (0, false));
            }
            Event::Healthy(index) => self.record_health(now, index),
            Event::Quorum(is_quorate) => self.lacks_quorum = !is_quorate,
            Event::Formed(index) => self.servants.get_mut(index)?.was_formed = true,
            Event::UnknownNode => self.is_unknown_node = true,
            Event::Unhealthy(index) => {
                let name = self.name(index);
                let servant = self.servants.get_mut(index)?;
                if servant.is_fresh {
                    orders.push(Action::Log(Level::Warning, format!("{name} health check: UNHEALTHY")));
                }
                servant.healthy_at = None;
            }
            Event::Ended(index, ending) => {
                let name = self.name(index);
                let servant = self.servants.get_mut(index)?;
                servant.runs = false;
                match ending {
                    ServantExit::FenceRequested(fate) => {
                        let text = format!("{name} requested self-fencing: {fate:?}");
                        orders.push(Action::Log(Level::Warning, text));
                        return Some(Action::Panic(fate));
                    }
                    ServantExit::CleanStop => {
                        // Forget that the cluster was ever up.
                        *servant = Servant { started_at: servant.started_at, ..Servant::default() };
                        (self.has_cluster, self.is_unknown_node) = (false, false);
                        self.leasing.stopped_cleanly(now);
                        let text = "Pacemaker has shut down cleanly";
                        orders.push(Action::Log(Level::Notice, text.to_owned()));
                    }
                    ServantExit::Failed => {
                        orders
                            .push(Action::Log(Level::Warning, format!("Servant for {name} has terminated")));
                    }
                }
            }
        }
        self.reports_since_stop
            .filter(|reports| !self.is_relied_on(*reports))
            .map(|_| Action::End { is_good: true })
    }

    fn record_health(&mut self, now: Instant, index: usize) {
        let Some(servant) = self.servants.get_mut(index) else { return };
        if self.terms.subjects.get(index) == Some(&Subject::Pacemaker) {
            // The CIB shows a loss of quorum only after an election and a join, and the peers do not wait for those (rule F5).
            if servant.was_formed && self.lacks_quorum {
                return;
            }
            self.reports_since_stop = self.reports_since_stop.map(|reports| reports.saturating_add(1));
        }
        (servant.healthy_at, servant.was_healthy) = (Some(now), true);
    }

    fn name(&self, index: usize) -> String {
        self.terms.subjects.get(index).map(Subject::name).unwrap_or_default().to_owned()
    }

    fn note_freshness(&mut self, now: Instant, orders: &mut Vec<Action>) {
        for (servant, subject) in self.servants.iter_mut().zip(&self.terms.subjects) {
            let is_fresh = servant.healthy_at.is_some_and(|at| now.since(at) < self.terms.report_timeout);
            if is_fresh != servant.is_fresh {
                let (level, word) =
                    if is_fresh { (Level::Notice, "healthy") } else { (Level::Warning, "outdated") };
                orders.push(Action::Log(level, format!("Servant {} is {word}", subject.name())));
            }
            servant.is_fresh = is_fresh;
        }
    }

    fn evaluate(&mut self, orders: &mut Vec<Action>) -> Verdict {
        let of_kind = |is_disk: bool| {
            let all = self.servants.iter().zip(&self.terms.subjects);
            let such = all.filter(|(_, subject)| subject.is_disk() == is_disk);
            such.fold((0, 0), |(count, fresh), (servant, _)| {
                (count + 1, fresh + usize::from(servant.is_fresh))
            })
        };
        let (disks, healthy_disks) = of_kind(true);
        let (others, healthy_others) = of_kind(false);
        let most_disks = if disks > 2 { healthy_disks > disks / 2 } else { healthy_disks > 0 };
        let cluster_is_healthy = others > 0 && healthy_others == others;
        if disks == 0 {
            self.has_cluster |= cluster_is_healthy;
            // During start-up, one healthy servant arms the watchdog; from then on, at least one must be healthy.
            let comes_up = !self.has_cluster && (healthy_others > 0 || !self.is_armed);
            return Verdict { feed: cluster_is_healthy || comes_up, arm: healthy_others > 0 };
        }
        if self.terms.disks_decide || others == 0 {
            let survives = !most_disks && cluster_is_healthy;
            if survives && !self.survives_on_cluster {
                let text = "Majority of devices lost - surviving on pacemaker";
                orders.push(Action::Log(Level::Warning, text.to_owned()));
            }
            self.survives_on_cluster = survives;
            return Verdict { feed: most_disks || survives, arm: most_disks };
        }
        self.has_cluster |= cluster_is_healthy && most_disks;
        Verdict { feed: most_disks && (cluster_is_healthy || !self.has_cluster), arm: most_disks }
    }

    /// Returns the final action if the watchdog timeout has passed without feeding.
    fn check_watchdog_timeout(&mut self, now: Instant, orders: &mut Vec<Action>) -> Option<Action> {
        let since_fed = now.since(self.fed_at);
        if since_fed > self.terms.watchdog {
            if self.is_armed {
                return Some(Action::Panic(PanicAction::Timeout));
            }
            let text = "Not enough disks or daemons are healthy: exiting without arming the watchdog";
            orders.push(Action::Log(Level::Error, text.to_owned()));
            return Some(Action::End { is_good: false });
        }
        if !self.terms.warn.is_zero() && since_fed > self.terms.warn && !self.has_warned {
            self.has_warned = true;
            let (since, limit) = (since_fed.as_secs(), self.terms.watchdog.as_secs());
            let text = format!("Unhealthy for {since}s: the watchdog resets this node after {limit}s");
            orders.push(Action::Log(Level::Warning, text));
        }
        None
    }

    fn restart(&mut self, now: Instant, orders: &mut Vec<Action>) {
        for (index, servant) in self.servants.iter_mut().enumerate() {
            if servant.started_at.is_some_and(|at| now.since(at) > self.terms.restart_interval) {
                (servant.restarts, servant.is_blocked) = (0, false);
            }
            if servant.runs || servant.is_blocked {
                continue;
            }
            if self.terms.restarts_max > 0 && servant.restarts >= self.terms.restarts_max {
                servant.is_blocked = true;
                continue;
            }
            servant.restarts += 1;
            (servant.runs, servant.started_at) = (true, Some(now));
            orders.push(Action::Start {
                servant: index,
                is_first: !servant.was_healthy,
                was_formed: servant.was_formed,
            });
        }
    }
}

fn millis(span: Duration) -> u32 {
    u32::try_from(span.as_millis()).unwrap_or(u32::MAX)
}
