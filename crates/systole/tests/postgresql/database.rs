// SPDX-License-Identifier: GPL-2.0-or-later
//! A local cluster with a real PostgreSQL on each node.

use crate::common::Town;
use anyhow::{Context, Result, ensure};
use demo::cluster::wait_for;
use dev_support::{Postgresql, reserve_port};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use std::cell::Cell;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

pub const NODES: [&str; 3] = ["n1", "n2", "n3"];
/// In a cluster of [`NODES`], since the local engine gives no quorum to one of two.
pub const PAIR: [&str; 2] = ["n1", "n2"];
pub const REPLICA: &str = "n4";
const TIMEOUT: Duration = Duration::from_secs(180);

pub struct Database {
    pub town: Town,
    pub postgresql: Postgresql,
    ports: Vec<(&'static str, u16)>,
    folder: tempfile::TempDir,
    /// The first of [`NODES`].
    members: Cell<usize>,
    /// The node on which the tools run.
    console: &'static str,
}

impl Database {
    /// Runs `test` on a whole cluster, unless PostgreSQL is missing.
    pub fn test(test: impl FnOnce(&Database) -> Result<()>) {
        Database::test_with("", test);
    }

    /// Like [`Database::test`], with further lines in each `postgresql.conf`.
    pub fn test_with(settings: &str, test: impl FnOnce(&Database) -> Result<()>) {
        Database::test_on(&NODES, settings, test);
    }

    /// The nodes may include [`REPLICA`].
    pub fn test_on(nodes: &[&'static str], settings: &str, test: impl FnOnce(&Database) -> Result<()>) {
        if let Some(postgresql) = Postgresql::installed() {
            let database = Database::new(postgresql, nodes).unwrap();
            database.run(settings, |_| Ok(()), test);
        }
    }

    /// Runs `test` on a whole [`PAIR`]. `prepare` runs when n1 has a stopped database, and the cluster has no resource for it.
    pub fn test_pair(
        prepare: impl FnOnce(&Database) -> Result<()>,
        test: impl FnOnce(&Database) -> Result<()>,
    ) {
        if let Some(postgresql) = Postgresql::installed() {
            let mut database = Database::new(postgresql, &NODES).unwrap();
            (database.members, database.console) = (PAIR.len().into(), "n3");
            database.run("", prepare, test);
        }
    }

    fn run(
        &self,
        settings: &str,
        prepare: impl FnOnce(&Database) -> Result<()>,
        test: impl FnOnce(&Database) -> Result<()>,
    ) {
        let result = self.create(settings, prepare).and_then(|()| test(self));
        result.unwrap_or_else(|error| panic!("{error:#}\n{}", self.logs()));
    }

    fn members(&self) -> &'static [&'static str] {
        &NODES[..self.members.get()]
    }

    fn hosts(&self) -> String {
        Vec::from_iter(self.members().iter().map(|node| format!("{node}=127.0.0.1"))).join(" ")
    }

