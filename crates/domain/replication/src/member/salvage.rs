// SPDX-License-Identifier: GPL-2.0-or-later
//! Takes from the archive all that it has, before a forced promotion (rule D22).

use super::{Course, Need, Step, campaign, configure, standby_settings};
use crate::{
    ArchiveUse, Archived, Condition, Consent, Holdings, Job, Log, Record, Server, Source, State, Timeline,
    View,
};
use model::{Flaw, flaw};

/// The use of one consent.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Salvage {
    consent: Consent,
    /// The highest timeline in the archive.
    last_timeline: Timeline,
    stage: Stage,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Stage {
    /// The data has diverged from this history, and is replaced by a backup.
    Restoring(Log),
    Replaying(Log),
    Done,
}

impl Salvage {
    /// Returns `None` unless the consent is for this very data, which needs it, and the archive has what the administrator was told.
    pub fn begin(view: &View) -> Option<Salvage> {
        let consent = view.consent.filter(|it| view.log().is_some_and(|log| log.end == it.position))?;
        if !is_stuck(view) {
            return None;
        }
        let reads_archive = view.archive.is_configured && !flaw::has(Flaw::PgIgnoresArchive);
        let holdings = if reads_archive { view.holdings()? } else { &Holdings::default() };
        let stage = match (holdings.goal(view.archive.has_backups), consent.archive) {
            (goal, ArchiveUse::UpTo(promised)) if goal.is_none_or(|(log, _)| !log.contains(promised)) => {
                return None;
            }
            (None, _) | (_, ArchiveUse::Ignored) => Stage::Done,
            (Some((log, true)), _) => Stage::Restoring(log.clone()),
            (Some((log, false)), _) => Stage::Replaying(log.clone()),
        };
        Some(Salvage { consent, last_timeline: holdings.last_timeline, stage })
    }

    pub fn is_withdrawn(&self, view: &View) -> bool {
        view.consent != Some(self.consent)
    }

    /// Returns the highest timeline in the archive, once the promotion may begin.
    pub fn result(&self) -> Option<Timeline> {
        (self.stage == Stage::Done).then_some(self.last_timeline)
    }

    /// Returns `None` once it is done.
    pub fn course(&mut self, view: &View, record: &Record) -> Option<Course> {
        let step = match self.stage.clone() {
            Stage::Done => return None,
            // No election has vouched for the archive's WAL, so it must not outrank a voter's.
            _ if record.condition == Condition::Complete => {
                Some(Step::Store(Record { condition: Condition::CatchingUp, ..record.clone() }))
            }
            Stage::Restoring(log) if view.job == Some(Job::Finished) => {
                self.stage = Stage::Replaying(log);
                return self.course(view, record);
            }
            Stage::Restoring(_) => restore(view),
            Stage::Replaying(log) => {
                let step = replay(view, record, &log);
                if step.is_none() && view.log().is_some() {
                    self.stage = Stage::Done;
                    return None;
                }
                step
            }
        };
        Some((State::Recovering, step))
    }
}

/// Whether the member is a standby with usable data that no election can promote.
pub(super) fn is_stuck(view: &View) -> bool {
    let (Some(record), Some(data), Some(log)) = (&view.record, &view.data, view.log()) else { return false };
    matches!(view.server, Server::Standby(_))
        && data.system == record.system
        && record.condition != Condition::Unusable
        && !campaign::can_win(view, record, log)
}

/// Returns the step that lets a backup start, after the salvage that has restored it was interrupted. The administrator can then repeat that.
pub(super) fn first_wal(view: &View, record: &Record) -> Option<Step> {
    let end = view.data.as_ref()?.backup?;
    (view.archive.is_configured && record.condition == Condition::CatchingUp)
        .then(|| Step::Fetch(Log { end, forks: Vec::new() }, end.lsn))
}

fn restore(view: &View) -> Option<Step> {
    match &view.job {
        Some(Job::Copied(_)) if view.server == Server::Stopped => Some(Step::Replace),
        Some(Job::Copied(_)) => Some(Step::Stop),
        Some(_) => None,
        None => Some(Step::Copy(Source { node: view.node.clone(), timeline: None }, Need::Salvage)),
    }
}

fn replay(view: &View, record: &Record, goal: &Log) -> Option<Step> {
    let fetch = Step::Fetch(goal.clone(), goal.end.lsn);
    // A backup cannot start without its first WAL.
    let Some(log) = view.log() else { return Some(fetch) };
    if let Some(step) = configure(view, standby_settings(view, None)) {
        return Some(step);
    }
    // The last record of the last segment may go on in one that the archive lacks.
    if view.archive.fetched.max(log.end.lsn) < goal.end.lsn || log.end.timeline < goal.end.timeline {
        return Some(fetch);
    }
    let since = record.archived.map_or(goal.end.lsn, |known| known.since);
    let archived = Some(Archived { end: goal.end, since }).filter(|new| new.reach(log).is_some());
    (archived > record.archived).then(|| Step::Store(Record { archived, ..record.clone() }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::tests::log;
    use crate::view::tests::standby;

    #[test]
    fn consent_does_not_cover_an_archive_that_has_less_than_was_said() {
        let begins = |found: Option<u64>| {
            let mut view = standby(&[(1, 10)]);
            let (of, continuation) = (log(&[(1, 10)]).end, found.map(|lsn| log(&[(1, lsn)])));
            let consent = Consent { position: of, archive: ArchiveUse::UpTo(log(&[(1, 50)]).end) };
            view.consent = Consent::parse(&consent.to_string());
            view.archive.is_configured = true;
            view.archive.holdings = Some(Holdings { of, continuation, ..Holdings::default() });
            Salvage::begin(&view).is_some()
        };
        assert_eq!([None, Some(40), Some(50), Some(60)].map(begins), [false, false, true, true]);
    }
}
