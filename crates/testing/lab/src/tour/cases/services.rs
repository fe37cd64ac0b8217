// SPDX-License-Identifier: GPL-2.0-or-later
//! Failed, hanging and slow resource operations.

use super::Case;
use crate::request::Request;
use crate::tour::stage::Stage;
use anyhow::{Result, ensure};
use std::time::Duration;

/// A timeout that exceeds every operation in these cases.
const LONG: Duration = Duration::from_secs(100);

pub fn cases() -> Vec<Case> {
    vec![
        Case::new("monitor-fails", "the web server dies, and its monitor fails", |stage| {
            let node = stage.owner()?;
            stage.signal(&node, "KILL", "nginx")?;
            stage.until("the monitor fails", super::SOON, |checker| checker.runs("web").is_empty())?;
            clean_up(stage)
        })
        .short(),
        Case::new("stop-fails", "the IP address fails to stop, so its node must be fenced", |stage| {
            let node = stage.owner()?;
            let before = stage.look()?.losses(&node);
            stage.before("address", "stop", &format!("[ $node != {node} ] || {{ tell 1; exit 1; }}\n"))?;
            let target = stage.other(&[&node])?;
            stage.run(&node, &format!("crm resource move site {target}"))?;
            stage.until_fenced(&node, before)?;
            stage.behave()?;
            stage.come_to_rest()?;
            stage.run(&target, "crm resource clear site")?;
            clean_up(stage)
        }),
        Case::new("start-hangs", "the web server does not come up on the machine it is moved to", |stage| {
            let node = stage.owner()?;
            let target = stage.other(&[&node])?;
            stage.before("web", "start", &format!("[ $node != {target} ] || sleep 100\n"))?;
            stage.run(&node, &format!("crm resource move site {target}"))?;
            stage.until("the start has begun", super::SOON, |checker| {
                checker.may_run("web") == [target.as_str()]
            })?;
            stage.until("the web server is recovered on another node", LONG, |checker| {
                checker.runs("web").iter().any(|node| *node != target)
            })?;
            stage.behave()?;
            stage.run(&node, "crm resource clear site")?;
            clean_up(stage)
        }),
        Case::new(
            "start-outlives-dc",
            "the DC loses its power while a service takes 50 seconds to start elsewhere",
            |stage| {
                stage.arrange(true)?;
                let dc = stage.owner()?;
                let target = stage.other(&[&dc])?;
                stage.before("disk", "start", "sleep 50\n")?;
                stage.run(&dc, &format!("crm resource move site {target}"))?;
                stage.until("the start has begun", super::SOON, |checker| {
                    checker.may_run("disk") == [target.as_str()]
                })?;
                stage.behave()?;
                stage.ask(&Request::Crash(dc.clone()))?;
                stage.until("the service has started", LONG, |checker| !checker.runs("disk").is_empty())?;
                ensure!(
                    stage.look()?.runs("disk") == [target.as_str()],
                    "the service was not left where it started"
                );
                stage.come_to_rest()?;
                stage.run(&target, "crm resource clear site")?;
                clean_up(stage)
            },
        ),
    ]
}

/// Clears all failures for the next case.
fn clean_up(stage: &mut Stage) -> Result<()> {
    stage.come_to_rest()?;
    let node = stage.owner()?;
    stage.run(&node, "crm resource cleanup").map(|_| ())
}
