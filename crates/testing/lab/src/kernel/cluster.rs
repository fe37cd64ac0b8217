// SPDX-License-Identifier: GPL-2.0-or-later
//! Two virtual machines that serve a ledger on a shared disk, and a client that writes to both.

use super::fencing::Fencing;
use crate::manual::{STEP_TIMEOUT, eventually, host_of, until_online};
use crate::paths::LabPaths;
use crate::tour::testbed::Testbed;
use crate::tour::workload::UNTRACED;
use crate::trace;
use crate::vm_pair::{self, WITNESS};
use anyhow::{Result, ensure};
use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

const SERVICE: &str = "ledger";
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(240);

pub(super) struct Cluster {
    pub testbed: Testbed,
    /// `None` once it is configured.
    pending_fencing: Option<Fencing>,
}

/// The state before a fault.
pub(super) struct Mark {
    at: Duration,
    starts: usize,
}

pub(super) fn peer_of(node: &str) -> &'static str {
    if node == "node1" { "node2" } else { "node1" }
}

/// Returns the client's acknowledged numbers, with their times.
fn acknowledged(shared: &Path) -> Vec<(Duration, String)> {
    let text = std::fs::read_to_string(shared.join("acknowledged")).unwrap_or_default();
    let parse = |line: &str| {
        let (at, number) = line.split_once(' ')?;
        Some((Duration::try_from_secs_f64(at.parse().ok()?).ok()?, number.to_owned()))
    };
    text.lines().filter_map(parse).collect()
}

impl Cluster {
    pub fn boot(paths: &LabPaths, image: &str, fencing: Fencing) -> Result<Cluster> {
        let testbed = vm_pair::boot(paths, image, fencing.quorum(), &UNTRACED)?;
        Ok(Cluster { testbed, pending_fencing: Some(fencing) })
    }

    /// Waits for both nodes, and configures them before their first case.
    pub fn prepare(&mut self) -> Result<()> {
        until_online(&self.testbed)?;
        let Some(fencing) = self.pending_fencing.take() else { return Ok(()) };
        fencing.set_up(self)?;
        let (device, shared) = (fencing.data_device(), &self.testbed.shared);
        let xml = include_str!("configuration.xml")
            .replace("FENCING", fencing.resource())
            .replace("DEVICE", device);
        std::fs::write(shared.join("configuration.xml"), xml)?;
        std::fs::write(shared.join("client.sh"), include_str!("client.sh"))?;
        // The host's load must not throttle the machines.
        let load = "crm_attribute -n load-threshold -v 10000%; cibadmin -Mc -o configuration -x /lab/configuration.xml";
        self.run("node1", &format!("mkfs.ext4 -q {device}; {load}"))?;
        self.run(WITNESS, "for node in 1 2; do systemd-run sh /lab/client.sh $node; done").map(drop)
    }

    pub fn run(&self, node: &str, script: &str) -> Result<String> {
        self.testbed.run_within(STEP_TIMEOUT, node, script)
    }

    /// Clears earlier failures, and moves the service to a node.
    pub fn serve_on(&mut self, node: &str) -> Result<()> {
        let script = format!(
            "crm_resource --cleanup; crm_resource -r site --ban -N {}; crm_resource --wait
             crm_resource -r site --clear; stonith_admin --cleanup --history '*'; sync",
            peer_of(node)
        );
        eventually(|| {
            self.run(node, &script)?;
            ensure!(host_of(&mut self.testbed, SERVICE)? == node, "the service has not moved to {node}");
            Ok(())
        })?;
        self.until_written()
    }

    pub fn until_written(&mut self) -> Result<()> {
        let (shared, since) = (self.testbed.shared.clone(), trace::now());
        let is_written = || acknowledged(&shared).last().is_some_and(|(at, _)| *at > since);
        self.testbed.until("an acknowledged write", RECOVERY_TIMEOUT, |_| is_written())
    }

    pub fn mark(&mut self) -> Result<Mark> {
        let at = acknowledged(&self.testbed.shared).last().map_or_else(trace::now, |(at, _)| *at);
        Ok(Mark { at, starts: self.testbed.read_trace()?.starts(SERVICE) })
    }

    /// Waits until the service has been started again and takes writes.
    pub fn until_recovered(&mut self, mark: &Mark) -> Result<()> {
        self.testbed.until("recovery", RECOVERY_TIMEOUT, |trace| trace.starts(SERVICE) > mark.starts)?;
        self.until_written()
    }

    /// Returns the client's longest pause.
    pub fn outage(&self, mark: &Mark) -> Duration {
        let times = acknowledged(&self.testbed.shared).into_iter().map(|(at, _)| at);
        let times: Vec<_> = times.filter(|at| *at >= mark.at).collect();
        times.windows(2).map(|pair| pair[1].saturating_sub(pair[0])).max().unwrap_or_default()
    }

    /// Fails if the disk, as this node reads it, lacks an acknowledged write.
    pub fn check_writes(&self, node: &str) -> Result<()> {
        let written = acknowledged(&self.testbed.shared);
        let stored = self.run(node, "cat /srv/site/ledger")?;
        let stored: BTreeSet<&str> = stored.split(['\n', '\0']).collect();
        let lost = written.iter().filter(|(_, number)| !stored.contains(number.as_str())).count();
        ensure!(lost == 0, "{lost} of {} acknowledged writes are lost", written.len());
        Ok(())
    }

    /// Fails if a write is lost, or if the trace shows a double run.
    pub fn check(&mut self) -> Result<()> {
        let violations = self.testbed.read_trace()?.take_violations();
        ensure!(violations.is_empty(), "{violations:?}");
        eventually(|| host_of(&mut self.testbed, SERVICE).and_then(|node| self.check_writes(&node)))
    }
}
