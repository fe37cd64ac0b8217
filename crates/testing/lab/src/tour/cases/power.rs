// SPDX-License-Identifier: GPL-2.0-or-later
//! Power failures.

use super::Case;
use crate::request::Request;
use crate::tour::stage::Stage;
use anyhow::Result;

pub fn cases() -> Vec<Case> {
    vec![
        Case::new("power-both", "the machine that has the site and is the DC loses its power", |stage| {
            stage.arrange(true)?;
            let node = stage.owner()?;
            lose(stage, &node)
        })
        .short(),
        Case::new("power-owner", "the machine that has the site loses its power", |stage| {
            stage.arrange(false)?;
            let node = stage.owner()?;
            lose(stage, &node)
        }),
        Case::new("power-dc", "the DC loses its power, and the site is elsewhere", |stage| {
            stage.arrange(false)?;
            let node = stage.dc()?;
            lose(stage, &node)
        }),
        Case::new("power-all", "all machines lose their power at once", |stage| {
            for node in stage.members().to_vec() {
                stage.ask(&Request::Crash(node))?;
            }
            for node in stage.members().to_vec() {
                stage.ask(&Request::Boot(node))?;
            }
            Ok(())
        }),
        Case::new("startup", "two machines start while the third is cut off, and serves", |stage| {
            let owner = stage.owner()?;
            let before = stage.look()?.losses(&owner);
            stage.set(&owner, "no-quorum-policy=freeze")?;
            stage.ask(&Request::Cut(owner.clone()))?;
            let others: Vec<String> =
                stage.members().iter().filter(|node| **node != owner).cloned().collect();
            for node in &others {
                stage.ask(&Request::Crash(node.clone()))?;
            }
            for node in &others {
                stage.ask(&Request::Boot(node.clone()))?;
            }
            stage.until_fenced(&owner, before)?;
            stage.ask(&Request::Heal)?;
            stage.come_to_rest()?;
            stage.set(&owner, "no-quorum-policy=stop")
        }),
        Case::new("two-power", "one of two machines loses its power, with the site", |stage| {
            let node = stage.owner()?;
            lose(stage, &node)
        })
        .of_two(),
    ]
}

/// Cuts a node's power, and waits until fencing has rebooted it.
pub fn lose(stage: &mut Stage, node: &str) -> Result<()> {
    stage.ask(&Request::Crash(node.to_owned()))?;
    stage.until_fenced_again(node)
}
