// SPDX-License-Identifier: GPL-2.0-or-later
//! Every timer of the controller: its duration, its deadline and its effect.
//!
//! A deadline is stored in the state that it belongs to, so that leaving the state cancels it. Durations that are cluster options
//! are in [`super::options`].

use super::Controld;
use super::state::State;
use election::Election;
use model::Instant;
use std::time::Duration;

/// The wait for a DC's offer when no node is missing. `dc-deadtime` is only needed for nodes that are still booting.
pub(super) const DC_REPLY_TIMEOUT: Duration = Duration::from_secs(1);
/// The silence after which a follower pings the DC. An idle DC sends nothing.
pub(super) const DC_HEARTBEAT_INTERVAL: Duration = Duration::from_secs(60);
/// The wait for the DC's reply. Long, because a timeout gets the DC fenced.
pub(super) const DC_PING_TIMEOUT: Duration = Duration::from_secs(60);
/// A timer that fires this late shows that the local node was stalled, so it is no evidence against the DC.
pub(super) const STALL_THRESHOLD: Duration = Duration::from_secs(5);
/// The least time that a suspected controller has to answer the DC's ping.
pub(super) const PEER_PING_TIMEOUT: Duration = Duration::from_secs(5);
/// The scheduler's time for one input, as in Pacemaker.
pub(super) const SCHEDULER_TIMEOUT: Duration = Duration::from_secs(120);
/// The time for which changes may discard one scheduler run after another (rule T6). A script's burst of changes is usually
/// shorter, so the cluster does not act on its intermediate states.
pub(super) const STARVATION_LIMIT: Duration = Duration::from_secs(2);
/// The time that an action has to complete before the DC plans beside it (rule T7). Most take less, and a run beside them has to
/// be repeated.
pub(super) const TRANSITION_DRAIN_TIMEOUT: Duration = Duration::from_millis(100);
/// The scheduler's wait for a fail count (rule T1). It normally takes a few milliseconds, but there may be no attribute writer, and
/// a count that is `INFINITY` already does not change the CIB.
pub(super) const FAIL_COUNT_TIMEOUT: Duration = Duration::from_millis(250);
/// The wait for unseen nodes after quorum is gained. Without it, a cluster that boots together would fence its last nodes.
pub(super) const STARTUP_GRACE: Duration = Duration::from_secs(5);
/// The wait for a controller to be respawned. Fencing its node would interrupt every resource there.
pub(super) const CONTROLLER_RESTART_GRACE: Duration = Duration::from_secs(3);
/// A controller that exits again within this time is in a crash loop, and gets no grace.
pub(super) const CONTROLLER_RESTART_INTERVAL_MIN: Duration = Duration::from_secs(10);
/// The time that a DC goes without a daemon that it needs. A crashed daemon is back in a second or two.
pub(super) const DAEMON_ABSENCE_TIMEOUT: Duration = Duration::from_secs(20);
/// The longest backoff between two resignations for the same daemon. It doubles from twice [`DAEMON_ABSENCE_TIMEOUT`]: if the
/// other nodes lack the daemon as well, each resignation leaves the cluster without a DC for a while (rule E6).
pub(super) const RESIGNATION_BACKOFF_MAX: Duration = Duration::from_secs(300);
/// The least timeout of a CIB call, as in Pacemaker.
pub(super) const CIB_TIMEOUT_MIN: Duration = Duration::from_secs(30);
/// The timeout of a CIB call for each active node and one more, as in Pacemaker.
pub(super) const CIB_TIMEOUT_PER_NODE: Duration = Duration::from_secs(10);
/// The pause after a burst of CIB syncs that were all superseded, to let queued memberships drain.
pub(super) const SYNC_BACKOFF: Duration = Duration::from_millis(100);
/// The first pause between failing transitions. It doubles up to [`TRANSITION_BACKOFF_MAX`].
pub(super) const TRANSITION_BACKOFF_MIN: Duration = Duration::from_millis(100);
/// The longest pause between failing transitions: a delay that recovery of other resources can bear.
pub(super) const TRANSITION_BACKOFF_MAX: Duration = Duration::from_secs(2);
/// The time without a failure that resets that backoff. It must exceed the longest pause.
pub(super) const TRANSITION_BACKOFF_RESET: Duration = Duration::from_secs(5);
/// The margin beyond the fencer's own timeouts, so that its answer normally comes first.
pub(super) const FENCER_TIMEOUT_MARGIN: Duration = Duration::from_secs(30);
/// The time from an attempt to fence to its first retry. It doubles up to `fencing-retry-interval` (rule F6).
pub(super) const FENCING_RETRY_MIN: Duration = Duration::from_secs(5);
/// The least pause after a failed attempt, even one that ran into a timeout: the DC is idle in it, and nodes can join.
pub(super) const FENCING_RETRY_PAUSE_MIN: Duration = Duration::from_secs(5);
/// The pause after a failed reboot that the device may have carried out. Servers often need ten minutes to boot, and Pacemaker
/// leaves them this long by default.
pub(super) const FENCING_BOOT_PAUSE: Duration = Duration::from_secs(900);
/// The timeout of each request in the check of a target's devices: the default of `fencing-timeout`. A slow device must not count as
/// unreachable.
pub(super) const DEVICE_CHECK_TIMEOUT: Duration = Duration::from_secs(60);
/// The lease of a hold that has only a date, which may be far ahead: the longest lifetime that earlier releases gave one.
pub(super) const DATED_HOLD_LEASE: Duration = Duration::from_secs(300);

