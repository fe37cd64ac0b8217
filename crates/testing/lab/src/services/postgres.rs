// SPDX-License-Identifier: GPL-2.0-or-later
//! PostgreSQL for `bench live`, with a client that times its outages.

use super::cell::{Condition, Fault};
use super::client::{Client, Pace};
use super::cluster::{Cluster, Roles, STEP_TIMEOUT};
use super::database::{Database, MONITOR_INTERVAL_S, paf_preparation};
use crate::paths::LabPaths;
use crate::request::Request;
use crate::runner::Slot;
use crate::stack::Stack;
use crate::totem::Totem;
use crate::tour::testbed::Testbed;
use crate::{trace, wait, web_cluster};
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

const MEMBERS: [usize; 3] = [1, 2, 3];
const CRM_RESOURCE: &str = "crm_resource --resource db-clone";
/// Patroni's client tries all hosts. Each connection begins with another, so that a dead one cannot block all.
const HOST_LISTS: [&str; 3] = ["node1,node2,node3", "node2,node3,node1", "node3,node1,node2"];
/// Prints the only standby that Patroni may promote.
const PATRONI_SUCCESSOR: &str =
    "patronictl -c /etc/patroni.yml list -f tsv | awk '/Sync Standby.(running|streaming)/ { print $2 }'";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    Kill,
    Switchover,
    PowerCut,
}

/// The software that recovers the database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Manager {
    /// Systole, with `ocf:systole:postgresql`.
    Native,
    /// The image's cluster stack, with the agent `pgsqlms`.
    Paf,
    Patroni,
    /// A script that knows of the fault at once, and checks nothing. No manager can be faster.
    Script,
}

impl Manager {
    /// Whether it is an agent in the cluster stack.
    pub fn is_agent(self) -> bool {
        matches!(self, Manager::Native | Manager::Paf)
    }

    /// Whether a primary that has lost its power returns without a person, so that the cluster can serve another round.
    pub fn rejoins(self) -> bool {
        matches!(self, Manager::Native | Manager::Patroni)
    }
}

pub struct Postgres {
    cluster: Cluster,
    manager: Manager,
    /// The node that has lost its power.
    lost: Option<String>,
    /// The interval at which the manager checks the primary.
    pub monitor_interval: Duration,
}

