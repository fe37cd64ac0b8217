// SPDX-License-Identifier: GPL-2.0-or-later
//! A cluster in a lab, as cases find it: everything runs, once. Decides how a cluster is set up, watched and waited for. Leaves
//! to others: what is wrong with one (`judge`), what is missing (`rest`), what cases do to one (`acts`).

use super::event;
use super::judge::Judge;
use super::rest;
use super::scene::{SITE, Scene};
use crate::BOOT_LIMIT;
use crate::handle::{Held, Lab};
use crate::names;
use crate::place::{INSIDE, Place};
use crate::request::Request;
use crate::setup::Setup;
use anyhow::{Context, Result, anyhow, bail, ensure};
use std::fs::File;
use std::io::Read as _;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};

/// Where the site is found.
pub const ADDRESS: ([u8; 4], u16) = ([10, 99, 0, 100], 80);

/// How long a command on a machine may take.
const COMMAND_LIMIT: Duration = Duration::from_secs(60);
/// How long a cluster may take to come to rest; starting one that knows nothing takes twenty seconds alone.
pub const REST_LIMIT: Duration = Duration::from_secs(120);
/// It has to be at rest for so long, since what is to come may not be seen yet.
const REST: Duration = Duration::from_millis(1500);
const PAUSE: Duration = Duration::from_millis(100);

pub struct Stage {
    lab: Held,
    members: Vec<String>,
    /// What all machines see as /lab.
    pub shared: PathBuf,
    trace: File,
    /// Of the trace, a line that is not complete yet.
    rest: String,
    judge: Judge,
    configured: bool,
    /// Those that are only on the network.
    remotes: Vec<String>,
    scene: &'static Scene,
}

impl Stage {
    /// Boots so many machines, for the tour's usual cluster.
    pub fn up(place: &Place, image: &str, members: usize) -> Result<Stage> {
        Stage::up_with(place, image, &SITE, members, 0)
    }

    /// The same, and some that are only on the network.
    pub fn up_with(
        place: &Place,
        image: &str,
        scene: &'static Scene,
        members: usize,
        others: usize,
    ) -> Result<Stage> {
        let images = vec![image.to_owned(); members + others];
        let setup = Setup {
            images,
            members: Some(members),
            token: 1000,
            corosync: None,
            disk: Some(scene.disk_mb),
            watchdog: 5,
        };
        Stage::boot(place, &setup, scene)
    }

    /// Boots the machines of a setup, and configures nothing.
    pub fn boot(place: &Place, setup: &Setup, scene: &'static Scene) -> Result<Stage> {
        let (members, machines) = (setup.members(), setup.images.len());
        let lab = Lab::new(place.clone()).up(setup)?;
        lab.wait_until_booted(BOOT_LIMIT)?;
        let remotes = (members + 1..=machines).map(names::node).collect();
        let members: Vec<String> = (1..=members).map(names::node).collect();
        let trace = File::open(place.trace()).context("the lab writes no trace")?;
        let shared = place.shared();
        Ok(Stage {
            lab,
            members,
            trace,
            rest: String::new(),
            judge: Judge::new(scene),
            shared,
            configured: false,
            remotes,
            scene,
        })
    }

    /// Configures the cluster, and waits until all runs.
    pub fn configure(&mut self) -> Result<()> {
        let configuration = self.scene.configuration.replace("NODES", &self.members.join(" "));
        std::fs::write(self.shared.join("site.crm"), configuration)?;
        for node in self.members.iter().chain(&self.remotes) {
            self.run(node, self.scene.on_each)?;
        }
        self.run("node1", self.scene.on_first)?;
        self.until_online()?;
        self.run("node1", &format!("crm configure load update {INSIDE}/site.crm"))?;
        if !self.scene.addition.is_empty() {
            std::fs::write(self.shared.join("addition.xml"), self.scene.addition)?;
            let add = "cibadmin --modify --allow-create --scope configuration --xml-file";
            self.run("node1", &format!("{add} {INSIDE}/addition.xml"))?;
        }
        self.ask(&Request::Watch(SocketAddr::from(ADDRESS)))?;
        self.come_to_rest()?;
        self.configured = true;
        self.judge.take_outage();
        Ok(())
    }

    /// Whether it has come to rest once.
    pub fn is_configured(&self) -> bool {
        self.configured
    }

    /// The machines that are only on the network.
    pub fn remotes(&self) -> &[String] {
        &self.remotes
    }

