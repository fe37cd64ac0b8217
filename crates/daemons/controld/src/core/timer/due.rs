// SPDX-License-Identifier: GPL-2.0-or-later
//! Each timer's deadline and effect.

use crate::core::Controld;
use crate::core::state::State;
use election::Election;
use model::Instant;

/// A timer. Those that are due together fire in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Timer {
    Election,
    SyncBackoff,
    CibCall,
    TicketExpiry,
    FencingHistorySync,
    FencingCall,
    Admission,
    /// A rule on watching may select other resources by now, or a failed query is repeated.
    WatchPolicy,
    RemoteConnection,
    WatchdogProblems,
    LoadSample,
    SchedulerAbsent,
    FencerAbsent,
    AttrdAbsent,
    DcHeartbeat,
    ShutdownEscalation,
    StandDown,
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
    const ALL: [Timer; 28] = [
        Timer::Election,
        Timer::SyncBackoff,
        Timer::CibCall,
        Timer::TicketExpiry,
        Timer::FencingHistorySync,
        Timer::FencingCall,
        Timer::Admission,
        Timer::WatchPolicy,
        Timer::RemoteConnection,
        Timer::WatchdogProblems,
        Timer::LoadSample,
        Timer::SchedulerAbsent,
        Timer::FencerAbsent,
        Timer::AttrdAbsent,
        Timer::DcHeartbeat,
        Timer::ShutdownEscalation,
        Timer::StandDown,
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
            Timer::TicketExpiry => cx.tickets.deadline(),
            Timer::FencingHistorySync => cx.fencer.history_sync_deadline(),
            Timer::FencingCall => cx.fencer.call_deadline(),
            Timer::Admission => cx.executor.admission.deadline(),
            Timer::WatchPolicy => cx.watch_policies.next_timeout(),
            Timer::RemoteConnection => cx.remotes.next_timeout(),
            Timer::WatchdogProblems => cx.remotes.watchdog_problems.deadline(),
            Timer::LoadSample => cx.throttle.deadline(),
            Timer::SchedulerAbsent => cx.candidacy.scheduler_deadline(),
            Timer::FencerAbsent => cx.fencer.absence.deadline(),
            Timer::AttrdAbsent => cx.attrd.absence.deadline(),
            Timer::DcHeartbeat => {
                (matches!(self.state, State::NotDc) && cx.view.dc.is_some()).then(|| cx.heartbeat.deadline())
            }
            Timer::ShutdownEscalation => self.shutdown.escalation_deadline(),
            Timer::StandDown => self.stand_down.deadline(),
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
            // No transition advances while the quorum is unknown, so a deadline would stay due.
            Timer::Action => dc.filter(|_| self.quorum_known)?.transitions.action_deadline(),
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
            Timer::TicketExpiry => self.cx.ticket_keeper().review(),
            Timer::FencingHistorySync => self.cx.fencer.sync_history(&mut self.cx.io),
            Timer::FencingCall => self.expire_fencing_calls(),
            Timer::WatchPolicy => self.cx.operations().expire_watch_policies(),
            Timer::RemoteConnection => self.cx.connections().tick(),
            Timer::WatchdogProblems => self.cx.remote_watchdogs().write_due_problems(),
            Timer::LoadSample => self.cx.throttle.measure(&mut self.cx.io),
            Timer::SchedulerAbsent => self.scheduler_absent(),
            Timer::FencerAbsent => self.fencer_absent(),
            Timer::AttrdAbsent => self.attrd_absent(),
            Timer::DcHeartbeat => self.cx.heartbeat.expire(&mut self.cx.io, &mut self.cx.view),
            Timer::ShutdownEscalation => self.shutdown.escalate(&mut self.cx.io),
            Timer::StandDown => self.stand_down_is_overdue(),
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
            // The transitions and the admission are reviewed after every input.
            Timer::Action | Timer::Admission => {}
        }
    }

    /// Returns the earliest deadline.
    pub(in crate::core) fn next_deadline(&self) -> Option<Instant> {
        Timer::ALL.into_iter().filter_map(|timer| self.deadline(timer)).min()
    }

    /// Fires the timers that are due.
    pub(in crate::core) fn tick(&mut self) {
        self.drain_election();
        for timer in Timer::ALL {
            if self.deadline(timer).is_some_and(|at| at <= self.cx.io.now.instant) {
                self.fire(timer);
            }
        }
    }
}
