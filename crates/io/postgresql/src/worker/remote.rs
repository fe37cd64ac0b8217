// SPDX-License-Identifier: GPL-2.0-or-later
//! Connections to other members, and the programs that make them.

use crate::account::Account;
use crate::channel::{Channel, Orders};
use crate::resource::Resource;
use crate::server::settings::{self, Values, quoted};
use agents::native::{Error, Result};
use model::NodeName;
use replication::{Position, Reports, Settings};
use std::ffi::OsString;
use std::process::{Command, Stdio};

/// A connection that has gone silent ends after ten seconds.
const TIMEOUTS: &str =
    "connect_timeout=5 keepalives_idle=4 keepalives_interval=2 keepalives_count=3 tcp_user_timeout=10000";

pub struct Remote<'a> {
    pub resource: &'a Resource,
    pub account: &'a Account,
    pub channel: &'a Channel,
    pub orders: &'a Orders,
    pub peers: &'a Reports,
}

/// Returns a command for one of PostgreSQL's programs, with the environment of a service.
pub fn program(resource: &Resource, account: &Account, name: &str) -> Result<Command> {
    let mut command = Command::new(resource.bindir()?.join(name));
    // libpq would obey the variables of whoever has started the cluster.
    let is_foreign =
        |name: &OsString| name.to_str().is_some_and(|it| it.starts_with("PG") || it.starts_with("OCF_"));
    for name in std::env::vars_os().map(|(name, _)| name).filter(is_foreign) {
        command.env_remove(name);
    }
    command.env("HOME", &account.0.dir).env("USER", &account.0.name).env("LOGNAME", &account.0.name);
    command.current_dir("/").stdin(Stdio::null());
    Ok(command)
}

impl Remote<'_> {
    /// Returns the connection string for a member, after writing the password file that it names.
    pub fn conninfo(&self, node: &NodeName) -> Result<String> {
        let host = self.orders.hosts.as_ref().map_or(node.as_str(), |hosts| hosts.of(node));
        let port = self.peers.get(node).map_or(0, |report| report.port);
        let user = quoted(&self.resource.replication_user);
        let file =
            self.write_password()?.map(|file| format!(" passfile={}", quoted(&file))).unwrap_or_default();
        Ok(format!("host={} port={port} user={user} dbname=postgres{file} {TIMEOUTS}", quoted(host)))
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
                (format!("{} application_name={name}", self.conninfo(&source.node)?), slot)
            }
            None => Default::default(),
        };
        Ok([Some(conninfo), Some(slot), Some(String::new()), quorum.as_ref().map(settings::standby_names)])
    }

    /// Returns the command that asks a server for its position, over a replication connection.
    pub fn question(&self, conninfo: &str) -> Result<Command> {
        let mut psql = program(self.resource, self.account, "psql")?;
        psql.args(["-XAtw", "-c", "IDENTIFY_SYSTEM", "-d", &format!("{conninfo} replication=true")]);
        Ok(psql)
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
