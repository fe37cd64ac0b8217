// SPDX-License-Identifier: GPL-2.0-or-later
//! The observations by which a member's health is judged.

use crate::{Ailment, Goal, Lsn, Mandate, Progress, Report, Server, View};
use model::NodeName;
use std::collections::BTreeMap;
use std::time::Duration;

/// The result of one round of the worker's loop. It stands while that loop hangs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Round {
    pub report: Report,
    /// `None` before the first decision.
    pub goal: Option<Goal>,
    pub accepts_loss: bool,
    /// `None` unless the server is a standby that accepts connections.
    pub replayed: Option<Lsn>,
    /// `None` unless the server has answered as a primary.
    pub commits: Option<Commits>,
    /// Whether the member could store a vote now.
    pub is_responsive: bool,
    /// Whether the other member of a pair has no report, although its node is in the cluster.
    pub misses_partner: bool,
}

impl Round {
    pub fn of(view: &View, report: Report, accepts_loss: bool, commits: Option<Commits>) -> Round {
        let misses_partner = report.partner(&view.node).is_some_and(|it| !view.peers.contains_key(it));
        Round {
            misses_partner: misses_partner && view.pair.is_together(),
            report,
            goal: Some(view.goal),
            accepts_loss,
            replayed: if let Server::Standby(standby) = &view.server { standby.replayed } else { None },
            commits,
            is_responsive: true,
        }
    }

    /// Returns what is still known while the loop is held up.
    pub fn outdated(&self) -> Round {
        Round { commits: None, is_responsive: false, misses_partner: false, ..self.clone() }
    }
}

/// The sessions of a primary.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Activity {
    /// Changes when a transaction that has written ends.
    pub completed: u64,
    /// Whether such a transaction is running a statement.
    pub has_writer: bool,
    /// Whether a commit waits for standbys.
    pub has_waiter: bool,
}

/// How far a primary's commits have got.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Commits {
    pub flushed: Lsn,
    /// The position of the last standby that a commit needs.
    pub confirmed: Progress,
    pub activity: Activity,
}

impl Commits {
    pub fn of(view: &View, standbys: &BTreeMap<NodeName, Progress>, activity: Activity) -> Option<Commits> {
        let flushed = view.log()?.end.lsn;
        let quorum = view.quorum(&view.record.as_ref()?.members).filter(|quorum| quorum.needed > 0);
        let confirmed = |position: fn(&Progress) -> Lsn| {
            let Some(quorum) = &quorum else { return flushed };
            let mut all =
                Vec::from_iter(quorum.standbys.iter().filter_map(|it| standbys.get(it)).map(position));
            all.sort_by_key(|&lsn| std::cmp::Reverse(lsn));
            all.get(quorum.needed - 1).copied().unwrap_or_default()
        };
        let confirmed =
            Progress { flushed: confirmed(|it| it.flushed), replayed: confirmed(|it| it.replayed) };
        Some(Commits { flushed, confirmed, activity })
    }
}

/// The last trial commit, with the time for which it has been in that state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Trial {
    /// There has been none, or the last has ended with an error, which shows nothing.
    #[default]
    Inconclusive,
    /// A login can be held up by a lock that no commit needs.
    LoggingIn,
    Committing(Duration),
    Committed(Duration),
}

/// The test writes to one disk. A disk that has only temporary objects is not tested.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DiskTest {
    pub folder: String,
    /// Whether it has tables, of which a trial commit shows nothing. Otherwise it has only the WAL.
    pub has_tables: bool,
    /// The age of a write that has not returned.
    pub writing_for: Option<Duration>,
    /// The result of the last write, with the time that it took; `None` before the first.
    pub last: Option<Result<Duration, Ailment>>,
    /// Whether it has no room for another WAL segment or file.
    pub is_short_of_room: bool,
}

/// The answer of the node's default router.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Router {
    /// The node has none, or cannot ask it.
    #[default]
    Absent,
    Unasked,
    Answers,
    Silent,
}

/// The signs by which a member of a pair can tell that it is the one that is cut off.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Links {
    /// The network card that leads to its partner has no carrier.
    pub lacks_carrier: bool,
    pub lacks_witness: bool,
    pub router: Router,
}

impl Links {
    pub(super) fn lost(self) -> u8 {
        u8::from(self.lacks_carrier) + u8::from(self.lacks_witness) + u8::from(self.router == Router::Silent)
    }
}

/// The observations that do not depend on the worker's loop.
#[derive(Clone, Debug, Default)]
pub struct Signs {
    pub disks: Vec<DiskTest>,
    /// A clause that names a tablespace which is gone.
    pub missing_tablespace: Option<String>,
    pub is_postmaster_stopped: bool,
    pub trial: Trial,
    pub links: Links,
    pub mandate: Option<Mandate>,
    /// The time since this member has last failed to be promoted, or has given way.
    pub not_promoted_for: Option<Duration>,
}
