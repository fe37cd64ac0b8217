// SPDX-License-Identifier: GPL-2.0-or-later
//! A test cluster in a lab: boots and configures it, runs commands on it, follows its trace and waits for its state.

use super::checker::Checker;
use super::event;
use super::steady_state;
use super::workload::{SITE, Workload};
use crate::BOOT_TIMEOUT;
use crate::handle::{Lab, LabGuard};
use crate::journal::{self, Record};
use crate::names;
use crate::paths::{INSIDE, LabPaths};
use crate::request::Request;
use crate::setup::Setup;
use anyhow::{Context, Result, anyhow, bail, ensure};
use std::fs::File;
use std::io::Read as _;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};

/// The IP address and port of the web site.
pub const ADDRESS: ([u8; 4], u16) = ([10, 99, 0, 100], 80);

/// The default timeout of a command on a machine.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(60);
/// The timeout for a cluster to settle. A first start alone takes twenty seconds.
pub const SETTLE_TIMEOUT: Duration = Duration::from_secs(120);
/// The time for which a cluster must stay idle, since pending work may not be visible yet.
const QUIET_PERIOD: Duration = Duration::from_millis(1500);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

pub struct Testbed {
    lab: LabGuard,
    members: Vec<String>,
    /// The host directory that all machines mount at /lab.
    pub shared: PathBuf,
    trace: File,
    /// The incomplete last line of the trace.
    partial_line: String,
    checker: Checker,
    configured: bool,
    /// The machines without Corosync.
    remotes: Vec<String>,
    workload: &'static Workload,
}

impl Testbed {
    /// Boots the machines for the default workload.
    pub fn up(paths: &LabPaths, image: &str, members: usize) -> Result<Testbed> {
        Testbed::up_with(paths, image, &SITE, members, 0)
    }

    /// Boots `members` cluster nodes and `others` machines without Corosync.
    pub fn up_with(
        paths: &LabPaths,
        image: &str,
        workload: &'static Workload,
        members: usize,
        others: usize,
    ) -> Result<Testbed> {
        let images = vec![image.to_owned(); members + others];
        let setup = Setup {
            images,
            members: Some(members),
            token: 1000,
            corosync: None,
            disk: Some(workload.disk_mb),
            watchdog: 5,
        };
        Testbed::boot(paths, &setup, workload)
    }

    /// Boots the machines of a setup, and configures nothing.
    pub fn boot(paths: &LabPaths, setup: &Setup, workload: &'static Workload) -> Result<Testbed> {
        let (members, machines) = (setup.members(), setup.images.len());
        let lab = Lab::new(paths.clone()).up(setup)?;
        lab.wait_until_booted(BOOT_TIMEOUT)?;
        let remotes = (members + 1..=machines).map(names::node).collect();
        let members: Vec<String> = (1..=members).map(names::node).collect();
        let trace = File::open(paths.trace()).context("cannot open the lab's trace")?;
        let shared = paths.shared();
        Ok(Testbed {
            lab,
            members,
            trace,
            partial_line: String::new(),
            checker: Checker::new(workload),
            shared,
            configured: false,
            remotes,
            workload,
        })
    }

    /// Configures the cluster, and waits until it has settled.
    pub fn configure(&mut self) -> Result<()> {
        let configuration = self.workload.configuration.replace("NODES", &self.members.join(" "));
        std::fs::write(self.shared.join("site.crm"), configuration)?;
        for node in self.members.iter().chain(&self.remotes) {
            self.run(node, self.workload.on_each)?;
        }
        self.run("node1", self.workload.on_first)?;
        self.until_online()?;
        self.run("node1", &format!("crm configure load update {INSIDE}/site.crm"))?;
        if !self.workload.addition.is_empty() {
            std::fs::write(self.shared.join("addition.xml"), self.workload.addition)?;
            let add = "cibadmin --modify --allow-create --scope configuration --xml-file";
            self.run("node1", &format!("{add} {INSIDE}/addition.xml"))?;
        }
        self.ask(&Request::Watch(SocketAddr::from(ADDRESS)))?;
        self.settle()?;
        self.configured = true;
        self.checker.take_outage();
        Ok(())
    }