    /// Makes a pair three members.
    pub fn grow(&self) -> Result<()> {
        self.members.set(NODES.len());
        self.set("members", &self.hosts())?;
        self.tool("cibadmin", &["--delete", "--xml-text", r#"<rsc_location id="not-on-n3"/>"#]).map(drop)
    }

    fn new(postgresql: Postgresql, nodes: &[&'static str]) -> Result<Database> {
        let folder = tempfile::Builder::new().prefix("pg-").tempdir()?;
        postgresql.take(folder.path())?;
        let ports = nodes.iter().map(|&node| Ok((node, reserve_port()?))).collect::<Result<_>>()?;
        let town = Town::of(nodes.len().try_into()?, "")?;
        Ok(Database { town, postgresql, ports, folder, members: NODES.len().into(), console: "n1" })
    }

    /// Lays it out like Debian, with the configuration outside the data. `max_connections` is lower than it was for
    /// `initdb`, and a point-in-time recovery has left its target.
    fn create(&self, further: &str, prepare: impl FnOnce(&Database) -> Result<()>) -> Result<()> {
        let folder = self.folder.path().display();
        dev_support::output(
            self.postgresql
                .program("initdb")
                .args(["--no-sync", "--wal-segsize=1", "-A", "peer"])
                .arg(self.pgdata("n1")),
        )?;
        std::fs::write(
            self.folder.path().join("hba"),
            "local all,replication all peer\nhost all,replication all 127.0.0.1/32 scram-sha-256\n",
        )?;
        let mut of_nodes = String::new();
        for (node, port) in &self.ports {
            let settings = format!(
                "port = {port}\nlisten_addresses = '127.0.0.1'\nunix_socket_directories = '{folder}'\nhba_file = '{folder}/hba'\n\
                 shared_buffers = 1MB\nmax_connections = 20\nrecovery_target_name = 'left over'\n{further}"
            );
            std::fs::write(self.config(node), settings)?;
            of_nodes += &format!(
                r##"<instance_attributes id="db-{node}"><rule id="db-{node}-rule" score="INFINITY">
                    <expression id="db-{node}-is" attribute="#uname" operation="eq" value="{node}"/></rule>
                    <nvpair id="db-{node}-data" name="pgdata" value="{folder}/{node}"/>
                    <nvpair id="db-{node}-config" name="config" value="{folder}/{node}.conf"/></instance_attributes>"##
            );
        }
        let replicas = if self.ports.len() > NODES.len() {
            r#"<nvpair id="db-replicas" name="replicas" value="n4=127.0.0.1"/>"#
        } else {
            ""
        };
        prepare(self)?;
        let hosts = self.hosts();
        let clone = format!(
            r#"<clone id="db-clone"><meta_attributes id="db-meta"><nvpair id="db-promotable" name="promotable" value="true"/></meta_attributes>
            <primitive id="db" class="ocf" provider="systole" type="postgresql">{of_nodes}<instance_attributes id="db-all">
              <nvpair id="db-members" name="members" value="{hosts}"/>
              {replicas}<nvpair id="db-password" name="password" value="it's a:\ secret"/>
              <nvpair id="db-user" name="system_user" value="{}"/><nvpair id="db-bindir" name="bindir" value="{}"/>
            </instance_attributes><operations>
              <op id="db-promote" name="promote" interval="0" timeout="120s"/>
              <op id="db-primary" name="monitor" role="Promoted" interval="2s" timeout="60s"/>
              <op id="db-standby" name="monitor" role="Unpromoted" interval="3s" timeout="60s"/>
            </operations></primitive></clone>"#,
            self.postgresql.user.name,
            self.postgresql.bindir.display()
        );
        let ban = r#"<rsc_location id="not-on-n3" rsc="db-clone" node="n3" score="-INFINITY"/>"#;
        let ban = if self.members() == PAIR { ban } else { "" };
        let change = format!(
            "<configuration><resources>{clone}</resources><constraints>{ban}</constraints></configuration>"
        );
        self.tool(
            "cibadmin",
            &["--modify", "--allow-create", "--scope", "configuration", "--xml-text", &change],
        )?;
        self.whole().and_then(|primary| self.sql(primary, "CREATE TABLE t (n int)")).map(drop)
    }

    pub fn pgdata(&self, node: &str) -> PathBuf {
        self.folder.path().join(node)
    }

    pub fn config(&self, node: &str) -> PathBuf {
        self.pgdata(node).with_extension("conf")
    }

    pub fn system_user(&self) -> &str {
        &self.postgresql.user.name
    }

    /// Returns what the agent and the server have logged on a node.
    pub fn log(&self, node: &str) -> String {
        std::fs::read_to_string(self.folder.path().join(format!("{node}.systole/log"))).unwrap_or_default()
    }

    pub fn until_status_has(&self, text: &str) -> Result<()> {
        self.until(&format!("a status with '{text}'"), || {
            self.systole("status").is_ok_and(|it| it.1.contains(text))
        })
    }

    /// Lists the names of what the agent has set aside on a node.
    pub fn kept(&self, node: &str) -> Vec<String> {
        let entries = self
            .folder
            .path()
            .join(format!("{node}.systole/kept"))
            .read_dir()
            .into_iter()
            .flatten()
            .flatten();
        entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect()
    }

    /// Returns a command for one of PostgreSQL's clients, with the address of a node's server.
    pub fn client(&self, name: &str, node: &str) -> Result<Command> {
        let (_, port) = self.ports.iter().find(|(it, _)| *it == node).context("no such node")?;
        let mut client = self.postgresql.program(name);
        client.args(["-p", &port.to_string(), "-h"]).arg(self.folder.path());
        Ok(client)
    }

    pub fn sql(&self, node: &str, statements: &str) -> Result<String> {
        dev_support::output(self.client("psql", node)?.args(["-XAtq", "-d", "postgres", "-c", statements]))
    }

    /// Returns the exit code and all output.
    pub fn systole(&self, arguments: &str) -> Result<(i32, String)> {
        let output =
            self.town.cluster.tool(self.console, "systole", &Vec::from_iter(arguments.split(' ')))?;
        let text = String::from_utf8([output.stdout, output.stderr].concat())?;
        Ok((output.status.code().unwrap_or(-1), Vec::from_iter(text.split_whitespace()).join(" ")))
    }

    pub fn tool(&self, name: &str, arguments: &[&str]) -> Result<String> {
        self.town.cluster.tool_stdout(self.console, name, arguments)
    }

    pub fn set(&self, parameter: &str, value: &str) -> Result<()> {
        self.tool("crm_resource", &["-r", "db", "--set-name", "db-all", "-p", parameter, "-v", value])
            .map(drop)
    }

    pub fn run_all(&self, is_running: bool) -> Result<()> {
        let role = if is_running { "Started" } else { "Stopped" };
        self.tool("crm_resource", &["-r", "db-clone", "--meta", "-p", "target-role", "-v", role])?;
        self.tool("crm_resource", &["--wait"]).map(drop)
    }

    pub fn until_says(&self, node: &str, question: &str, answer: &str) -> Result<()> {
        self.until(&format!("{question} on {node}"), || self.sql(node, question).is_ok_and(|it| it == answer))
    }

    pub fn successor(&self, old: &str) -> Result<&'static str> {
        wait_for("a successor", TIMEOUT, || Ok(self.primary().filter(|node| *node != old)))
    }

    /// Returns the process with this `backend_type`.
    pub fn process(&self, node: &str, kind: &str) -> Result<Pid> {
        let pid =
            self.sql(node, &format!("SELECT pid FROM pg_stat_activity WHERE backend_type = '{kind}'"))?;
        Ok(Pid::from_raw(pid.parse()?))
    }

    pub fn until(&self, what: &str, mut holds: impl FnMut() -> bool) -> Result<()> {
        wait_for(what, TIMEOUT, || Ok(holds().then_some(())))
    }

    pub fn primary(&self) -> Option<&'static str> {
        NODES.into_iter().find(|node| self.sql(node, "SELECT pg_is_in_recovery()").is_ok_and(|it| it == "f"))
    }

    /// Waits until all standbys confirm commits and `status` sees no problem. Returns the primary.
    pub fn whole(&self) -> Result<&'static str> {
        const STANDBYS: &str = "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum'";
        wait_for("a whole database", TIMEOUT, || {
            let primary = self.primary().filter(|node| {
                self.sql(node, STANDBYS).is_ok_and(|count| count == (self.members().len() - 1).to_string())
            });
            // A test may have killed one server twice, which is a series.
            Ok(primary.filter(|_| {
                self.systole("status --ignore failing --ignore drift --ignore maintenance")
                    .is_ok_and(|(code, _)| code == 0)
            }))
        })
    }

