// SPDX-License-Identifier: GPL-2.0-or-later
//! A member's report to the others and to the administrator, through node attributes.

use crate::tuning::Fingerprints;
use crate::{
    Ailment, Archived, Log, Lsn, Members, Names, Pledge, Position, Proof, Prospect, Tenure, Timeline, Vote,
};
use model::NodeName;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Limits an attribute's value.
const BYTES_MAX: usize = 64 << 10;

pub type Reports = BTreeMap<NodeName, Report>;

/// The agent's transient node attributes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Attribute {
    /// The whole report. It is private, so that its changes do not reach the CIB and abort transitions.
    Report,
    /// The report's [summary](Report::summary).
    Summary,
    Score,
    /// Set by the administrator, to the [consent](crate::Consent) to this member's promotion without a majority.
    AcceptLoss,
    /// Set by the administrator, on the node whose restored backup is to become the database.
    Restore,
    /// The member's [preference](crate::Standing::preference) for clients that only read.
    Readable,
    /// The [mandate](crate::Mandate) that a member of a pair has given up. It is private, and outlasts the resource's stop.
    Waiver,
    /// The session of a [`Tenure`]. It is private, and nobody deletes it.
    Session,
}

impl Attribute {
    /// `resource` is the primitive's ID, without an instance number.
    pub fn name(self, resource: &str) -> String {
        match self {
            Attribute::Report => format!("{resource}-report"),
            Attribute::Summary => format!("{resource}-replication"),
            Attribute::Score => format!("master-{resource}"),
            Attribute::AcceptLoss => format!("{resource}-accept-loss"),
            Attribute::Restore => format!("{resource}-restore"),
            Attribute::Readable => format!("{resource}-readable"),
            Attribute::Waiver => format!("{resource}-waiver"),
            Attribute::Session => format!("{resource}-session"),
        }
    }

    /// Whether it stays out of the CIB.
    pub const fn is_private(self) -> bool {
        matches!(self, Attribute::Report | Attribute::Waiver | Attribute::Session)
    }
}

/// How far a primary has got since its promotion (rule D8).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Stage {
    /// No majority of voters streams its timeline.
    #[default]
    Unconfirmed,
    /// The same, some seconds or more after the promotion.
    Overdue,
    Confirmed,
    /// The primary is being demoted.
    Leaving,
}

/// A standby, as its primary sees it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct Follower {
    /// The WAL that it has not replayed, rounded down.
    pub lag_bytes: u64,
    /// Whether it has confirmed nothing for some seconds, although there is more.
    pub is_stalled: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct Primary {
    pub stage: Stage,
    /// Whether it has completed a checkpoint on its timeline. Until then `pg_rewind` takes it for one on the previous.
    pub is_checkpointed: bool,
    /// The start of the oldest WAL that it has.
    pub oldest: Lsn,
    /// The standbys that stream from it.
    pub followers: BTreeMap<NodeName, Follower>,
    /// The tenure for which the other member of a pair may hold its mandate (rule D18).
    #[serde(skip_serializing_if = "is_default")]
    pub confirms: Option<Tenure>,
    /// Whether that member should give its mandate up (rule D20).
    #[serde(skip_serializing_if = "is_default")]
    pub asks_for_waiver: bool,
}

/// Something that only the administrator or another node can change.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Obstacle {
    /// The data folder has another database than the primary's, or than the recorded one.
    OtherDatabase,
    /// This member was promoted by force, or has followed one that was, and the primary knows nothing of that.
    LaterEra,
    /// The member has voted for this node, which has not said how that election ended.
    Pledged(NodeName),
    /// The node is not among the wanted members.
    NotListed,
    /// The server is a primary, but not by an election that still holds.
    Unelected,
    /// The data is in a recovery from a backup, which a start as a standby would take further.
    UnfinishedRecovery,
    /// The data is a copy of the database on a volume that has never been a member, although this node has.
    OtherVolume,
    /// The database is being restored on this other node.
    Restoring(NodeName),
    /// The member is asked to restore, and its data is no restored backup.
    NoBackup,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum State {
    Primary(Primary),
    /// The member asks for votes, for the timeline of its pledge.
    Candidate,
    Streaming,
    /// The standby has a primary, but does not stream from it.
    Connecting,
    /// A standby without a primary.
    Waiting,
    /// The server does not accept connections yet.
    #[default]
    Starting,
    Crashed,
    /// The member needs a copy, and has no primary.
    Empty,
    /// The member has records that the primary lacks, and waits for its rewind.
    Diverged,
    Rewinding,
    Copying,
    /// A restored backup is being recovered up to its target, or the archive is replayed for a forced promotion.
    Recovering,
    Blocked(Obstacle),
}

