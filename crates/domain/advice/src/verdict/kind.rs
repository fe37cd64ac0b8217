// SPDX-License-Identifier: GPL-2.0-or-later
//! The kinds of concerns, and the level of each. Their names are part of JSON reports and metrics.

/// The states of a monitoring plugin. A known problem outranks missing knowledge.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    Ok,
    Unknown,
    Warning,
    Critical,
}

impl Level {
    pub const fn as_str(self) -> &'static str {
        match self {
            Level::Ok => "ok",
            Level::Warning => "warning",
            Level::Critical => "critical",
            Level::Unknown => "unknown",
        }
    }

    /// Returns a plugin's exit code.
    pub const fn code(self) -> i32 {
        match self {
            Level::Ok => 0,
            Level::Warning => 1,
            Level::Critical => 2,
            Level::Unknown => 3,
        }
    }
}

macro_rules! kinds {
    ($($kind:ident, $name:literal, $level:ident;)*) => {
        /// Most severe first. `docs/health.md` defines each.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Kind {
            $($kind,)*
        }

        impl Kind {
            pub const ALL: &[Kind] = &[$(Kind::$kind,)*];

            pub const fn as_str(self) -> &'static str {
                match self {
                    $(Kind::$kind => $name,)*
                }
            }

            pub const fn level(self) -> Level {
                match self {
                    $(Kind::$kind => Level::$level,)*
                }
            }
        }
    };
}

kinds! {
    NoQuorum, "no-quorum", Critical;
    Lost, "node-lost", Critical;
    Unclean, "node-unclean", Critical;
    Stalled, "stalled", Critical;
    Failed, "failed", Critical;
    Stopped, "stopped", Critical;
    Unpromoted, "unpromoted", Critical;
    FenceDevice, "fence-device", Critical;
    NoFenceDevice, "no-fence-device", Critical;
    SharedPlug, "shared-plug", Critical;
    CommitsWait, "commits-wait", Critical;
    ExpiredTicket, "expired-ticket", Critical;
    TwoSites, "two-sites", Critical;
    SecondCopy, "second-copy", Warning;
    Failing, "failing", Warning;
    Waiting, "waiting", Warning;
    NoDc, "no-dc", Warning;
    InTransition, "in-transition", Warning;
    Incomplete, "incomplete", Warning;
    SetAside, "set-aside", Warning;
    Parked, "parked", Warning;
    Maintenance, "maintenance", Warning;
    Disarmed, "disarmed", Warning;
    NoSuccessor, "no-successor", Warning;
    Replica, "replica", Warning;
    Members, "members", Warning;
    Asynchronous, "asynchronous", Warning;
    LogicalSlot, "logical-slot", Warning;
    IdleSlot, "idle-slot", Warning;
    Unarchived, "unarchived", Warning;
    Drift, "drift", Warning;
    KeptData, "kept-data", Warning;
    Banned, "banned", Warning;
    FailureIgnored, "failure-ignored", Warning;
    NodeHealth, "node-health", Warning;
    Connectivity, "connectivity", Warning;
    Link, "link", Warning;
    Unfenceable, "unfenceable", Warning;
    SbdTimeouts, "sbd-timeouts", Warning;
    Softdog, "softdog", Warning;
    LeaseBlocked, "lease-blocked", Warning;
    SplitQuorum, "split-quorum", Warning;
    QuorumDevice, "quorum-device", Warning;
    Witness, "witness", Warning;
    FencingDisabled, "fencing-disabled", Warning;
    Danger, "danger", Warning;
    Disabled, "disabled", Warning;
    Unavailable, "node-unavailable", Warning;
    Standby, "standby", Warning;
    FailedDrill, "failed-drill", Warning;
    NoNode, "no-node", Warning;
    Unreachable, "unreachable", Unknown;
    NoStatus, "no-status", Unknown;
    Hidden, "hidden", Unknown;
    Unprobed, "unprobed", Unknown;
    Unchecked, "unchecked", Ok;
    NoLease, "no-lease", Ok;
    PendingRestart, "pending-restart", Ok;
    NoTicket, "no-ticket", Ok;
    Accepted, "accepted", Ok;
}
