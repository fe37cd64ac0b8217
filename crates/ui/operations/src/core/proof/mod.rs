// SPDX-License-Identifier: GPL-2.0-or-later
//! The real test of a node's fencing: an idle node is reset, and its attributes record what that has shown.

mod device;
mod watchdog;

use super::environment::{Event, Guard};
use super::runner::Runner;
use super::snapshot::Snapshot;
use super::standby;
use advice::drill::Ring;
use advice::rehearse::{self, Device, TargetPlan};
use diagnostics::Failure;
use messages::fencer::{ActionResult, HistoryEntry};
use model::sbd::WatchdogTest;
use model::{ExitCode, NodeName};
use scheduler::Cluster;
use serde::{Deserialize, Serialize};
use std::time::Duration;
use xml::Element;

/// Added to Corosync's detection time. It covers a quorum device's default `sync_timeout` of 30 s, and an election.
const NOTICE_MARGIN: Duration = Duration::from_secs(45);

/// The fencer, and what else a test has to know beside the CIB.
pub trait FencerAccess {
    fn ring(&mut self, cluster: &Cluster) -> Result<Ring, String>;
    /// Asks a node for the digest of its machine; `None` if it does not say.
    fn machine_of(&mut self, cluster: &Cluster, node: &NodeName) -> Option<u64>;
    /// Whether an agent cuts a node off from its storage or network, and so leaves it running.
    fn is_fabric(&mut self, agent: &str) -> bool;
    /// Asks for a fence action. A node that hears of its own fencing leaves the cluster, but not in a test of its power.
    fn request(&mut self, node: &NodeName, action: &str, is_power_test: bool) -> Result<(), Failure>;
    /// Waits for the result of that request, at most for `patience`.
    fn result(&mut self, patience: Duration) -> Result<Option<ActionResult>, Failure>;
    /// Has `host` ask a device for the node's power. Returns `None` if the device does not report it.
    fn is_off(&mut self, host: &str, device: &Device, node: &NodeName) -> Result<Option<bool>, Failure>;
    fn history(&mut self, node: &NodeName) -> Result<Vec<HistoryEntry>, Failure>;
    /// Returns the last report of the node's SBD on a test of its watchdog.
    fn watchdog_report(&mut self, node: &NodeName) -> Result<Option<WatchdogTest>, Failure>;
}

/// A test that has passed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Proof {
    Device {
        took_ms: u64,
        /// The word of an `OffEvidence`; `None` if the fencer does not say.
        evidence: Option<String>,
        /// The sources that have confirmed the power-off.
        confirmed_by: String,
        /// The error from powering the node on again, if any.
        stays_off: Option<String>,
    },
    Watchdog {
        unfed_ms: u32,
        timeout_ms: u32,
    },
}

/// A node that may be taken down.
struct Target<'n> {
    node: &'n NodeName,
    plans: Vec<TargetPlan>,
    by_watchdog: bool,
    /// The time within which the CIB shows its loss.
    noticed: Duration,
}

impl<'n> Target<'n> {
    fn check(
        runner: &mut Runner<'_>,
        Snapshot { cluster, .. }: &Snapshot,
        node: &'n NodeName,
        by_watchdog: bool,
    ) -> Result<Target<'n>, Failure> {
        let plans = rehearse::target_plans(&cluster.cib, cluster.now, Some(node));
        if plans.is_empty() {
            return Err(Failure::new(ExitCode::NOSUCH, format_args!("unknown node {node}")));
        }
        let refusal = |why: String| Failure::new(ExitCode::UNSAFE, format_args!("not fencing {node}: {why}"));
        let ring = runner.environment.fencer()?.ring(cluster);
        let ring = ring.map_err(|why| refusal(format!("cannot read Corosync's votes: {why}")))?;
        if let Some(why) = rehearse::real_test_blocker(cluster, &ring.votes, node) {
            return Err(refusal(why));
        }
        if runner.environment.local_node().is_some_and(|local| *node == local) {
            return Err(Failure::new(
                ExitCode::UNSAFE,
                format_args!("{node} is the local node; run this command on another node"),
            ));
        }
        let by_watchdog = by_watchdog || rehearse::is_tested_by_watchdog(cluster, &plans);
        Ok(Target {
            node,
            plans,
            by_watchdog,
            noticed: Duration::from_millis(ring.detection_ms) + NOTICE_MARGIN,
        })
    }
}

/// Says what the test would do, or fails if it must not run.
pub(super) fn describe(
    runner: &mut Runner<'_>,
    node: &NodeName,
    by_watchdog: bool,
) -> Result<String, Failure> {
    let snapshot = runner.snapshot()?;
    Ok(match Target::check(runner, &snapshot, node, by_watchdog)?.by_watchdog {
        true => format!("The test would let the watchdog of {node} fire"),
        false => format!("The test would switch {node} off, and on again"),
    })
}

pub(super) fn run(runner: &mut Runner<'_>, node: &NodeName, by_watchdog: bool) -> Result<(), Failure> {
    let snapshot = runner.snapshot()?;
    let target = Target::check(runner, &snapshot, node, by_watchdog)?;
    let machine = runner.environment.fencer()?.machine_of(&snapshot.cluster, node);
    runner.check_cancelled()?;
    runner.report(Event::Begun);
    let proof = match target.by_watchdog {
        true => watchdog::test(runner, &target, machine)?,
        false => device::test(runner, &snapshot.cluster, &target, machine)?,
    };
    runner.report(Event::Proved(proof));
    Ok(())
}

/// Whether the node is a member at the cluster layer.
fn is_member(cib: &Element, node: &NodeName) -> bool {
    node_state::named(cib, node).is_some_and(|state| node_state::Entry::read(state).is_member())
}

/// Records the results of a test in permanent node attributes.
fn keep(runner: &mut Runner<'_>, node: &NodeName, values: &[(&str, String)]) -> Result<(), Failure> {
    let values = Vec::from_iter(values.iter().map(|(name, value)| ((*name).to_owned(), Some(value.clone()))));
    runner.change(Guard::Configuration, |cib| standby::with_attributes(cib, node, &values))
}
