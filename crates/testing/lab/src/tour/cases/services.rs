// SPDX-License-Identifier: GPL-2.0-or-later
//! Failed, hanging and slow resource operations.

use super::Case;
use crate::request::Request;
use crate::tour::testbed::Testbed;
use crate::web_cluster::KILL_NGINX;
use anyhow::{Result, ensure};
use std::time::Duration;

/// A timeout that exceeds every operation in these cases.
const LONG: Duration = Duration::from_secs(100);

pub fn cases() -> Vec<Case> {
    vec![
        Case::new("monitor-fails", "the web server dies, and its monitor fails", |testbed| {
            let node = testbed.owner()?;
            restart_after(testbed, &node, "web", KILL_NGINX)?;
            clean_up(testbed)
        })
        .short(),
        Case::new("stop-fails", "the IP address fails to stop, so its node must be fenced", |testbed| {
            let node = testbed.owner()?;
            let before = testbed.read_trace()?.losses(&node);
            testbed.before("address", "stop", &format!("[ $node != {node} ] || {{ tell 1; exit 1; }}\n"))?;
            let target = testbed.other(&[&node])?;
            testbed.run(&node, &format!("crm resource move site {target}"))?;
            testbed.until_fenced(&node, before)?;
            testbed.remove_hooks()?;
            testbed.settle()?;
            testbed.run(&target, "crm resource clear site")?;
            clean_up(testbed)
        }),
        Case::new(
            "start-hangs",
            "the web server does not come up on the machine it is moved to",
            |testbed| {
                let node = testbed.owner()?;
                let target = testbed.other(&[&node])?;
                testbed.before("web", "start", &format!("[ $node != {target} ] || sleep 100\n"))?;
                testbed.run(&node, &format!("crm resource move site {target}"))?;
                testbed.until("the start has begun", super::REACTION_TIMEOUT, |checker| {
                    checker.may_run("web") == [target.as_str()]
                })?;
                testbed.until("the web server is recovered on another node", LONG, |checker| {
                    checker.runs("web").iter().any(|node| *node != target)
                })?;
                testbed.remove_hooks()?;
                testbed.run(&node, "crm resource clear site")?;
                clean_up(testbed)
            },
        ),
        Case::new(
            "start-outlives-dc",
            "the DC loses its power while a service takes 50 seconds to start elsewhere",
            |testbed| {
                testbed.arrange(true)?;
                let dc = testbed.owner()?;
                let target = testbed.other(&[&dc])?;
                testbed.before("disk", "start", "sleep 50\n")?;
                testbed.run(&dc, &format!("crm resource move site {target}"))?;
                testbed.until("the start has begun", super::REACTION_TIMEOUT, |checker| {
                    checker.may_run("disk") == [target.as_str()]
                })?;
                testbed.remove_hooks()?;
                testbed.ask(&Request::Crash(dc.clone()))?;
                testbed.until("the service has started", LONG, |checker| !checker.runs("disk").is_empty())?;
                ensure!(
                    testbed.read_trace()?.runs("disk") == [target.as_str()],
                    "the service was not left where it started"
                );
                testbed.settle()?;
                testbed.run(&target, "crm resource clear site")?;
                clean_up(testbed)
            },
        ),
    ]
}

/// Breaks a resource with a script, and waits for its next start. The resource may be down too briefly for a poll of
/// the trace to see that.
pub fn restart_after(testbed: &mut Testbed, node: &str, resource: &str, script: &str) -> Result<()> {
    let starts = testbed.read_trace()?.starts(resource);
    testbed.run(node, script)?;
    testbed.until(&format!("{resource} is restarted"), super::REACTION_TIMEOUT, |checker| {
        checker.starts(resource) > starts
    })
}

/// Clears all failures for the next case.
pub fn clean_up(testbed: &mut Testbed) -> Result<()> {
    testbed.settle()?;
    let node = testbed.owner()?;
    testbed.run(&node, "crm resource cleanup").map(|_| ())
}
