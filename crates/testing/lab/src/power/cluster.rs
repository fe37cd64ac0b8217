// SPDX-License-Identifier: GPL-2.0-or-later
//! A cluster like the manual's first: a BMC for each node, the watchdog as second level, and leases.

use crate::manual::{STEP_TIMEOUT, until_online};
use crate::paths::LabPaths;
use crate::request::Request;
use crate::setup::{self, Setup};
use crate::tour::testbed::Testbed;
use crate::tour::workload::UNTRACED;
use crate::{names, wait};
use anyhow::{Context, Result, ensure};
use std::fmt::Write as _;
use std::time::{Duration, SystemTime};

/// The timeouts of a cluster.
#[derive(Clone, Copy)]
pub(super) struct Tuning {
    pub name: &'static str,
    pub token_ms: u32,
    /// Further settings of `totem`.
    pub totem: &'static str,
    pub watchdog_s: u32,
}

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
        let members = Vec::from_iter((1..=size).map(|number| (number, names::node(number))));
        let totem = format!("totem {{\n{}", tuning.totem);
        let corosync_conf =
            setup::corosync_conf(tuning.token_ms, &members, None).replace("totem {\n", &totem);
        let setup = Setup { watchdog: tuning.watchdog_s, ..Setup::new(image, size) };
        Ok(Cluster {
            testbed: Testbed::boot_with(paths, setup, &corosync_conf, &UNTRACED)?,
            tuning,
            is_virtual,
        })
    }

    pub fn set_up(&mut self) -> Result<()> {
        let testbed = &self.testbed;
        std::fs::create_dir(testbed.shared.join("writes"))?;
        until_online(testbed)?;
        // A container's watchdog takes no ioctl.
        let (timeout_s, options) = (self.tuning.watchdog_s, if self.is_virtual { "" } else { "-T" });
        let enable = format!(
            "systemctl stop corosync; printf '%s\\n' SBD_WATCHDOG_TIMEOUT={timeout_s} SBD_OPTS={options} > /etc/default/sbd
             systemctl --quiet enable systole-sbd; sync"
        );
        for script in ["systemctl stop pacemaker", &enable, "systemctl start --no-block pacemaker"] {
            testbed.members().iter().try_for_each(|node| self.run(node, script).map(drop))?;
        }
        until_online(testbed)?;
        let (mut site, mut levels) = (String::new(), "fencing_topology".to_owned());
        for node in testbed.members() {
            let _ = writeln!(
                site,
                "primitive power-{node} stonith:fence_bmc params plug={node} pcmk_host_list={node} op monitor interval=60s"
            );
            let _ = write!(levels, " {node}: power-{node} watchdog");
        }
        let _ = writeln!(
            site,
            "primitive watchdog stonith:fence_watchdog\n{levels}
             primitive writer systemd:writer op monitor interval=60s meta resource-stickiness=100
             property stonith-watchdog-timeout=60s fencing-watchdog-lease=true load-threshold=10000%"
        );
        std::fs::write(testbed.shared.join("site.crm"), site.replace("\n             ", "\n"))?;
        self.run("node1", "systole config apply --yes /lab/site.crm")?;
        self.until_whole()
    }

    pub fn run(&self, node: &str, script: &str) -> Result<String> {
        self.testbed.run_within(STEP_TIMEOUT, node, script)
    }

    /// Waits until all nodes are online with leases, and the service runs.
    pub fn until_whole(&self) -> Result<()> {
        until_online(&self.testbed)?;
        for node in self.testbed.members() {
            self.testbed.until_run(node, "cat /run/sbd.lease", |report| report.contains("wait="))?;
        }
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
        Ok(std::fs::write(self.testbed.shared.join(format!("dead-{node}")), "")?)
    }

    /// Mends the network, the BMCs and the power of these nodes.
    pub fn restore(&self, nodes: &[&str]) -> Result<()> {
        self.testbed.ask(&Request::Heal)?;
        for node in nodes {
            std::fs::remove_file(self.testbed.shared.join(format!("dead-{node}")))?;
            self.testbed.ask(&Request::Boot((*node).to_owned()))?;
        }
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
