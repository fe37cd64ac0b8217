// SPDX-License-Identifier: GPL-2.0-or-later
//! Has an idle node's SBD stop feeding its watchdog. That SBD reports for how long the node has lived on,
//! and the last report before the node's loss is the result.

use super::{Proof, Target, is_member, keep};
use crate::core::runner::Runner;
use advice::rehearse::seconds;
use diagnostics::Failure;
use messages::attrd::{Body, Update};
use model::proof::WATCHDOG_MACHINE_ATTRIBUTE;
use model::sbd::{TEST_ATTRIBUTE, WatchdogTest};
use model::{ExitCode, NodeName, lease};
use std::time::Duration;

/// Short enough to see the last report, which is erased when Corosync has lost the node.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The silence after which the CIB is asked whether the node is lost.
const SILENCE: Duration = Duration::from_millis(500);
/// The time in which reports resume if only the node's attribute manager has died.
const RESPAWN_TIME: Duration = Duration::from_secs(15);
/// The time for the request to reach the node's SBD.
const REQUEST_TIME: Duration = Duration::from_secs(15);

enum Outcome {
    NotBegun,
    NotFired,
    /// The node was lost after this report.
    Fired(WatchdogTest),
    /// The reports have ended early, and the node is still a member.
    Interrupted,
}

fn update(runner: &mut Runner<'_>, node: &NodeName, update: Update) -> Result<(), Failure> {
    runner.environment.change_attributes(Body::Update(vec![update.on(node)]))
}

/// Follows the node's reports. `earlier` is the last one of a former test.
fn follow(
    runner: &mut Runner<'_>,
    &Target { node, noticed, .. }: &Target<'_>,
    earlier: Option<WatchdogTest>,
) -> Result<Outcome, Failure> {
    let (mut last, mut heard_at) = (None, runner.now());
    loop {
        runner.check_cancelled()?;
        runner.environment.sleep(POLL_INTERVAL);
        let current = runner.environment.fencer()?.watchdog_report(node)?;
        let news = current.filter(|report| Some(*report) != last.or(earlier));
        if news.is_some() {
            (last, heard_at) = (news, runner.now());
        }
        let silence = runner.now().since(heard_at);
        match last {
            None if silence > REQUEST_TIME => return Ok(Outcome::NotBegun),
            Some(test) if test.is_given_up() => return Ok(Outcome::NotFired),
            Some(test) if silence > SILENCE && !is_member(&runner.environment.read()?.cib, node) => {
                return Ok(Outcome::Fired(test));
            }
            // A machine can be back before Corosync has missed it. Its attributes are erased then, and its reports do not resume.
            Some(test) if current.is_none() && silence > RESPAWN_TIME => return Ok(Outcome::Fired(test)),
            Some(_) if silence > noticed => return Ok(Outcome::Interrupted),
            _ => {}
        }
    }
}

pub(super) fn test(
    runner: &mut Runner<'_>,
    target: &Target<'_>,
    machine: Option<u64>,
) -> Result<Proof, Failure> {
    let (node, now) = (target.node, runner.environment.now().wall);
    let earlier = runner.environment.fencer()?.watchdog_report(node)?;
    update(runner, node, Update::set(TEST_ATTRIBUTE, &now.secs.to_string()))?;
    let outcome = follow(runner, target, earlier);
    update(runner, node, Update::unset(TEST_ATTRIBUTE))?;
    let untimed =
        |why: &str| Failure::new(ExitCode::UNAVAILABLE, format!("cannot time the watchdog of {node}: {why}"));
    let test = match outcome? {
        Outcome::Fired(test) => test,
        Outcome::NotFired => {
            keep(runner, node, &[(lease::Proof::DATE_ATTRIBUTE, "0".to_owned())])?;
            let text = format!(
                "the watchdog of {node} has not reset it: do not rely on it. Check SBD_WATCHDOG_DEV, and SBD's log there"
            );
            return Err(Failure::new(ExitCode::ERROR, text));
        }
        Outcome::NotBegun => {
            return Err(untimed(
                "its SBD does not report a test. That needs the SBD of Systole 0.4.0 or later, armed and without a disk",
            ));
        }
        Outcome::Interrupted => {
            return Err(untimed(
                "its reports have ended, but it is still in the cluster. Check SBD's log there",
            ));
        }
    };
    if test.is_early() {
        let [took, timeout] = [test.unfed_ms, test.earliest_ms].map(|ms| seconds(ms.into()));
        return Err(untimed(&format!(
            "its reports have ended after {took}, but its driver reports a timeout of {timeout}. Something else may have reset \
             it; repeat the test"
        )));
    }
    let record = [
        (lease::Proof::DATE_ATTRIBUTE, now.secs.to_string()),
        (lease::Proof::FIRED_ATTRIBUTE, test.unfed_ms.to_string()),
        (lease::Proof::SETUP_ATTRIBUTE, test.setup.to_string()),
        (WATCHDOG_MACHINE_ATTRIBUTE, machine.unwrap_or(0).to_string()),
    ];
    keep(runner, node, &record)?;
    Ok(Proof::Watchdog { unfed_ms: test.unfed_ms, timeout_ms: test.timeout_ms })
}
