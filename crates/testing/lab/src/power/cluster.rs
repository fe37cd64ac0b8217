// SPDX-License-Identifier: GPL-2.0-or-later
//! A cluster with leases, and a service whose writes the host dates.

use super::leases::{self, Tuning};
use crate::manual::STEP_TIMEOUT;
use crate::paths::LabPaths;
use crate::request::Request;
use crate::tour::testbed::Testbed;
use crate::wait;
use anyhow::{Context, Result, ensure};
use std::time::{Duration, SystemTime};

/// One run of the service, by the host's clock.
#[derive(Debug)]
pub(super) struct Run {
    pub node: String,
    pub first_write: SystemTime,
    pub last_write: SystemTime,
}

pub(super) struct Cluster {
    pub testbed: Testbed,
    tuning: Tuning,
    is_virtual: bool,
}

impl Cluster {
    pub fn boot(
        paths: &LabPaths,
        image: &str,
        size: usize,
        tuning: Tuning,
        is_virtual: bool,
    ) -> Result<Cluster> {
        Ok(Cluster { testbed: leases::boot(paths, image, size, tuning)?, tuning, is_virtual })
    }

    pub fn set_up(&mut self) -> Result<()> {
        std::fs::create_dir(self.testbed.shared.join("writes"))?;
        let writer = "primitive writer systemd:writer op monitor interval=60s meta resource-stickiness=100";
        leases::enable(&self.testbed, self.tuning, self.is_virtual, writer)?;
        self.until_whole()
    }

    pub fn run(&self, node: &str, script: &str) -> Result<String> {
        self.testbed.run_within(STEP_TIMEOUT, node, script)
    }

    /// Waits until all nodes are online with leases, and the service runs.
    pub fn until_whole(&self) -> Result<()> {
        leases::until_held(&self.testbed)?;
        self.run("node1", "crm_resource --cleanup; crm_resource --wait")?;
        let since = SystemTime::now();
        wait::until("a write", STEP_TIMEOUT, || {
            Ok(self.runs()?.last().is_some_and(|run| run.last_write > since))
        })
    }

    /// Returns the runs of the service in their order. Fails if two overlap.
    pub fn runs(&self) -> Result<Vec<Run>> {
        let mut runs = Vec::new();
        for file in std::fs::read_dir(self.testbed.shared.join("writes"))? {
            let path = file?.path();
            if path.extension().is_some_and(|it| it == "first") {
                let first_write = path.metadata()?.modified()?;
                let last = path.with_extension("").metadata().and_then(|it| it.modified());
                let name = path.file_name().unwrap_or_default().to_string_lossy();
                let node = name.split('.').next().unwrap_or_default().to_owned();
                runs.push(Run { node, first_write, last_write: last.unwrap_or(first_write) });
            }
        }
        runs.sort_by_key(|run| run.first_write);
        ensure!(
            runs.is_sorted_by(|a, b| a.last_write < b.first_write),
            "the service has run twice: {runs:?}"
        );
        Ok(runs)
    }

    pub fn server(&self) -> Result<String> {
        Ok(self.runs()?.pop().context("the service has never run")?.node)
    }

    /// Waits for the service's next run after these many, and returns the time of its first write.
    pub fn until_recovered(&self, runs: usize) -> Result<SystemTime> {
        wait::until("recovery", STEP_TIMEOUT, || Ok(self.runs()?.len() > runs))?;
        Ok(self.runs()?[runs].first_write)
    }

    /// Returns the time between the last write of the service's run before this one, and its first.
    pub fn margin(&self, run: usize) -> Result<Duration> {
        let runs = self.runs()?;
        Ok(runs[run].first_write.duration_since(runs[run - 1].last_write)?)
    }

    pub fn silence_bmc(&self, node: &str) -> Result<()> {
        leases::silence_bmc(&self.testbed, node)
    }

    /// Mends the network, the BMCs and the power of these nodes.
    pub fn restore(&self, nodes: &[&str]) -> Result<()> {
        self.testbed.ask(&Request::Heal)?;
        nodes.iter().try_for_each(|node| leases::plug_in(&self.testbed, node))?;
        self.until_whole()
    }

    /// Runs the steps, and fails if a node other than the `victims` has been reset meanwhile.
    pub fn sparing_all_but<T>(&self, victims: &[&str], steps: impl FnOnce() -> Result<T>) -> Result<T> {
        let healthy = self.testbed.members().iter().filter(|node| !victims.contains(&node.as_str()));
        let lives = || -> Result<Vec<_>> {
            let life = |node| Ok((node, self.run(node, "cat /proc/sys/kernel/random/boot_id")?));
            healthy.clone().map(|node| life(node.as_str())).collect()
        };
        let (before, result, after) = (lives()?, steps()?, lives()?);
        let reset = before.iter().zip(&after).find(|(before, after)| before != after);
        ensure!(reset.is_none(), "the healthy {} was reset", reset.map_or("", |((node, _), _)| node));
        Ok(result)
    }
}
