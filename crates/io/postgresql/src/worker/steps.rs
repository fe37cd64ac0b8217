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
use replication::{Position, Report, State, Step, View};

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
            Step::FallBack => self.instance.fall_back(),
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
                let archived = view.archive.holdings.as_ref().map_or(0, |it| it.last_timeline);
                view.log()
                    .map_or(Ok(()), |log| self.archive.inherit(remote.account, [archived, *timeline], log))?;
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
                self.jobs.rewind(remote, node, [*from, to], view.commits_safely(report))?;
            }
            Step::Fetch(history, until) => {
                // The WAL now grows as if it had a source.
                unlogged::discard(remote.resource).map_err(Error::during("empty the unlogged tables"))?;
                self.fetch.run(remote, view, history, *until)?;
            }
            Step::Copy(source, need) => {
                self.jobs.copy(remote, source, *need, view.is_dispensable(*need, report))?;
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
