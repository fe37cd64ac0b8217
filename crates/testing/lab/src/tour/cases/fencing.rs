// SPDX-License-Identifier: GPL-2.0-or-later
//! Failures of the power switch.

use super::Case;
use crate::request::{Request, SwitchMode};
use crate::tour::stage::Stage;
use anyhow::{Result, ensure};
use std::time::Duration;

pub fn cases() -> Vec<Case> {
    vec![
        Case::new(
            "fence-broken",
            "the power switch fails for ten seconds, and nothing may be recovered until then",
            |stage| {
                let node = stage.owner()?;
                stage.ask(&Request::Switch(SwitchMode::Broken))?;
                stage.ask(&Request::Crash(node.clone()))?;
                let others: Vec<String> =
                    stage.members().iter().filter(|other| **other != node).cloned().collect();
                stage.until("the switch is used", super::FENCED, |checker| {
                    others.iter().any(|other| checker.switched(other, &node) > 0)
                })?;
                std::thread::sleep(Duration::from_secs(10));
                ensure!(
                    stage.look()?.may_run("web").is_empty(),
                    "the site was recovered although {node} could not be fenced"
                );
                stage.ask(&Request::Switch(SwitchMode::Good)).map(|_| ())
            },
        ),
        Case::new("fence-slow", "the power switch takes ten seconds longer", |stage| {
            let node = stage.owner()?;
            let before = stage.look()?.losses(&node);
            stage.ask(&Request::Switch(SwitchMode::Slow))?;
            stage.ask(&Request::Cut(node.clone()))?;
            stage.until_fenced(&node, before)?;
            stage.ask(&Request::Heal)?;
            stage.ask(&Request::Switch(SwitchMode::Good)).map(|_| ())
        }),
        Case::new(
            "fence-lies",
            "the power switch falsely reports success, which the checker must detect",
            lie,
        ),
    ]
}

/// Tests the checker: no cluster is safe with a switch that falsely reports success, so violations must be reported.
fn lie(stage: &mut Stage) -> Result<()> {
    let node = stage.owner()?;
    stage.set(&node, "no-quorum-policy=freeze")?;
    stage.ask(&Request::Switch(SwitchMode::Lying))?;
    stage.ask(&Request::Cut(node.clone()))?;
    stage.until("the site is started twice", super::FENCED, |checker| checker.may_run("web").len() > 1)?;
    // Further starts in this time belong to the expected violations.
    std::thread::sleep(Duration::from_secs(3));
    let violations = stage.look()?.take_violations();
    for expected in ["disk is started", "address is started", "web is started", "the shared disk is mounted"]
    {
        ensure!(
            violations.iter().any(|violation| violation.what.starts_with(expected)),
            "the checker did not report that {expected} twice"
        );
    }
    stage.ask(&Request::Switch(SwitchMode::Good))?;
    stage.ask(&Request::Crash(node.clone()))?;
    stage.ask(&Request::Heal)?;
    stage.ask(&Request::Boot(node.clone()))?;
    stage.come_to_rest()?;
    stage.set(&node, "no-quorum-policy=stop")
}
