// SPDX-License-Identifier: GPL-2.0-or-later
//! `--for-real --watchdog`: has an idle node's SBD stop feeding its watchdog. That SBD reports for how long the node has lived on,
//! and the last report before the node's loss is the result.

use super::real::{Target, is_member, keep};
use super::report::count;
use ::advice::rehearse::seconds;
use cib_client::attributes;
use diagnostics::Failure;
use messages::attrd::{AttrdError, Body, QueryReply, Update};
use model::lease;
use model::proof::WATCHDOG_MACHINE_ATTRIBUTE;
use model::sbd::{TEST_ATTRIBUTE, TEST_PROGRESS_ATTRIBUTE, WatchdogTest};
use model::{ExitCode, NodeName, WallTime};
use output::{Entry, Message};
use std::time::{Duration, Instant};
use xml::Element;

const PROGRAM: &str = "systole-rehearse";
/// Short enough to see the last report, which is erased when Corosync has lost the node.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The silence after which the CIB is asked whether the node is lost.
const SILENCE: Duration = Duration::from_millis(500);
/// The time in which reports resume if only the node's attribute manager has died.
const RESPAWN_TIME: Duration = Duration::from_secs(15);
/// The time for the request to reach the node's SBD.
const REQUEST_TIME: Duration = Duration::from_secs(15);

struct Proof {
    node: NodeName,
    test: WatchdogTest,
}

enum Outcome {
    NotBegun,
    NotFired,
    /// The node was lost after this report.
    Fired(WatchdogTest),
    /// The reports have ended early, and the node is still a member.
    Interrupted,
}

fn update(node: &NodeName, update: Update) -> Result<(), Failure> {
    attributes::ask(PROGRAM, Body::Update(vec![update.on(node)])).map(drop)
}

fn progress(node: &NodeName) -> Result<Option<WatchdogTest>, Failure> {
    let query = Body::Query { name: Some(TEST_PROGRESS_ATTRIBUTE.to_owned()), host: Some(node.to_string()) };
    match QueryReply::from_xml(&attributes::ask(PROGRAM, query)?) {
        Ok(reply) => Ok(reply.values.into_iter().find_map(|(_, value)| WatchdogTest::parse(&value?))),
        Err(AttrdError::NoSuchAttribute) => Ok(None),
        Err(error) => Err(Failure::new(ExitCode::ERROR, error)),
    }
}

/// Follows the node's reports. `earlier` is the last one of a former test.
fn follow(
    &Target { node, noticed, .. }: &Target<'_>,
    earlier: Option<WatchdogTest>,
) -> Result<Outcome, Failure> {
    let (mut last, mut heard_at) = (None, Instant::now());
    loop {
        std::thread::sleep(POLL_INTERVAL);
        let current = progress(node)?;
        let news = current.filter(|report| Some(*report) != last.or(earlier));
        if news.is_some() {
            (last, heard_at) = (news, Instant::now());
        }
        let silence = heard_at.elapsed();
        match last {
            None if silence > REQUEST_TIME => return Ok(Outcome::NotBegun),
            Some(test) if test.is_given_up() => return Ok(Outcome::NotFired),
            Some(test) if silence > SILENCE && !is_member(node)? => return Ok(Outcome::Fired(test)),
            // A machine can be back before Corosync has missed it. Its attributes are erased then, and its reports do not resume.
            Some(test) if current.is_none() && silence > RESPAWN_TIME => return Ok(Outcome::Fired(test)),
            Some(_) if silence > noticed => return Ok(Outcome::Interrupted),
            _ => {}
        }
    }
}

pub(super) fn test(cib: &Element, now: WallTime, target: &Target<'_>) -> Result<Box<dyn Message>, Failure> {
    let node = target.node;
    let earlier = progress(node)?;
    update(node, Update::set(TEST_ATTRIBUTE, &now.secs.to_string()))?;
    let outcome = follow(target, earlier);
    update(node, Update::unset(TEST_ATTRIBUTE))?;
    let untimed =
        |why: &str| Failure::new(ExitCode::UNAVAILABLE, format!("cannot time the watchdog of {node}: {why}"));
    let unreliable = |fact: String| {
        if let Err(failure) = keep(cib, node, &[(lease::Proof::DATE_ATTRIBUTE, "0".to_owned())]) {
            return failure;
        }
        let text = format!(
            "the watchdog of {node} {fact}: do not rely on it. Check SBD_WATCHDOG_DEV, and SBD's log there"
        );
        Failure::new(ExitCode::ERROR, text)
    };
    let test = match outcome? {
        Outcome::Fired(test) => test,
        Outcome::NotFired => return Err(unreliable("has not reset it".to_owned())),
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
        (WATCHDOG_MACHINE_ATTRIBUTE, target.machine.unwrap_or(0).to_string()),
    ];
    keep(cib, node, &record)?;
    Ok(Box::new(Proof { node: node.clone(), test }))
}

impl Message for Proof {
    fn text(&self, quiet: bool) -> String {
        let ([took, timeout], node) =
            ([self.test.unfed_ms, self.test.timeout_ms].map(|ms| seconds(ms.into())), &self.node);
        let result = format!("The watchdog of {node} fired after {took}; its timeout is {timeout}\n");
        if quiet { result } else { format!("{result}After it rejoins, run: systole node undrain {node}\n") }
    }

    fn entry(&self) -> Option<Entry> {
        let entry = Entry::new("watchdog_proof")
            .attr("node", self.node.as_str())
            .attr("ms", count(self.test.unfed_ms.into()));
        Some(entry.attr("timeout_ms", count(self.test.timeout_ms.into())))
    }
}
