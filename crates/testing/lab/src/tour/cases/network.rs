// SPDX-License-Identifier: GPL-2.0-or-later
//! The network is cut, or Corosync does not answer. Who is in the minority then shows what `no-quorum-policy` makes it do, as
//! long as it can: the power switch is slow in most of these cases, so that it can for a while.

use super::Case;
use crate::request::{Manner, Request};
use crate::tour::judge::Judge;
use crate::tour::stage::Stage;
use anyhow::{Result, ensure};
use std::time::Duration;

pub fn cases() -> Vec<Case> {
    vec![
        Case::new(
            "cut-stop",
            "the site's machine is cut off, and stops everything (no-quorum-policy=stop)",
            |stage| cut(stage, "stop", |judge, node| !judge.runs("web").contains(&node), Held::Alone),
        )
        .short(),
        Case::new("cut-freeze", "the same, and it keeps what it has (freeze)", |stage| {
            cut(stage, "freeze", |judge, node| !judge.runs("web").contains(&node), Held::UntilFenced)
        }),
        Case::new("cut-demote", "the same, and it demotes what is promoted (demote)", |stage| {
            let node = stage.look()?.promoted("store").join(" ");
            cut_one(
                stage,
                &node,
                "demote",
                |judge, node| !judge.promoted("store").contains(&node),
                Held::Alone,
            )
        }),
        Case::new("cut-suicide", "the same, and it has itself fenced (suicide)", |stage| {
            cut(stage, "suicide", |judge, node| judge.switched(node, node) > 0, Held::Either)
        }),
        Case::new("cut-ignore", "the same, and it takes itself for the cluster (ignore)", |stage| {
            let node = stage.owner()?;
            stage.set(&node, "no-quorum-policy=ignore")?;
            let members = stage.members().to_vec();
            let losses = |judge: &Judge| -> usize { members.iter().map(|node| judge.losses(node)).sum() };
            let before = losses(stage.look()?);
            stage.ask(&Request::Cut(node.clone()))?;
            stage.until("somebody is fenced", super::FENCED, |judge| losses(judge) > before)?;
            // Each side would go on fencing the other for as long as they do not see each other.
            stage.ask(&Request::Heal)?;
            stage.come_to_rest()?;
            stage.set(&node, "no-quorum-policy=stop")
        }),
        Case::new("cut-link", "two machines do not see each other, but both see the third", |stage| {
            let owner = stage.owner()?;
            let other = stage.other(&[&owner])?;
            stage.ask(&Request::CutLink(owner, other))?;
            std::thread::sleep(Duration::from_secs(15));
            stage.ask(&Request::Heal).map(|_| ())
        }),
        Case::new(
            "two-cut",
            "two machines do not see each other, and both have quorum (two_node)",
            |stage| {
                let node = stage.owner()?;
                let other = stage.other(&[&node])?;
                let losses = |judge: &Judge| judge.losses(&node) + judge.losses(&other);
                let before = losses(stage.look()?);
                stage.ask(&Request::Cut(node.clone()))?;
                stage.until("one is fenced", super::FENCED, |judge| losses(judge) > before)?;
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
        Case::new(
            "corosync-frozen",
            "Corosync stands still on the site's machine for ten seconds",
            |stage| {
                let node = stage.owner()?;
                let before = stage.look()?.losses(&node);
                stage.run(&node, "kill -STOP $(pidof corosync); (sleep 10; kill -CONT $(pidof corosync)) > /dev/null 2>&1 &")?;
                stage.until_fenced(&node, before)
            },
        ),
        Case::new(
            "corosync-paused",
            "Corosync stands still for half a second, which must not matter",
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

/// When something that a node has in the minority ends.
#[derive(Clone, Copy, PartialEq)]
enum Held {
    /// By its own decision, while it still has power.
    Alone,
    /// Not before it is fenced.
    UntilFenced,
    Either,
}

/// Cuts the site's machine off, and sees how it gives up what it has.
fn cut(stage: &mut Stage, policy: &str, ended: impl Fn(&Judge, &str) -> bool, how: Held) -> Result<()> {
    let node = stage.owner()?;
    cut_one(stage, &node, policy, ended, how)
}

fn cut_one(
    stage: &mut Stage,
    node: &str,
    policy: &str,
    ended: impl Fn(&Judge, &str) -> bool,
    how: Held,
) -> Result<()> {
    stage.set(node, &format!("no-quorum-policy={policy}"))?;
    stage.ask(&Request::Switch(Manner::Slow))?;
    let before = stage.look()?.losses(node);
    stage.ask(&Request::Cut(node.to_owned()))?;
    stage.until("the minority gives up", super::FENCED, |judge| ended(judge, node))?;
    let alone = stage.look()?.losses(node) == before;
    ensure!(how != Held::Alone || alone, "{node} gave up nothing by itself, before it was fenced");
    ensure!(how != Held::UntilFenced || !alone, "{node} gave up what it had, though it was to keep it");
    stage.until_fenced(node, before)?;
    stage.ask(&Request::Switch(Manner::Good))?;
    stage.ask(&Request::Heal)?;
    stage.come_to_rest()?;
    stage.set(node, "no-quorum-policy=stop")
}
