// SPDX-License-Identifier: GPL-2.0-or-later
//! Cluster actions and queries that several cases share.

use super::cases::{FENCING_TIMEOUT, REACTION_TIMEOUT};
use super::testbed::Testbed;
use crate::root;
use anyhow::{Context, Result};

impl Testbed {
    /// Moves the site to the DC or away from it.
    pub fn arrange(&mut self, on_the_dc: bool) -> Result<()> {
        let (dc, owner) = (self.dc()?, self.owner()?);
        if (dc == owner) == on_the_dc {
            return Ok(());
        }
        let other = self.members().iter().find(|node| **node != dc).cloned();
        let target = if on_the_dc { dc } else { other.context("the cluster has only one node")? };
        self.run(&owner, &format!("crm resource move site {target}"))?;
        self.until("the site moves", REACTION_TIMEOUT, |checker| checker.runs("web") == [target.as_str()])?;
        self.run(&owner, "crm resource clear site")?;
        self.settle()?;
        self.read_trace()?.take_outage();
        Ok(())
    }

    /// Sets a cluster property, given as `NAME=VALUE`, from `node`.
    pub fn set(&self, node: &str, property: &str) -> Result<()> {
        self.run(node, &format!("crm configure property {property}")).map(|_| ())
    }

    /// Installs a shell hook that the agent runs before this action. The hook may exit the agent.
    pub fn before(&self, resource: &str, action: &str, script: &str) -> Result<()> {
        let folder = self.shared.join("before");
        std::fs::create_dir_all(&folder)?;
        Ok(std::fs::write(folder.join(format!("{resource}.{action}")), script)?)
    }

    /// Removes all agent hooks.
    pub fn remove_hooks(&self) -> Result<()> {
        root::remove(&self.shared.join("before"))
    }

    /// Waits until a node has lost power more than `before` times.
    pub fn until_fenced(&mut self, node: &str, before: usize) -> Result<()> {
        self.until(&format!("{node} is fenced"), FENCING_TIMEOUT, |checker| checker.losses(node) > before)
    }

    /// Waits until a crashed node is powered on again, which only fencing does.
    pub fn until_fenced_again(&mut self, node: &str) -> Result<()> {
        self.until(&format!("{node} is off"), REACTION_TIMEOUT, |checker| !checker.has_power(node))?;
        self.until(&format!("{node} is rebooted by fencing"), FENCING_TIMEOUT, |checker| {
            checker.has_power(node)
        })
    }

    /// Returns the first member that is not in `than`.
    pub fn other(&self, than: &[&str]) -> Result<String> {
        let other = self.members().iter().find(|node| !than.contains(&node.as_str()));
        other.cloned().context("the cluster has too few nodes for this case")
    }

    /// Returns the node that runs the site.
    pub fn owner(&mut self) -> Result<String> {
        let last = self.workload().together.last().copied().unwrap_or_default();
        let owner = self.read_trace()?.runs(last).first().map(|node| (*node).to_owned());
        owner.context("the site is not running")
    }
}
