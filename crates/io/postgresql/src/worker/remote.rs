// SPDX-License-Identifier: GPL-2.0-or-later
//! Connections to other members, and the programs that make them.

use crate::account::Account;
use crate::channel::Channel;
use crate::orders::Orders;
use crate::resource::Resource;
use crate::server::settings::{self, Values, quoted};
use agents::native::{Error, Result};
use model::NodeName;
use replication::{Position, Report, Reports, Settings};
use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::OsStrExt as _;
use std::path::PathBuf;
use std::process::{Command, Stdio};

/// A connection that has gone silent ends after ten seconds.
const TIMEOUTS: &str =
    "connect_timeout=5 keepalives_idle=4 keepalives_interval=2 keepalives_count=3 tcp_user_timeout=10000";

/// The same for the server's end. A question that the network has cut short would keep one of its `max_wal_senders` for two hours.
const SERVER_TIMEOUTS: &str =
    "options='-ctcp_keepalives_idle=4 -ctcp_keepalives_interval=2 -ctcp_keepalives_count=3'";

/// Longer than a jumbo frame, so that a link which drops large packets fails the question too.
const QUESTION_BYTES: usize = 10_000;

/// Leads from the data folder to the password. A backup of a standby has its name and its slot, and could confirm commits in its
/// place. It lacks this link, since backups leave out what begins with `pgsql_tmp` ("Making a Base Backup" in PostgreSQL's manual).
pub const PASSWORD_LINK: &str = "pgsql_tmp.password";

pub struct Remote<'a> {
    pub resource: &'a Resource,
    pub account: &'a Account,
    pub channel: &'a Channel,
    pub orders: &'a Orders,
    pub peers: &'a Reports,
    /// The time by which this node delays its replay. `None` keeps the present one: a mistake in `replicas` must not end a delay.
    pub delay_ms: Option<u32>,
}

/// Returns a command for one of PostgreSQL's programs, with the environment of a service.
pub fn program(resource: &Resource, account: &Account, name: &str) -> Result<Command> {
    Ok(as_service(Command::new(resource.bindir()?.join(name)), account))
}

/// Returns a command for the administrator's shell line, with each `%LETTER` replaced. Like PostgreSQL, it runs that in the
/// data folder, and reads `%%` as one percent sign.
pub fn shell(resource: &Resource, account: &Account, line: &str, values: &[(&str, &str)]) -> Command {
    let filled =
        |part: &str| values.iter().fold(part.to_owned(), |part, (name, value)| part.replace(name, value));
    let mut command = as_service(Command::new("/bin/sh"), account);
    command
        .arg("-c")
        .arg(Vec::from_iter(line.split("%%").map(filled)).join("%"))
        .current_dir(&resource.pgdata);
    command
}

fn as_service(mut command: Command, account: &Account) -> Command {
    // libpq would obey the variables of whoever has started the cluster.
    let is_foreign =
        |name: &OsString| name.to_str().is_some_and(|it| it.starts_with("PG") || it.starts_with("OCF_"));
    for name in std::env::vars_os().map(|(name, _)| name).filter(is_foreign) {
        command.env_remove(name);
    }
    command.env("HOME", &account.0.dir).env("USER", &account.0.name).env("LOGNAME", &account.0.name);
    command.current_dir("/").stdin(Stdio::null());
    command
}

