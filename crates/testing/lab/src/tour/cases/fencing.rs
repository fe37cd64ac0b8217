// SPDX-License-Identifier: GPL-2.0-or-later
//! Failures of the power switch.

use super::Case;
use crate::request::{Request, SwitchMode};
use crate::tour::testbed::Testbed;
use anyhow::{Result, ensure};
use std::time::Duration;

pub fn cases() -> Vec<Case> {
    vec![
        Case::new(
            "fence-broken",
            "the power switch fails for ten seconds, and nothing may be recovered until then",
            |testbed| {
                let node = testbed.owner()?;
                testbed.ask(&Request::Switch(SwitchMode::Broken))?;
                testbed.ask(&Request::Crash(node.clone()))?;
                let others: Vec<String> =
                    testbed.members().iter().filter(|other| **other != node).cloned().collect();
                testbed.until("the switch is used", super::FENCING_TIMEOUT, |checker| {
                    others.iter().any(|other| checker.switched(other, &node) > 0)
                })?;
                std::thread::sleep(Duration::from_secs(10));
                ensure!(
                    testbed.read_trace()?.may_run("web").is_empty(),
                    "the site was recovered although {node} could not be fenced"
                );
                testbed.ask(&Request::Switch(SwitchMode::Good)).map(|_| ())
            },
        ),
        Case::new(
            "fence-lies",
            "the power switch falsely reports success, which the checker must detect",
            lie,
        ),
    ]
}

/// Tests the checker: no cluster is safe with a switch that falsely reports success, so violations must be reported.
fn lie(testbed: &mut Testbed) -> Result<()> {
    let node = testbed.owner()?;
    testbed.set(&node, "no-quorum-policy=freeze")?;
    testbed.ask(&Request::Switch(SwitchMode::Lying))?;
    testbed.ask(&Request::Cut(node.clone()))?;
    testbed.until("the site is started twice", super::FENCING_TIMEOUT, |checker| {
        checker.may_run("web").len() > 1
    })?;
    // Further starts in this time belong to the expected violations.
    std::thread::sleep(Duration::from_secs(3));
    let violations = testbed.read_trace()?.take_violations();
    for expected in ["disk is started", "address is started", "web is started", "the shared disk is mounted"]
    {
        ensure!(
            violations.iter().any(|violation| violation.what.starts_with(expected)),
            "the checker did not report that {expected} twice"
        );
    }
    testbed.ask(&Request::Switch(SwitchMode::Good))?;
    testbed.ask(&Request::Crash(node.clone()))?;
    testbed.ask(&Request::Heal)?;
    testbed.ask(&Request::Boot(node.clone()))?;
    testbed.settle()?;
    testbed.set(&node, "no-quorum-policy=stop")
}
