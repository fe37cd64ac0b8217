// SPDX-License-Identifier: GPL-2.0-or-later
//! The cluster for measurements: three nodes with an IP address and nginx. Unlike the tour's, its agents are not traced.

mod configuration;

use crate::paths::LabPaths;
use crate::request::Request;
use crate::setup::Setup;
use crate::totem::Totem;
use crate::tour::testbed::{ADDRESS, SETTLE_TIMEOUT, Testbed};
use crate::tour::workload::UNTRACED;
use crate::tour::{DEBIAN, image_and_package};
use crate::{image, wait};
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

/// Builds a stack's image unless it is up to date, and returns its name. `None` selects the newest package.
pub fn image(paths: &LabPaths, stack: Option<&str>) -> Result<String> {
    let (name, package) = image_and_package(paths, "web", stack)?;
    let mut items = vec![package.as_str(), "logrotate"];
    items.extend((stack == Some(DEBIAN)).then_some("pacemaker-cli-utils"));
    let remote = if stack == Some(DEBIAN) { include_str!("tour/scenes/debian.sh") } else { "" };
    let script = [include_str!("web_cluster/image.sh"), remote].concat();
    image::ensure_made(paths, &image::Options::new(&name, &items, &script))?;
    Ok(name)
}

/// Boots a cluster without resources. `totem` overrides the token of one second.
pub fn boot(paths: &LabPaths, image: &str, members: usize, totem: Option<&Totem>) -> Result<Testbed> {
    boot_with_others(paths, image, members, 0, totem)
}

/// The same with further machines that run no Corosync.
pub fn boot_with_others(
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

/// Boots three nodes, and waits until they serve the client.
pub fn up(
    paths: &LabPaths,
    image: &str,
    configuration: &Configuration,
    totem: Option<&Totem>,
) -> Result<Testbed> {
    let mut testbed = boot(paths, image, 3, totem)?;
    testbed.serve(configuration).with_context(|| testbed.cite_evidence(&paths.evidence("start")))?;
    Ok(testbed)
}

impl Testbed {
    /// Configures the site, and waits until it serves the client.
    pub fn serve(&mut self, configuration: &Configuration) -> Result<()> {
        self.until_online()?;
        self.add(&configuration.xml(self.members()))?;
        self.ask(&Request::Watch(SocketAddr::from(ADDRESS)))?;
        self.settle_served()
    }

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
