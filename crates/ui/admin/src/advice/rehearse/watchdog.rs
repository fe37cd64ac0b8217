// SPDX-License-Identifier: GPL-2.0-or-later
//! `--for-real --watchdog`: has an idle node's SBD stop feeding its watchdog. The node's beacons say for how long it has lived on, and
//! the local SBD keeps the last.

use super::real::keep;
use super::report::count;
use ::advice::leases;
use ::advice::rehearse::{LAST_WATCHDOG_TEST_ATTRIBUTE, WATCHDOG_FIRED_ATTRIBUTE, seconds};
use cib_client::attributes;
use diagnostics::Failure;
use messages::attrd::{Body, Update};
use messages::fencer::{LeaseReport, WatchdogTest};
use model::sbd::{LeaseTimes, TEST_ATTRIBUTE, test_duration};
use model::{ExitCode, WallTime};
use output::{Entry, Message, Output};
use std::time::{Duration, Instant};
use xml::Element;

const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The time for the request to reach the node's SBD.
const REQUEST_TIME: Duration = Duration::from_secs(5);

struct Proof {
    node: String,
    test: WatchdogTest,
}

/// Returns a node's ID and the wait for its lease.
fn lease_of(cib: &Element, now: WallTime, node: &str) -> Option<(u32, Duration)> {
    let (cluster, _) = scheduler::unpack(cib, now);
    let node = cluster.node(cluster.node_named(node)?);
    Some((node.id.parse().ok()?, Duration::from_millis(leases::wait_ms(&cluster, node)?)))
}

pub(super) fn holds_lease(cib: &Element, now: WallTime, node: &str) -> bool {
    lease_of(cib, now, node).is_some()
}

pub(super) fn test(
    cib: &Element,
    now: WallTime,
    node: &str,
    out: &mut Output<'_>,
) -> Result<ExitCode, Failure> {
    let files = compat::Host::from_environment().sbd_files();
    let (Some((id, wait)), Some(before)) = (lease_of(cib, now, node), runtime::sbd::leases(&files)) else {
        let text = format!(
            "cannot time the watchdog of {node}: it and this node need leases. With fencing-watchdog-lease=true, a node \
             reports its lease within a minute of its start"
        );
        return Err(Failure::new(ExitCode::UNAVAILABLE, text));
    };
    let ask =
        |update: Update| attributes::ask("systole-rehearse", Body::Update(vec![update.on(node)])).map(drop);
    ask(Update::set(TEST_ATTRIBUTE, &now.secs.to_string()))?;
    // The wait exceeds both the watchdog's timeout and the time to detect a loss.
    let end = Instant::now() + REQUEST_TIME + test_duration(wait);
    let result = |report: LeaseReport| {
        report.tested.into_iter().find(|(tested, _)| *tested == id).map(|(_, test)| test)
    };
    // An earlier test's result is reported until this one has begun.
    let (mut found, mut is_earlier) = (None, result(before).is_some());
    while found.is_none() && Instant::now() < end {
        std::thread::sleep(POLL_INTERVAL);
        found = runtime::sbd::leases(&files).and_then(result);
        is_earlier &= found.is_some();
        found = found.filter(|_| !is_earlier);
    }
    ask(Update::unset(TEST_ATTRIBUTE))?;
    let unreliable = |fact: String| {
        if let Err(failure) = keep(cib, node, &[(LAST_WATCHDOG_TEST_ATTRIBUTE, 0)]) {
            return failure;
        }
        let text = format!(
            "the watchdog of {node} {fact}: do not rely on it. Check SBD_WATCHDOG_DEV, and SBD's log there"
        );
        Failure::new(ExitCode::ERROR, text)
    };
    let test = found.ok_or_else(|| unreliable("has not reset it".to_owned()))?;
    let (took, timeout) =
        (Duration::from_millis(test.unfed_ms.into()), Duration::from_millis(test.timeout_ms.into()));
    if took > timeout + LeaseTimes::WATCHDOG_MARGIN {
        let [took, timeout] = [test.unfed_ms, test.timeout_ms].map(|ms| seconds(ms.into()));
        return Err(unreliable(format!("fired after {took}, although its timeout is {timeout}")));
    }
    keep(
        cib,
        node,
        &[(LAST_WATCHDOG_TEST_ATTRIBUTE, now.secs), (WATCHDOG_FIRED_ATTRIBUTE, test.unfed_ms.into())],
    )?;
    out.emit(&Proof { node: node.to_owned(), test })?;
    Ok(ExitCode::OK)
}

impl Message for Proof {
    fn text(&self, _quiet: bool) -> String {
        let ([took, timeout], node) =
            ([self.test.unfed_ms, self.test.timeout_ms].map(|ms| seconds(ms.into())), &self.node);
        format!(
            "The watchdog of {node} fired after {took}; its timeout is {timeout}\n\
             After it rejoins, run: crm_standby --node {node} --delete\n"
        )
    }

    fn entry(&self) -> Option<Entry> {
        let entry = Entry::new("watchdog_proof")
            .attr("node", &self.node)
            .attr("ms", count(self.test.unfed_ms.into()));
        Some(entry.attr("timeout_ms", count(self.test.timeout_ms.into())))
    }
}