    /// Waits until each node has exactly these rows.
    pub fn all_have(&self, rows: &str) -> Result<()> {
        let has = |node| {
            self.sql(node, "SELECT string_agg(n::text, ' ' ORDER BY n) FROM t").is_ok_and(|it| it == rows)
        };
        self.until(&format!("the rows {rows}"), || self.members().iter().copied().all(has))
    }

    pub fn postmaster(&self, node: &str) -> Option<Pid> {
        let text = std::fs::read_to_string(self.pgdata(node).join("postmaster.pid")).ok()?;
        let pid = text.lines().next()?.parse().ok()?;
        (std::fs::read_link(format!("/proc/{pid}/cwd")).ok()? == self.pgdata(node))
            .then(|| Pid::from_raw(pid))
    }

    /// Freezes the primary's sender to a standby, which stalls the replication without closing its connection.
    pub fn stall(&self, primary: &str, standby: &str) -> Result<()> {
        let pid = self.sql(
            primary,
            &format!("SELECT pid FROM pg_stat_replication WHERE application_name LIKE '{standby}@%'"),
        )?;
        Ok(kill(Pid::from_raw(pid.parse()?), Signal::SIGSTOP)?)
    }

    /// Ends or allows a node's instance, as a drain would without its checks.
    pub fn set_standby(&self, node: &str, is_on: bool) -> Result<()> {
        self.tool("crm_standby", &["--node", node, "--update", if is_on { "on" } else { "off" }])?;
        self.until("the change of standby", || self.postmaster(node).is_some() != is_on)?;
        // The action goes on after the server's exit.
        self.town.cluster.settle(TIMEOUT)
    }

    pub fn expect(&self, arguments: &str, code: i32, text: &str) -> Result<()> {
        let (actual, output) = self.systole(arguments)?;
        ensure!(actual == code && output.contains(text), "systole {arguments} ends with {actual}: {output}");
        Ok(())
    }

    fn logs(&self) -> String {
        let of_node = |node| {
            let log = self.log(node);
            let lines: Vec<&str> = log.lines().collect();
            format!("--- {node}:\n{}\n", lines[lines.len().saturating_sub(60)..].join("\n"))
        };
        NODES.map(of_node).concat() + &self.systole("status").unwrap_or_default().1
    }
}

impl Drop for Database {
    /// A frozen process outlives its postmaster, and has overwritten the environment by which the cluster would find it.
    fn drop(&mut self) {
        self.ports.iter().for_each(|(node, _)| drop(self.town.cluster.crash(node)));
        for entry in Path::new("/proc").read_dir().into_iter().flatten().flatten() {
            let is_ours = entry
                .path()
                .join("cwd")
                .read_link()
                .is_ok_and(|folder| folder.starts_with(self.folder.path()));
            if let (true, Ok(pid)) = (is_ours, entry.file_name().to_string_lossy().parse()) {
                let _ = kill(Pid::from_raw(pid), Signal::SIGKILL);
            }
        }
    }
}