impl Postgres {
    /// With totem settings, everything is tuned: PAF follows the manual's recipe. Without, everything has its defaults.
    /// An inherited cluster is made whole again.
    pub fn up<'a>(
        slot: &'a mut Slot,
        stack: &Stack,
        manager: Manager,
        tuning: Option<&Totem>,
    ) -> Result<&'a mut Postgres> {
        let boot = |paths: &LabPaths| {
            let without_cluster = "systemctl --quiet disable corosync pacemaker etcd patroni\n";
            let database = if manager == Manager::Native { Database::Native } else { Database::Paf };
            let image = match manager.is_agent() {
                true => database.image(stack, "", &[], ""),
                false => database.image(
                    stack,
                    "-patroni",
                    &["patroni", "python3-etcd", "etcd-server"],
                    without_cluster,
                ),
            }?;
            let machines = Cluster::machines(database, &image);
            let cluster =
                Cluster::boot(paths, machines, database, tuning.unwrap_or(&"token=3000".parse()?), PACE)?;
            Ok(Postgres { cluster, manager, lost: None, monitor_interval: Duration::ZERO })
        };
        let postgres = slot.cluster(boot, |postgres| postgres.set_up(tuning.is_some()))?;
        postgres.rejoin().map(|()| postgres)
    }

    fn rejoin(&mut self) -> Result<()> {
        let Some(node) = self.lost.take() else { return Ok(()) };
        self.testbed().ask(&Request::Boot(node.clone()))?;
        if self.manager.is_agent() {
            self.cluster.restore(STEP_TIMEOUT)?;
            // Events speed up only a resource's first recovery.
            self.testbed().run(&node, "crm_resource --cleanup")?;
        }
        self.until_ready()
    }

    fn set_up(&mut self, is_tuned: bool) -> Result<()> {
        let testbed = self.testbed();
        std::fs::write(testbed.shared.join("floor.sh"), include_str!("floor.sh"))?;
        std::fs::write(testbed.shared.join("patroni.sh"), include_str!("patroni.sh"))?;
        let interval_s = match self.manager {
            Manager::Paf => start_paf(&mut self.cluster, is_tuned)?,
            Manager::Native => {
                testbed.run_all(&MEMBERS, |number| Database::Native.preparation(number))?;
                testbed.until_online()?;
                load(&mut self.cluster, &Database::Native.configuration())?;
                MONITOR_INTERVAL_S - 1
            }
            Manager::Patroni => {
                // The lowest values and the defaults in Patroni's "Dynamic Configuration Settings". Strict mode would
                // make a switchover wait for a standby, which follows two seconds later.
                let (ttl, loop_wait, rest) =
                    if is_tuned { (20, 1, "3 0 100ms false") } else { (30, 10, "10 300 5s true") };
                testbed.run_all(&MEMBERS, |number| {
                    format!("sh /lab/patroni.sh {number} {ttl} {loop_wait} {rest}")
                })?;
                self.cluster.client = Client::start(testbed, Database::Paf, &HOST_LISTS, PACE)?;
                loop_wait
            }
            Manager::Script => {
                testbed.run("node1", "sh /lab/floor.sh take")?;
                testbed.run_all(&MEMBERS, |number| {
                    paf_preparation(number, is_tuned) + "\nsh /lab/floor.sh start"
                })?;
                0
            }
        };
        self.monitor_interval = Duration::from_secs(interval_s);
        self.until_ready()
    }

    pub fn testbed(&self) -> &Testbed {
        &self.cluster.testbed
    }

    /// Waits until the manager could promote a standby.
    fn until_ready(&mut self) -> Result<()> {
        self.cluster.until_replicating()?;
        match self.manager {
            Manager::Paf => {
                let scores = "cibadmin --query --xpath \"//nvpair[@name='master-db' and @value > 1]\"";
                self.testbed().until_run("node1", scores, |found| found.matches("<nvpair").count() >= 3)?;
                self.cluster.testbed.until_idle(STEP_TIMEOUT)
            }
            Manager::Native => self.cluster.until_whole(STEP_TIMEOUT),
            Manager::Patroni => self.testbed().until_run("node1", PATRONI_SUCCESSOR, |name| !name.is_empty()),
            Manager::Script => Ok(()),
        }
    }

    fn primary(&self) -> Result<String> {
        let is_primary = |node: &&String| self.cluster.fault(node, "is-primary").is_ok();
        self.testbed().members().iter().find(is_primary).cloned().context("no node is the primary")
    }

    fn roles(&mut self) -> Result<Roles> {
        if self.manager.is_agent() {
            return self.cluster.read_roles(Condition::Healthy);
        }
        let (testbed, primary) = (self.testbed(), self.primary()?);
        let successor = match self.manager {
            Manager::Patroni => testbed.run(&primary, PATRONI_SUCCESSOR)?.trim().to_owned(),
            _ => testbed.other(&[&primary])?,
        };
        Ok(Roles {
            spare: testbed.other(&[&primary, &successor])?,
            target: successor.clone(),
            primary,
            successor,
        })
    }

    fn cause(&self, event: Event, roles: &Roles) -> Result<()> {
        let Roles { primary, successor, spare, .. } = roles;
        let run = |node: &str, script: String| self.testbed().run(node, &script).map(drop);
        let steps = |node: &str, steps: &str| run(node, format!("sh /lab/floor.sh {steps}"));
        match event {
            Event::Kill => self.cluster.inject(Fault::Kill, roles)?,
            Event::PowerCut => self.cluster.inject(Fault::PowerCut, roles)?,
            Event::Switchover => {}
        }
        match (self.manager, event) {
            (Manager::Paf, Event::Switchover) => {
                run(spare, format!("{CRM_RESOURCE} --move --promoted --node {successor}"))
            }
            (Manager::Native, Event::Switchover) => {
                run(spare, format!("systole move db-clone {successor} --yes"))
            }
            (Manager::Patroni, Event::Switchover) => run(
                spare,
                format!("patronictl -c /etc/patroni.yml switchover --force --candidate {successor}"),
            ),
            (Manager::Native | Manager::Paf | Manager::Patroni, _) => Ok(()),
            (Manager::Script, Event::Kill) => steps(primary, "start"),
            (Manager::Script, Event::PowerCut) => steps(successor, "take promote"),
            (Manager::Script, Event::Switchover) => {
                steps(primary, "stop release")?;
                steps(successor, "take promote")?;
                steps(primary, "follow start")
            }
        }
    }

    /// Causes an event, and returns the time without acknowledged writes. Fails if a row is lost. `before` gets the
    /// primary's name, and may wait. After a power cut, the node stays off.
    pub fn measure(
        &mut self,
        event: Event,
        before: impl FnOnce(&Testbed, &str) -> Result<()>,
    ) -> Result<Range<Duration>> {
        let roles = self.roles()?;
        before(self.testbed(), &roles.primary)?;
        let (begin, mark) = (trace::now(), self.testbed().history()?.len());
        self.cause(event, &roles)?;
        let (cluster, is_agent) = (&mut self.cluster, self.manager.is_agent());
        // The trace is read on the host, so the machines run nothing for the benchmark during the outage.
        wait::until(&format!("the database is back after the {event:?}"), STEP_TIMEOUT, || {
            let is_promoted = !is_agent || cluster.testbed.history()?[mark..].contains("agent db promote 0");
            Ok(is_promoted && cluster.is_serving())
        })?;
        let served_at = trace::now();
        if is_agent {
            cluster.testbed.until_idle(STEP_TIMEOUT)?;
        }
        let is_serving = cluster.is_serving();
        let cluster = &self.cluster;
        ensure!(
            is_serving && cluster.missing_rows_on(&self.primary()?)? == 0,
            "the {event:?} has lost the service or acknowledged rows"
        );
        let written = cluster.client.acknowledged();
        // PAF starts a crashed primary for a moment before it demotes it, which does not end the outage.
        let mut gaps = written
            .windows(2)
            .filter(|it| it[1].row > it[0].row + 1 && it[1].at > begin && it[0].at < served_at);
        let first = gaps.next().context("the client has seen no outage")?;
        let outage = first[0].at..gaps.next_back().unwrap_or(first)[1].at;
        if self.manager == Manager::Paf && event == Event::Switchover {
            cluster.testbed.run(&roles.spare, &format!("{CRM_RESOURCE} --clear"))?;
        }
        match event {
            Event::PowerCut => self.lost = Some(roles.primary),
            _ => self.until_ready()?,
        }
        Ok(outage)
    }
}

