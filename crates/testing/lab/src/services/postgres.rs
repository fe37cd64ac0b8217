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

/// Both stacks apply a new `load-threshold` at their next measurement. Until then the host's load makes them act one by one.
const LOAD_INTERVAL: Duration = Duration::from_secs(32);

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
        let unthrottled_at = trace::now() + LOAD_INTERVAL;
        cluster.load(&configuration)?;
        let mut postgres = Postgres { cluster, monitor_interval: Duration::from_secs(interval_s) };
        postgres.until_ready()?;
        std::thread::sleep(unthrottled_at.saturating_sub(trace::now()));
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

    /// Causes an event, and returns the time without acknowledged writes. Fails if a row is lost. `before` gets the
    /// primary's name, and may wait. After a power cut, the node stays off.
    pub fn measure(
        &mut self,
        event: Event,
        before: impl FnOnce(&Testbed, &str) -> Result<()>,
    ) -> Result<Range<Duration>> {
        let cluster = &mut self.cluster;
        let roles = cluster.read_roles(Condition::Healthy)?;
        before(&cluster.testbed, &roles.primary)?;
        let (begin, mark) = (trace::now(), cluster.testbed.history()?.len());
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
        let served_at = trace::now();
        web_cluster::until_idle(&mut cluster.testbed, STEP_TIMEOUT)?;
        ensure!(
            cluster.is_serving() && cluster.lost_rows()? == 0,
            "the {event:?} has lost the service or acknowledged rows"
        );
        let times: Vec<Duration> = cluster.client.acknowledged().iter().map(|it| it.at).collect();
        // PAF starts a crashed primary for a moment before it demotes it, which does not end the outage.
        let mut gaps =
            times.windows(2).filter(|it| it[1] - it[0] > PACE.timeout && it[1] > begin && it[0] < served_at);
        let first = gaps.next().context("the client has seen no outage")?;
        let outage = first[0]..gaps.next_back().unwrap_or(first)[1];
        if event != Event::PowerCut {
            cluster.testbed.run(&roles.spare, &format!("{tool} --clear"))?;
            self.until_ready()?;
        }
        Ok(outage)
    }
}
