// SPDX-License-Identifier: GPL-2.0-or-later
//! The input of a member's decision.

use crate::{
    Era, Holdings, Log, Lsn, Members, Names, Need, Pair, Position, Record, Report, Reports, Stamp, Timeline,
};
use model::{Flaw, NodeName, flaw};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;

/// The role that the cluster manager has asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Goal {
    Standby,
    Primary,
    /// The action `demote` is stopping the server.
    Handover,
}

/// A recovery from a backup that somebody has begun, and has not ended (rule D14).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Recovery {
    /// It has no target, or no longer has one.
    Open,
    /// One of the settings `recovery_target*` limits it.
    Targeted,
}

/// A data folder that is not empty.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Data {
    pub system: u64,
    /// `None` if the WAL lacks the record from which a recovery would begin.
    pub log: Option<Log>,
    /// Whether it has `standby.signal`, which a promotion removes, or is a base backup.
    pub is_standby: bool,
    /// The timeline of its last checkpoint.
    pub checkpointed: Timeline,
    /// Whether `pg_rewind` would read its timeline correctly.
    pub can_rewind: bool,
    pub recovery: Option<Recovery>,
    /// The first checkpoint of a base backup that has never run.
    pub backup: Option<Position>,
}

/// The administrator's acceptance of a forced promotion (rule D12).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Consent {
    /// The end of the member's WAL, so that the consent works once.
    pub position: Position,
    pub archive: ArchiveUse,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ArchiveUse {
    /// The member replays what it finds.
    Any,
    /// The administrator was told that the archive reaches this far, and has accepted no greater loss.
    UpTo(Position),
    Ignored,
}

impl Consent {
    /// Reads what `Display` writes.
    pub fn parse(text: &str) -> Option<Consent> {
        let position = |text: &str| {
            let (timeline, lsn) = text.split_once(':')?;
            Some(Position { timeline: timeline.parse().ok()?, lsn: lsn.parse().ok()? })
        };
        let (own, archive) = match text.split_once(" archive=") {
            None => (text, ArchiveUse::Any),
            Some((own, "ignored")) => (own, ArchiveUse::Ignored),
            Some((own, end)) => (own, ArchiveUse::UpTo(position(end)?)),
        };
        Some(Consent { position: position(own)?, archive })
    }
}

impl fmt::Display for Consent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.archive {
            ArchiveUse::Any => write!(f, "{}", self.position),
            ArchiveUse::UpTo(end) => write!(f, "{} archive={end}", self.position),
            ArchiveUse::Ignored => write!(f, "{} archive=ignored", self.position),
        }
    }
}

/// The member's means to read from the archive.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Archive {
    /// Whether the parameter `restore_command` is set, and (below) `copy_command` too.
    pub is_configured: bool,
    pub has_backups: bool,
    /// The end of the segments that [`crate::Step::Fetch`] has put in place, before the data was read.
    pub fetched: Lsn,
    /// Whether that step has failed for good.
    pub is_exhausted: bool,
    /// The result of the last survey.
    pub holdings: Option<Holdings>,
}

/// The server that a standby streams from.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Source {
    pub node: NodeName,
    /// The timeline against which the standby has checked its ancestry. A primary of any other ignores the standby's
    /// confirmations (rule D7). `None` if the source is a voter.
    pub timeline: Option<Timeline>,
}

/// The value of `synchronous_standby_names`: `needed` of these, connected for this timeline.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Quorum {
    pub needed: usize,
    pub standbys: Names,
    pub timeline: Timeline,
}

