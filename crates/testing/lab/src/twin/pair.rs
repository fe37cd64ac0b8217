// SPDX-License-Identifier: GPL-2.0-or-later
//! The two clusters, which take each step at the same time.

use super::calls::{Call, anywhere, lasting};
use super::cluster::{Cluster, Effect, first_configuration};
use super::comparison;
use super::instances::{self, Improvement, Instances};
use super::twins::Twins;
use crate::paths::LabPaths;
use crate::plan::{self, Step};
use crate::stack::Stack;
use anyhow::{Result, ensure};
use std::time::Duration;
use xml::Element;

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

/// The comparison after a step.
#[derive(Default)]
pub struct Taken {
    pub differences: Vec<String>,
    pub improvement: Option<Improvement>,
    /// The improvement has had further effects, so the calls were not compared.
    pub has_diverged: bool,
    /// The stacks differ only in how far a transition has got before its abort.
    pub has_raced: bool,
    /// Pacemaker has not settled, so its calls were not compared.
    pub is_restless: bool,
    /// The number of Systole's calls.
    pub calls: usize,
    /// The calls were compared with a plan too.
    pub has_plan: bool,
}

impl Taken {
    /// Whether the clusters may be in different states now.
    pub fn ends_round(&self) -> bool {
        !self.differences.is_empty() || self.is_restless || self.has_diverged || self.has_raced
    }
}

pub struct Pair {
    clusters: Twins<Cluster>,
    /// Those of Systole and of Pacemaker.
    instances: [Instances; 2],
}

impl Pair {
    pub fn boot(paths: &LabPaths, stack: &Stack) -> Result<Pair> {
        Ok(Pair { clusters: Twins::boot(paths, stack, Cluster::boot)?, instances: Default::default() })
    }

    pub fn systole(&self) -> &Cluster {
        &self.clusters.systole
    }

    pub fn start(&mut self) -> Result<()> {
        self.clusters.both(Cluster::start).map(drop)
    }

    /// Brings both clusters to the state in which each round begins.
    pub fn reset(&mut self, pace: Pace) -> Result<()> {
        let (mut ours, mut theirs) = self.clusters.both(|cluster| cluster.reset(pace.quiet()))?;
        self.instances = Default::default();
        let differences = self.compare(&mut ours, &mut theirs)?.differences;
        ensure!(differences.is_empty(), "the first configuration: {}", differences.join("\n"));
        let is_loaded = self.clusters.systole.configuration()? == first_configuration()?;
        ensure!(is_loaded, "the first configuration was not loaded");
        Ok(())
    }

    pub fn take(&mut self, step: &str, pace: Pace) -> Result<Taken> {
        let (old_cib, old) = (self.clusters.systole.cib().clone(), self.clusters.systole.configuration()?);
        let (mut ours, mut theirs) = self.clusters.both(|cluster| cluster.take(step, pace.quiet()))?;
        let mut taken = self.compare(&mut ours, &mut theirs)?;
        let new = self.clusters.systole.configuration()?;
        let has_plan = |cib: &Element| new != old && comparison::went_as_assumed(&old_cib, cib, &ours.calls);
        let mut planned = None;
        if ours.cib.as_ref().is_some_and(has_plan) {
            planned = Some(plan::planned(&self.clusters.systole.plan(&old_cib, &new)?));
        }
        let with_plan =
            |planned: Option<Vec<Step>>, calls: &[Call]| comparison::with_plan(planned?, calls, [&old, &new]);
        taken.has_plan = planned.is_some();
        taken.differences.extend(with_plan(planned.clone(), &ours.calls));
        if !taken.differences.is_empty()
            && ours.cib.as_ref().is_some_and(|cib| comparison::has_failed_a_probe(&old_cib, cib))
        {
            let [ours, theirs] =
                [&ours, &theirs].map(|effect| Effect { calls: lasting(&effect.calls), ..effect.clone() });
            if comparison::with_pacemaker(&ours, &theirs).is_empty() {
                (taken.differences, taken.has_raced) = (Vec::new(), true);
            }
        }
        if !taken.differences.is_empty() && comparison::changes_an_agent(&old_cib, &new) {
            let [ours, theirs] =
                [ours, theirs].map(|effect| Effect { calls: anywhere(&effect.calls), ..effect });
            planned
                .iter_mut()
                .flatten()
                .filter(|step| step.action != "stop")
                .for_each(|step| step.node.clear());
            if comparison::with_pacemaker(&ours, &theirs).is_empty()
                && with_plan(planned, &ours.calls).is_none()
            {
                (taken.differences, taken.has_raced) = (Vec::new(), true);
            }
        }
        Ok(taken)
    }

    /// Compares the stacks. If they differ, one may only be late, so it gets more time first.
    fn compare(&mut self, ours: &mut Effect, theirs: &mut Effect) -> Result<Taken> {
        if ours.cib.is_some() && theirs.cib.is_some() && !comparison::with_pacemaker(ours, theirs).is_empty()
        {
            self.clusters.systole.settle(ours, Pace::Careful.quiet())?;
            self.clusters.pacemaker.settle(theirs, Pace::Quick.quiet())?;
        }
        let configuration = self.clusters.systole.configuration()?;
        let our_calls = self.instances[0].follow(&ours.calls, &configuration);
        let their_calls = self.instances[1].follow(&theirs.calls, &configuration);
        let (calls, mut improvement) = instances::corrected(&our_calls, &their_calls);
        let mut expected = Effect { calls, ..theirs.clone() };
        let mut differences = comparison::with_pacemaker(ours, &expected);
        let found = instances::found_only_by_us(&our_calls, &their_calls).filter(|_| !differences.is_empty());
        if found.is_some() {
            (expected.calls, improvement) = (ours.calls.clone(), found);
            differences = comparison::with_pacemaker(ours, &expected);
        }
        Ok(Taken {
            differences,
            improvement,
            has_diverged: found.is_some(),
            is_restless: theirs.cib.is_none(),
            calls: ours.calls.len(),
            has_plan: false,
            has_raced: false,
        })
    }
}
