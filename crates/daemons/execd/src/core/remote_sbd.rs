// SPDX-License-Identifier: GPL-2.0-or-later
//! The SBD of a remote node, as its executor announces it to the cluster.
//!
//! SBD arms only after it has seen the node online, which needs the connection. Resource requests are held back until
//! then, so that no resource starts on a node that could not be fenced. SBD disarms only after more replies from the
//! cluster (rule F5), so an executor that is free to exit keeps the connection until then.

use messages::core::ClientId;
use messages::fencer::SbdState;
use model::{Instant, lenient};
use std::time::Duration;
use xml::Element;

/// The interval for reading a running SBD's state. Equal to SBD's loop timeout.
const INSPECTION_INTERVAL: Duration = Duration::from_secs(1);

/// The same while no SBD runs. Looking for one takes a scan of `/proc`, and it is started together with the executor.
const ABSENT_INTERVAL: Duration = Duration::from_secs(30);

/// The same while the executor's exit waits for SBD.
const DISARM_INTERVAL: Duration = Duration::from_millis(200);

/// Time for SBD to appear, to arm once the node is online, or to disarm. It needs two or three of its loops.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(10);

/// Limits the requests that are held back. A controller has a few dozen in flight at most.
const HELD_MAX: usize = 10_000;

/// A controller's request, with its number.
pub(super) type Held = (ClientId, i32, Element);

#[derive(Debug, Default)]
enum Hold {
    #[default]
    None,
    Until(Instant, Vec<Held>),
    /// SBD has not armed in time.
    Overdue,
}

#[derive(Debug)]
pub(super) struct RemoteSbd {
    state: SbdState,
    started_at: Instant,
    inspect_at: Option<Instant>,
    /// Controllers that have asked for announcements. Pacemaker's would block on a held request, and starve SBD of its
    /// CIB.
    subscribers: Vec<ClientId>,
    hold: Hold,
    /// SBD was armed when the announcement was withdrawn.
    was_armed: bool,
    /// When the executor exits although SBD is still armed.
    exit_at: Option<Instant>,
}

impl RemoteSbd {
    /// Starts in this state; `None` if the machine is never to be inspected.
    pub fn new(state: Option<SbdState>, now: Instant) -> RemoteSbd {
        RemoteSbd {
            state: state.unwrap_or(SbdState::Absent),
            started_at: now,
            inspect_at: state.map(|_| now + INSPECTION_INTERVAL),
            subscribers: Vec::new(),
            hold: Hold::None,
            was_armed: false,
            exit_at: None,
        }
    }

    pub const fn state(&self) -> SbdState {
        self.state
    }

    pub fn subscribers(&self) -> Vec<ClientId> {
        self.subscribers.clone()
    }

    pub fn subscribe(&mut self, client: ClientId, now: Instant) {
        self.subscribers.push(client);
        if !matches!(self.hold, Hold::Until(..)) {
            self.begin_hold(now);
        }
    }

    pub fn unsubscribe(&mut self, client: ClientId) {
        self.subscribers.retain(|known| *known != client);
    }

    /// Checks that only connected controllers subscribe, and that requests wait only for a starting SBD.
    pub fn check_invariants(&self, is_connected: impl Fn(ClientId) -> bool) -> Result<(), String> {
        if let Some(client) = self.subscribers.iter().find(|client| !is_connected(**client)) {
            return Err(format!("SBD subscriber {client:?} is not connected"));
        }
        if !matches!(self.hold, Hold::None) && self.state != SbdState::Starting {
            return Err(format!("requests wait for an SBD in state {}", self.state));
        }
        Ok(())
    }

    /// Returns the notification of the current state.
    pub fn notification(&self) -> Element {
        Element::new("lrmd_notify")
            .with_attr("lrmd_op", SbdState::ATTRIBUTE)
            .with_attr(SbdState::ATTRIBUTE, self.state)
            .with_attr("overdue", matches!(self.hold, Hold::Overdue))
    }

    /// Holds a request back, or returns it.
    pub fn hold(&mut self, request: Held) -> Option<Held> {
        match &mut self.hold {
            Hold::Until(_, held) if self.subscribers.contains(&request.0) && held.len() < HELD_MAX => {
                held.push(request);
                None
            }
            _ => Some(request),
        }
    }

    pub fn next_timeout(&self) -> Option<Instant> {
        let hold = if let Hold::Until(until, _) = self.hold { Some(until) } else { None };
        hold.into_iter().chain(self.inspect_at).min()
    }

    /// Whether to read the state now. [`RemoteSbd::inspected`] has to follow.
    pub fn take_due_inspection(&mut self, now: Instant) -> bool {
        self.inspect_at.take_if(|at| *at <= now).is_some()
    }

    /// Records a state that was read. Returns the released requests if there is something to announce.
    pub fn inspected(&mut self, state: SbdState, now: Instant) -> Option<Vec<Held>> {
        let is_settled = state == SbdState::Absent && now.since(self.started_at) > CHANGE_TIMEOUT;
        self.inspect_at = Some(now + if is_settled { ABSENT_INTERVAL } else { INSPECTION_INTERVAL });
        self.change(state, now)
    }

    /// Withdraws the announcement: systemd stops SBD together with the executor. Returns as [`RemoteSbd::inspected`]
    /// does.
    pub fn withdraw(&mut self, now: Instant) -> Option<Vec<Held>> {
        self.inspect_at = self.inspect_at.filter(|_| self.exit_at.is_some());
        self.was_armed |= matches!(self.state, SbdState::Armed { .. });
        if self.state == SbdState::Absent { None } else { self.change(SbdState::Stopped, now) }
    }