/// The least time between alerts about failed retries: the default of `cluster-recheck-interval`, at which Pacemaker retries.
pub(super) const FENCING_ALERT_INTERVAL: Duration = Duration::from_secs(900);
/// The time without a failure after which the next one belongs to another incident. Far longer than any attempt takes.
pub(super) const FENCING_FAILURES_RESET: Duration = Duration::from_secs(3600);
/// The time within which the cluster layer reports the loss of a fenced node. A later loss has another cause.
pub(super) const FENCED_LOSS_WINDOW: Duration = Duration::from_secs(10);
/// The delay of a fencing history sync after a controller appears, as in Pacemaker.
pub(super) const HISTORY_SYNC_AFTER_JOIN: Duration = Duration::from_secs(5);
/// The delay of a fencing history sync after the fencer connects, as in Pacemaker.
pub(super) const HISTORY_SYNC_AFTER_CONNECT: Duration = Duration::from_secs(30);
/// The interval of load measurements, as in Pacemaker.
pub(super) const LOAD_INTERVAL: Duration = Duration::from_secs(30);

/// A timer. Those that are due together fire in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Timer {
    Election,
    SyncBackoff,
    CibCall,
    FencingHistorySync,
    FencingCall,
    /// A rule on watching may select other resources by now, or a failed query is repeated.
    WatchPolicy,
    RemoteConnection,
    LoadSample,
    SchedulerAbsent,
    FencerAbsent,
    AttrdAbsent,
    DcHeartbeat,
    ShutdownEscalation,
    /// `dc-deadtime`, or the wait for the result of a join.
    DcAbsent,
    Grace,
    TransitionBackoff,
    FailCount,
    /// `transition-delay`.
    TransitionDelay,
    FencingRetry,
    QuorumGained,
    HoldLease,
    /// `join-integration-timeout`, `join-finalization-timeout`, the scheduler's timeout or `cluster-recheck-interval`.
    DcPhase,
    TransitionDrain,
    Action,
}

impl Timer {
    const ALL: [Timer; 24] = [
        Timer::Election,
        Timer::SyncBackoff,
        Timer::CibCall,
        Timer::FencingHistorySync,
        Timer::FencingCall,
        Timer::WatchPolicy,
        Timer::RemoteConnection,
        Timer::LoadSample,
        Timer::SchedulerAbsent,
        Timer::FencerAbsent,
        Timer::AttrdAbsent,
        Timer::DcHeartbeat,
        Timer::ShutdownEscalation,
        Timer::DcAbsent,
        Timer::Grace,
        Timer::TransitionBackoff,
        Timer::FailCount,
        Timer::TransitionDelay,
        Timer::FencingRetry,
        Timer::QuorumGained,
        Timer::HoldLease,
        Timer::DcPhase,
        Timer::TransitionDrain,
        Timer::Action,
    ];
}

