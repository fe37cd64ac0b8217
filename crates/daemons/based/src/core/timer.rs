// SPDX-License-Identifier: GPL-2.0-or-later
//! The CIB manager's timers and their table of deadlines.

use model::Instant;
use std::time::Duration;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Timer {
    /// From the last change to the primary's digest check.
    DigestCheck,
    /// Limits how long replies wait for the DC's sync.
    SyncWait,
    /// From a failed write to the next attempt.
    WriteRetry,
    /// From the confirmation of a change to the write of that fact.
    ConfirmedWrite,
    /// Limits how long shutdown waits for a peer's acknowledgment, or for the disk after the cluster layer is lost.
    Shutdown,
    /// Limits how much longer a clean shutdown waits for the disk.
    ShutdownWrite,
}

impl Timer {
    const COUNT: usize = Timer::ShutdownWrite as usize + 1;

    pub const fn duration(self) -> Duration {
        Duration::from_secs(match self {
            // As in Pacemaker.
            Timer::DigestCheck => 5,
            // Longer than a join takes. Without a DC the client needs its reply: it may be repairing the cause.
            Timer::SyncWait => 10,
            // The next change, which would also write, may be months away.
            Timer::WriteRetry => 60,
            // In a series of changes, the next one writes it too, and would otherwise wait for two writes.
            Timer::ConfirmedWrite => 1,
            // As in Pacemaker.
            Timer::Shutdown => 10,
            // No other node may know which resources were left running, and `pacemakerd` kills a daemon after three
            // minutes.
            Timer::ShutdownWrite => 160,
        })
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Timers([Option<Instant>; Timer::COUNT]);

impl Timers {
    /// Starts or restarts a timer, counting from the given instant.
    pub fn start(&mut self, timer: Timer, from: Instant) {
        self.0[timer as usize] = Some(from + timer.duration());
    }

    /// Starts the timer if the condition holds, and stops it otherwise.
    pub fn run_if(&mut self, condition: bool, timer: Timer, from: Instant) {
        self.0[timer as usize] = condition.then(|| from + timer.duration());
    }

    /// Stops a timer, and returns the deadline that it had.
    pub fn stop(&mut self, timer: Timer) -> Option<Instant> {
        self.0[timer as usize].take()
    }

    pub fn is_running(&self, timer: Timer) -> bool {
        self.0[timer as usize].is_some()
    }

    pub fn is_due(&self, timer: Timer, now: Instant) -> bool {
        self.0[timer as usize].is_some_and(|deadline| deadline <= now)
    }

    /// Stops a timer if it is due, and returns whether it was.
    pub fn expire(&mut self, timer: Timer, now: Instant) -> bool {
        self.0[timer as usize].take_if(|deadline| *deadline <= now).is_some()
    }

    /// The earliest deadline.
    pub fn next(&self) -> Option<Instant> {
        self.0.iter().flatten().copied().min()
    }
}
