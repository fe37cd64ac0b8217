// SPDX-License-Identifier: GPL-2.0-or-later
//! Two virtual machines that serve a ledger on a shared disk, and a client that writes to both.

use super::fencing::Fencing;
use crate::manual::{STEP_TIMEOUT, eventually, host_of, until_online};
use crate::tour::testbed::Testbed;
use crate::trace;
use crate::vm_pair::THIRD;
use anyhow::{Result, ensure};
use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

const SERVICE: &str = "ledger";
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(240);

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

pub(super) fn set_up(testbed: &mut Testbed, fencing: Fencing) -> Result<()> {
    until_online(testbed)?;
    fencing.set_up(testbed)?;
    let (device, shared) = (fencing.data_device(), &testbed.shared);
    let xml =
        include_str!("configuration.xml").replace("FENCING", fencing.resource()).replace("DEVICE", device);
    std::fs::write(shared.join("configuration.xml"), xml)?;
    std::fs::write(shared.join("client.sh"), include_str!("client.sh"))?;
    // The host's load must not throttle the machines.
    let load =
        "crm_attribute -n load-threshold -v 10000%; cibadmin -Mc -o configuration -x /lab/configuration.xml";
    run(testbed, "node1", &format!("mkfs.ext4 -q {device}; {load}"))?;
    run(testbed, THIRD, "for node in 1 2; do systemd-run sh /lab/client.sh $node; done").map(drop)
}

pub(super) fn run(testbed: &Testbed, node: &str, script: &str) -> Result<String> {
    testbed.run_within(STEP_TIMEOUT, node, script)
}

/// Clears earlier failures, and moves the service to a node.
pub(super) fn serve_on(testbed: &mut Testbed, node: &str) -> Result<()> {
    let script = format!(
        "crm_resource --cleanup; crm_resource -r site --ban -N {}; crm_resource --wait
             crm_resource -r site --clear; stonith_admin --cleanup --history '*'; sync",
        peer_of(node)
    );
    eventually(|| {
        run(testbed, node, &script)?;
        ensure!(host_of(testbed, SERVICE)? == node, "the service has not moved to {node}");
        Ok(())
    })?;
    until_written(testbed)
}

pub(super) fn until_written(testbed: &mut Testbed) -> Result<()> {
    let (shared, since) = (testbed.shared.clone(), trace::now());
    let is_written = || acknowledged(&shared).last().is_some_and(|(at, _)| *at > since);
    testbed.until("an acknowledged write", RECOVERY_TIMEOUT, |_| is_written())
}

pub(super) fn mark(testbed: &mut Testbed) -> Result<Mark> {
    let at = acknowledged(&testbed.shared).last().map_or_else(trace::now, |(at, _)| *at);
    Ok(Mark { at, starts: testbed.read_trace()?.starts(SERVICE) })
}

/// Waits until the service has been started again and takes writes.
pub(super) fn until_recovered(testbed: &mut Testbed, mark: &Mark) -> Result<()> {
    testbed.until("recovery", RECOVERY_TIMEOUT, |trace| trace.starts(SERVICE) > mark.starts)?;
    until_written(testbed)
}

/// Returns the client's longest pause.
pub(super) fn outage(testbed: &Testbed, mark: &Mark) -> Duration {
    let times = acknowledged(&testbed.shared).into_iter().map(|(at, _)| at);
    let times: Vec<_> = times.filter(|at| *at >= mark.at).collect();
    times.windows(2).map(|pair| pair[1].saturating_sub(pair[0])).max().unwrap_or_default()
}

/// Fails if the disk, as this node reads it, lacks an acknowledged write.
pub(super) fn check_writes(testbed: &Testbed, node: &str) -> Result<()> {
    let written = acknowledged(&testbed.shared);
    let stored = run(testbed, node, "cat /srv/site/ledger")?;
    let stored: BTreeSet<&str> = stored.split(['\n', '\0']).collect();
    let lost = written.iter().filter(|(_, number)| !stored.contains(number.as_str())).count();
    ensure!(lost == 0, "{lost} of {} acknowledged writes are lost", written.len());
    Ok(())
}

/// Fails if a write is lost, or if the trace shows a double run.
pub(super) fn check(testbed: &mut Testbed) -> Result<()> {
    let violations = testbed.read_trace()?.take_violations();
    ensure!(violations.is_empty(), "{violations:?}");
    eventually(|| host_of(testbed, SERVICE).and_then(|node| check_writes(testbed, &node)))
}
