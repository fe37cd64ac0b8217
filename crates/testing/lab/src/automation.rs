// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab automation`: Debian's Puppet module and Ansible's modules manage a running cluster. They must leave
//! Systole installed, find nothing to do in a second run, and interrupt no service.

use crate::names;
use crate::paths::INSIDE;
use crate::runner::{Cell, Results, Runner};
use crate::setup::Setup;
use crate::tour::testbed::{SETTLE_TIMEOUT, Testbed};
use crate::tour::workload::UNTRACED;
use anyhow::{Context, Result, ensure};
use std::time::Duration;

const MACHINES: [usize; 2] = [1, 2];
const RUN_TIMEOUT: Duration = Duration::from_secs(400);

struct Tool {
    name: &'static str,
    packages: &'static [&'static str],
    /// The manifest or playbook, in which `LIMIT` stands for the value of `batch-limit`.
    source: &'static str,
    /// Applies `SOURCE` on the node. Prints `unchanged` if there was nothing to do.
    apply: &'static str,
}

const TOOLS: [Tool; 2] = [
    Tool {
        name: "puppet",
        packages: &["puppet-agent", "puppet-module-voxpupuli-corosync", "puppet-module-puppetlabs-augeas-core", "crmsh", "pcs"],
        source: include_str!("automation/cluster.pp"),
        apply: "if puppet apply --detailed-exitcodes SOURCE >&2; then echo unchanged; else [ $? = 2 ]; fi",
    },
    Tool {
        name: "ansible",
        packages: &["ansible", "python3-apt", "pcs"],
        source: include_str!("automation/cluster.yml"),
        apply: "LC_ALL=C.UTF-8 ansible-playbook --connection local --inventory localhost, SOURCE < /dev/null > /run/played 2>&1 ||
                    { cat /run/played >&2; exit 1; }
                ! grep -q 'changed=0 ' /run/played || echo unchanged",
    },
];

pub fn run(runner: &Runner) -> Result<Results> {
    runner.run(TOOLS.iter().map(|tool| {
        Cell::new(tool.name, move |slot| {
            let boot = |paths: &_| {
                let empty = runner.stack.empty_packages()?;
                let items =
                    Vec::from_iter(empty.iter().map(String::as_str).chain(tool.packages.iter().copied()));
                let image = runner.stack.image(tool.name, &items, include_str!("tour/agents.sh"))?;
                Testbed::boot(paths, &Setup { token: 3000, ..Setup::new(&image, MACHINES.len()) }, &UNTRACED)
            };
            tool.test(slot.cluster(boot, |testbed| testbed.until_online())?).map(|()| String::new())
        })
    }))
}

impl Tool {
    /// Runs the tool on each node in turn, and returns whether it has changed anything.
    fn apply(&self, testbed: &mut Testbed, limit: u32) -> Result<bool> {
        std::fs::write(testbed.shared.join("source"), self.source.replace("LIMIT", &limit.to_string()))?;
        let mut is_changed = false;
        for node in MACHINES.map(names::node) {
            let printed = testbed.run_within(
                RUN_TIMEOUT,
                &node,
                &self.apply.replace("SOURCE", &format!("{INSIDE}/source")),
            )?;
            is_changed |= printed.trim() != "unchanged";
            testbed.until_online()?;
        }
        testbed.until_idle(SETTLE_TIMEOUT)?;
        let value = testbed.run("node1", "crm_attribute --quiet --name batch-limit --query")?;
        ensure!(value.trim() == limit.to_string(), "batch-limit is {value}, not {limit}");
        Ok(is_changed)
    }

    fn test(&self, testbed: &mut Testbed) -> Result<()> {
        // Puppet's first run writes its own corosync.conf, and so restarts the nodes. No service runs yet.
        self.apply(testbed, 10).context("the first run")?;
        testbed.until("the address runs", SETTLE_TIMEOUT, |trace| trace.runs("address").len() == 1)?;
        let state = |testbed: &mut Testbed| {
            let daemon =
                "dpkg-query --search /usr/sbin/pacemakerd; systemctl show --property MainPID pacemaker";
            let daemons = MACHINES
                .iter()
                .map(|&it| testbed.run(&names::node(it), daemon))
                .collect::<Result<Vec<_>>>()?;
            ensure!(daemons.iter().all(|it| it.starts_with("systole:")), "Systole was replaced: {daemons:?}");
            let trace = testbed.read_trace()?;
            anyhow::Ok((daemons, trace.starts("address"), trace.runs("address").join(" ")))
        };
        let before = state(testbed)?;
        ensure!(!self.apply(testbed, 10).context("the second run")?, "the second run has changed something");
        ensure!(self.apply(testbed, 20).context("the change")?, "the change was not reported");
        let after = state(testbed)?;
        ensure!(before == after, "a daemon or the service was restarted: {before:?}, then {after:?}");
        Ok(())
    }
}