impl State {
    /// Returns one word, which is part of JSON reports and metrics.
    pub const fn name(&self) -> &'static str {
        match self {
            State::Primary(_) => "primary",
            State::Candidate => "candidate",
            State::Streaming => "streaming",
            State::Connecting => "connecting",
            State::Waiting => "waiting",
            State::Starting => "starting",
            State::Crashed => "exited",
            State::Empty => "empty",
            State::Diverged => "diverged",
            State::Rewinding => "rewinding",
            State::Copying => "copying",
            State::Recovering => "recovering",
            State::Blocked(_) => "blocked",
        }
    }
}

/// Later releases may add fields, so a missing one has its default.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct Report {
    pub state: State,
    /// The identifier of the database in the data folder; `None` if that is empty.
    pub system: Option<u64>,
    pub log: Option<Log>,
    /// `None` if the member has no record.
    pub members: Option<Members>,
    pub has_vote: bool,
    /// As in the member's [record](crate::Record::held).
    pub held: Position,
    /// As in the member's [record](crate::Record::witnessed).
    pub witnessed: BTreeMap<NodeName, Position>,
    /// Whether the data lacks `standby.signal`.
    pub was_primary: bool,
    pub reserved: Timeline,
    pub pledge: Option<Pledge>,
    /// Whether `log` was read while no WAL could arrive.
    pub is_frozen: bool,
    /// The start of the WAL that the others should keep for this member.
    pub redo: Lsn,
    /// The TCP port of its server.
    pub port: u16,
    /// The progress of a rewind or copy.
    pub percent: Option<u8>,
    /// A setting of its server with which a commit can be lost, such as `fsync=off`.
    pub unsafe_setting: Option<String>,
    /// The running members to which it cannot make a replication connection, with the errors.
    pub unreachable: BTreeMap<NodeName, String>,
    pub archived: Option<Archived>,
    /// The reason why the primary's WAL does not reach the archive.
    pub archive_error: Option<String>,
    /// Whether it has kept WAL that the archive may lack, and that no primary will deliver.
    pub has_unarchived: bool,
    /// A primary's logical replication slots, or those of which a standby has a usable copy.
    pub logical_slots: Vec<String>,
    /// A standby's slots that are neither the agent's nor in use. They keep its WAL for ever.
    pub idle_slots: Vec<String>,
    /// The reason why the last step has failed, or why the member could not take part in an election.
    pub error: Option<String>,
    /// An error of the worker that does not keep the member from an election.
    #[serde(skip_serializing_if = "is_default")]
    pub trouble: Option<String>,
    #[serde(skip_serializing_if = "is_default")]
    pub ailment: Option<Ailment>,
    /// A standby's answer to its primary's ailment: it can write, and has connected to these members since.
    #[serde(skip_serializing_if = "is_default")]
    pub reaches: Option<Names>,
    /// As in the member's [view](crate::Standby::is_closed).
    #[serde(skip_serializing_if = "is_default")]
    pub is_closed: bool,
    /// Whether a standby's replay is paused.
    #[serde(skip_serializing_if = "is_default")]
    pub is_paused: bool,
    /// Whether a replica delays its replay on purpose.
    #[serde(skip_serializing_if = "is_default")]
    pub is_delayed: bool,
    /// Whether it still has the unlogged tables from before a stop of the whole database.
    #[serde(skip_serializing_if = "is_default")]
    pub keeps_unlogged: bool,
    /// A primary's physical slots that are not the agent's, or those of which a standby has a usable copy, with the start of
    /// the WAL that each keeps. `None` until they have been read.
    #[serde(skip_serializing_if = "is_default")]
    pub physical_slots: Option<BTreeMap<String, Lsn>>,
    /// Whether a primary has logical slots that PostgreSQL can copy to the standbys.
    #[serde(skip_serializing_if = "is_default")]
    pub has_failover_slots: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub fingerprints: Option<Fingerprints>,
    /// The settings in which a standby's files differ from its primary's.
    #[serde(skip_serializing_if = "is_default")]
    pub drift: Vec<String>,
    /// The settings that take effect at its server's next start.
    #[serde(skip_serializing_if = "is_default")]
    pub pending_restart: Vec<String>,
    /// Whether the folder `kept` exceeds its limit with what the agent must not delete.
    #[serde(skip_serializing_if = "is_default")]
    pub keeps_too_much: bool,
    /// The present one, of a member of a pair.
    #[serde(skip_serializing_if = "is_default")]
    pub tenure: Option<Tenure>,
    #[serde(skip_serializing_if = "is_default")]
    pub proof: Proof,
    /// Whether its data is from before a restore or a forced promotion.
    #[serde(skip_serializing_if = "is_default")]
    pub is_replaced: bool,
    /// The slots that keep unusually much WAL.
    #[serde(skip_serializing_if = "is_default")]
    pub heavy_slots: Vec<String>,
    /// The number of [signs](crate::Links) that a member of a pair is cut off. `None` unless it is a standby that could take over,
    /// or a primary that its standby holds up.
    #[serde(skip_serializing_if = "is_default")]
    pub lost_links: Option<u8>,
    /// Whether a member of a pair waits for the waiver of a partner whose resource is stopped (rule D20).
    #[serde(skip_serializing_if = "is_default")]
    pub summons_partner: bool,
    /// `None` unless the member needs a forced promotion, or is getting one, and has an archive.
    #[serde(skip_serializing_if = "is_default")]
    pub prospect: Option<Prospect>,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl Report {
    /// Returns `None` unless `text` is a report.
    pub fn parse(text: &str) -> Option<Report> {
        serde_json::from_str(Some(text).filter(|text| text.len() <= BYTES_MAX)?).ok()
    }

    pub fn to_json(&self) -> String {
        // All keys are strings, so this cannot fail.
        serde_json::to_string(self).unwrap_or_default()
    }

    pub fn primary(&self) -> Option<&Primary> {
        if let State::Primary(primary) = &self.state { Some(primary) } else { None }
    }

    pub fn is_ailing_primary(&self) -> bool {
        self.primary().is_some() && self.ailment.is_some()
    }

    /// Whether this member of a pair could go on alone, and has more of its links than the other (rule D20).
    pub(crate) fn is_better_placed_than(&self, other: &Report) -> bool {
        self.proof > Proof::Missing && self.lost_links.is_some() && self.lost_links < other.lost_links
    }

    pub fn is_member(&self, node: &NodeName) -> bool {
        self.members.as_ref().is_some_and(|members| members.names.contains(node))
    }

    /// Returns the other member, if `node` is one of a pair.
    pub fn partner(&self, node: &NodeName) -> Option<&NodeName> {
        self.members.as_ref()?.partner(node)
    }

    /// Returns the vote that this member could give.
    pub fn vote<'a>(&'a self, node: &'a NodeName) -> Option<Vote<'a>> {
        self.has_vote.then_some(Vote { node, members: self.members.as_ref()?, log: self.log.as_ref()? })
    }

    /// Returns the report without what changes while all is well. A log that is growing ends at the start of its timeline.
    pub fn summary(&self) -> Report {
        let mut summary =
            Report { redo: Lsn(0), reserved: 0, pledge: None, is_frozen: false, ..self.clone() };
        (summary.held, summary.witnessed, summary.archived) = Default::default();
        (summary.reaches, summary.fingerprints, summary.tenure) = Default::default();
        (summary.lost_links, summary.summons_partner) = Default::default();
        summary.physical_slots.iter_mut().flat_map(BTreeMap::values_mut).for_each(|lsn| *lsn = Lsn(0));
        if let State::Primary(primary) = &mut summary.state {
            (primary.oldest, primary.is_checkpointed) = (Lsn(0), false);
            (primary.confirms, primary.asks_for_waiver) = (None, false);
        }
        if let (Some(log), State::Primary(_) | State::Streaming) = (&mut summary.log, &summary.state) {
            log.end.lsn = log.forks.last().map_or(Lsn(0), |fork| fork.lsn);
        }
        if let Some(log) = &mut summary.log {
            log.forks.drain(..log.forks.len().saturating_sub(Report::SUMMARY_FORKS));
        }
        summary
    }

    /// The forks in a summary, which people read too.
    const SUMMARY_FORKS: usize = 4;
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::tests::log;

    #[test]
    fn a_summary_stays_the_same_while_the_log_grows() {
        let at = |lsn| Report {
            state: State::Primary(Primary { oldest: Lsn(lsn), ..Primary::default() }),
            log: Some(log(&[(1, 10), (2, lsn)])),
            redo: Lsn(lsn),
            held: log(&[(2, lsn)]).end,
            witnessed: [("b".into(), log(&[(2, lsn)]).end)].into(),
            archived: Some(Archived { end: log(&[(2, lsn)]).end, since: Lsn(0) }),
            ..Report::default()
        };
        assert_eq!(at(20).summary(), at(30).summary());
        assert_eq!(Report::parse(&at(20).to_json()), Some(at(20)));
    }

    #[test]
    fn only_reports_are_parsed() {
        let later = Report::parse(r#"{"state":"waiting","new":1}"#);
        assert_eq!(later, Some(Report { state: State::Waiting, ..Report::default() }));
        let long = format!(r#"{{"error":"{}"}}"#, "x".repeat(BYTES_MAX));
        assert!(["", "1000", r#"{"state":3}"#, &long].iter().all(|text| Report::parse(text).is_none()));
    }
}
