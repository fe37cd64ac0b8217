// SPDX-License-Identifier: GPL-2.0-or-later
//! Network partitions and Corosync failures. Most cases of `no-quorum-policy` slow the power switch down, so that the
//! minority has time to apply the policy before it is fenced.

use super::Case;
use crate::request::{Request, SwitchMode};
use crate::tour::checker::Checker;
use crate::tour::testbed::Testbed;
use anyhow::{Result, ensure};
use std::time::Duration;

pub fn cases() -> Vec<Case> {
    vec![
        Case::new(
            "cut-stop",
            "the site's machine is cut off, and stops everything (no-quorum-policy=stop)",
            |testbed| cut(testbed, "stop", |checker, node| !checker.runs("web").contains(&node), Held::Alone),
        )
        .short(),
        Case::new("cut-freeze", "the same, and it keeps its resources (freeze)", |testbed| {
            cut(testbed, "freeze", |checker, node| !checker.runs("web").contains(&node), Held::UntilFenced)
        }),
        Case::new("cut-demote", "the same, and it demotes its promoted instance (demote)", |testbed| {
            let node = testbed.read_trace()?.promoted("store").join(" ");
            cut_one(
                testbed,
                &node,
                "demote",
                |checker, node| !checker.promoted("store").contains(&node),
                Held::Alone,
            )
        }),
        Case::new("cut-suicide", "the same, and it fences itself (suicide)", |testbed| {
            cut(testbed, "suicide", |checker, node| checker.switched(node, node) > 0, Held::Either)
        }),
        Case::new("cut-ignore", "the same, and it acts as if it had quorum (ignore)", |testbed| {
            let node = testbed.owner()?;
            testbed.set(&node, "no-quorum-policy=ignore")?;
            let members = testbed.members().to_vec();
            let losses =
                |checker: &Checker| -> usize { members.iter().map(|node| checker.losses(node)).sum() };
            let before = losses(testbed.read_trace()?);
            testbed.ask(&Request::Cut(node.clone()))?;
            testbed.until("a node is fenced", super::FENCING_TIMEOUT, |checker| losses(checker) > before)?;
            // The two sides would keep fencing each other while the partition lasts.
            testbed.ask(&Request::Heal)?;
            testbed.settle()?;
            testbed.set(&node, "no-quorum-policy=stop")
        }),
        Case::new(
            "corosync-paused",
            "Corosync is frozen for half a second, which must not matter",
            |testbed| {
                let node = testbed.owner()?;
                let before = testbed.read_trace()?.losses(&node);
                testbed
                    .run(&node, "kill -STOP $(pidof corosync); sleep 0.5; kill -CONT $(pidof corosync)")?;
                std::thread::sleep(Duration::from_secs(5));
                ensure!(
                    testbed.read_trace()?.losses(&node) == before,
                    "{node} was fenced for a pause that Corosync allows"
                );
                Ok(())
            },
        ),
    ]
}

/// The expected end of a resource in the minority partition.
#[derive(Clone, Copy, PartialEq)]
enum Held {
    /// The node stops or demotes it before being fenced.
    Alone,
    /// The resource stays active until the node is fenced.
    UntilFenced,
    Either,
}

/// Isolates the site's machine, and checks that it applies the policy.
fn cut(testbed: &mut Testbed, policy: &str, ended: impl Fn(&Checker, &str) -> bool, how: Held) -> Result<()> {
    let node = testbed.owner()?;
    cut_one(testbed, &node, policy, ended, how)
}

fn cut_one(
    testbed: &mut Testbed,
    node: &str,
    policy: &str,
    ended: impl Fn(&Checker, &str) -> bool,
    how: Held,
) -> Result<()> {
    testbed.set(node, &format!("no-quorum-policy={policy}"))?;
    testbed.ask(&Request::Switch(SwitchMode::Slow))?;
    let before = testbed.read_trace()?.losses(node);
    testbed.ask(&Request::Cut(node.to_owned()))?;
    testbed.until("the minority releases its resources", super::FENCING_TIMEOUT, |checker| {
        ended(checker, node)
    })?;
    let alone = testbed.read_trace()?.losses(node) == before;
    ensure!(how != Held::Alone || alone, "{node} did not release its resources before it was fenced");
    ensure!(how != Held::UntilFenced || !alone, "{node} released its resources before it was fenced");
    testbed.until_fenced(node, before)?;
    testbed.ask(&Request::Switch(SwitchMode::Good))?;
    testbed.ask(&Request::Heal)?;
    testbed.settle()?;
    testbed.set(node, "no-quorum-policy=stop")
}
