// SPDX-License-Identifier: GPL-2.0-or-later
//! PostgreSQL under PAF for `bench live`, with a client that times its outages.

use super::cell::{Condition, Fault};
use super::client::Pace;
use super::cluster::{Cluster, STEP_TIMEOUT};
use super::database::{Database, MONITOR_INTERVAL_S};
use crate::paths::LabPaths;
use crate::totem::Totem;
use crate::tour::testbed::Testbed;
use crate::{trace, web_cluster};
use anyhow::{Context, Result, ensure};
use std::ops::Range;
use std::time::Duration;

/// A connection to an address that has moved hangs, so an outage is overstated by up to the timeout and the delay.
const PACE: Pace = Pace {
    interval: Duration::from_millis(20),
    timeout: Duration::from_millis(300),
    reconnect_delay: Duration::from_millis(100),
};

/// The primary's monitor interval in the examples of ocf_heartbeat_pgsqlms(7).
const DEFAULT_INTERVAL_S: u64 = 15;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    Kill,
    Switchover,
    PowerCut,
}

pub struct Postgres {
    cluster: Cluster,
    /// That of the primary.
    pub monitor_interval: Duration,
}

impl Postgres {
    /// With totem settings, the cluster follows the manual's recipe; without, the defaults of Corosync, PAF and PostgreSQL.
    pub fn up(paths: &LabPaths, image: &str, tuning: Option<&Totem>) -> Result<Postgres> {
        let mut cluster =
            Cluster::up_with(paths, image, Database::Paf, tuning.unwrap_or(&"token=3000".parse()?), PACE)?;
        let mut configuration = Database::Paf.configuration();
        let mut interval_s = MONITOR_INTERVAL_S - 1;
        if tuning.is_none() {
            for offset in [0, 1] {
                let [tuned, default] =
                    [interval_s, DEFAULT_INTERVAL_S].map(|it| format!("interval={}s", it + offset));
                configuration = configuration.replace(&tuned, &default);
            }
            let selection = configuration
                .lines()
                .find(|line| line.starts_with("notifications="))
                .context("the recipe selects no notifications")?;
            (configuration, interval_s) =
                (configuration.replace(&format!("\\\n{selection}"), ""), DEFAULT_INTERVAL_S);
            cluster.testbed.run_all(&[1, 2, 3], |_| {
                "sed -i /^wal_retrieve_retry_interval/d /srv/pg/postgresql.conf".to_owned()
            })?;
        }
        cluster.load(&configuration)?;
        let mut postgres = Postgres { cluster, monitor_interval: Duration::from_secs(interval_s) };
        postgres.until_ready()?;
        Ok(postgres)
    }

    pub fn testbed(&self) -> &Testbed {
        &self.cluster.testbed
    }

    /// Waits until the primary's monitor has given both standbys a score, and the DC is idle.
    fn until_ready(&mut self) -> Result<()> {
        self.cluster.until_replicating()?;
        let scores = "cibadmin --query --xpath \"//nvpair[@name='master-db' and @value > 1]\"";
        self.testbed().until_run("node1", scores, |found| found.matches("<nvpair").count() >= 3)?;
        web_cluster::until_idle(&mut self.cluster.testbed, STEP_TIMEOUT)
    }

    /// Causes an event, and returns the longest time without an acknowledged write. Fails if a row is lost. `before` gets the
    /// primary's name, and may wait. After a power cut, the node stays off.
    pub fn measure(
        &mut self,
        event: Event,
        before: impl FnOnce(&Testbed, &str) -> Result<()>,
    ) -> Result<Range<Duration>> {
        let cluster = &mut self.cluster;
        let roles = cluster.read_roles(Condition::Healthy)?;
        before(&cluster.testbed, &roles.primary)?;
        let (begin, mark) = (trace::now() - PACE.timeout, cluster.testbed.history()?.len());
        let tool = "crm_resource --resource db-clone";
        match event {
            Event::Kill => cluster.inject(Fault::Kill, &roles)?,
            Event::PowerCut => cluster.inject(Fault::PowerCut, &roles)?,
            Event::Switchover => drop(
                cluster
                    .testbed
                    .run(&roles.spare, &format!("{tool} --move --promoted --node {}", roles.successor))?,
            ),
        }
        // The trace is read on the host, so the machines run nothing for the benchmark during the outage.
        while !cluster.testbed.history()?[mark..].contains("agent db promote 0") || !cluster.is_serving() {
            ensure!(trace::now() < begin + STEP_TIMEOUT, "the database is not back after the {event:?}");
            std::thread::sleep(PACE.reconnect_delay);
        }
        web_cluster::until_idle(&mut cluster.testbed, STEP_TIMEOUT)?;
        ensure!(
            cluster.is_serving() && cluster.lost_rows()? == 0,
            "the {event:?} has lost the service or acknowledged rows"
        );
        let times: Vec<Duration> = cluster.client.acknowledged().iter().map(|it| it.at).collect();
        let gaps = times.windows(2).map(|pair| pair[0]..pair[1]).filter(|gap| gap.end > begin);
        let outage = gaps.max_by_key(|gap| gap.end - gap.start).context("the client has written nothing")?;
        if event != Event::PowerCut {
            cluster.testbed.run(&roles.spare, &format!("{tool} --clear"))?;
            self.until_ready()?;
        }
        Ok(outage)
    }
}
