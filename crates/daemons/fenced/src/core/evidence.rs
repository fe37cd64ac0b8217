// SPDX-License-Identifier: GPL-2.0-or-later
//! Decides whether a node counts as off, and by what (the table of rule F1). No other code does.
//!
//! An attempt only collects [`Observations`], and acts on the answer of [`evidence`].

use messages::fencer::SbdState;
use model::{Flaw, OffEvidence, flaw};
use std::fmt;
use std::time::Duration;

/// The origin of a fencing request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Requester {
    /// The controller, which needs the target's resources to be inactive.
    Controller,
    /// An administrator or DLM, which need the target to be reset.
    Other,
}

impl Requester {
    /// Classifies a client's `NAME.PID`. Pacemaker 2's controller registers as `crmd`.
    pub fn named(client: &str) -> Requester {
        match client.split('.').next() {
            Some("pacemaker-controld" | "crmd") => Requester::Controller,
            _ => Requester::Other,
        }
    }
}

/// The quorum of the fencer's own partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Quorum {
    Lost,
    /// The other of two nodes may have quorum too (rule W4).
    Contested,
    Sole,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Presence {
    /// A cluster node that is no member.
    Absent,
    WithoutFencer,
    Active,
    /// Corosync does not list the node.
    Remote,
}

/// What the fencer knows of the target's watchdog.
#[derive(Clone, Copy, Debug)]
pub(super) struct TargetWatchdog {
    /// The last announcement (rule F4), and (below) whether that says that nothing was left active.
    pub state: SbdState,
    pub is_idle: bool,
    pub has_failed_test: bool,
    /// The time from a cut to the reset (rule F9), and (below) the part of it that a device with disks has not waited for.
    pub wait: Duration,
    pub wait_beyond_msgwait: Duration,
}

/// What has just happened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Occasion {
    /// A device has reported success.
    DeviceReported,
    /// A device has written a message to SBD's disks, and has reported so this long ago.
    MessageWritten(Duration),
    /// It is the watchdog's turn.
    WatchdogTurn(Turn),
    /// The local SBD reports that the target's lease has expired (rule F12).
    LeaseExpired,
    /// The target has sent a bulletin. `has_stood_down`: since the operation began (rule F14).
    TargetAnnounced { has_stood_down: bool },
}

/// The watchdog's turn so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Turn {
    pub lasted: Duration,
    /// The target was asked to reset itself.
    pub was_target_asked: bool,
    /// The membership shows that the target has not been reset in that time.
    pub has_target_stayed: bool,
}

/// All that the decision depends on.
#[derive(Clone, Copy, Debug)]
pub(super) struct Observations {
    pub requester: Requester,
    pub quorum: Quorum,
    pub presence: Presence,
    pub watchdog: TargetWatchdog,
    /// Why this partition may have missed a later announcement.
    pub hearsay: Option<Missing>,
    /// The target's fencer reports another boot than before the operation.
    pub has_booted: bool,
    /// `fencing-watchdog-lease` applies to the target (rules F1 and F11).
    pub uses_leases: bool,
    /// For how long the target has been absent from a partition with quorum, while its watchdog could count (rule F1).
    pub absent_for: Option<Duration>,
}

/// Why a node does not count as off.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Missing {
    /// It may in this time.
    Time(Duration),
    /// The wait is over, but Corosync still has the node.
    Departure,
    /// The occasion shows nothing.
    Reset,
    Unarmed(SbdState),
    FailedTest,
    RemoteIsConnected,
    SoleQuorum,
    /// Only members without a fencer, or (below) only absent nodes, may know of its clean stop.
    Fencers,
    Votes,
}

impl fmt::Display for Missing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Missing::Time(_) => "its watchdog has not had its time",
            Missing::Departure => "it is still a member",
            Missing::Reset => "nothing shows that it was reset",
            Missing::Unarmed(state) => state.problem().unwrap_or_default(),
            Missing::FailedTest => {
                "it has failed its last test (repeat systole rehearse --for-real --watchdog)"
            }
            Missing::RemoteIsConnected => {
                "a remote node resets itself only when it is cut off, or the DC has found it unclean"
            }
            Missing::SoleQuorum => "its partition may be the one with quorum",
            Missing::Fencers => "the nodes that would know of its stop run only Corosync",
            Missing::Votes => "this partition has less than half of the votes, and may have missed its stop",
        })
    }
}

