// SPDX-License-Identifier: GPL-2.0-or-later
//! Mutants: past or plausible bugs, enabled one at a time to test the simulator's checks.
//!
//! Only the simulator enables them, and only when it is built with the feature `flaws`. Without it [`has`] is false at
//! compile time, and nothing of this is in a daemon.

macro_rules! flaws {
    ($($flaw:ident, $name:literal, $about:literal;)*) => {
        /// A mutant.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Flaw {
            $(#[doc = $about] $flaw,)*
        }

        impl Flaw {
            /// All mutants.
            pub const ALL: &[Flaw] = &[$(Flaw::$flaw,)*];

            /// The name for `--flaw`.
            pub const fn name(self) -> &'static str {
                match self { $(Flaw::$flaw => $name,)* }
            }

            /// A description of the bug.
            pub const fn about(self) -> &'static str {
                match self { $(Flaw::$flaw => $about,)* }
            }
        }
    };
}

flaws! {
    NeverSeenIsDown, "never-seen-is-down", "a node that was never seen is recorded as shut down";
    PendingForgotten, "pending-forgotten", "a new DC does not learn of pending actions";
    QueuedJobIgnored, "queued-job-ignored", "a unit whose start job is queued counts as stopped";
    OldResultsConfirm, "old-results-confirm", "a result from before the scheduler was restarted confirms a current action";
    LostWithDc, "lost-with-dc", "a node lost together with the DC is treated as cleanly shut down";
    LeadsWithoutScheduler, "leads-without-scheduler", "a node whose scheduler is gone for good stays DC";
    SyncWaitsForDisk, "sync-waits-for-disk", "the cluster blocks on a node's disk write";
    SilentHoldsJoin, "silent-holds-join", "a join waits for ever for a controller that does not answer";
    AnswerBeforeDisk, "answer-before-disk", "a change is acknowledged before it is on disk";
    HighestVersionWins, "highest-version-wins", "of different CIBs the one that was changed most often wins";
    FirstCibWins, "first-cib-wins", "a join uses the first CIB reported";
    StopBesideStart, "stop-beside-start", "a resource is stopped while its start is still running";
    StopTimeoutIsSuccess, "stop-timeout-is-success", "a stop that took too long counts as done";
    FailedFencingIsSuccess, "failed-fencing-is-success", "a node that could not be fenced counts as fenced";
    MergesOtherTargets, "merges-other-targets", "fencing a node ends with the fencing of another one";
    MergesAfterReturn, "merges-after-return", "a request is merged into a fencing whose target has rejoined since";
    NoRespawn, "no-respawn", "a daemon that has died is not started again";
    AlwaysQuorate, "always-quorate", "the scheduler believes that there is quorum";
    StartsBeforeFencing, "starts-before-fencing", "a lost node's resources are recovered before it is fenced";
    FencingNotAwaited, "fencing-not-awaited", "the DC goes on as soon as it has asked for a fencing";
    LostIsDown, "lost-is-down", "a node that is lost is treated as cleanly shut down";
    WriterStays, "writer-stays", "no other writer of attributes is elected when that one is lost";
    NoPauses, "no-pauses", "failures are retried without backoff";
    StartNotAfterStop, "start-not-after-stop", "a plan does not say that a start has to wait for the stop";
    FirstInputIsEnough, "first-input-is-enough", "an action begins when its first input has completed";
    CopiesIgnored, "copies-ignored", "only the DC's manager takes over a CIB that another has sent";
    ErrorExitsWell, "error-exits-well", "a controller that fails exits as if shut down on request";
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
    HoldsEndByDate, "holds-end-by-date", "the DC leaves the end of holds to their date rules";
    PlanEndsWithHolds, "plan-ends-with-holds", "the plan of an operation covers only its first change";
    DoneUnobserved, "done-unobserved", "an operation ends without waiting for the state that it has promised";
    FailedUpdateUndrains, "failed-update-undrains", "a node returns to service although its update has failed";
    CyclicRank, "cyclic-rank", "CIBs without a quorum record are compared by another rule, so that the order has a cycle";
    NoConflicts, "no-conflicts", "a transition ignores the unfinished actions of earlier ones";
    FencesBeforeHeldRecovery, "fences-before-held-recovery", "a node is fenced while the recovery of its resources is held";
    OverlapStarvesShutdown, "overlap-starves-shutdown", "new transitions keep overlapping while a shutdown waits for all of them";
    RetryResetsBootingNode, "retry-resets-booting-node", "a reboot that the device may have carried out is retried within a minute";
    HoldsOnlyNeighbours, "holds-only-neighbours", "an unfinished action holds only its resource and those ordered directly before or after it";
    LinkDownIsEvent, "link-down-is-event", "a link that goes down triggers the monitors of its addresses";
    EventsAfterFailure, "events-after-failure", "a resource that has failed is watched again at once";
    ParkedLacksAttribute, "parked-lacks-attribute", "a node stays parked for lack of an attribute that its agents would set";
    MigrationForgotten, "migration-forgotten", "only the history of its source shows a live migration";
    ActsBeforeProbes, "acts-before-probes", "resources whose history was erased count as stopped until they are probed";
    FencingGivesUp, "fencing-gives-up", "failed fencing is not retried after fencing-max-attempts";
    StopFollowsEdit, "stop-follows-edit", "the executor stops what is requested, not what it has started";
    ProbeFollowsEdit, "probe-follows-edit", "a probe after an edit does not look for the old instance";
    NeverParks, "never-parks", "a node is probed again however often that gets it fenced";
    ParksNeededNode, "parks-needed-node", "a node stays parked although a service has no other";
    UnrelatedCibWins, "unrelated-cib-wins", "the CIBs of unrelated clusters are ranked like those of one";
    DisjointQuorumsCompared, "disjoint-quorums-compared", "a later term wins although the two quorums need not share a node";
    MinorityStatusWins, "minority-status-wins", "the status section comes with the best configuration, also from a minority";
    LoserDiscarded, "loser-discarded", "a CIB that loses in a join is replaced without a copy";
    MutualLoss, "mutual-loss", "two nodes can each lose an election to the other";
    LeaseByMinority, "lease-by-minority", "a lease is renewed without a majority";
    LeaseEndsUnconfirmed, "lease-ends-unconfirmed", "a node that hears no peer gives up its lease by itself";
    LeaseOfEarlierLife, "lease-of-earlier-life", "the expired lease of an earlier life counts for a node that has been back";
    LeaseReplayed, "lease-replayed", "an old beacon replaces the record of a later one";
    LeaseNeverWithheld, "lease-never-withheld", "a node that is to be fenced keeps its lease as long as it answers";
    LeaseNeedsDatagrams, "lease-needs-datagrams", "a lease cannot be given up through Corosync when the firewall closes";
    LeaseOfEarlierRing, "lease-of-earlier-ring", "a promise from before a node has won the witness counts after its peer's return";
    WitnessReadWins, "witness-read-wins", "a node wins by reading its own name in the witness";
    WitnessRetractsAlone, "witness-retracts-alone", "a node takes back a concession without its peer's answer";
    WitnessClaimsWhileBound, "witness-claims-while-bound", "a node claims the witness although it has conceded";
    WitnessTrustsOldRecord, "witness-trusts-old-record", "a node claims a record that is older than one it has seen";
    WitnessPlacesDiffer, "witness-places-differ", "two nodes rely on different witnesses";
    WaitOutlivesReturn, "wait-outlives-return", "the wait beside the devices goes on although the target has been back";
    GuardsBeforeHealth, "guards-before-health", "SBD is announced as armed before it would reset its node";
    StartsUnadmitted, "starts-unadmitted", "a node starts resources before its peers know the state of its SBD";
    WitnessTrustsDisk, "witness-trusts-disk", "a node that has booted goes on alone by its disk";
    WitnessTrustsSnapshot, "witness-trusts-snapshot", "a node claims the witness although its disk has missed generations";
    WitnessContestForOne, "witness-contest-for-one", "two nodes do without their witness although one of them reaches it";
    LeaseWithoutClaim, "lease-without-claim", "the lease of one of two nodes leaves no time to claim the witness";
    WitnessNeverSlow, "witness-never-slow", "the wait for a verdict is the same for a slow witness";
    WitnessSlowUnheard, "witness-slow-unheard", "the wait for a watchdog ignores that its node may wait longer for a verdict";
    PgAloneUnproven, "pg-alone-unproven", "a PostgreSQL primary goes on alone while its only standby can still be promoted";
    PgSurvivorUnproven, "pg-survivor-unproven", "the only PostgreSQL standby is promoted although its primary may have gone on alone";
    PgForgetsEra, "pg-forgets-era", "a PostgreSQL member that has missed a restore or a forced promotion keeps its vote";
    PgIgnoresArchive, "pg-ignores-archive", "a forced promotion of PostgreSQL does not read the archive";
    PgIgnoresLinks, "pg-ignores-links", "a PostgreSQL standby waives in favour of a primary that has lost its network";
    PgWaitsForStopped, "pg-waits-for-stopped", "one of two PostgreSQL members waits for the vote of a drained one";
    PgNeverTries, "pg-never-tries", "a PostgreSQL primary makes no trial commit";
    PgNeedsConnection, "pg-needs-connection", "a PostgreSQL primary goes on alone only while its agent has a connection";
    PgNeverFallsBack, "pg-never-falls-back", "PostgreSQL is started only with settings that cannot start";
    PgGrowsUnproven, "pg-grows-unproven", "PostgreSQL gets a third member before the second has the commits of the first alone";
    PgMinorityElects, "pg-minority-elects", "PostgreSQL is promoted with one vote less than a majority";
    PgIncompleteVotes, "pg-incomplete-votes", "a PostgreSQL member votes before it has caught up";
    PgVotesAttached, "pg-votes-attached", "a PostgreSQL member votes while it still streams from the old primary";
    PgRanksByLsn, "pg-ranks-by-lsn", "PostgreSQL members are ranked without their timelines";
    PgReusesTimeline, "pg-reuses-timeline", "two PostgreSQL members can be elected for the same timeline";
    PgSkipsAncestry, "pg-skips-ancestry", "a diverged PostgreSQL standby connects to the primary";
    PgFollowsOlder, "pg-follows-older", "a PostgreSQL member follows an older primary after its vote";
    PgRewindsEarly, "pg-rewinds-early", "PostgreSQL is rewound before a majority follows the new primary";
    PgMembersChangeAtOnce, "pg-members-change-at-once", "PostgreSQL's members change again before a majority has the last change";
}

/// Whether the mutant is enabled.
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

    /// The enabled mutant's index plus one; 0 for none.
    static PRESENT: AtomicUsize = AtomicUsize::new(0);

    /// Whether the mutant is enabled.
    pub fn has(flaw: Flaw) -> bool {
        PRESENT.load(Ordering::Relaxed) == flaw as usize + 1
    }

    /// Enables only this mutant; `None` disables all.
    pub fn put_back(flaw: Option<Flaw>) {
        PRESENT.store(flaw.map_or(0, |flaw| flaw as usize + 1), Ordering::Relaxed);
    }
}