    /// Whether the cluster has been configured and has settled once.
    pub fn is_configured(&self) -> bool {
        self.configured
    }

    /// The machines without Corosync.
    pub fn remotes(&self) -> &[String] {
        &self.remotes
    }

    pub fn workload(&self) -> &'static Workload {
        self.workload
    }

    pub fn members(&self) -> &[String] {
        &self.members
    }

    pub fn ask(&self, request: &Request) -> Result<String> {
        self.lab.ask(request)
    }

    pub fn pause(&self, node: &str) -> Result<()> {
        self.lab.pause(node)
    }

    /// Runs a shell script on a machine, and returns its stdout. Fails on a non-zero exit status or a timeout.
    pub fn run(&self, node: &str, script: &str) -> Result<String> {
        self.run_within(COMMAND_TIMEOUT, node, script)
    }

    /// Like [`Testbed::run`], with another time limit.
    pub fn run_within(&self, limit: Duration, node: &str, script: &str) -> Result<String> {
        let mut command = self.lab.inside(node)?;
        command
            .args(["timeout", "--kill-after=1", &limit.as_secs().to_string(), "sh", "-ec", script])
            .stdin(Stdio::null());
        let output = command.output()?;
        let error = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "{node}: {script}: {}: {}", output.status, error.trim_end());
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }

    /// Returns a command that runs its arguments on a machine.
    pub fn inside(&self, node: &str) -> Result<std::process::Command> {
        self.lab.inside(node)
    }

    /// Runs a script on several machines at once.
    pub fn run_all(&self, machines: &[usize], script: impl Fn(usize) -> String) -> Result<()> {
        std::thread::scope(|scope| {
            let spawn = |&machine: &usize| {
                let script = script(machine);
                scope.spawn(move || self.run(&names::node(machine), &script))
            };
            let threads: Vec<_> = machines.iter().map(spawn).collect();
            threads
                .into_iter()
                .try_for_each(|thread| thread.join().map_err(|_| anyhow!("a thread panicked"))?.map(drop))
        })
    }

    /// Sends a signal to all processes with this name, and fails if none received it. Some may exit first: each monitor
    /// runs `nginx` for its version, and a daemon's child has the daemon's name until it executes an agent.
    pub fn signal(&self, node: &str, signal: &str, program: &str) -> Result<()> {
        let each = format!(
            "for one in $(pidof {program}); do kill -{signal} $one && hit=1 || :; done; [ \"$hit\" ]"
        );
        self.run(node, &each).map(|_| ())
    }

    /// Feeds new trace lines to the checker, and returns it.
    pub fn read_trace(&mut self) -> Result<&mut Checker> {
        self.trace.read_to_string(&mut self.partial_line)?;
        let complete = self.partial_line.rfind('\n').map_or(0, |end| end + 1);
        let partial_line = self.partial_line.split_off(complete);
        for line in std::mem::replace(&mut self.partial_line, partial_line).lines() {
            if let Some(entry) = event::parse(line) {
                self.checker.observe(&entry);
            }
        }
        Ok(&mut self.checker)
    }

    /// Waits until `happened` returns true. `what` describes the condition in the timeout error.
    pub fn until(
        &mut self,
        what: &str,
        limit: Duration,
        mut happened: impl FnMut(&Checker) -> bool,
    ) -> Result<()> {
        let end = Instant::now() + limit;
        while !happened(self.read_trace()?) {
            ensure!(Instant::now() < end, "{what}: not within {} s", limit.as_secs());
            std::thread::sleep(POLL_INTERVAL);
        }
        Ok(())
    }

    /// Repeats a script on a machine until it succeeds and its output satisfies the predicate.
    pub fn until_run(&self, node: &str, script: &str, is_expected: impl Fn(&str) -> bool) -> Result<()> {
        let end = Instant::now() + SETTLE_TIMEOUT;
        while !self.run(node, script).is_ok_and(|answer| is_expected(&answer)) {
            ensure!(
                Instant::now() < end,
                "{node}: {script}: no expected output within {} s",
                SETTLE_TIMEOUT.as_secs()
            );
            std::thread::sleep(POLL_INTERVAL);
        }
        Ok(())
    }

    /// Waits until `crm_mon` lists all members as online.
    pub fn until_online(&self) -> Result<()> {
        self.until_run(&self.members[0], "crm_mon -1", |answer| self.names_all(answer))
    }

    /// Whether `crm_mon` lists all members as online.
    pub fn is_online(&self) -> bool {
        self.run(&self.members[0], "crm_mon -1").is_ok_and(|answer| self.names_all(&answer))
    }

    fn names_all(&self, answer: &str) -> bool {
        answer.contains(&format!("Online: [ {} ]", self.members.join(" ")))
    }

    /// Returns the whole trace.
    pub fn history(&self) -> Result<String> {
        Ok(std::fs::read_to_string(self.shared.join("trace"))?)
    }

    /// Waits until all members are powered on, all resources run, and the DC is idle.
    pub fn settle(&mut self) -> Result<()> {
        let end = Instant::now() + SETTLE_TIMEOUT;
        let mut since = None;
        loop {
            let unsettled = self.unsettled()?;
            match (&unsettled, since) {
                (Some(_), _) => since = None,
                (None, None) => since = Some(Instant::now()),
                (None, Some(since)) if Instant::now() - since >= QUIET_PERIOD => return Ok(()),
                (None, Some(_)) => {}
            }
            if Instant::now() > end {
                bail!(
                    "the cluster did not settle within {} s: {}",
                    SETTLE_TIMEOUT.as_secs(),
                    unsettled.unwrap_or_default()
                );
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Returns the reason why the cluster has not settled, if any.
    fn unsettled(&mut self) -> Result<Option<String>> {
        self.read_trace()?;
        let missing = steady_state::missing(self.workload, &self.checker, &self.members);
        Ok(missing.or_else(|| match self.controller() {
            Some(node) => (!self.is_idle(&node)).then(|| format!("the DC {node} is not idle")),
            None => Some("no node is the DC".to_owned()),
        }))
    }

    /// The DC, if there is one.
    pub fn controller(&self) -> Option<String> {
        let asked = |node: &String| self.run(node, "crmadmin -D 2>&1").ok();
        let answer = self.members.iter().filter(|node| self.checker.has_power(node)).find_map(asked)?;
        self.members.iter().find(|node| answer.split_whitespace().any(|word| word == node.as_str())).cloned()
    }

    pub fn is_idle(&self, controller: &str) -> bool {
        self.run(controller, &format!("crmadmin -S {controller} 2>&1"))
            .is_ok_and(|answer| answer.contains("S_IDLE"))
    }

    /// Returns the host path of a running machine's root directory. Reading it starts no process on the machine.
    pub fn root(&self, node: &str) -> Result<PathBuf> {
        self.lab.root(node)
    }

    /// Returns the members' log records from a timestamp of the trace on, in the order of time.
    pub fn journal(&self, since: Duration) -> Result<Vec<Record>> {
        let mut records = Vec::new();
        for node in &self.members {
            records.extend(journal::read(self.lab.journal(node), since)?);
        }
        records.sort_by_key(|record| record.at);
        Ok(records)
    }

    /// Keeps the evidence of a failure, and returns a message with its location. An error in that must not hide the failure.
    pub fn cite_evidence(&self, folder: &Path) -> String {
        match self.keep_evidence(folder) {
            Ok(()) => format!("journals, CIB and trace: {}", folder.display()),
            Err(error) => format!("cannot keep the evidence: {error:#}"),
        }
    }

    /// Saves the trace, the journals and the CIB in a directory.
    pub fn keep_evidence(&self, folder: &Path) -> Result<()> {
        std::fs::create_dir_all(folder).with_context(|| format!("cannot create {}", folder.display()))?;
        std::fs::write(folder.join("trace"), self.history()?)?;
        for node in self.members.iter().chain(&self.remotes) {
            let journal = File::create(folder.join(format!("{node}.journal")))?;
            let mut command = self.lab.journal(node);
            command.args(["--no-pager", "--output=short-precise"]).stdout(journal).stderr(Stdio::null());
            command.status()?;
        }
        // Some members may be off or outside the cluster.
        let cib = self.members.iter().find_map(|node| self.run(node, "cibadmin -Q").ok());
        Ok(std::fs::write(folder.join("cib.xml"), cib.unwrap_or_default())?)
    }
}