/// Configures the cluster, and returns the primary's monitor interval in seconds.
fn start_paf(cluster: &mut Cluster, is_tuned: bool) -> Result<u64> {
    cluster.testbed.run_all(&MEMBERS, |number| paf_preparation(number, is_tuned))?;
    cluster.testbed.until_online()?;
    let (mut configuration, mut interval_s) = (Database::Paf.configuration(), MONITOR_INTERVAL_S - 1);
    if !is_tuned {
        for offset in [0, 1] {
            let [tuned, default] =
                [interval_s, DEFAULT_INTERVAL_S].map(|it| format!("interval={}s", it + offset));
            configuration = configuration.replace(&tuned, &default);
        }
        let selection = configuration.lines().find(|line| line.starts_with("notifications="));
        let selection = selection.context("the recipe selects no notifications")?;
        (configuration, interval_s) =
            (configuration.replace(&format!("\\\n{selection}"), ""), DEFAULT_INTERVAL_S);
    }
    load(cluster, &configuration).map(|()| interval_s)
}

/// Loads a configuration, and waits until its `load-threshold` applies.
fn load(cluster: &mut Cluster, configuration: &str) -> Result<()> {
    let unthrottled_at = trace::now() + web_cluster::LOAD_INTERVAL;
    cluster.load(configuration)?;
    std::thread::sleep(unthrottled_at.saturating_sub(trace::now()));
    Ok(())
}