/// Returns why the target counts as off on this occasion, or what is missing for that.
pub(super) fn evidence(occasion: Occasion, seen: &Observations) -> Result<OffEvidence, Missing> {
    match occasion {
        Occasion::DeviceReported => Ok(OffEvidence::Device),
        Occasion::MessageWritten(ago) => seen.after_message(ago),
        Occasion::WatchdogTurn(turn) => seen.in_turn(turn),
        Occasion::LeaseExpired | Occasion::TargetAnnounced { .. } if !seen.uses_leases => Err(Missing::Reset),
        // A node promises only on a proved watchdog (rule F13), and a clean stop ends its promise together with its announcement.
        Occasion::LeaseExpired if seen.presence == Presence::Absent && seen.is_armed() => {
            seen.check_watchdog(false)?;
            seen.hearsay.map_or(Ok(OffEvidence::LeaseExpired), Err)
        }
        Occasion::TargetAnnounced { .. } if seen.has_booted => Ok(OffEvidence::NewBoot),
        Occasion::TargetAnnounced { has_stood_down: true } if seen.requester == Requester::Controller => {
            Ok(OffEvidence::StoodDown)
        }
        Occasion::LeaseExpired | Occasion::TargetAnnounced { .. } => Err(Missing::Reset),
    }
}

impl Observations {
    fn is_armed(&self) -> bool {
        matches!(self.watchdog.state, SbdState::Armed { .. })
    }

    /// Whether the time from now on counts towards the wait for the watchdog, although its turn has not come (rule F1).
    pub fn may_wait_beside(&self) -> bool {
        self.uses_leases && self.presence == Presence::Absent && self.check_watchdog(false).is_ok()
    }

    fn after_message(&self, ago: Duration) -> Result<OffEvidence, Missing> {
        let TargetWatchdog { state, is_idle, wait_beyond_msgwait, .. } = self.watchdog;
        if self.has_booted {
            Ok(OffEvidence::NewBoot)
        } else if is_idle && !self.is_armed() {
            Ok(OffEvidence::SbdDisk)
        } else if state.is_suspended() {
            Err(Missing::Unarmed(state))
        } else if ago < wait_beyond_msgwait {
            Err(Missing::Time(wait_beyond_msgwait - ago))
        } else {
            Ok(OffEvidence::SbdDisk)
        }
    }

    fn in_turn(&self, turn: Turn) -> Result<OffEvidence, Missing> {
        let evidence = self.check_watchdog(turn.was_target_asked)?;
        // The nodes that know better may still join, so hearsay refuses only a whole turn.
        let beside = self.absent_for.filter(|_| self.hearsay.is_none()).unwrap_or_default();
        let waited = turn.lasted.max(beside);
        if waited < self.watchdog.wait {
            return Err(Missing::Time(self.watchdog.wait - waited));
        }
        if let Some(missing) = self.hearsay {
            return Err(missing);
        }
        // It may have been stopped cleanly while this node was cut off.
        if !(turn.has_target_stayed && self.is_armed()) {
            Ok(evidence)
        } else if self.watchdog.is_idle && self.requester == Requester::Controller {
            // It was fenced, and has not been admitted since. SBD resets no node whose daemons hang while they start.
            Ok(OffEvidence::StoppedIdle)
        } else {
            Err(Missing::Departure)
        }
    }

    /// Returns what a long enough wait would show.
    fn check_watchdog(&self, was_target_asked: bool) -> Result<OffEvidence, Missing> {
        let TargetWatchdog { state, is_idle, has_failed_test, .. } = self.watchdog;
        let is_in_touch = was_target_asked || self.presence == Presence::Active;
        match state {
            SbdState::Armed { .. } | SbdState::Unannounced if has_failed_test => Err(Missing::FailedTest),
            // Pacemaker relies on the wait in any case.
            SbdState::Unannounced => Ok(OffEvidence::WatchdogWaited),
            SbdState::Armed { .. }
                if self.presence == Presence::Remote && self.requester == Requester::Other =>
            {
                Err(Missing::RemoteIsConnected)
            }
            SbdState::Armed { .. } if self.quorum == Quorum::Sole || is_in_touch => {
                Ok(OffEvidence::WatchdogWaited)
            }
            SbdState::Armed { .. } => Err(Missing::SoleQuorum),
            _ if flaw::has(Flaw::WatchdogWithoutEvidence) => Ok(OffEvidence::WatchdogWaited),
            _ if !is_idle || self.requester == Requester::Other => Err(Missing::Unarmed(state)),
            // The announcement may be outdated, as on a restored disk. The wait covers that only if the node has lost quorum.
            _ if self.quorum == Quorum::Contested && self.presence == Presence::Absent => {
                Err(Missing::SoleQuorum)
            }
            _ => Ok(OffEvidence::StoppedIdle),
        }
    }
}