impl Remote<'_> {
    /// Returns the report of the primary that the members follow.
    pub fn primary(&self) -> Option<&Report> {
        self.peers.values().filter(|report| report.primary().is_some()).max_by_key(|report| &report.members)
    }

    /// Returns the connection string for a member, after writing the password file that it names.
    pub fn conninfo(&self, node: &NodeName) -> Result<String> {
        Ok(self.conninfo_with(node, self.write_password()?.as_deref()))
    }

    fn conninfo_with(&self, node: &NodeName, password_file: Option<&str>) -> String {
        let host = self.orders.host(node);
        let authority = self.orders.options.tls_authority.as_deref();
        let tls = authority
            .map(|it| format!(" sslmode=verify-full sslrootcert={}", quoted(it)))
            .unwrap_or_default();
        let port = self.peers.get(node).map_or(0, |report| report.port);
        let user = quoted(&self.resource.replication_user);
        let file = password_file.map(|file| format!(" passfile={}", quoted(file))).unwrap_or_default();
        format!("host={} port={port} user={user} dbname=postgres{file}{tls} {TIMEOUTS}", quoted(host))
    }

    /// Returns the connection string of the server's own receiver.
    fn receiver_conninfo(&self, node: &NodeName) -> Result<String> {
        let (file, link) = (self.write_password()?, self.resource.pgdata.join(PASSWORD_LINK));
        if let Some(file) = file.as_ref().filter(|file| link.read_link().ok().is_none_or(|old| old != **file))
        {
            let linked = super::kept::remove(&link).and_then(|()| std::os::unix::fs::symlink(file, &link));
            linked.map_err(Error::during(format_args!("create {}", link.display())))?;
        }
        Ok(self.conninfo_with(node, file.and(Some(PASSWORD_LINK))))
    }

    /// Like [`Remote::conninfo`], for a server that must still be a primary. A report may be outdated.
    pub fn primary_conninfo(&self, node: &NodeName) -> Result<String> {
        Ok(self.conninfo(node)? + " target_session_attrs=primary")
    }

    /// Returns the file's path; `None` without a password.
    pub fn write_password(&self) -> Result<Option<String>> {
        let Some(password) = &self.orders.password else { return Ok(None) };
        let (file, line) = (
            self.channel.password_file(),
            format!("*:*:*:*:{}\n", password.replace('\\', "\\\\").replace(':', "\\:")),
        );
        if crate::server::read_text(&file).ok().as_ref() != Some(&line) {
            sys::files::replace(&file, line.as_bytes()).map_err(Error::during("write the password file"))?;
        }
        Ok(Some(file.to_string_lossy().into_owned()))
    }

    /// An empty `restore_command` keeps WAL from arriving by way of the archive (rule D3).
    pub fn values(&self, Settings { source, quorum }: &Settings) -> Result<Values> {
        let node = &self.resource.node;
        let (conninfo, slot) = match source {
            Some(source) => {
                let name = settings::application_name(node, source.timeline);
                // A voter may not have created its slots yet.
                let slot = source.timeline.map(|_| settings::slot_name(node)).unwrap_or_default();
                (format!("{} application_name={name}", self.receiver_conninfo(&source.node)?), slot)
            }
            None => Default::default(),
        };
        let standbys = quorum.as_ref().map(settings::standby_names);
        Ok([
            Some(conninfo),
            Some(slot),
            Some(String::new()),
            standbys,
            self.delay_ms.map(|ms| ms.to_string()),
        ])
    }

    /// Returns the command that asks a server for its position, over a replication connection.
    pub fn question(&self, conninfo: &str) -> Result<Command> {
        let mut psql = program(self.resource, self.account, "psql")?;
        let question = format!("{:QUESTION_BYTES$}", "IDENTIFY_SYSTEM");
        psql.args([
            "-XAtw",
            "-c",
            &question,
            "-d",
            &format!("{conninfo} replication=true {SERVER_TIMEOUTS}"),
        ]);
        Ok(psql)
    }

    /// Returns the folders of a primary's tablespaces.
    pub fn tablespaces(&self, node: &NodeName) -> Result<Vec<PathBuf>> {
        let mut psql = program(self.resource, self.account, "psql")?;
        let question = "SELECT pg_catalog.pg_tablespace_location(oid) FROM pg_catalog.pg_tablespace";
        // A replication connection is possible even if the clients have taken all others.
        let conninfo = self.primary_conninfo(node)? + " replication=database options=-cstatement_timeout=5s";
        let output = psql
            .args(["-XAtw0", "-c", question, "-d", &conninfo])
            .output()
            .map_err(Error::during("run psql"))?;
        if !output.status.success() {
            return Err(Error::failed(String::from_utf8_lossy(&output.stderr)));
        }
        let all = output.stdout.split(|&byte| byte == 0).map(|name| PathBuf::from(OsStr::from_bytes(name)));
        Ok(all.filter(|location| location.is_absolute()).collect())
    }

    /// Returns how far a primary has flushed its WAL.
    pub fn position(&self, node: &NodeName) -> Result<Position> {
        let output =
            self.question(&self.primary_conninfo(node)?)?.output().map_err(Error::during("run psql"))?;
        let answer = String::from_utf8_lossy(&output.stdout);
        let mut fields = answer.trim().split('|').skip(1);
        let mut parse =
            || Some(Position { timeline: fields.next()?.parse().ok()?, lsn: fields.next()?.parse().ok()? });
        parse().ok_or_else(|| Error::failed(String::from_utf8_lossy(&output.stderr)))
    }
}
