// SPDX-License-Identifier: GPL-2.0-or-later
//! The cluster for measurements: three nodes with an IP address and nginx. Unlike the tour's, its agents are not traced.

mod configuration;

use crate::image;
use crate::paths::{INSIDE, LabPaths};
use crate::request::Request;
use crate::setup::Setup;
use crate::totem::Totem;
use crate::tour::testbed::{ADDRESS, SETTLE_TIMEOUT, Testbed};
use crate::tour::workload::UNTRACED;
use crate::tour::{DEBIAN, image_and_package};
use anyhow::{Context, Result, bail};
pub use configuration::{Configuration, IPADDR2, Nginx};
use std::net::SocketAddr;
use std::time::{Duration, Instant};

/// Kills nginx's process group. Killed one by one, the master could replace a worker first. After an upgrade
/// by SIGUSR2, the master is not the group's leader.
pub const KILL_NGINX: &str = "read -r _ _ _ _ group _ < /proc/$(cat /run/nginx.pid)/stat; kill -KILL -$group";
pub const REMOVE_ADDRESS: &str = "ip address delete 10.99.0.100/24 dev host0";

/// Both stacks apply a new `load-threshold` at their next measurement. Until then the host's load makes them act one by one.
pub const LOAD_INTERVAL: Duration = Duration::from_secs(32);

/// The time for which the DC must stay idle, since pending work may not be visible yet.
const QUIET_PERIOD: Duration = Duration::from_millis(500);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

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

/// Boots a cluster without resources, and waits until its nodes are online. `totem` overrides the token of one second.
pub fn boot(paths: &LabPaths, image: &str, members: usize, totem: Option<&Totem>) -> Result<Testbed> {
    let testbed = boot_with_others(paths, image, members, 0, totem)?;
    testbed.until_online()?;
    Ok(testbed)
}

/// The same with further machines that run no Corosync. Does not wait for the cluster to form.
pub fn boot_with_others(
    paths: &LabPaths,
    image: &str,
    members: usize,
    others: usize,
    totem: Option<&Totem>,
) -> Result<Testbed> {
    let images = vec![image.to_owned(); members + others];
    let mut setup =
        Setup { images, members: Some(members), token: 1000, corosync: None, disk: None, watchdog: 5 };
    let file = tempfile::NamedTempFile::new()?;
    if let Some(totem) = totem {
        std::fs::write(&file, totem.apply(&setup.corosync_conf()))?;
        setup.corosync = Some(file.path().to_owned());
    }
    Testbed::boot(paths, &setup, &UNTRACED)
}

/// Waits until the DC is idle and stays so.
pub fn until_idle(testbed: &mut Testbed, limit: Duration) -> Result<()> {
    let end = Instant::now() + limit;
    let mut idle_since = None;
    loop {
        // The DC is looked for on the machines that have power.
        testbed.read_trace()?;
        let is_idle = testbed.controller().is_some_and(|dc| testbed.is_idle(&dc));
        idle_since = is_idle.then(|| idle_since.unwrap_or_else(Instant::now));
        match idle_since {
            Some(since) if since.elapsed() >= QUIET_PERIOD => return Ok(()),
            None if Instant::now() > end => bail!("there is no idle DC after {} s", limit.as_secs()),
            _ => std::thread::sleep(POLL_INTERVAL),
        }
    }
}

pub struct WebCluster {
    pub testbed: Testbed,
    paths: LabPaths,
}

impl WebCluster {
    /// Boots and configures the cluster, and waits until it serves the client.
    pub fn up(
        paths: &LabPaths,
        image: &str,
        configuration: &Configuration,
        totem: Option<&Totem>,
    ) -> Result<WebCluster> {
        let mut cluster = WebCluster { testbed: boot(paths, image, 3, totem)?, paths: paths.clone() };
        cluster.or_keep_evidence("start", |cluster| {
            cluster.add(&configuration.xml(cluster.testbed.members()))?;
            cluster.testbed.ask(&Request::Watch(SocketAddr::from(ADDRESS)))?;
            cluster.settle()
        })?;
        Ok(cluster)
    }

    /// Merges a `configuration` element into the CIB.
    pub fn add(&self, xml: &str) -> Result<()> {
        std::fs::write(self.testbed.shared.join("addition.xml"), xml)?;
        let add = "cibadmin --modify --allow-create --scope configuration --xml-file";
        self.testbed.run("node1", &format!("{add} {INSIDE}/addition.xml")).map(drop)
    }

    /// Waits until the client is served and the DC is idle. Runs nothing on the machines before the client is served.
    pub fn settle(&mut self) -> Result<()> {
        self.testbed.until("the site is served", SETTLE_TIMEOUT, |checker| checker.served().is_some())?;
        until_idle(&mut self.testbed, SETTLE_TIMEOUT)
    }

    /// Returns the node that serves the client, and waits if there is none.
    pub fn owner(&mut self) -> Result<String> {
        let mut owner = None;
        self.testbed.until("the site is served", SETTLE_TIMEOUT, |checker| {
            owner = checker.served().map(str::to_owned);
            owner.is_some()
        })?;
        owner.context("the site is not served")
    }

    /// Moves the site, and removes the constraint for that afterwards.
    pub fn move_to(&mut self, node: &str) -> Result<()> {
        self.testbed.run(node, &format!("crm_resource --resource site --move --node {node}"))?;
        self.testbed.until(&format!("{node} serves the site"), SETTLE_TIMEOUT, |checker| {
            checker.served() == Some(node)
        })?;
        self.settle()?;
        self.testbed.run(node, "crm_resource --resource site --clear")?;
        self.settle()
    }

    /// Calls `step`. If that fails, saves the journals, the CIB and the trace, and adds their location to the error.
    pub fn or_keep_evidence<T>(
        &mut self,
        name: &str,
        step: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<T> {
        let result = step(self);
        result.with_context(|| {
            format!("{name} failed ({})", self.testbed.cite_evidence(&self.paths.evidence(name)))
        })
    }
}
