// SPDX-License-Identifier: GPL-2.0-or-later
//! The cluster for measurements: three nodes with an IP address and nginx. Unlike the tour's, its agents are not traced.

mod configuration;

use crate::paths::LabPaths;
use crate::request::Request;
use crate::runner::Slot;
use crate::setup::Setup;
use crate::stack::Stack;
use crate::totem::Totem;
use crate::tour::testbed::{ADDRESS, SETTLE_TIMEOUT, Testbed};
use crate::tour::workload::UNTRACED;
use crate::wait;
use anyhow::{Context, Result};
pub use configuration::{Configuration, IPADDR2, Nginx};
use std::net::SocketAddr;
use std::time::Duration;

/// Kills nginx's process group. Killed one by one, the master could replace a worker first. After an upgrade
/// by SIGUSR2, the master is not the group's leader.
pub const KILL_NGINX: &str = "read -r _ _ _ _ group _ < /proc/$(cat /run/nginx.pid)/stat; kill -KILL -$group";
pub const REMOVE_ADDRESS: &str = "ip address delete 10.99.0.100/24 dev host0";

/// Both stacks apply a new `load-threshold` at their next measurement. Until then the host's load makes them act one by one.
pub const LOAD_INTERVAL: Duration = Duration::from_secs(32);

/// Boots `members` cluster nodes without resources, and `others` without Corosync. `totem` overrides the token of one second.
pub fn boot(
    paths: &LabPaths,
    stack: &Stack,
    members: usize,
    others: usize,
    totem: Option<&Totem>,
) -> Result<Testbed> {
    let remote = if stack.is_debian() { include_str!("tour/scenes/debian.sh") } else { "" };
    let image =
        stack.image("web", &["logrotate"], &[include_str!("web_cluster/image.sh"), remote].concat())?;
    boot_image(paths, &image, members, others, totem)
}

/// Like [`boot`], with any image that has a stack.
pub fn boot_image(
    paths: &LabPaths,
    image: &str,
    members: usize,
    others: usize,
    totem: Option<&Totem>,
) -> Result<Testbed> {
    let setup = Setup { members: Some(members), ..Setup::new(image, members + others) };
    let generated = setup.corosync_conf();
    Testbed::boot_with(
        paths,
        setup,
        &totem.map_or(generated.clone(), |totem| totem.apply(&generated)),
        &UNTRACED,
    )
}

/// Returns three nodes that serve the client.
pub fn serving<'a>(
    slot: &'a mut Slot,
    stack: &Stack,
    configuration: &Configuration,
    totem: Option<&Totem>,
) -> Result<&'a mut Testbed> {
    let set_up = |testbed: &mut Testbed| {
        testbed.until_online()?;
        testbed.add(&configuration.xml(testbed.members()))?;
        testbed.ask(&Request::Watch(SocketAddr::from(ADDRESS)))?;
        testbed.settle_served()
    };
    slot.cluster(|paths| boot(paths, stack, 3, 0, totem), set_up)
}

/// Returns the settings that `systole tune` recommends, on a cluster of its own.
pub fn tune(slot: &mut Slot, stack: &Stack, configuration: &Configuration) -> Result<Totem> {
    slot.discard();
    let totem = Totem::tune(serving(slot, stack, configuration, None)?);
    slot.discard();
    totem
}

impl Testbed {
    /// Waits until the cluster has settled, and the client is served.
    pub fn settle_served(&mut self) -> Result<()> {
        self.server()?;
        self.until_idle(SETTLE_TIMEOUT)
    }

    /// Returns the node that serves the client, and waits if there is none.
    pub fn server(&mut self) -> Result<String> {
        wait::retry(SETTLE_TIMEOUT, wait::POLL_INTERVAL, || {
            self.read_trace()?.served().map(str::to_owned).context("the site is not served")
        })
    }

    /// Moves the site, and removes the constraint for that afterwards.
    pub fn move_site(&mut self, node: &str) -> Result<()> {
        self.run(node, &format!("crm_resource --resource site --move --node {node}"))?;
        self.until(&format!("{node} serves the site"), SETTLE_TIMEOUT, |checker| {
            checker.served() == Some(node)
        })?;
        self.settle_served()?;
        self.run(node, "crm_resource --resource site --clear")?;
        self.settle_served()
    }

    /// Erases all failures, and waits until the cluster has settled.
    pub fn clean_up(&mut self, node: &str) -> Result<()> {
        self.run(node, "crm_resource --cleanup")?;
        self.until_run(node, "cibadmin --query --scope status", |status| !status.contains("fail-count-"))?;
        self.settle_served()
    }
}
