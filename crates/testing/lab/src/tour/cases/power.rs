// SPDX-License-Identifier: GPL-2.0-or-later
//! Power failures.

use super::Case;
use crate::request::Request;
use crate::tour::testbed::Testbed;
use anyhow::Result;

pub fn cases() -> Vec<Case> {
    vec![
        Case::new("power-both", "the machine that has the site and is the DC loses its power", |testbed| {
            testbed.arrange(true)?;
            let node = testbed.owner()?;
            lose(testbed, &node)
        })
        .short(),
        Case::new("power-dc", "the DC loses its power, and the site is elsewhere", |testbed| {
            testbed.arrange(false)?;
            let node = testbed.dc()?;
            lose(testbed, &node)
        }),
        Case::new("power-all", "all machines lose their power at once", |testbed| {
            for node in testbed.members().to_vec() {
                testbed.ask(&Request::Crash(node))?;
            }
            for node in testbed.members().to_vec() {
                testbed.ask(&Request::Boot(node))?;
            }
            Ok(())
        }),
        Case::new("startup", "two machines start while the third is cut off, and serves", |testbed| {
            let owner = testbed.owner()?;
            let before = testbed.read_trace()?.losses(&owner);
            testbed.set(&owner, "no-quorum-policy=freeze")?;
            testbed.ask(&Request::Cut(owner.clone()))?;
            let others: Vec<String> =
                testbed.members().iter().filter(|node| **node != owner).cloned().collect();
            for node in &others {
                testbed.ask(&Request::Crash(node.clone()))?;
            }
            for node in &others {
                testbed.ask(&Request::Boot(node.clone()))?;
            }
            testbed.until_fenced(&owner, before)?;
            testbed.ask(&Request::Heal)?;
            testbed.settle()?;
            testbed.set(&owner, "no-quorum-policy=stop")
        }),
    ]
}

/// Cuts a node's power, and waits until fencing has rebooted it.
pub fn lose(testbed: &mut Testbed, node: &str) -> Result<()> {
    testbed.ask(&Request::Crash(node.to_owned()))?;
    testbed.until_fenced_again(node)
}
