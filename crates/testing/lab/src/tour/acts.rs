// SPDX-License-Identifier: GPL-2.0-or-later
//! What several cases do to a cluster, or want to know of it.

use super::cases::{FENCED, SOON};
use super::stage::Stage;
use crate::root;
use anyhow::{Context, Result};

impl Stage {
    /// Lets the site run on the DC, or not, as a case wants it.
    pub fn arrange(&mut self, on_the_dc: bool) -> Result<()> {
        let (dc, owner) = (self.dc()?, self.owner()?);
        if (dc == owner) == on_the_dc {
            return Ok(());
        }
        let other = self.members().iter().find(|node| **node != dc).cloned();
        let target = if on_the_dc { dc } else { other.context("a cluster of one")? };
        self.run(&owner, &format!("crm resource move site {target}"))?;
        self.until("the site moves", SOON, |judge| judge.runs("web") == [target.as_str()])?;
        self.run(&owner, "crm resource clear site")?;
        self.come_to_rest()?;
        self.look()?.take_outage();
        Ok(())
    }

    /// Sets a property of the cluster, on a node that can.
    pub fn set(&self, node: &str, property: &str) -> Result<()> {
        self.run(node, &format!("crm configure property {property}")).map(|_| ())
    }

    /// From now on, an agent does this before it does what it is asked for: a shell script, which may end it.
    pub fn before(&self, resource: &str, action: &str, script: &str) -> Result<()> {
        let folder = self.shared.join("before");
        std::fs::create_dir_all(&folder)?;
        Ok(std::fs::write(folder.join(format!("{resource}.{action}")), script)?)
    }

    /// Agents do only what they are asked for again.
    pub fn behave(&self) -> Result<()> {
        root::remove(&self.shared.join("before"))
    }

    /// Waits until a node that has lost something has lost its power, too; from `before` times on.
    pub fn until_fenced(&mut self, node: &str, before: usize) -> Result<()> {
        self.until(&format!("{node} is fenced"), FENCED, |judge| judge.losses(node) > before)
    }

    /// Waits until a node without power has got it back, which only the cluster gives it, by fencing it.
    pub fn until_fenced_again(&mut self, node: &str) -> Result<()> {
        self.until(&format!("{node} is off"), SOON, |judge| !judge.has_power(node))?;
        self.until(&format!("{node} is fenced, and so gets its power back"), FENCED, |judge| {
            judge.has_power(node)
        })
    }

    pub fn dc(&self) -> Result<String> {
        self.controller().context("no node is the DC")
    }

    /// A node that is neither of these.
    pub fn other(&self, than: &[&str]) -> Result<String> {
        let other = self.members().iter().find(|node| !than.contains(&node.as_str()));
        other.cloned().context("the cluster is too small for this")
    }

    /// Who runs the site.
    pub fn owner(&mut self) -> Result<String> {
        let last = self.scene().together.last().copied().unwrap_or_default();
        let owner = self.look()?.runs(last).first().map(|node| (*node).to_owned());
        owner.context("nobody runs the site")
    }
}
