// SPDX-License-Identifier: GPL-2.0-or-later
//! The members with a database, and a last machine with the client.

use super::cell::{Condition, Fault};
use super::client::{Client, Pace, WRITE_TIMEOUT};
use super::database::{ADDRESS, Database, MONITOR_INTERVAL_S};
use crate::paths::{INSIDE, LabPaths};
use crate::request::Request;
use crate::setup::Setup;
use crate::totem::Totem;
use crate::tour::testbed::Testbed;
use crate::tour::workload::UNTRACED;
use crate::{trace, wait};
use anyhow::{Context, Result, ensure};
use serde_json::Value;
use std::collections::BTreeSet;
use std::time::{Duration, SystemTime};

/// The agent `pgsql` starts no former primary until its administrator has removed this file.
const PGSQL_LOCK: &str = "/var/lib/postgresql/tmp/PGSQL.lock";

/// The size of PostgreSQL's file system, as `faults.sh` restores it. It is in memory, so `fsync` waits for no other lab.
pub(super) const SRV_MB: u32 = 4096;

/// The time without an action in which each monitor has run twice.
const QUIET: Duration = Duration::from_secs(2 * MONITOR_INTERVAL_S + 2);

pub(super) const STEP_TIMEOUT: Duration = Duration::from_secs(420);

/// The members, by what they were before the cell's event.
#[derive(Clone, Debug)]
pub(super) struct Roles {
    /// The node with the address.
    pub primary: String,
    /// The replica with the better promotion score. Commands run there.
    pub successor: String,
    /// The other replica, which does not replicate in a degraded cluster.
    pub spare: String,
    /// The destination of a move: the successor, or in a degraded cluster the spare.
    pub target: String,
}

/// Systole's answers at the end of a cell.
#[derive(Default)]
pub(super) struct Answers {
    pub explanation: String,
    /// The exit code of `systole status`.
    pub status: i32,
    pub history: Value,
    /// The time since the epoch at which the trace's clock began.
    pub booted_at: Duration,
}

pub(super) struct Cluster {
    pub client: Client,
    pub testbed: Testbed,
    /// Those of the last cell; `None` before the first.
    pub roles: Option<Roles>,
    pub database: Database,
    /// The nodes that run the database.
    pub members: Vec<String>,
}

impl Cluster {
    /// Boots the machines and starts the client, but prepares nothing.
    pub fn boot(
        paths: &LabPaths,
        setup: Setup,
        database: Database,
        totem: &Totem,
        pace: Pace,
    ) -> Result<Cluster> {
        let corosync_conf = totem.apply(&setup.corosync_conf());
        let testbed = Testbed::boot_with(paths, setup, &corosync_conf, &UNTRACED)?;
        std::fs::write(testbed.shared.join("faults.sh"), include_str!("faults.sh"))?;
        let client = Client::start(&testbed, database, &[ADDRESS], pace)?;
        let members = testbed.members()[..3].to_vec();
        Ok(Cluster { client, testbed, roles: None, database, members })
    }

    /// The usual machines: three members and the client's.
    pub fn machines(database: Database, image: &str) -> Setup {
        let srv = database.is_postgres().then_some(SRV_MB);
        Setup { members: Some(3), token: 3000, srv, ..Setup::new(image, 4) }
    }

    /// Starts the database, and waits until it replicates to all members and its monitors have run.
    pub fn set_up(&mut self) -> Result<()> {
        self.testbed.run_all(&[1, 2, 3], |number| self.database.preparation(number))?;
        self.testbed.until_online()?;
        self.load(&self.database.configuration())?;
        self.rest()
    }

    /// Loads a configuration, and waits until the database replicates to all members.
    pub fn load(&mut self, configuration: &str) -> Result<()> {
        std::fs::write(self.testbed.shared.join("db.crm"), configuration)?;
        self.testbed.run("node1", &format!("crm --force configure load update {INSIDE}/db.crm"))?;
        self.until_replicating()
    }

