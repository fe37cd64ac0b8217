// SPDX-License-Identifier: GPL-2.0-or-later
//! Carries out the steps that the core decides on.

use super::announcement::Announcement;
use super::archive::Archive;
use super::data::Folder;
use super::fetch::Fetch;
use super::instance::Instance;
use super::jobs::Jobs;
use super::record::RecordFile;
use super::remote::Remote;
use super::unlogged;
use super::upkeep::Upkeep;
use crate::journal::log;
use crate::resource::Resource;
use agents::native::{Error, Result};
use replication::{Need, Position, Report, State, Step, View};

/// The parts of the worker that steps change.
pub struct Parts<'r> {
    pub resource: &'r Resource,
    pub record: RecordFile,
    pub instance: Instance<'r>,
    pub folder: Folder<'r>,
    pub archive: Archive<'r>,
    pub jobs: Jobs<'r>,
    pub upkeep: Upkeep,
    pub fetch: Fetch,
    pub announcement: Announcement,
    /// As in the [`View`].
    pub target: Option<Position>,
}

impl Parts<'_> {
    pub fn carry_out(
        &mut self,
        step: &Step,
        view: &View,
        report: &Report,
        remote: &Remote<'_>,
    ) -> Result<()> {
        match step {
            Step::Store(record) => return self.record.store(record),
            Step::Start(settings) => {
                self.jobs.forget();
                self.folder.prepare_start(view.log())?;
                self.upkeep.restart(remote);
                self.instance.start(settings, remote)?;
            }
            Step::Stop => self.instance.stop(),
            Step::Configure(settings) => {
                if settings.source.is_some() {
                    unlogged::discard(remote.resource).map_err(Error::during("empty the unlogged tables"))?;
                }
                self.instance.configure(settings, remote)?;
            }
            Step::Announce(era) => {
                self.announcement.write(self.resource, report.system.unwrap_or_default(), *era)?;
            }
            Step::Promote(timeline) => {
                let end = view.log().map(|it| it.end).unwrap_or_default();
                log(format_args!("Elected for timeline {timeline}, at {end}"));
                self.folder.skip_to(*timeline, view.log())?;
                view.log().map_or(Ok(()), |log| self.archive.inherit(remote.account, *timeline, log))?;
                self.instance.promote()?;
            }
            Step::Checkpoint => self.instance.checkpoint(),
            Step::AskPosition(node) => {
                // The rewind that follows needs more than replication, and the data is given up before it begins.
                if report.state == State::Diverged {
                    remote.tablespaces(node)?;
                }
                self.target = Some(remote.position(node)?);
            }
            Step::Rewind(node, from) => {
                self.forget_data();
                let to = view.log().map_or(*from, |it| it.end.lsn);
                self.jobs.rewind(remote, node, [*from, to], commits_safely(report, remote))?;
            }
            Step::Copy(_, need) if self.fetch.run(remote, view, *need) => {
                // The WAL now grows as if it had a source.
                unlogged::discard(remote.resource).map_err(Error::during("empty the unlogged tables"))?;
            }
            Step::Copy(source, need) => {
                self.jobs.copy(remote, source, *need, is_dispensable(*need, report, remote))?;
            }
            Step::CancelCopy => self.jobs.forget(),
            Step::Recover => {
                self.forget_data();
                self.archive = Archive::new(self.resource);
                self.jobs.recover()?;
            }
            Step::Replace => {
                self.forget_data();
                self.jobs.replace()?;
            }
        }
        Ok(())
    }

    fn forget_data(&mut self) {
        self.target = None;
        self.folder.forget();
    }
}

/// Whether no member is known to acknowledge commits that have no second copy.
fn commits_safely(own: &Report, remote: &Remote<'_>) -> bool {
    remote.peers.values().chain([own]).all(|report| report.unsafe_setting.is_none())
}

/// Whether the primary has every acknowledged commit of this member's data. Only the election of the same era proves that.
fn is_dispensable(need: Need, report: &Report, remote: &Remote<'_>) -> bool {
    let era = |report: &Report| report.members.as_ref().map(|members| members.era);
    matches!(need, Need::MissingWal | Need::NoRewind | Need::Unconfirmed)
        && report.has_vote
        && remote.primary().is_some_and(|primary| era(primary) == era(report))
        && commits_safely(report, remote)
}
