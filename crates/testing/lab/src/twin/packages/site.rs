// SPDX-License-Identifier: GPL-2.0-or-later
//! One of the two clusters with a package's service: takes a step, tells its harm, and repairs that.

use super::catalog::Package;
use super::harm::{Harm, SecondCopy};
use super::steps::{self, Place, Step};
use super::watcher::{self, Watcher};
use crate::handle::Lab;
use crate::paths::{INSIDE, LabPaths};
use crate::setup::Setup;
use crate::tour::testbed::{SETTLE_TIMEOUT, Testbed};
use crate::tour::workload::UNTRACED;
use crate::twin::cluster::TOKEN_MS;
use crate::twin::values::NODES;
use anyhow::{Context, Result, bail, ensure};
use std::time::{Duration, Instant};

/// Reinstalling a database takes longest.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(300);
const QUIET: Duration = Duration::from_millis(700);

pub struct Site {
    testbed: Testbed,
    lab: Lab,
    /// `None` until the site has a package.
    watcher: Option<Watcher>,
    /// The stop of a timer interrupts its job on purpose (docs/agents.md), so only the outage counts.
    is_timer: bool,
    /// Their number before the step.
    fencings: usize,
    /// When the cluster last did.
    settled: Instant,
}

impl Site {
    pub fn boot(paths: &LabPaths, image: &str) -> Result<Site> {
        let setup = Setup { token: TOKEN_MS, ..Setup::new(image, NODES.len()) };
        let testbed = Testbed::boot(paths, &setup, &UNTRACED)?;
        Ok(Site {
            testbed,
            lab: Lab::new(paths.clone()),
            watcher: None,
            is_timer: false,
            fencings: 0,
            settled: Instant::now(),
        })
    }

    pub fn start(&mut self) -> Result<()> {
        let options = "crm_attribute -n dc-deadtime -v 2s; crm_attribute -n load-threshold -v 10000%";
        self.testbed.until_run(NODES[0], options, |_| true)?;
        self.testbed.until_online()?;
        self.testbed.run(NODES[0], "crm_attribute -n dc-deadtime --delete").map(drop)
    }

    /// Ends the service that the site has, and gives it this package, with no resource yet.
    pub fn choose(&mut self, package: &Package) -> Result<()> {
        if self.watcher.take().is_some() {
            self.run_commands(steps::LEAVE)?;
        }
        self.testbed.note(&["package", package.name]);
        std::fs::write(self.testbed.shared.join("admin.sh"), package.variables() + include_str!("admin.sh"))?;
        std::fs::write(self.testbed.shared.join("group.xml"), xml::write_compact(&package.group()))?;
        (self.watcher, self.is_timer) = (Some(Watcher::start(&self.lab, package)), package.shape == "timer");
        Ok(())
    }

    pub fn note(&self, text: &str) {
        self.testbed.note(&[text]);
    }

    fn watcher(&self) -> Result<&Watcher> {
        self.watcher.as_ref().context("the site has no package")
    }

    /// Returns whether all of the step's commands have succeeded.
    pub fn take(&mut self, step: &Step) -> Result<bool> {
        self.fencings = self.count_fencings()?;
        self.watcher()?.begin();
        let has_succeeded = self.run_commands(step.commands)?;
        self.watcher()?.await_client();
        Ok(has_succeeded)
    }

    fn run_commands(&mut self, commands: &[(Place, &str)]) -> Result<bool> {
        let (serving, mut has_succeeded) = (watcher::serving(&self.lab).unwrap_or(NODES[0]), true);
        for (place, command) in commands {
            for node in NODES {
                let is_meant = match place {
                    Place::Serving => node == serving,
                    Place::Idle => node != serving,
                    Place::Both => true,
                };
                has_succeeded &= !is_meant || self.command(node, command);
            }
            self.settle().with_context(|| format!("after `{command}`"))?;
            self.settled = Instant::now();
        }
        Ok(has_succeeded)
    }

    /// Returns whether it has succeeded. Its output is evidence.
    fn command(&self, node: &str, command: &str) -> bool {
        self.testbed.note(&["step", node, command]);
        let script = format!(
            "exec >> {INSIDE}/output 2>&1; date '+== %T {node}: {command}'; . {INSIDE}/admin.sh; {command}"
        );
        self.testbed.run_within(COMMAND_TIMEOUT, node, &script).is_ok()
    }

    fn settle(&mut self) -> Result<()> {
        self.testbed.settle_when(QUIET, SETTLE_TIMEOUT, |testbed| {
            for node in NODES {
                ensure!(!testbed.root(node)?.join("run/twin-leaving").exists(), "{node} has not rebooted");
            }
            ensure!(testbed.are_all_up(), "a node has not joined");
            Ok(())
        })
    }

    fn count_fencings(&self) -> Result<usize> {
        Ok(self.testbed.history()?.matches(" power off fenced").count())
    }

    fn cib(&self) -> Result<String> {
        self.testbed.run(NODES[0], "cibadmin --query")
    }

    /// Returns the harm since the last step began.
    pub fn harm(&self) -> Result<Harm> {
        let (cib, seen) = (xml::parse(&self.cib()?)?, self.watcher()?.seen());
        let is_ban = |pair: &xml::Element| {
            pair.attr("name").is_some_and(|name| name.starts_with("fail-count-"))
                && pair.attr("value") == Some("INFINITY")
        };
        Ok(Harm {
            second_copy: match (seen.has_run_twice, seen.runs_twice()) {
                (_, true) => SecondCopy::Lasting,
                (true, false) => SecondCopy::Passing,
                (false, false) => SecondCopy::None,
            },
            is_fenced: self.count_fencings()? > self.fencings,
            is_banned: cib.descendants().any(is_ban),
            was_stopped: seen.was_stopped() && !self.is_timer,
            is_down: seen.served < Some(self.settled),
            outage: seen.outage,
        })
    }

    /// Does the least that leaves one copy, managed and without failures. All other effects of a step remain.
    pub fn repair(&mut self) -> Result<()> {
        for _ in 0..6 {
            let cib = self.cib()?;
            let remedy = if !cib.contains("<group ") {
                (Place::Serving, "configure")
            } else if !self.watcher()?.await_client() {
                // Pacemaker 3.0.0 itself cannot start a unit that waits over 2 s for another.
                (Place::Serving, "systemctl start $unit || :; crm_resource --refresh")
            } else if cib.contains("\"fail-count-") {
                (Place::Serving, "crm_resource --cleanup")
            } else if self.watcher()?.seen().runs_twice() {
                (Place::Idle, "end_copy; sleep 0.5")
            } else {
                return Ok(());
            };
            self.run_commands(&[remedy])?;
        }
        bail!("the service cannot be repaired: {}", self.harm()?)
    }
}