    pub fn until_replicating(&mut self) -> Result<()> {
        wait::until("the database starts and replicates", STEP_TIMEOUT, || {
            Ok(self.is_serving() && self.is_replicating())
        })
    }

    /// Reads the roles off a healthy cluster.
    pub fn read_roles(&mut self, condition: Condition) -> Result<Roles> {
        let primary = self.testbed.read_trace()?.runs("vip").first().map(|node| (*node).to_owned());
        let primary = primary.context("the address does not run")?;
        let mut replicas = [self.testbed.other(&[&primary])?, String::new()];
        replicas[1] = self.testbed.other(&[&primary, &replicas[0]])?;
        // Among equal scores, the scheduler's choice follows the instances' numbers, which differ between runs. A fault must hit
        // that replica, also in the run by hand: as the successor if it is healthy, and otherwise as the spare.
        let plan =
            self.testbed.run(&primary, &format!("crm_simulate --live-check --run --node-down {primary}"))?;
        let is_chosen = |node: &str| {
            plan.lines().any(|line| line.contains("* Promote ") && line.contains(&format!("Promoted {node}")))
        };
        replicas.sort_by_cached_key(|node| {
            (self.promotion_score(node), is_chosen(node) == (condition == Condition::Healthy))
        });
        let [spare, successor] = replicas;
        let target = if condition == Condition::Healthy { &successor } else { &spare }.clone();
        Ok(Roles { primary, successor, spare, target })
    }

    /// `None` stands for no score, and for `-INFINITY`.
    pub fn promotion_score(&self, node: &str) -> Option<i64> {
        let query = format!("crm_attribute --quiet --node {node} --name master-db --lifetime");
        self.testbed.run(node, &format!("{query} reboot || {query} forever")).ok()?.trim().parse().ok()
    }

    pub fn inject(&self, fault: Fault, roles: &Roles) -> Result<()> {
        let primary = roles.primary.clone();
        match fault {
            Fault::Kill => {
                self.testbed.note(&[&primary, "died", "db"]);
                // A command may have stopped it by now.
                self.testbed.run(&primary, &format!("pkill -KILL -x {} || :", self.database.server()))
            }
            Fault::PowerCut => return self.cut_power(&[primary]),
            Fault::CableCut => {
                self.testbed.note(&[&primary, "contact", "lost"]);
                self.testbed.ask(&Request::Cut(primary))
            }
            Fault::BrokenReplication => return self.break_replication(&roles.successor),
        }
        .map(drop)
    }

    /// Cuts the power of these nodes at once. Their links go first, because the shared kernel would close their connections,
    /// which tells the peers what a real loss does not.
    pub fn cut_power(&self, nodes: &[String]) -> Result<()> {
        for request in [Request::Cut, Request::Crash] {
            nodes.iter().try_for_each(|node| self.testbed.ask(&request(node.clone())).map(drop))?;
        }
        self.testbed.ask(&Request::Heal).map(drop)
    }

    /// Resets the replication connections between a node and the other members, at both ends. The client still reaches it.
    pub fn break_replication(&self, node: &str) -> Result<()> {
        let (peers, port) =
            (format!("{{ 10.99.0.1-10.99.0.3, {ADDRESS} }}"), self.database.replication_port());
        let chain = |hook: &str, filter: &str| {
            let rule = |end| {
                format!("{filter} {peers} tcp {end} {port} tcp flags & rst == 0 reject with tcp reset;")
            };
            format!(
                "chain {hook} {{ type filter hook {hook} priority 0; {} {} }};",
                rule("sport"),
                rule("dport")
            )
        };
        let chains = chain("input", "iif != lo ip saddr") + &chain("output", "oif != lo ip daddr");
        self.testbed.run(node, &format!("nft 'table ip replication {{ {chains} }}'")).map(drop)
    }

    pub fn rest(&mut self) -> Result<()> {
        self.testbed.rest(QUIET, STEP_TIMEOUT)
    }

