// SPDX-License-Identifier: GPL-2.0-or-later
//! Two clusters of one kind, under Systole and under Debian's Pacemaker, which do the same work at the same time.

use crate::paths::LabPaths;
use crate::stack::Stack;
use anyhow::{Context, Result, anyhow};

pub struct Twins<C> {
    pub systole: C,
    pub pacemaker: C,
}

impl<C: Send> Twins<C> {
    pub fn boot(
        paths: &LabPaths,
        stack: &Stack,
        boot: impl Fn(&LabPaths, &Stack) -> Result<C>,
    ) -> Result<Twins<C>> {
        Ok(Twins { systole: boot(paths, stack)?, pacemaker: boot(&paths.control()?, &stack.debian())? })
    }

    /// Returns the results under Systole and under Pacemaker.
    pub fn both<T: Send>(&mut self, work: impl Fn(&mut C) -> Result<T> + Sync) -> Result<(T, T)> {
        std::thread::scope(|scope| {
            let theirs = scope.spawn(|| work(&mut self.pacemaker));
            let ours = work(&mut self.systole);
            let theirs = theirs.join().map_err(|_| anyhow!("a thread panicked"))?;
            Ok((ours.context("under Systole")?, theirs.context("under Pacemaker")?))
        })
    }
}
