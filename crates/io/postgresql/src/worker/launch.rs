// SPDX-License-Identifier: GPL-2.0-or-later
//! The server's command line.

use super::kept;
use super::remote::program;
use crate::account::Account;
use crate::journal;
use crate::resource::Resource;
use crate::server::sql::Session;
use crate::server::{Postmaster, settings};
use agents::native::{Error, Result};
use replication::tuning::Tuning;
use std::fs::DirBuilder;
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, symlink};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, Command};

/// A standby exits if one of these is lower than on its last primary ("Hot Standby" in PostgreSQL's manual). Each has its
/// label in the output of `pg_controldata`.
const LIMITS: [(&str, &str); 5] = [
    ("max_connections", "max_connections"),
    ("max_worker_processes", "max_worker_processes"),
    ("max_wal_senders", "max_wal_senders"),
    ("max_prepared_transactions", "max_prepared_xacts"),
    ("max_locks_per_transaction", "max_locks_per_xact"),
];

fn postgres(resource: &Resource, account: &Account, first: &[&str]) -> Result<Command> {
    let mut postgres = program(resource, account, "postgres")?;
    // After a reboot, another process of the same user can have that ID, and PostgreSQL would take it for a server. It ignores the one
    // in this variable, and still refuses if the old shared memory is in use (`CreateLockFile` in `miscinit.c`).
    postgres.envs(Postmaster::stale_pid(resource).map(|pid| ("PG_GRANDPARENT_PID", pid.to_string())));
    postgres.args(first).arg("-D").arg(&resource.pgdata);
    postgres.args(resource.config().map(|file| format!("--config-file={}", file.display())));
    Ok(postgres)
}

/// `raised` are further settings, as `NAME=VALUE`.
pub fn launch(resource: &Resource, account: &Account, raised: &[String]) -> Result<Child> {
    let mut postgres = postgres(resource, account, &[])?;
    postgres
        .args(settings::FIXED.into_iter().chain(raised.iter().map(String::as_str)).flat_map(|it| ["-c", it]));
    journal::attach(resource, &mut postgres).map_err(Error::during("connect postgres to the journal"))?;
    // With its working directory, a stop finds it before it has written its pid file.
    postgres.current_dir(&resource.pgdata).process_group(0).spawn().map_err(Error::during("run postgres"))
}

/// Returns the command that recovers a restored backup, and then shuts down. In single-user mode no client can see the data
/// meanwhile, and without `hot_standby` no limit in the WAL can be too high.
pub fn recovery(resource: &Resource, account: &Account) -> Result<Command> {
    let mut postgres = postgres(resource, account, &["--single"])?;
    postgres.args([
        "-c",
        "hot_standby=off",
        "-c",
        "recovery_target_action=promote",
        "-c",
        "wal_log_hints=on",
    ]);
    postgres.args(["-c", "logging_collector=off", "-c", "log_destination=stderr", "template1"]);
    Ok(postgres)
}

/// Has PostgreSQL check the settings, which `file` has as the next `postgresql.auto.conf`, without using them.
///
/// Only for a setting that it computes does `-C` check their combination, and load the libraries and certificates
/// (`PostmasterMain` in `postmaster.c`). That locks the data folder, so it gets one that has links to the real files.
pub fn validate(resource: &Resource, account: &Account, tuning: &Tuning, file: &[u8]) -> Result<()> {
    let folder = resource.runtime_folder().join("trial");
    link_data(&resource.pgdata, &folder, file)
        .map_err(Error::during(format_args!("create {}", folder.display())))?;
    let mut postgres = postgres(resource, account, &["-C", "shared_memory_size"])?;
    postgres.arg(format!("--data_directory={}", folder.display()));
    postgres.args(tuning.0.iter().map(|(name, value)| format!("--{name}={value}")));
    succeeds(&mut postgres, "FATAL:")?;
    // Only a session would load these, and no client could log in without them.
    let Some(libraries) = tuning.0.get("session_preload_libraries") else { return Ok(()) };
    succeeds(postgres.arg(format!("--shared_preload_libraries={libraries}")), "FATAL:")
}

/// Has PostgreSQL read its configuration files, as it would at a start. Its first message names the value.
pub fn check_files(resource: &Resource, account: &Account) -> Result<()> {
    succeeds(&mut postgres(resource, account, &["-C", "port"])?, "LOG:")
}

/// The error has PostgreSQL's messages from the first one of this level on.
fn succeeds(postgres: &mut Command, level: &str) -> Result<()> {
    let output = postgres.env("LC_ALL", "C").output().map_err(Error::during("run postgres"))?;
    let text = String::from_utf8_lossy(&output.stderr);
    match output.status.success() {
        true => Ok(()),
        false => Err(Error::failed(text.split_once(level).map_or(&*text, |(_, message)| message).trim())),
    }
}

fn link_data(pgdata: &Path, folder: &Path, file: &[u8]) -> io::Result<()> {
    kept::remove(folder)?;
    DirBuilder::new().mode(0o700).create(folder)?;
    for path in kept::content(pgdata)? {
        if let Some(name) =
            path.file_name().filter(|name| *name != "postmaster.pid" && *name != settings::FILE)
        {
            symlink(&path, folder.join(name))?;
        }
    }
    std::fs::write(folder.join(settings::FILE), file)
}

fn output(command: &mut Command) -> Option<String> {
    let output = command.env("LC_ALL", "C").output().ok().filter(|it| it.status.success())?;
    Some(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

/// Returns a setting as the configuration files have it; `None` if PostgreSQL refuses them.
pub fn configured(resource: &Resource, account: &Account, name: &str) -> Option<String> {
    output(&mut postgres(resource, account, &["-C", name]).ok()?)
}

/// Returns the last primary's value of each limit of which `own` gives a lower one, as `NAME=VALUE`.
fn limits_above(
    resource: &Resource,
    account: &Account,
    mut own: impl FnMut(&str) -> Option<String>,
) -> Vec<String> {
    let control =
        program(resource, account, "pg_controldata").ok().and_then(|mut it| output(it.arg(&resource.pgdata)));
    let above = |(name, label): (&str, &str)| {
        let needed =
            control.as_ref()?.lines().find_map(|line| line.strip_prefix(label)?.strip_prefix(" setting:"))?;
        let needed: u32 = needed.trim().parse().ok()?;
        (own(name)?.parse::<u32>().ok()? < needed).then(|| format!("{name}={needed}"))
    };
    LIMITS.into_iter().filter_map(above).collect()
}

/// Lists the limits that a standby needs beyond its configuration.
pub fn lowered_limits(resource: &Resource, account: &Account) -> Vec<String> {
    limits_above(resource, account, |name| configured(resource, account, name))
}

/// Lists the limits for which a running standby has paused its replay (`RecoveryRequiresIntParameter` in `xlogrecovery.c`).
pub fn exceeded_limits(resource: &Resource, account: &Account, session: &mut Session) -> Vec<String> {
    limits_above(resource, account, |name| session.rows(&format!("SHOW {name}")).ok()?.first()?.get(name))
}