impl Controld {
    /// Returns a timer's deadline; `None` if it is not running.
    fn deadline(&self, timer: Timer) -> Option<Instant> {
        let cx = &self.cx;
        let dc = if let State::Dc(dc) = &self.state { Some(dc) } else { None };
        match timer {
            Timer::Election => self.election.as_ref().and_then(Election::next_timeout),
            Timer::SyncBackoff => cx.cib.sync_deadline(),
            Timer::CibCall => cx.cib.call_deadline(),
            Timer::FencingHistorySync => cx.fencer.history_sync_deadline(),
            Timer::FencingCall => cx.fencer.call_deadline(),
            Timer::WatchPolicy => cx.watch_policies.next_timeout(),
            Timer::RemoteConnection => cx.remotes.next_timeout(),
            Timer::LoadSample => cx.throttle.deadline(),
            Timer::SchedulerAbsent => cx.candidacy.scheduler_deadline(),
            Timer::FencerAbsent => cx.fencer.absence.deadline(),
            Timer::AttrdAbsent => cx.attrd.absence.deadline(),
            Timer::DcHeartbeat => {
                (matches!(self.state, State::NotDc) && cx.view.dc.is_some()).then(|| cx.heartbeat.deadline())
            }
            Timer::ShutdownEscalation => self.shutdown.escalation_deadline(),
            Timer::DcAbsent => match self.state {
                State::Pending { dc_deadline, .. } => Some(dc_deadline),
                _ => None,
            },
            Timer::Grace => dc.and(cx.view.peers.grace_deadline()),
            Timer::TransitionBackoff => dc?.backoff.deadline(),
            Timer::FailCount => dc?.fail_counts.deadline(),
            Timer::TransitionDelay => dc?.delay_deadline(&cx.view.options),
            Timer::FencingRetry => dc?.fencing_retry_deadline(),
            Timer::QuorumGained => dc?.quorum_recheck,
            Timer::HoldLease => dc?.holds.deadline(),
            Timer::DcPhase => dc?.phase.deadline(),
            Timer::TransitionDrain => dc?.transitions.drain_deadline(),
            Timer::Action => dc?.transitions.action_deadline(),
        }
    }

    fn fire(&mut self, timer: Timer) {
        let now = self.cx.io.now;
        match timer {
            Timer::Election => {
                self.election.iter_mut().for_each(|election| election.tick(now));
                self.drain_election();
            }
            Timer::SyncBackoff => self.cx.cib().resume_sync(self.state.is_dc()),
            Timer::CibCall => self.expire_cib_calls(),
            Timer::FencingHistorySync => self.cx.fencer.sync_history(&mut self.cx.io),
            Timer::FencingCall => self.expire_fencing_calls(),
            Timer::WatchPolicy => self.cx.operations().expire_watch_policies(),
            Timer::RemoteConnection => self.cx.connections().tick(),
            Timer::LoadSample => self.cx.throttle.measure(&mut self.cx.io),
            Timer::SchedulerAbsent => self.scheduler_absent(),
            Timer::FencerAbsent => self.fencer_absent(),
            Timer::AttrdAbsent => self.attrd_absent(),
            Timer::DcHeartbeat => self.cx.heartbeat.expire(&mut self.cx.io, &mut self.cx.view),
            Timer::ShutdownEscalation => self.shutdown.escalate(&mut self.cx.io),
            Timer::DcAbsent => self.dc_timed_out(),
            Timer::Grace => self.cx.view.peers.expire_grace(now.instant),
            Timer::TransitionBackoff => self.as_dc(|dc, _| dc.backoff.expire(now.instant)),
            Timer::FailCount => self.as_dc(|dc, _| dc.fail_counts.expire()),
            Timer::TransitionDelay => self.as_dc(|dc, _| dc.end_delay()),
            Timer::FencingRetry => self.as_dc(|dc, cx| dc.retry_fencing(&mut cx.io)),
            Timer::QuorumGained => self.as_dc(|dc, cx| dc.restart(&mut cx.io, "Quorum gained", None)),
            Timer::HoldLease => self.as_dc(|dc, cx| {
                dc.holds.clear_deadline();
                dc.restart(&mut cx.io, "A hold's lease has ended", None);
            }),
            Timer::DcPhase => self.phase_timed_out(),
            Timer::TransitionDrain => self.as_dc(|dc, _| dc.transitions.reset_drain_deadline(now.instant)),
            // The transitions are polled after every input.
            Timer::Action => {}
        }
    }

    /// Returns the earliest deadline.
    pub(super) fn next_deadline(&self) -> Option<Instant> {
        Timer::ALL.into_iter().filter_map(|timer| self.deadline(timer)).min()
    }

    /// Fires the timers that are due.
    pub(super) fn tick(&mut self) {
        self.drain_election();
        for timer in Timer::ALL {
            if self.deadline(timer).is_some_and(|at| at <= self.cx.io.now.instant) {
                self.fire(timer);
            }
        }
    }
}
