// SPDX-License-Identifier: GPL-2.0-or-later
//! Every risk, with the answer of each report to it.

use crate::lint::{Rule, Severity};
use crate::verdict::{Kind, Level};
use Drilled::{Defeats, Doubts, Noted, Simulated, Unrelated};
use Migration::{Note, Warning};
use Proof::{Absence, Presence};
use Step::{Fencing, Quorum, Start, Watchdog};

pub struct Answers {
    /// For `status`, the page and the metrics; `None` if sound clusters may have it.
    pub status: Option<Kind>,
    pub drill: Drilled,
    pub migration: Migration,
    pub proof: Proof,
    /// For `lint`, and for the plan of a change that adds it.
    pub lint: Option<&'static Rule>,
}

/// The effect on a drilled recovery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Drilled {
    Defeats(Step),
    Doubts(Step),
    Noted(Step),
    /// The simulation, or the evidence for one of its steps, runs into the consequence.
    Simulated,
    /// No drilled fault depends on it.
    Unrelated,
}

/// A part of a recovery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// The quorum of the hazard's nodes, if that needs the quorum device.
    Quorum,
    /// Any fencing of its nodes, or of all if it names none.
    Fencing,
    /// The fencing of its nodes by their watchdogs.
    Watchdog,
    /// A start or promotion of its resource, or on its node.
    Start,
}

/// The severity in `migrate check`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Migration {
    /// The change-over neither needs nor changes it.
    Note,
    /// The change-over stops each node in turn, and that meets it.
    Warning,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Proof {
    Presence,
    /// Something is missing, which proves nothing in a CIB that ACLs have filtered.
    Absence,
}

