// SPDX-License-Identifier: GPL-2.0-or-later
//! The two clusters, which take each step at the same time.

use super::cluster::{Cluster, Effect, first_configuration};
use super::comparison;
use crate::paths::LabPaths;
use crate::plan;
use crate::stack::Stack;
use anyhow::{Context, Result, anyhow, ensure};
use std::time::Duration;

/// How long both clusters must be idle after a step.
#[derive(Clone, Copy)]
pub enum Pace {
    /// Enough unless the host is busy.
    Quick,
    /// For what has differed at the quick pace.
    Careful,
}

impl Pace {
    const fn quiet(self) -> Duration {
        Duration::from_millis(match self {
            Pace::Quick => 100,
            Pace::Careful => 1000,
        })
    }
}

pub enum Verdict {
    Same,
    /// Pacemaker does not settle, so nothing further can be compared.
    Restless,
    Different(Vec<String>),
}

pub struct Pair {
    pub systole: Cluster,
    pacemaker: Cluster,
    /// The number of Systole's calls that were compared.
    pub calls: usize,
    /// The number of plans that were compared.
    pub plans: usize,
}

impl Pair {
    pub fn boot(paths: &LabPaths, stack: &Stack) -> Result<Pair> {
        let systole = Cluster::boot(paths, stack)?;
        let pacemaker = Cluster::boot(&paths.sibling(0)?, &stack.debian())?;
        Ok(Pair { systole, pacemaker, calls: 0, plans: 0 })
    }

    pub fn start(&mut self) -> Result<()> {
        self.both(Cluster::start).map(drop)
    }

    /// Returns the results under Systole and under Pacemaker.
    fn both<T: Send>(&mut self, work: impl Fn(&mut Cluster) -> Result<T> + Sync) -> Result<(T, T)> {
        std::thread::scope(|scope| {
            let theirs = scope.spawn(|| work(&mut self.pacemaker));
            let ours = work(&mut self.systole);
            let theirs = theirs.join().map_err(|_| anyhow!("a thread panicked"))?;
            Ok((ours.context("under Systole")?, theirs.context("under Pacemaker")?))
        })
    }

    /// Brings both clusters to the state in which each round begins.
    pub fn reset(&mut self, pace: Pace) -> Result<()> {
        let (mut ours, mut theirs) = self.both(|cluster| cluster.reset(pace.quiet()))?;
        let differences = self.compare(&mut ours, &mut theirs)?;
        ensure!(differences.is_empty(), "the first configuration: {}", differences.join("\n"));
        ensure!(
            self.systole.configuration()? == first_configuration()?,
            "the first configuration was not loaded"
        );
        Ok(())
    }

    pub fn take(&mut self, step: &str, pace: Pace) -> Result<Verdict> {
        let (old_cib, old) = (self.systole.cib().clone(), self.systole.configuration()?);
        let (mut ours, mut theirs) = self.both(|cluster| cluster.take(step, pace.quiet()))?;
        let mut differences = self.compare(&mut ours, &mut theirs)?;
        self.calls += ours.calls.len();
        let new = self.systole.configuration()?;
        if let Some(new_cib) = &ours.cib
            && new != old
            && comparison::went_as_assumed(&old_cib, new_cib, &ours.calls)
        {
            self.plans += 1;
            let planned = plan::planned(&self.systole.plan(&old_cib, &new)?);
            differences.extend(comparison::with_plan(planned, &ours.calls, [&old, &new]));
        }
        Ok(match theirs.cib {
            _ if !differences.is_empty() => Verdict::Different(differences),
            Some(_) => Verdict::Same,
            None => Verdict::Restless,
        })
    }

    /// Compares the stacks. If they differ, one may only be late, so it gets more time first.
    fn compare(&mut self, ours: &mut Effect, theirs: &mut Effect) -> Result<Vec<String>> {
        if ours.cib.is_some() && !comparison::with_pacemaker(ours, theirs).is_empty() {
            self.systole.settle(ours, Pace::Careful.quiet())?;
            self.pacemaker.settle(theirs, Pace::Quick.quiet())?;
        }
        Ok(comparison::with_pacemaker(ours, theirs))
    }
}