/// The server's settings that decide where commits are stored.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Settings {
    pub source: Option<Source>,
    pub quorum: Option<Quorum>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Standby {
    /// The end of the last replayed record; `None` until the server accepts connections.
    pub replayed: Option<Lsn>,
    /// Whether it has a WAL receiver, or may have one.
    pub is_receiving: bool,
    /// Whether it accepts no connections although it is not replaying, and so may never do that as a standby.
    pub is_closed: bool,
    pub is_streaming: bool,
    /// The newest timeline that its log has not reached, but of which it has the history file. Until its next start, it
    /// follows only descendants of that timeline, and a promotion would make that the parent.
    pub later_timeline: Option<Timeline>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Server {
    /// The server has no process, and was not started or was stopped on request.
    Stopped,
    /// The server has no process, and has ended by itself.
    Crashed,
    /// The server is shutting down, is being promoted, or does not answer.
    Busy,
    Standby(Standby),
    /// With the flushed position of each standby that streams for this timeline.
    Primary(BTreeMap<NodeName, Lsn>),
}

/// The progress of a rewind or copy.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Job {
    /// A copy is being made beside the data folder, which is still usable.
    Copying(Source),
    Copied(Source),
    Rewinding,
    /// A restored backup is being recovered up to its target.
    Recovering,
    /// The data folder has been rewound or replaced.
    Finished,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct View {
    pub node: NodeName,
    pub goal: Goal,
    /// The members that the configuration asks for; `None` if it is invalid.
    pub wanted: Option<Names>,
    /// Whether the configuration forbids commits with a single copy.
    pub needs_second_copy: bool,
    /// Read only if the member [asks for that](crate::Member::reads_consent).
    pub consent: Option<Consent>,
    /// Whether the configuration asks this node to follow without being a member.
    pub is_replica: bool,
    /// The node whose restored backup is to become the database.
    pub restorer: Option<NodeName>,
    /// The newest era of this data's database that the CIB has, or else the first (rule D21). `None` if the CIB could not be read.
    pub announced: Option<Era>,
    /// As it is on the disk.
    pub record: Option<Record>,
    pub stamp: Option<Stamp>,
    /// Whether a record has ever been stored beside this data folder.
    pub has_had_record: bool,
    /// `None` if the folder is empty. Its log was read after `server` and `settings`.
    pub data: Option<Data>,
    pub server: Server,
    /// The settings in effect; `None` if they are not all ours, or are not known.
    pub settings: Option<Settings>,
    pub job: Option<Job>,
    /// The last answer to [`crate::Step::AskPosition`], unless the data has changed since.
    pub target: Option<Position>,
    /// Whether this server has been a primary for some seconds.
    pub is_overdue: bool,
    /// Whether all sessions of a primary are known to obey its setting for standbys, once it [needs that](View::needs_synchrony).
    pub is_synchronous: bool,
    /// Whether the server has exited during its start, with other settings than at its last start that worked (rule D24).
    pub can_fall_back: bool,
    pub archive: Archive,
    /// The last report of each other node, of any age.
    pub peers: Reports,
    pub pair: Pair,
}

impl View {
    pub fn log(&self) -> Option<&Log> {
        self.data.as_ref()?.log.as_ref()
    }

    /// Returns the report of the primary that a member should follow. A report may be outdated, so there can be several.
    pub fn primary(&self) -> Option<(&NodeName, &Report)> {
        let primaries = self.peers.iter().filter(|(_, report)| report.primary().is_some());
        primaries.max_by_key(|(_, report)| &report.members)
    }

    pub fn has_primary(&self) -> bool {
        self.primary().is_some()
    }

    /// Returns the standbys for which this member's commits wait, as the primary of `members`. `None` for a database that has never
    /// had a second member: it keeps the setting that it was found with.
    pub(crate) fn quorum(&self, members: &Members) -> Option<Quorum> {
        let others =
            |names: &Names| Names::from_iter(names.iter().filter(|name| **name != self.node).cloned());
        let timeline = members.timeline;
        if self.needs_second_copy && members.majority() == 1 {
            // No standby has this node's own name, so commits wait while the wanted members are not known.
            let standbys = self.wanted.as_ref().map_or_else(|| members.names.clone(), others);
            return Some(Quorum { needed: 1, standbys, timeline });
        }
        (members.version > 0).then(|| Quorum {
            needed: members.majority() - 1,
            standbys: others(&members.names),
            timeline,
        })
    }

    /// Whether the server is a primary of two members, of which the other may lack commits from the time before (rule D11).
    pub fn needs_synchrony(&self) -> bool {
        let members = self.record.as_ref().map(|record| &record.members).filter(|it| it.names.len() == 2);
        let quorum = self.settings.as_ref().and_then(|settings| settings.quorum.as_ref());
        members.is_some()
            && matches!(self.server, Server::Primary(_))
            && quorum.is_some_and(|it| it.needed > 0)
    }

    /// Whether no member is known to acknowledge commits that have no second copy. `own` is this one's report.
    pub fn commits_safely(&self, own: &Report) -> bool {
        self.peers.values().chain([own]).all(|report| report.unsafe_setting.is_none())
    }

    /// Whether the primary has every acknowledged commit of the data that a copy replaces. Only the election of the same era proves that.
    pub fn is_dispensable(&self, need: Need, own: &Report) -> bool {
        let era = |report: &Report| report.members.as_ref().map(|members| members.era);
        matches!(need, Need::MissingWal | Need::NoRewind | Need::Unconfirmed)
            && own.has_vote
            && self.primary().is_some_and(|(_, primary)| era(primary) == era(own))
            && self.commits_safely(own)
    }

    /// Whether this member's replay may be delayed. A failover would wait for that of a member.
    pub fn may_delay_replay(&self, own: &Report) -> bool {
        let is_wanted = self.wanted.as_ref().is_some_and(|wanted| wanted.contains(&self.node));
        self.goal != Goal::Primary && !own.is_member(&self.node) && !is_wanted
    }

    /// Returns what the archive has beyond the present end of the member's WAL.
    pub(crate) fn holdings(&self) -> Option<&Holdings> {
        self.archive.holdings.as_ref().filter(|it| self.log().is_some_and(|log| log.end == it.of))
    }

    /// Whether the server is a standby that has yet to replay some of its WAL.
    pub fn is_replaying(&self) -> bool {
        matches!(&self.server, Server::Standby(standby) if standby.replayed < self.log().map(|log| log.end.lsn))
    }

    /// Returns the other members of the same database and era.
    pub(crate) fn peers_of<'a>(
        &'a self,
        record: &'a Record,
    ) -> impl Iterator<Item = (&'a NodeName, &'a Report)> {
        self.peers.iter().filter(|(_, report)| {
            report.system == Some(record.system)
                && report.members.as_ref().is_some_and(|it| it.era == record.members.era)
        })
    }

    /// Returns the highest timeline that the database `system` is known to have used or reserved.
    pub(crate) fn last_timeline(&self, system: u64) -> Timeline {
        let reports = self.peers.values().filter(|report| report.system == Some(system));
        let of_peers = reports.map(|it| it.reserved.max(it.log.as_ref().map_or(0, |log| log.end.timeline)));
        // An older disk has forgotten the timelines since, but the archive has them.
        let own = [
            self.announced.map(|era| era.timeline),
            self.stamp.map(|stamp| stamp.timeline()),
            self.record.as_ref().map(|record| record.reserved),
            self.log().map(|log| log.end.timeline),
        ];
        of_peers.chain(own.into_iter().flatten()).max().unwrap_or_default()
    }

    /// Returns the highest number of an era that is known.
    pub(crate) fn last_era(&self) -> u32 {
        let of_peers = self.peers.values().filter_map(|report| Some(report.members.as_ref()?.era));
        // An older disk has forgotten the eras since.
        let own = [self.stamp.map(|stamp| stamp.era()), self.record.as_ref().map(|it| it.members.era)];
        let all = of_peers.chain(own.into_iter().flatten()).chain(self.announced);
        all.map(|era| era.number).max().unwrap_or_default()
    }

    /// Whether a restore or a forced promotion has replaced the history that this member has (rule D21).
    pub fn is_replaced(&self) -> bool {
        self.record.as_ref().is_some_and(|record| self.announced > Some(record.members.era))
            && !flaw::has(Flaw::PgForgetsEra)
    }

    /// Returns the era that this member has begun, if the CIB lacks it (rule D21).
    pub(crate) fn unannounced(&self) -> Option<Era> {
        let members = &self.record.as_ref()?.members;
        (members.version == 1 && self.announced? < members.era).then_some(members.era)
    }

    /// Whether no WAL can arrive, and none can be confirmed (rule D3).
    pub(crate) fn is_frozen(&self) -> bool {
        match &self.server {
            Server::Stopped | Server::Crashed => true,
            Server::Standby(standby) => {
                !standby.is_receiving && self.settings.as_ref().is_some_and(|it| it.source.is_none())
            }
            Server::Busy | Server::Primary(_) => false,
        }
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::log::tests::log;
    use crate::{Condition, Member};

    /// Returns the view of `a`, a frozen voter among three that sees no other.
    pub(crate) fn standby(points: &[(Timeline, u64)]) -> View {
        let (log, names) = (log(points), Names::from(["a", "b", "c"].map(NodeName::from)));
        let Position { timeline, lsn } = log.end;
        let members = Members { timeline, version: 2, names: names.clone(), ..Members::default() };
        let standby = Standby {
            replayed: Some(lsn),
            is_receiving: false,
            is_closed: false,
            is_streaming: false,
            later_timeline: None,
        };
        View {
            node: "a".into(),
            goal: Goal::Standby,
            wanted: Some(names),
            needs_second_copy: false,
            consent: None,
            is_replica: false,
            restorer: None,
            announced: Some(Era::default()),
            settings: Some(Settings {
                source: None,
                quorum: Some(Quorum { needed: 1, standbys: ["b".into(), "c".into()].into(), timeline: 0 }),
            }),
            record: Some(Record {
                system: 1,
                members,
                reserved: timeline,
                floor: timeline,
                pledge: None,
                earlier: Vec::new(),
                condition: Condition::Complete,
                held: log.end,
                witnessed: BTreeMap::new(),
                archived: None,
            }),
            stamp: None,
            has_had_record: true,
            data: Some(Data {
                system: 1,
                log: Some(log),
                is_standby: true,
                checkpointed: timeline,
                can_rewind: true,
                recovery: None,
                backup: None,
            }),
            server: Server::Standby(standby),
            job: None,
            target: None,
            is_overdue: false,
            is_synchronous: false,
            can_fall_back: false,
            archive: Archive::default(),
            peers: Reports::new(),
            pair: Pair::default(),
        }
    }

    pub(crate) fn consent(view: &View) -> Option<Consent> {
        Some(Consent { position: view.log()?.end, archive: ArchiveUse::Any })
    }

    /// Returns the report of such a voter.
    pub(crate) fn peer(points: &[(Timeline, u64)]) -> Report {
        Member::default().decide(&standby(points)).report
    }
}