    pub fn scene(&self) -> &'static Scene {
        self.scene
    }

    pub fn members(&self) -> &[String] {
        &self.members
    }

    pub fn ask(&self, request: &Request) -> Result<String> {
        self.lab.ask(request)
    }

    /// Runs a shell script on a machine; gives what it prints.
    pub fn run(&self, node: &str, script: &str) -> Result<String> {
        self.run_within(COMMAND_LIMIT, node, script)
    }

    /// Like [`Stage::run`], with another time limit.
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

    /// Sends a signal to all that is called that. One of them may end by itself before its turn comes: an agent asks `nginx`
    /// for its version at each monitor, and a daemon's child has the daemon's name until it is an agent.
    pub fn signal(&self, node: &str, signal: &str, program: &str) -> Result<()> {
        let each = format!(
            "for one in $(pidof {program}); do kill -{signal} $one && hit=1 || :; done; [ \"$hit\" ]"
        );
        self.run(node, &each).map(|_| ())
    }

    /// Reads what has happened since the last time.
    pub fn look(&mut self) -> Result<&mut Judge> {
        self.trace.read_to_string(&mut self.rest)?;
        let complete = self.rest.rfind('\n').map_or(0, |end| end + 1);
        let rest = self.rest.split_off(complete);
        for line in std::mem::replace(&mut self.rest, rest).lines() {
            if let Some(entry) = event::parse(line) {
                self.judge.hear(&entry);
            }
        }
        Ok(&mut self.judge)
    }

    /// Waits until something has happened.
    pub fn until(
        &mut self,
        what: &str,
        limit: Duration,
        mut happened: impl FnMut(&Judge) -> bool,
    ) -> Result<()> {
        let end = Instant::now() + limit;
        while !happened(self.look()?) {
            ensure!(Instant::now() < end, "{what}: not within {} s", limit.as_secs());
            std::thread::sleep(PAUSE);
        }
        Ok(())
    }

    /// Waits until a command on a machine says something.
    pub fn until_run(&self, node: &str, script: &str, said: impl Fn(&str) -> bool) -> Result<()> {
        let end = Instant::now() + REST_LIMIT;
        while !self.run(node, script).is_ok_and(|answer| said(&answer)) {
            ensure!(
                Instant::now() < end,
                "{node}: {script}: not as it should be within {} s",
                REST_LIMIT.as_secs()
            );
            std::thread::sleep(PAUSE);
        }
        Ok(())
    }

    /// Waits until the cluster says that all its nodes are online.
    pub fn until_online(&self) -> Result<()> {
        self.until_run(&self.members[0], "crm_mon -1", |answer| self.names_all(answer))
    }

    /// Whether the cluster says so now.
    pub fn is_online(&self) -> bool {
        self.run(&self.members[0], "crm_mon -1").is_ok_and(|answer| self.names_all(&answer))
    }

    fn names_all(&self, answer: &str) -> bool {
        answer.contains(&format!("Online: [ {} ]", self.members.join(" ")))
    }

    /// All that has happened.
    pub fn history(&self) -> Result<String> {
        Ok(std::fs::read_to_string(self.shared.join("trace"))?)
    }

    /// Waits until all machines have power, all that can run does, and the cluster has nothing to do.
    pub fn come_to_rest(&mut self) -> Result<()> {
        let end = Instant::now() + REST_LIMIT;
        let mut since = None;
        loop {
            let restless = self.restless()?;
            match (&restless, since) {
                (Some(_), _) => since = None,
                (None, None) => since = Some(Instant::now()),
                (None, Some(since)) if Instant::now() - since >= REST => return Ok(()),
                (None, Some(_)) => {}
            }
            if Instant::now() > end {
                bail!("not at rest within {} s: {}", REST_LIMIT.as_secs(), restless.unwrap_or_default());
            }
            std::thread::sleep(PAUSE);
        }
    }

    /// What there is still to wait for.
    fn restless(&mut self) -> Result<Option<String>> {
        self.look()?;
        let missing = rest::missing(self.scene, &self.judge, &self.members);
        Ok(missing.or_else(|| match self.controller() {
            Some(node) => (!self.is_idle(&node)).then(|| format!("{node} has something to do")),
            None => Some("no node is the DC".to_owned()),
        }))
    }

    /// The DC, if there is one.
    pub fn controller(&self) -> Option<String> {
        let asked = |node: &String| self.run(node, "crmadmin -D 2>&1").ok();
        let answer = self.members.iter().filter(|node| self.judge.has_power(node)).find_map(asked)?;
        self.members.iter().find(|node| answer.split_whitespace().any(|word| word == node.as_str())).cloned()
    }

    pub fn is_idle(&self, controller: &str) -> bool {
        self.run(controller, &format!("crmadmin -S {controller} 2>&1"))
            .is_ok_and(|answer| answer.contains("S_IDLE"))
    }

    /// Everything that happened, and what the cluster and its machines say of it, as files of a folder.
    pub fn keep_evidence(&self, folder: &Path) -> Result<()> {
        std::fs::create_dir_all(folder).with_context(|| format!("cannot make {}", folder.display()))?;
        std::fs::write(folder.join("trace"), self.history()?)?;
        for node in self.members.iter().chain(&self.remotes) {
            let journal = File::create(folder.join(format!("{node}.journal")))?;
            let mut command = self.lab.journal(node);
            command.args(["--no-pager", "--output=short-precise"]).stdout(journal).stderr(Stdio::null());
            command.status()?;
        }
        // Whoever can say it; the others are off or not in the cluster.
        let cib = self.members.iter().find_map(|node| self.run(node, "cibadmin -Q").ok());
        Ok(std::fs::write(folder.join("cib.xml"), cib.unwrap_or_default())?)
    }
}
