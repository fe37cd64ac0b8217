// SPDX-License-Identifier: GPL-2.0-or-later
//! Mistakes that the product once made, or might make, to be put back one at a time: who looks for mistakes has to find them.
//!
//! Only the simulator puts them back, and only when it is built with the feature `flaws`. Without it [`has`] is false at
//! compile time, and nothing of this is in a daemon.

macro_rules! flaws {
    ($($flaw:ident, $name:literal, $about:literal;)*) => {
        /// One mistake.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Flaw {
            $(#[doc = $about] $flaw,)*
        }

        impl Flaw {
            /// All of them.
            pub const ALL: &[Flaw] = &[$(Flaw::$flaw,)*];

            /// What it is called on a command line.
            pub const fn name(self) -> &'static str {
                match self { $(Flaw::$flaw => $name,)* }
            }

            /// What is wrong with it.
            pub const fn about(self) -> &'static str {
                match self { $(Flaw::$flaw => $about,)* }
            }
        }
    };
}

flaws! {
    NeverSeenIsDown, "never-seen-is-down", "a node that was never seen is written down as shut down";
    PendingForgotten, "pending-forgotten", "a new DC is not told what has begun and not ended";
    OldResultsConfirm, "old-results-confirm", "a result from before the scheduler was restarted confirms an action of today";
    LostWithDc, "lost-with-dc", "a node lost together with the DC is taken for one that was shut down";
    LeadsWithoutScheduler, "leads-without-scheduler", "a node whose scheduler is gone for good stays DC";
    SyncWaitsForDisk, "sync-waits-for-disk", "the cluster goes on only when a node's disk has done its work";
    SilentHoldsJoin, "silent-holds-join", "a join waits for ever for a controller that does not answer";
    AnswerBeforeDisk, "answer-before-disk", "a change is acknowledged before it is on disk";
    HighestVersionWins, "highest-version-wins", "of different CIBs the one that was changed most often wins";
    FirstCibWins, "first-cib-wins", "a join goes on with the CIB that it has heard of first";
    StopBesideStart, "stop-beside-start", "a resource is stopped while what was to start it is still there";
    StopTimeoutIsSuccess, "stop-timeout-is-success", "a stop that took too long counts as done";
    FailedFencingIsSuccess, "failed-fencing-is-success", "a node that could not be fenced counts as fenced";
    MergesOtherTargets, "merges-other-targets", "fencing a node ends with the fencing of another one";
    NoRespawn, "no-respawn", "a daemon that has died is not started again";
    AlwaysQuorate, "always-quorate", "the scheduler believes that there is quorum";
    StartsBeforeFencing, "starts-before-fencing", "what may run on a lost node is started before that is fenced";
    FencingNotAwaited, "fencing-not-awaited", "the DC goes on as soon as it has asked for a fencing";
    LostIsDown, "lost-is-down", "a node that is lost is taken for one that was shut down";
    WriterStays, "writer-stays", "no other writer of attributes is elected when that one is lost";
    NoPauses, "no-pauses", "what fails is tried again at full speed";
    StartNotAfterStop, "start-not-after-stop", "a plan does not say that a start has to wait for the stop";
    FirstInputIsEnough, "first-input-is-enough", "an action begins when the first has ended of those it waits for";
    CopiesIgnored, "copies-ignored", "only the DC's manager takes over a CIB that another has sent";
    ErrorExitsWell, "error-exits-well", "a controller that gives up exits as if it had been told to";
    WatchdogWithoutEvidence, "watchdog-without-evidence", "a timeout counts as fencing although the target's SBD saw a clean stop";
    RemoteSilenceIsHealth, "remote-silence-is-health", "the SBD of a remote node treats a silent connection as healthy";
    SbdForgetsPeers, "sbd-forgets-peers", "SBD forgets on reconnecting to Corosync that it has seen both nodes";
    StaleFencerConfig, "stale-fencer-config", "the fencer acts on a configuration older than the transition's";
    NodeListIsFixed, "node-list-is-fixed", "node IDs and names do not follow Corosync's node list after start";
    LateQuorumIsLost, "late-quorum-is-lost", "quorum that a quorum device has not confirmed within 2 s is treated as lost";
    RingOutranksEpoch, "ring-outranks-epoch", "CIBs are ranked by Corosync's ring number, which can restart at 0";
    RemoteRestartIsFailure, "remote-restart-is-failure", "a restart of pacemaker_remote in maintenance mode is treated as a failure";
    RefreshDropsConnections, "refresh-drops-connections", "a refresh unregisters remote connections and purges their nodes' attributes";
    RefreshForgetsRemote, "refresh-forgets-remote", "a refresh erases the only record of what may run on a remote node";
    CyclicRank, "cyclic-rank", "CIBs without a quorum record are compared by another rule, so that the order has a cycle";
    MutualLoss, "mutual-loss", "two nodes can each lose an election to the other";
}

/// Whether the product makes this mistake now.
#[cfg(not(feature = "flaws"))]
pub const fn has(_: Flaw) -> bool {
    false
}

#[cfg(feature = "flaws")]
pub use present::{has, put_back};

#[cfg(feature = "flaws")]
mod present {
    use super::Flaw;
    use std::sync::atomic::{AtomicUsize, Ordering};

    /// Its place among all, from one.
    static PRESENT: AtomicUsize = AtomicUsize::new(0);

    /// Whether the product makes this mistake now.
    pub fn has(flaw: Flaw) -> bool {
        PRESENT.load(Ordering::Relaxed) == flaw as usize + 1
    }

    /// Makes the product have this mistake and no other.
    pub fn put_back(flaw: Option<Flaw>) {
        PRESENT.store(flaw.map_or(0, |flaw| flaw as usize + 1), Ordering::Relaxed);
    }
}
