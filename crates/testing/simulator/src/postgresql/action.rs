// SPDX-License-Identifier: GPL-2.0-or-later
//! Everything that can happen. An action that is not enabled has no effect, so any part of a plan is a plan.

use super::Sickness;

/// The index of a node.
pub type Id = usize;

/// The part of a disk that is lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Loss {
    Data,
    Record,
    Both,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Action {
    /// The worker observes, decides and publishes its report.
    Decide(Id),
    /// The worker carries out the step that it has decided on.
    Perform(Id),
    /// The worker raises `held` in its record, and notes that of the others.
    Hold(Id),
    /// A rewind or copy ends. It fails if its source is no primary.
    EndJob(Id),
    /// The present report of the first node, or its absence, reaches the second. So does its waiver.
    Deliver(Id, Id),
    /// A member of a pair waives its mandate, if it should.
    Waive(Id),
    /// The worker reads the archive, if it should.
    Survey(Id),
    /// A second passes, in a world with a clock.
    Tick,

    /// The two nodes of a cluster lose each other.
    Split,
    /// A node that is alone gets its verdict.
    Rule(Id),
    /// A node that is alone and has quorum fences the other.
    FencePeer(Id),
    Meet,
    /// A node's number of meetings grows without need.
    CountMeeting(Id),
    /// The nodes agree to do without their witness, or to use it again.
    ToggleContest,

    /// A shutdown or promotion ends, or a standby replays what it has.
    Advance(Id),
    /// A standby connects to its source, or receives and confirms one record.
    Receive(Id),
    /// A primary writes a commit.
    Write(Id),
    /// A primary completes a checkpoint by itself.
    Checkpoint(Id),
    /// A primary notices which standbys are gone. Until then their confirmations count.
    Notice(Id),
    /// A primary becomes overdue.
    Expire(Id),
    /// A primary's checkpointer reads the settings. Only then do its commits begin to wait for standbys.
    Reload(Id),
    /// A primary archives all that it has.
    Archive(Id),

    /// The cluster manager promotes a member with a positive score.
    Promote(Id),
    /// The same for any member, as a constraint can demand.
    Constrain(Id),
    /// The action `demote` begins.
    Demote(Id),
    /// The action `demote` ends, once the server has stopped.
    Demoted(Id),
    /// The resource is stopped and started, also after its node was lost.
    Restart(Id),
    /// The resource is stopped with a waiver, if one is due, and started.
    Leave(Id),
    /// The same, but it stays stopped, as on a drained node.
    Stop(Id),
    /// The resource is stopped on all nodes at once, so that none waives.
    StopAll,
    /// A stopped resource is probed at the other member's request.
    Probe(Id),
    /// A primary that cannot commit is demoted, once it has withdrawn its score.
    GiveWay(Id),
    /// A promotion fails, and the resource is stopped and started.
    GiveUp(Id),
    /// The administrator restores a backup on this node, and makes it the database.
    RestoreDatabase(Id),
    /// The administrator configures a setting with which no server starts, or (below) corrects that.
    SpoilSettings,
    MendSettings,
    /// The wanted members become those whose bits are set.
    Want(u8),
    /// The administrator accepts the loss of what this member lacks now.
    AcceptLoss(Id),

    Crash(Id),
    PowerOff(Id),
    /// The worker loses its memory and its job, and is started again.
    KillWorker(Id),
    /// The worker decides while its server does not answer.
    DecideBlind(Id),
    /// The cluster manager takes a node for fenced, although it goes on. No reports pass between it and the others.
    Abandon(Id),
    /// The second node loses the report of the first.
    Hide(Id, Id),
    /// Like [`Action::Deliver`], although one of the nodes is abandoned.
    Leak(Id, Id),
    /// The present report is kept for [`Action::DeliverLate`].
    Delay(Id),
    DeliverLate(Id, Id),
    /// A standby's connection breaks.
    Disconnect(Id),
    /// A server removes its old WAL, whoever needs it.
    Recycle(Id),
    Lose(Id, Loss),
    BackUp(Id),
    /// The data folder is replaced by its backup, if that is older than the record's `held`.
    Restore(Id),
    /// The data folder and the record are both replaced by their backup, if the node's stamp is later than that record.
    RollBack(Id),
    PromoteByHand(Id),
    Sicken(Id, Sickness),
    /// A primary no longer answers its worker.
    Mute(Id),
    Heal(Id),

    /// A whole cluster gets faults that spare enough members, and has to commit while they last. The seed draws them.
    Ordeal(u64),
    /// All faults end, and the cluster has to become whole. The seed orders the steps.
    Recover(u64),
}