macro_rules! catalogue {
    ($($(#[$doc:meta])* $risk:ident { status: $status:expr, drill: $drill:expr, migration: $migration:expr, proof: $proof:expr,
        lint: [$($severity:ident, $id:literal, $name:literal, $consequence:literal, $remedy:literal)?] })*) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Risk {
            $($(#[$doc])* $risk,)*
        }

        impl Risk {
            pub const ALL: &[Risk] = &[$(Risk::$risk,)*];

            pub const fn answers(self) -> Answers {
                match self {
                    $(Risk::$risk => {
                        const RULE: &[Rule] = &[$(Rule {
                            id: $id, name: $name, severity: Severity::$severity, consequence: $consequence, remedy: $remedy,
                            check: |facts, found| found.extend(facts.findings_of(Risk::$risk)),
                        })?];
                        Answers { status: $status, drill: $drill, migration: $migration, proof: $proof, lint: RULE.first() }
                    })*
                }
            }
        }

        $(const _: () = assert!(!Risk::$risk.answers().hides_danger(), "a danger must not leave the status OK");)*
    };
}

impl Answers {
    const fn hides_danger(&self) -> bool {
        let is_alarm =
            matches!(self.status, Some(kind) if matches!(kind.level(), Level::Warning | Level::Critical));
        matches!(self.lint, Some(Rule { severity: Severity::Danger, .. })) && !is_alarm
    }
}

catalogue! {
    // Fencing
    FencingDisabled { status: Some(Kind::FencingDisabled), drill: Defeats(Fencing), migration: Note, proof: Presence,
        lint: [Danger, "SL001", "fencing-disabled",
            "resources are recovered while a lost node may still be running them, which can corrupt shared data",
            "configure a fence device for every node, then set stonith-enabled=true and delete any fencing-enabled"] }
    NoFenceDevice { status: Some(Kind::NoFenceDevice), drill: Defeats(Fencing), migration: Note, proof: Absence,
        lint: [Danger, "SL002", "no-fence-device",
            "a lost node cannot be fenced, so its resources are not recovered",
            "configure a fence device (class stonith) for every node"] }
    /// The same in a cluster without resources, whose data nothing threatens yet.
    NoFenceDeviceYet { status: Some(Kind::NoFenceDevice), drill: Defeats(Fencing), migration: Note, proof: Absence, lint: [] }
    NodeWithoutDevice { status: Some(Kind::Unfenceable), drill: Defeats(Fencing), migration: Note, proof: Absence,
        lint: [Danger, "SL003", "node-without-fence-device",
            "if this node is lost, it cannot be fenced and its resources are not recovered",
            "add the node to pcmk_host_list or pcmk_host_map of a device that can fence it, or add a device"] }
    DeadLevel { status: Some(Kind::Danger), drill: Simulated, migration: Note, proof: Absence,
        lint: [Danger, "SL007", "fencing-level-dead-reference",
            "the level cannot be used, so fencing of its target may fail",
            "correct the devices and target of the fencing-level, or remove it"] }
    StartupFencingOff { status: Some(Kind::Danger), drill: Noted(Fencing), migration: Note, proof: Presence,
        lint: [Danger, "SL009", "startup-fencing-off",
            "nodes not seen since cluster startup are assumed to be down, but may be running resources",
            "remove startup-fencing=false"] }
    SharedPlug { status: Some(Kind::SharedPlug), drill: Defeats(Fencing), migration: Note, proof: Presence,
        lint: [Danger, "SL019", "fence-plug-shared",
            "fencing switches off the wrong node, while the lost one may still run its resources",
            "give each node its own plug or BMC address, and test each with 'systole cluster prove NODE'"] }
    FenceTestFailed { status: Some(Kind::Unfenceable), drill: Defeats(Fencing), migration: Note, proof: Presence,
        lint: [Danger, "SL189", "fencing-failed-test",
            "if this node is lost, its resources are not recovered, or are recovered while it still runs them",
            "correct the device, and run 'systole cluster prove NODE'"] }
    FailedStop { status: Some(Kind::Danger), drill: Simulated, migration: Note, proof: Presence,
        lint: [Danger, "SL039", "failed-stop-without-fencing",
            "the resource may still be active on the node, so it is not started elsewhere, regardless of the monitor's on-fail",
            "stop the resource manually, run 'systole cleanup RESOURCE --node NODE', and enable fencing"] }

    // Watchdogs
    WatchdogWithoutSbd { status: Some(Kind::Danger), drill: Simulated, migration: Note, proof: Absence,
        lint: [Danger, "SL017", "fencing-by-watchdog",
            "a node without SBD leaves the cluster, because its peers would treat it as fenced while it is still running",
            "start SBD on every node, or set this option to 0"] }
    SbdWaitTooShort { status: Some(Kind::SbdTimeouts), drill: Noted(Watchdog), migration: Warning, proof: Presence,
        lint: [Danger, "SL190", "sbd-wait-too-short",
            "a DC that runs Pacemaker may recover the resources of a node that is cut off while they still run",
            "raise the wait to the time that a reset can take, or shorten Corosync's timeouts with systole tune"] }
    Softdog { status: Some(Kind::Softdog), drill: Noted(Watchdog), migration: Note, proof: Presence,
        lint: [Warning, "SL191", "watchdog-is-softdog",
            "a node whose kernel hangs counts as fenced, and may go on afterwards",
            "load the driver of the machine's own watchdog, and name that device in SBD_WATCHDOG_DEV"] }
    WatchdogPauses { status: None, drill: Noted(Watchdog), migration: Note, proof: Presence,
        lint: [Warning, "SL192", "watchdog-pauses",
            "a machine that is paused counts as fenced, and runs its resources a second time when it resumes",
            "fence virtual machines through their hypervisor alone, or never pause one that is in the cluster"] }
    WatchdogFailedTest { status: Some(Kind::Unfenceable), drill: Defeats(Watchdog), migration: Note, proof: Presence,
        lint: [Danger, "SL195", "watchdog-failed-test",
            "its watchdog does not count as fencing, so its resources are recovered only if a device works",
            "correct SBD_WATCHDOG_DEV or SBD_WATCHDOG_TIMEOUT there, and run 'systole cluster prove NODE'"] }
    WatchdogUnusable { status: Some(Kind::Unfenceable), drill: Defeats(Watchdog), migration: Note, proof: Presence, lint: [] }
    SbdWithoutWitness { status: Some(Kind::Danger), drill: Defeats(Fencing), migration: Warning, proof: Absence,
        lint: [Danger, "SL196", "sbd-without-witness",
            "the node is reset whenever it loses the other, even by a clean stop, and then no service runs",
            "use systole-sbd.service and add a witness with systole witness add, or give SBD a disk"] }
    SbdSettings { status: Some(Kind::NodeHealth), drill: Unrelated, migration: Note, proof: Presence,
        lint: [Warning, "SL198", "sbd-settings-unfit",
            "a healthy node can be reset, or its SBD may fail to start",
            "correct SBD's settings on that node as the finding says"] }
    LeaseBlocked { status: Some(Kind::LeaseBlocked), drill: Simulated, migration: Note, proof: Presence, lint: [] }
    NoLease { status: Some(Kind::NoLease), drill: Simulated, migration: Note, proof: Presence, lint: [] }

    // Quorum
    QuorumIgnored { status: Some(Kind::Danger), drill: Noted(Fencing), migration: Note, proof: Presence,
        lint: [Danger, "SL010", "quorum-ignored",
            "in a split brain, every partition starts all resources or, with fencing, the partitions fence each other",
            "remove no-quorum-policy=ignore; for a two-node cluster, set two_node in corosync.conf"] }
    QuorumDevice { status: Some(Kind::QuorumDevice), drill: Defeats(Quorum), migration: Warning, proof: Presence, lint: [] }
    /// The nodes then do without it, and count on no watchdog.
    Witness { status: Some(Kind::Witness), drill: Defeats(Watchdog), migration: Note, proof: Presence, lint: [] }
    /// A node of two that has no arbiter cannot win the witness. The hazard's node is its peer, which it may then not fence.
    NoArbiter { status: Some(Kind::Witness), drill: Defeats(Fencing), migration: Note, proof: Presence, lint: [] }
    SplitQuorum { status: Some(Kind::SplitQuorum), drill: Unrelated, migration: Note, proof: Presence, lint: [] }
    DeadLink { status: Some(Kind::Link), drill: Simulated, migration: Note, proof: Presence, lint: [] }
    SpareLink { status: Some(Kind::Link), drill: Simulated, migration: Note, proof: Presence, lint: [] }
    /// A drill's own requests to the other nodes then time out.
    Undelivered { status: Some(Kind::Link), drill: Simulated, migration: Warning, proof: Presence, lint: [] }

    // Machines
    SickDisk { status: Some(Kind::NodeHealth), drill: Noted(Start), migration: Note, proof: Presence, lint: [] }
    OutOfMemory { status: Some(Kind::NodeHealth), drill: Noted(Start), migration: Note, proof: Presence, lint: [] }
    ClockSkew { status: Some(Kind::NodeHealth), drill: Unrelated, migration: Note, proof: Presence, lint: [] }
    CorosyncPauses { status: Some(Kind::NodeHealth), drill: Unrelated, migration: Note, proof: Presence, lint: [] }
    TooFastForCloud { status: None, drill: Unrelated, migration: Note, proof: Presence,
        lint: [Warning, "SL199", "too-fast-for-cloud",
            "the node is fenced when the cloud pauses it for the maintenance of its host",
            "raise the timeouts to those that systole tune prints"] }

    // Resources and constraints
    DuplicateMonitor { status: Some(Kind::Danger), drill: Simulated, migration: Note, proof: Presence,
        lint: [Danger, "SL021", "duplicate-monitor",
            "operations are identified by name and interval, so only one of them runs",
            "give each monitor a different interval (for example 10s and 11s for the two roles)"] }
    FailedStopIgnored { status: Some(Kind::Danger), drill: Noted(Start), migration: Note, proof: Presence,
        lint: [Danger, "SL024", "failed-stop-ignored",
            "after a failed stop the resource is started elsewhere while it may still be active, which can corrupt shared data",
            "use on-fail=fence for stop operations (the default where fencing is enabled)"] }
    FenceWithoutFencing { status: Some(Kind::Danger), drill: Simulated, migration: Note, proof: Presence,
        lint: [Danger, "SL026", "on-fail-fence-without-fencing",
            "on failure the resource is stopped, and the node is not fenced",
            "enable fencing, or choose another on-fail value"] }
    ContradictingColocations { status: Some(Kind::Danger), drill: Simulated, migration: Note, proof: Presence,
        lint: [Danger, "SL053", "contradicting-colocations",
            "the constraints cannot both be satisfied, so one of the resources will not run",
            "remove one of the constraints"] }
    OrderLoop { status: Some(Kind::Danger), drill: Simulated, migration: Note, proof: Presence,
        lint: [Danger, "SL054", "order-loop",
            "none of the resources can start unless the scheduler breaks the ordering cycle",
            "remove one of the constraints"] }
    UnknownResource { status: Some(Kind::Danger), drill: Simulated, migration: Note, proof: Absence,
        lint: [Danger, "SL060", "unknown-resource",
            "the constraint is ignored, so its placement or ordering is not enforced",
            "correct the resource ID, or remove the constraint"] }
    NotNotified { status: Some(Kind::Danger), drill: Noted(Start), migration: Note, proof: Presence,
        lint: [Danger, "SL080", "agent-needs-notifications",
            "the agent requires clone notifications and fails without them",
            "put the resource in a clone with promotable=true and notify=true"] }
    LocalFilesystemCloned { status: Some(Kind::Danger), drill: Noted(Start), migration: Note, proof: Presence,
        lint: [Danger, "SL081", "local-filesystem-cloned",
            "mounting a local file system on two nodes corrupts it, unless the agent refuses to start",
            "remove the clone or use a cluster file system; if each node has its own disk, set force_clones=true"] }
    /// The drill has each node validate the parameters.
    InvalidValue { status: Some(Kind::Danger), drill: Simulated, migration: Note, proof: Presence,
        lint: [Danger, "SL104", "invalid-parameter-value",
            "the agent refuses the value, so the resource's next start fails on every node",
            "correct the value (see 'crm_resource --show-metadata AGENT')"] }
    ProbesOff { status: Some(Kind::Danger), drill: Unrelated, migration: Note, proof: Presence,
        lint: [Danger, "SL130", "probes-off",
            "a resource that is active on the node goes unnoticed after a restart of the cluster, and is started a second time",
            "remove the setting, or turn probes off only on nodes that a score of -INFINITY bans the resource from"] }
    CheckNeverPassed { status: Some(Kind::Danger), drill: Defeats(Start), migration: Warning, proof: Presence,
        lint: [Danger, "SL212", "check-never-passed",
            "the next start or promotion waits for the check, and so fails on every node",
            "correct or remove the check, or repair the service; 'systole status' shows why it fails"] }
    CheckUntried { status: None, drill: Doubts(Start), migration: Warning, proof: Absence,
        lint: [Warning, "SL213", "check-untried",
            "the next start or promotion is its first try, so a mistake in it stops the resource on every node",
            "add a recurring monitor, beside which the check is tried without harm"] }
    FailedDrill { status: Some(Kind::FailedDrill), drill: Defeats(Start), migration: Warning, proof: Presence, lint: [] }
    NoNode { status: Some(Kind::NoNode), drill: Simulated, migration: Note, proof: Absence, lint: [] }

    // Replicated services
    UnfitReplica { status: Some(Kind::Replica), drill: Simulated, migration: Warning, proof: Presence, lint: [] }
    NoSuccessor { status: Some(Kind::NoSuccessor), drill: Simulated, migration: Warning, proof: Presence, lint: [] }
    CommitsWait { status: Some(Kind::CommitsWait), drill: Simulated, migration: Warning, proof: Presence, lint: [] }
    /// A member that still serves reports an error, such as a failed write, which may cost it its vote.
    MemberError { status: Some(Kind::Replica), drill: Doubts(Start), migration: Warning, proof: Presence, lint: [] }
    /// The same for an error that leaves it its vote.
    MemberTrouble { status: Some(Kind::Replica), drill: Noted(Start), migration: Note, proof: Presence, lint: [] }
    RestartsEmpty { status: Some(Kind::Danger), drill: Simulated, migration: Note, proof: Presence,
        lint: [Danger, "SL084", "primary-restarts-empty",
            "a crashed primary restarts from its last snapshot and can be promoted again; its replicas then drop their newer data",
            "set migration-threshold=1, so that a replica takes over, and a failure-timeout"] }
    AnyReceiverConfirms { status: None, drill: Unrelated, migration: Note, proof: Presence,
        lint: [Warning, "SL200", "any-receiver-confirms",
            "a WAL archiver or a backup can confirm a commit that no standby has, and a failover then loses it",
            "name the nodes in synchronous_standby_names, or use ocf:systole:postgresql"] }
    WrongMembers { status: Some(Kind::Members), drill: Noted(Start), migration: Note, proof: Presence,
        lint: [Danger, "SL201", "postgresql-members",
            "a new database does not start, and a running one cannot get these members",
            "set members to the names of two to seven nodes"] }
    /// The running members report it too.
    WrongSettings { status: None, drill: Noted(Start), migration: Note, proof: Presence,
        lint: [Warning, "SL202", "postgresql-settings",
            "the members keep their present settings and access rules, or have no replicas",
            "correct the parameter (see 'crm_resource --show-metadata ocf:systole:postgresql')"] }
    Drift { status: Some(Kind::Drift), drill: Noted(Start), migration: Note, proof: Presence, lint: [] }
    PendingRestart { status: Some(Kind::PendingRestart), drill: Unrelated, migration: Note, proof: Presence, lint: [] }
    KeptData { status: Some(Kind::KeptData), drill: Unrelated, migration: Note, proof: Presence, lint: [] }
    MembersChanging { status: Some(Kind::Members), drill: Simulated, migration: Note, proof: Presence, lint: [] }
    Asynchronous { status: Some(Kind::Asynchronous), drill: Simulated, migration: Note, proof: Presence, lint: [] }
    LogicalSlot { status: Some(Kind::LogicalSlot), drill: Simulated, migration: Note, proof: Presence, lint: [] }
    IdleSlot { status: Some(Kind::IdleSlot), drill: Unrelated, migration: Note, proof: Presence, lint: [] }
    Unarchived { status: Some(Kind::Unarchived), drill: Unrelated, migration: Note, proof: Presence, lint: [] }
}