    /// Whether a write is acknowledged from now on, given the time to connect again.
    pub fn is_serving(&mut self) -> bool {
        let now = trace::now();
        self.testbed.until("a write", 2 * WRITE_TIMEOUT, |_| self.client.has_written_since(now)).is_ok()
    }

    /// Whether the last acknowledged row arrives on all members.
    pub fn is_replicating(&self) -> bool {
        let Some(last) = self.client.last() else { return false };
        std::thread::sleep(Duration::from_secs(1));
        self.members.iter().all(|node| self.rows(node).is_ok_and(|rows| rows.contains(&last.row)))
    }

    /// Counts the acknowledged rows that the database lacks. If it is down, that takes the repairs of an administrator,
    /// except under the native agent.
    pub fn lost_rows(&mut self, roles: &Roles) -> Result<usize> {
        if !self.testbed.read_trace()?.runs("vip").is_empty() {
            return self.missing_rows();
        }
        let repaired = match self.database {
            Database::Native => self.restore(STEP_TIMEOUT),
            _ => self.repair(roles),
        };
        repaired.context("the rows cannot be counted, since the database does not come back")?;
        self.missing_rows()
    }

    /// Removes every fault, and whatever keeps the cluster from starting the database. It chooses the primary itself.
    fn repair(&mut self, roles: &Roles) -> Result<()> {
        self.remove_faults(STEP_TIMEOUT)?;
        self.testbed.run_all(&[1, 2, 3], |_| format!("rm -f {PGSQL_LOCK}"))?;
        self.testbed
            .run(&roles.successor, "crm_resource --resource db-clone --clear; crm_resource --cleanup")?;
        // An instance may answer before the cluster has chosen the one that stays.
        self.testbed.settle_when(QUIET, STEP_TIMEOUT, |testbed| {
            ensure!(!testbed.read_trace()?.runs("vip").is_empty(), "the address does not run");
            Ok(())
        })
    }

    /// Counts the acknowledged rows that the instance with the address lacks.
    pub fn missing_rows(&self) -> Result<usize> {
        self.missing_rows_on(ADDRESS)
    }

    pub fn missing_rows_on(&self, host: &str) -> Result<usize> {
        let acknowledged = self.client.acknowledged();
        let rows = self.rows(host)?;
        Ok(acknowledged.iter().filter(|it| !rows.contains(&it.row)).count())
    }

    pub fn rows(&self, host: &str) -> Result<BTreeSet<u64>> {
        let script = format!("echo '{}' | {}", self.database.select_all(), self.database.console(host));
        let output = self.testbed.run_within(2 * WRITE_TIMEOUT, &self.testbed.remotes()[0], &script)?;
        output
            .split_whitespace()
            .map(|row| row.parse().with_context(|| format!("{host}: {output}")))
            .collect()
    }

    /// Runs a script that may fail, and keeps its output as evidence. Returns its exit code and its standard output.
    pub fn attempt(&self, node: &str, script: &str) -> Result<(i32, String)> {
        let script = format!(
            "set +e; ({script}) > /tmp/output 2>> {INSIDE}/output; echo $?; tee -a {INSIDE}/output < /tmp/output"
        );
        let output = self.testbed.run_within(STEP_TIMEOUT, node, &script)?;
        let (code, output) = output.split_once('\n').context("no exit code")?;
        Ok((code.parse()?, output.to_owned()))
    }

    pub fn answers(&self) -> Result<Answers> {
        let node = self.testbed.dc()?;
        let history =
            self.attempt(&node, "systole history >&2; systole history --limit 0 --output-as=json")?.1;
        Ok(Answers {
            explanation: self.attempt(&node, "systole explain")?.1,
            status: self.attempt(&node, "systole status")?.0,
            history: serde_json::from_str(&history).with_context(|| format!("systole history: {history}"))?,
            booted_at: SystemTime::now().duration_since(SystemTime::UNIX_EPOCH)? - trace::now(),
        })
    }
}
