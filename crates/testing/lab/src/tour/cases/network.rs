// SPDX-License-Identifier: GPL-2.0-or-later
//! Network partitions and Corosync failures. Most cases of `no-quorum-policy` slow the power switch down, so that the
//! minority has time to apply the policy before it is fenced.

use super::Case;
use crate::request::{Request, SwitchMode};
use crate::tour::checker::Checker;
use crate::tour::stage::Stage;
use anyhow::{Result, ensure};
use std::time::Duration;

pub fn cases() -> Vec<Case> {
    vec![
        Case::new(
            "cut-stop",
            "the site's machine is cut off, and stops everything (no-quorum-policy=stop)",
            |stage| cut(stage, "stop", |checker, node| !checker.runs("web").contains(&node), Held::Alone),
        )
        .short(),
        Case::new("cut-freeze", "the same, and it keeps its resources (freeze)", |stage| {
            cut(stage, "freeze", |checker, node| !checker.runs("web").contains(&node), Held::UntilFenced)
        }),
        Case::new("cut-demote", "the same, and it demotes its promoted instance (demote)", |stage| {
            let node = stage.look()?.promoted("store").join(" ");
            cut_one(
                stage,
                &node,
                "demote",
                |checker, node| !checker.promoted("store").contains(&node),
                Held::Alone,
            )
        }),
        Case::new("cut-suicide", "the same, and it fences itself (suicide)", |stage| {
            cut(stage, "suicide", |checker, node| checker.switched(node, node) > 0, Held::Either)
        }),
        Case::new("cut-ignore", "the same, and it acts as if it had quorum (ignore)", |stage| {
            let node = stage.owner()?;
            stage.set(&node, "no-quorum-policy=ignore")?;
            let members = stage.members().to_vec();
            let losses =
                |checker: &Checker| -> usize { members.iter().map(|node| checker.losses(node)).sum() };
            let before = losses(stage.look()?);
            stage.ask(&Request::Cut(node.clone()))?;
            stage.until("a node is fenced", super::FENCED, |checker| losses(checker) > before)?;
            // The two sides would keep fencing each other while the partition lasts.
            stage.ask(&Request::Heal)?;
            stage.come_to_rest()?;
            stage.set(&node, "no-quorum-policy=stop")
        }),
        Case::new("cut-link", "the link between two machines is cut, but both reach the third", |stage| {
            let owner = stage.owner()?;
            let other = stage.other(&[&owner])?;
            stage.ask(&Request::CutLink(owner, other))?;
            std::thread::sleep(Duration::from_secs(15));
            stage.ask(&Request::Heal).map(|_| ())
        }),
        Case::new(
            "two-cut",
            "the link between two machines is cut, and both have quorum (two_node)",
            |stage| {
                let node = stage.owner()?;
                let other = stage.other(&[&node])?;
                let losses = |checker: &Checker| checker.losses(&node) + checker.losses(&other);
                let before = losses(stage.look()?);
                stage.ask(&Request::Cut(node.clone()))?;
                stage.until("a node is fenced", super::FENCED, |checker| losses(checker) > before)?;
                stage.ask(&Request::Heal).map(|_| ())
            },
        )
        .of_two(),
        Case::new("corosync-killed", "Corosync is killed on the site's machine", |stage| {
            let node = stage.owner()?;
            let before = stage.look()?.losses(&node);
            stage.signal(&node, "KILL", "corosync")?;
            stage.until_fenced(&node, before)
        }),
        Case::new("corosync-frozen", "Corosync is frozen on the site's machine for ten seconds", |stage| {
            let node = stage.owner()?;
            let before = stage.look()?.losses(&node);
            stage.run(
                &node,
                "kill -STOP $(pidof corosync); (sleep 10; kill -CONT $(pidof corosync)) > /dev/null 2>&1 &",
            )?;
            stage.until_fenced(&node, before)
        }),
        Case::new(
            "corosync-paused",
            "Corosync is frozen for half a second, which must not matter",
            |stage| {
                let node = stage.owner()?;
                let before = stage.look()?.losses(&node);
                stage.run(&node, "kill -STOP $(pidof corosync); sleep 0.5; kill -CONT $(pidof corosync)")?;
                std::thread::sleep(Duration::from_secs(5));
                ensure!(
                    stage.look()?.losses(&node) == before,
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
fn cut(stage: &mut Stage, policy: &str, ended: impl Fn(&Checker, &str) -> bool, how: Held) -> Result<()> {
    let node = stage.owner()?;
    cut_one(stage, &node, policy, ended, how)
}

fn cut_one(
    stage: &mut Stage,
    node: &str,
    policy: &str,
    ended: impl Fn(&Checker, &str) -> bool,
    how: Held,
) -> Result<()> {
    stage.set(node, &format!("no-quorum-policy={policy}"))?;
    stage.ask(&Request::Switch(SwitchMode::Slow))?;
    let before = stage.look()?.losses(node);
    stage.ask(&Request::Cut(node.to_owned()))?;
    stage.until("the minority releases its resources", super::FENCED, |checker| ended(checker, node))?;
    let alone = stage.look()?.losses(node) == before;
    ensure!(how != Held::Alone || alone, "{node} did not release its resources before it was fenced");
    ensure!(how != Held::UntilFenced || !alone, "{node} released its resources before it was fenced");
    stage.until_fenced(node, before)?;
    stage.ask(&Request::Switch(SwitchMode::Good))?;
    stage.ask(&Request::Heal)?;
    stage.come_to_rest()?;
    stage.set(node, "no-quorum-policy=stop")
}