    /// Begins the wait for SBD to disarm. Returns false if there is nothing to wait for.
    pub fn await_disarming(&mut self, now: Instant) -> bool {
        if self.was_armed && self.exit_at.is_none() {
            (self.inspect_at, self.exit_at) = (Some(now), Some(now + CHANGE_TIMEOUT));
        }
        self.was_armed
    }

    /// Takes a state that was read after the withdrawal. Returns whether it ends the wait for SBD to disarm.
    pub fn ends_wait(&mut self, state: SbdState, now: Instant) -> bool {
        let Some(exit_at) = self.exit_at else { return false };
        let is_over = exit_at <= now || !matches!(state, SbdState::Armed { .. });
        self.inspect_at = (!is_over).then_some(now + DISARM_INTERVAL);
        is_over
    }

    /// Gives up on an SBD that has not armed in time. Returns as [`RemoteSbd::inspected`] does.
    pub fn expire_hold(&mut self, now: Instant) -> Option<Vec<Held>> {
        matches!(self.hold, Hold::Until(until, _) if until <= now).then(|| self.release(Hold::Overdue))
    }

    fn change(&mut self, state: SbdState, now: Instant) -> Option<Vec<Held>> {
        if std::mem::replace(&mut self.state, state) == state {
            return None;
        }
        let released = self.release(Hold::None);
        self.begin_hold(now);
        Some(released)
    }

    fn begin_hold(&mut self, now: Instant) {
        if self.state == SbdState::Starting {
            self.hold = Hold::Until(now + CHANGE_TIMEOUT, Vec::new());
        }
    }

    fn release(&mut self, next: Hold) -> Vec<Held> {
        match std::mem::replace(&mut self.hold, next) {
            Hold::Until(_, held) => held,
            Hold::None | Hold::Overdue => Vec::new(),
        }
    }

    /// Validates `fencing-watchdog-timeout` for a Pacemaker controller, by the rules of
    /// `pcmk__valid_fencing_watchdog_timeout` (`lib/common/watchdog.c`). Returns why this node must not stay in the
    /// cluster.
    pub fn reject_timeout(&self, value: &str) -> Option<String> {
        let timeout_ms = lenient::timeout_ms(value).filter(|ms| *ms != 0)?;
        match self.state {
            SbdState::Absent => {
                Some(format!("fencing-watchdog-timeout configured ({value}) but SBD not active"))
            }
            SbdState::Armed { timeout_s } if (0..i64::from(timeout_s) * 1000).contains(&timeout_ms) => {
                Some(format!("fencing-watchdog-timeout ({value}) too short (must be >{timeout_s}s)"))
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ARMED: SbdState = SbdState::Armed { timeout_s: 5 };

    fn at(seconds: u64) -> Instant {
        Instant::since_origin(Duration::from_secs(seconds))
    }

    /// An SBD that is starting, and a request of a subscriber that it holds back.
    fn holding() -> RemoteSbd {
        let mut sbd = RemoteSbd::new(Some(SbdState::Starting), at(0));
        sbd.subscribe(ClientId(1), at(100));
        assert!(sbd.hold((ClientId(1), 7, Element::new("start"))).is_none());
        sbd
    }

    #[test]
    fn requests_wait_until_sbd_has_armed() {
        let mut sbd = holding();
        assert!(
            sbd.hold((ClientId(2), 7, Element::new("start"))).is_some(),
            "Pacemaker's controller would block"
        );
        assert!(sbd.inspected(SbdState::Starting, at(101)).is_none() && sbd.expire_hold(at(101)).is_none());
        assert_eq!(sbd.inspected(ARMED, at(102)).map(|held| held.len()), Some(1));
        assert!(sbd.hold((ClientId(1), 8, Element::new("start"))).is_some());
        assert!(sbd.withdraw(at(103)).is_some());
        assert_eq!(SbdState::of(&sbd.notification()), SbdState::Stopped);
    }

    #[test]
    fn an_sbd_that_does_not_arm_is_reported() {
        let mut sbd = holding();
        assert_eq!(sbd.expire_hold(at(110)).map(|held| held.len()), Some(1));
        assert_eq!(sbd.notification().attr("overdue"), Some("true"));
    }

    #[test]
    fn the_exit_waits_for_an_armed_sbd_to_disarm() {
        let leaving = |state| {
            let mut sbd = RemoteSbd::new(Some(state), at(0));
            sbd.withdraw(at(100));
            sbd
        };
        assert!(!leaving(SbdState::UsesDisks).await_disarming(at(100)));
        let mut sbd = leaving(ARMED);
        assert!(!sbd.ends_wait(SbdState::Absent, at(100)), "the cluster may still stop the resources");
        assert!(sbd.await_disarming(at(100)) && sbd.take_due_inspection(at(100)));
        assert!(!sbd.ends_wait(ARMED, at(101)));
        sbd.withdraw(at(101));
        assert!(sbd.take_due_inspection(at(102)), "a second signal does not end the inspections");
        assert!(sbd.ends_wait(SbdState::Stopped, at(102)) && sbd.ends_wait(ARMED, at(110)));
    }

    #[test]
    fn the_timeout_is_validated_as_by_pacemaker() {
        let rejects = |state, value| RemoteSbd::new(Some(state), at(0)).reject_timeout(value).is_some();
        assert!(rejects(SbdState::Absent, "10s") && rejects(SbdState::Absent, "-1") && rejects(ARMED, "4s"));
        assert!(!rejects(SbdState::Absent, "0") && !rejects(ARMED, "10s") && !rejects(ARMED, "-1"));
    }
}
