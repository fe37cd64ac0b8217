// SPDX-License-Identifier: GPL-2.0-or-later
//! One of the labs of a run: the cluster that it has, and the evidence of its current cell.

use crate::handle::Lab;
use crate::paths::LabPaths;
use anyhow::{Context, Result};
use std::any::Any;
use std::path::{Path, PathBuf};

pub struct Slot {
    paths: LabPaths,
    /// Whatever a cell has booted. Dropping it stops the lab.
    cluster: Option<Box<dyn Any>>,
    /// The cluster only remains for its evidence.
    is_discarded: bool,
    /// The cell has checked that the cluster is sound, whatever its verdict.
    is_sound: bool,
    is_setting_up: bool,
    folder: PathBuf,
    /// `None` until the cell's evidence is asked for.
    evidence: Option<Result<()>>,
}

impl Slot {
    pub(super) fn new(paths: LabPaths) -> Slot {
        Slot {
            paths,
            cluster: None,
            is_discarded: false,
            is_sound: false,
            is_setting_up: false,
            folder: PathBuf::new(),
            evidence: None,
        }
    }

    /// Returns the cluster that the cell has inherited, or else a new one. A failed `set_up` leaves evidence, so `boot`
    /// should do no more than make the image and boot the machines.
    pub fn cluster<C: Any>(
        &mut self,
        boot: impl FnOnce(&LabPaths) -> Result<C>,
        set_up: impl FnOnce(&mut C) -> Result<()>,
    ) -> Result<&mut C> {
        if self.inherited::<C>().is_none() {
            // The old lab must stop before the next one boots.
            (self.cluster, self.is_discarded, self.is_setting_up) = (None, false, true);
            let mut cluster = boot(&self.paths).context("the machines did not boot")?;
            let result = set_up(&mut cluster);
            self.cluster = Some(Box::new(cluster));
            result.context("the cluster could not be set up")?;
            self.is_setting_up = false;
        }
        self.inherited().context("the lab has no cluster")
    }

    pub fn inherited<C: Any>(&mut self) -> Option<&mut C> {
        self.cluster.as_mut().filter(|_| !self.is_discarded)?.downcast_mut()
    }

    /// Makes the next call of [`Slot::cluster`] boot new machines, in this cell or in the next.
    pub fn discard(&mut self) {
        self.is_discarded = true;
    }

    /// Lets the next cell inherit the cluster even if this one fails, unless it is discarded.
    pub fn vouch(&mut self) {
        self.is_sound = true;
    }

    pub(super) fn discard_unless_sound(&mut self) {
        self.is_discarded |= !self.is_sound;
    }

    /// Saves the trace, the journals and the CIB, unless this cell has done so before. The runner does it after a failure.
    pub fn keep_evidence(&mut self) {
        let keep = || {
            std::fs::create_dir_all(&self.folder)?;
            self.cluster.as_ref().map_or(Ok(()), |_| keep_labs(&self.paths, &self.folder))
        };
        self.evidence.get_or_insert_with(keep);
    }

    pub(super) fn begin(&mut self, folder: PathBuf) {
        (self.folder, self.is_setting_up, self.is_sound) = (folder, false, false);
        if self.is_discarded {
            self.cluster = None;
        }
    }

    /// Adds the cell's result to its evidence, and returns a line about that. An error in it must not hide the result.
    pub(super) fn end(&mut self, result: &str) -> Option<String> {
        let kept = self
            .evidence
            .take()?
            .and(std::fs::write(self.folder.join("result"), format!("{result}\n")).map_err(Into::into));
        let folder = self.folder.display();
        Some(kept.map_or_else(
            |error| format!("incomplete evidence: {folder}: {error:#}"),
            |()| format!("evidence: {folder}"),
        ))
    }

    pub(super) fn has_failed_set_up(&self) -> bool {
        self.is_setting_up
    }
}

/// Saves the evidence of a lab, and in a subfolder that of its control, if it has one.
fn keep_labs(paths: &LabPaths, folder: &Path) -> Result<()> {
    Lab::new(paths.clone()).keep_evidence(folder)?;
    let (control, folder) = (Lab::new(paths.control()?), folder.join("pacemaker"));
    if control.nodes().is_err() {
        return Ok(());
    }
    std::fs::create_dir_all(&folder)?;
    control.keep_evidence(&folder)
}
