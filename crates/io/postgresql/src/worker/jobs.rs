// SPDX-License-Identifier: GPL-2.0-or-later
//! Rewinds, copies and recoveries, which run beside the worker's loop (rules D9 and D16).

use super::remote::{PASSWORD_LINK, Remote, program, shell};
use super::{kept, launch, own_files, tablespaces, unlogged};
use crate::account::Account;
use crate::journal::log;
use crate::resource::Resource;
use crate::server::control::{Control, backup_checkpoint};
use crate::server::wal::Wal;
use crate::server::{RECOVERY_SIGNAL, STANDBY_SIGNAL, archiver, free_bytes, read_tail};
use agents::native::{Error, Result};
use model::NodeName;
use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, getpgid, getpgrp};
use replication::{Job, Lsn, Need, Source};
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::time::{Duration, Instant};

/// The pause after a failed copy doubles between these limits, since each attempt makes the primary write a checkpoint.
const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(30);
/// The end of a program's output that is read for its progress and its error.
const TAIL_BYTES: u64 = 2048;
const PERCENT_STEP: u8 = 10;

pub struct Jobs<'r> {
    resource: &'r Resource,
    account: &'r Account,
    job: Option<Job>,
    child: Option<Child>,
    /// The last failure, and the time until which no copy begins.
    failure: Option<(String, Instant)>,
    pause: Duration,
    /// The folders in which the tablespaces are being copied.
    tablespace_copies: Vec<PathBuf>,
    /// The database that the administrator's `copy_command` is restoring.
    from_backup: Option<u64>,
    /// That command gets one attempt.
    has_tried_backup: bool,
    /// Whether the database has every acknowledged commit of the data that the copy replaces.
    is_dispensable: bool,
}

impl<'r> Jobs<'r> {
    pub fn new(resource: &'r Resource, account: &'r Account) -> Jobs<'r> {
        let mut jobs = Jobs {
            resource,
            account,
            job: None,
            child: None,
            failure: None,
            pause: Duration::ZERO,
            tablespace_copies: Vec::new(),
            from_backup: None,
            has_tried_backup: false,
            is_dispensable: false,
        };
        jobs.forget();
        jobs
    }

    pub fn poll(&mut self) -> Option<Job> {
        let Some(status) = self.child.as_mut().and_then(|child| child.try_wait().ok()?) else {
            return self.job.clone();
        };
        self.child = None;
        let result = match (self.job.take(), status.success()) {
            (Some(Job::Copying(source)), true) => {
                self.check_copy(&source).map(|()| Some(Job::Copied(source)))
            }
            (Some(Job::Recovering), true) => Ok(None),
            (_, true) => finish(&self.resource.pgdata).map(|()| Some(Job::Finished)),
            (_, false) => {
                let output = self.output();
                let is_error = |line: &&str| {
                    ["error: ", "ERROR: ", "FATAL: ", "PANIC: "].iter().any(|it| line.contains(it))
                };
                Err(io::Error::other(output.lines().find(is_error).map_or(status.to_string(), str::to_owned)))
            }
        };
        match result {
            Ok(job) => (self.job, self.failure, self.pause) = (job, None, Duration::ZERO),
            Err(error) => {
                log(format_args!(
                    "The rewind, copy or recovery has failed: {error}; its output is in {}",
                    self.output_file().display()
                ));
                let pause = self.pause;
                self.pause = (2 * pause).clamp(PAUSE_MIN, PAUSE_MAX);
                self.failure = Some((error.to_string(), Instant::now() + pause));
                self.forget();
            }
        }
        self.job.clone()
    }

    fn check_copy(&self, source: &Source) -> io::Result<()> {
        let folder = self.copy_folder();
        match (self.from_backup, backup_checkpoint(&folder)) {
            (Some(system), Some(_)) if Control::read(&folder)?.system == system => finish(&folder),
            (Some(_), _) => {
                Err(io::Error::other("copy_command has restored no base backup of this database"))
            }
            (None, checkpoint) if checkpoint.map(|it| it.timeline) == source.timeline => finish(&folder),
            (None, _) => Err(io::Error::other("the primary has changed")),
        }
    }

    fn is_pausing(&self) -> bool {
        self.failure.as_ref().is_some_and(|(_, until)| Instant::now() < *until)
    }

    pub fn error(&self) -> Option<String> {
        self.failure.as_ref().map(|(reason, _)| reason.clone())
    }

    /// Both programs print lines such as `1024/4096 kB (25%)`.
    pub fn percent(&self) -> Option<u8> {
        let output = self.child.as_ref().map(|_| self.output())?;
        let percent: u8 = output.rsplit_once("%)")?.0.rsplit_once('(')?.1.parse().ok()?;
        Some(percent - percent % PERCENT_STEP)
    }

    /// Ends a copy, and deletes what it has fetched.
    pub fn forget(&mut self) {
        if let Some(mut child) = self.child.take() {
            // It may be gone already.
            let _ = child.kill().and_then(|()| child.wait());
        }
        if !self.tablespace_copies.is_empty() || self.copy_folder().exists() {
            kill_wal_streamers();
        }
        for folder in std::mem::take(&mut self.tablespace_copies).into_iter().chain([self.copy_folder()]) {
            if let Err(error) = kept::remove(&folder) {
                self.failure =
                    Some((format!("{} cannot be removed: {error}", folder.display()), Instant::now()));
            }
        }
        (self.job, self.from_backup) = (None, None);
    }

    /// Does nothing during the pause after a failure.
    pub fn recover(&mut self) -> Result<()> {
        if self.is_pausing() {
            return Ok(());
        }
        // A standby would wait for ever for a target that the archive does not reach.
        let pgdata = &self.resource.pgdata;
        let signal = || {
            sys::files::replace(&pgdata.join(RECOVERY_SIGNAL), b"")
                .and_then(|()| kept::remove(&pgdata.join(STANDBY_SIGNAL)))
        };
        signal().map_err(Error::during("prepare the recovery"))?;
        log("Recovering the restored backup");
        self.spawn(&mut launch::recovery(self.resource, self.account)?, Job::Recovering)
    }

    /// `is_dispensable` tells that no client was promised the records that the rewind removes.
    pub fn rewind(
        &mut self,
        remote: &Remote<'_>,
        node: &NodeName,
        [from, to]: [Lsn; 2],
        is_dispensable: bool,
    ) -> Result<()> {
        // A rewind overwrites segments in place.
        archiver::end_command(self.resource, true);
        let save = || {
            let name = kept::dated("wal");
            kept::save(self.resource, &name, &Wal::list(&self.resource.pgdata)?.files(from, to))?;
            kept::mark(&kept::create(self.resource, &name)?, is_dispensable)?;
            unlogged::release(self.resource)
        };
        save().map_err(Error::during("save the diverged WAL"))?;
        own_files::take_out(self.resource).map_err(Error::during("move this node's own files aside"))?;
        // `pg_rewind` gets the primary's link as a regular file, and refuses a target that has another type (`decide_file_action`
        // in its `filemap.c`).
        kept::remove(&self.resource.pgdata.join(PASSWORD_LINK))
            .map_err(Error::during("remove the link to the password"))?;
        log(format_args!("Rewinding from {to} to {from}, for {node}"));
        let mut command = program(self.resource, self.account, "pg_rewind")?;
        command
            .arg("--target-pgdata")
            .arg(&self.resource.pgdata)
            .args(["--progress", "--no-ensure-shutdown"]);
        command.args(self.resource.config().map(|file| format!("--config-file={}", file.display())));
        self.spawn(command.arg(format!("--source-server={}", remote.primary_conninfo(node)?)), Job::Rewinding)
    }

    /// Does nothing during the pause after a failure.
    pub fn copy(
        &mut self,
        remote: &Remote<'_>,
        source: &Source,
        need: Need,
        is_dispensable: bool,
    ) -> Result<()> {
        if self.is_pausing() {
            return Ok(());
        }
        self.forget();
        self.is_dispensable = is_dispensable;
        self.account.create_folder(&self.resource.pgdata)?;
        self.label_like(&self.resource.pgdata, &self.copy_folder())?;
        // Old data can have a vote, which only a copy from the primary passes on.
        let may_restore = need == Need::Salvage
            || need == Need::Empty
                && !self.has_tried_backup
                && remote.orders.options.restore_command.is_some();
        let mut command = match remote.orders.options.copy_command.as_ref().filter(|_| may_restore) {
            Some(line) => {
                if !kept::is_empty(&self.resource.pgdata) {
                    self.check_room_for_data()?;
                }
                log(format_args!("Copying the database from a backup, because {need}"));
                let own = || Some(Control::read(&self.resource.pgdata).ok()?.system);
                self.account.create_folder(&self.copy_folder())?;
                (self.has_tried_backup, self.from_backup) =
                    (true, remote.primary().and_then(|it| it.system).or_else(own));
                let mut command = shell(self.resource, self.account, line, &[("%p", "\"$SYSTOLE_COPY\"")]);
                command.env("SYSTOLE_COPY", self.copy_folder());
                command
            }
            None => {
                let command = self.base_backup(remote, &source.node)?;
                log(format_args!("Copying the database from {}, because {need}", source.node));
                command
            }
        };
        self.spawn(&mut command, Job::Copying(source.clone()))
    }

    fn check_room_for_data(&self) -> Result<()> {
        let pgdata = &self.resource.pgdata;
        check_room(pgdata, self.is_mount_point() || pgdata.join("pg_wal").is_symlink())
    }

    fn base_backup(&mut self, remote: &Remote<'_>, node: &NodeName) -> Result<Command> {
        if !kept::is_empty(&self.resource.pgdata) {
            self.check_room_for_data()?;
        }
        let mut command = program(self.resource, self.account, "pg_basebackup")?;
        for location in remote.tablespaces(node)? {
            self.account.create_folder(&location)?;
            let folder = tablespaces::copy_folder(&location);
            kept::remove(&folder).map_err(Error::during(format_args!("remove {}", folder.display())))?;
            if tablespaces::version_folder(&location, self.resource.version()).is_some() {
                check_room(&location, folder.starts_with(&location))?;
            }
            self.account.create_folder(folder.parent().unwrap_or(&folder))?;
            self.label_like(&location, &folder)?;
            let [from, to] = [&location, &folder].map(|path| path.to_string_lossy().replace('=', "\\="));
            command.arg(format!("--tablespace-mapping={from}={to}"));
            self.tablespace_copies.push(folder);
        }
        command.arg("--pgdata").arg(self.copy_folder());
        command.args(["--checkpoint=fast", "--progress", "--no-password", "--no-manifest"]);
        command.arg(format!("--dbname={}", remote.primary_conninfo(node)?));
        Ok(command)
    }

    /// Creates a copy's folder with the SELinux label of its final place, if that has one. Files inherit their folder's label, and keep
    /// it when they are moved, so the server could not read a copy that was made beside its data.
    fn label_like(&self, place: &Path, copy: &Path) -> Result<()> {
        const NAME: &str = "security.selinux";
        let mut label = [0; 256];
        let Ok(length) = rustix::fs::getxattr(place, NAME, &mut label[..]) else { return Ok(()) };
        self.account.create_folder(copy)?;
        if let Err(error) =
            rustix::fs::setxattr(copy, NAME, &label[..length], rustix::fs::XattrFlags::empty())
        {
            log(format_args!(
                "Cannot give {} the SELinux label of {}: {error}",
                copy.display(),
                place.display()
            ));
        }
        Ok(())
    }

    pub fn replace(&mut self) -> Result<()> {
        own_files::pass_on(self.resource, &self.copy_folder())
            .map_err(Error::during("copy this node's own files"))?;
        let commit = || {
            unlogged::release(self.resource)?;
            kept::mark(&self.resource.pgdata, self.is_dispensable)?;
            kept::commit_copy(&self.copy_folder())
        };
        commit().map_err(Error::during("put the copy in place"))?;
        self.tablespace_copies.clear();
        self.job = Some(Job::Finished);
        Ok(())
    }

    /// Completes a rewind or a replacement, also one that an earlier worker has begun. Until then the data folder means nothing.
    pub fn resume(&self) -> Result<()> {
        if self.job != Some(Job::Rewinding) {
            own_files::put_back(self.resource).map_err(Error::during("put this node's own files back"))?;
        }
        kept::replace_data(self.resource, &self.copy_folder()).map_err(Error::during("put the copy in place"))
    }

    fn spawn(&mut self, command: &mut Command, job: Job) -> Result<()> {
        let mut spawn = || {
            let output = sys::files::create(&self.output_file(), 0o600)?;
            command.env("LC_ALL", "C").stdout(output.try_clone()?).stderr(output).spawn()
        };
        self.child = Some(spawn().map_err(Error::during("run the program for a rewind, copy or recovery"))?);
        self.job = Some(job);
        Ok(())
    }

    fn is_mount_point(&self) -> bool {
        kept::is_mount_point(&self.resource.pgdata)
    }

    /// The folder is on the data's file system, so that renaming is enough.
    fn copy_folder(&self) -> PathBuf {
        if self.is_mount_point() { self.resource.pgdata.clone() } else { self.resource.state_folder() }
            .join(kept::COPY)
    }

    fn output_file(&self) -> PathBuf {
        self.resource.state_folder().join("output")
    }

    fn output(&self) -> String {
        read_tail(&self.output_file(), TAIL_BYTES)
    }
}

/// Checks that a folder's old content can stay beside the copy.
fn check_room(folder: &Path, is_fixed: bool) -> Result<()> {
    let (needed, free) = (kept::size(folder), free_bytes(folder));
    let obstacle = if is_fixed {
        "it is a mount point, or has its WAL elsewhere".to_owned()
    } else if needed > free {
        format!("a copy needs about {} MiB, and {} are free", needed >> 20, free >> 20)
    } else {
        return Ok(());
    };
    let remedy = "stop the resource on this node, and empty the folder yourself";
    Err(Error::failed(format!("{} cannot be set aside, because {obstacle}; {remedy}", folder.display())))
}

/// `pg_basebackup` forks a process for the WAL, which outlives it if it is killed.
fn kill_wal_streamers() {
    for process in process_table::all().unwrap_or_default() {
        let pid = Pid::from_raw(process.pid);
        if getpgid(Some(pid)) == Ok(getpgrp()) && process.name().is_ok_and(|name| name == "pg_basebackup") {
            // It may have just exited.
            let _ = kill(pid, Signal::SIGKILL);
        }
    }
}

/// Both programs leave the data as a primary's.
fn finish(folder: &Path) -> io::Result<()> {
    sys::files::replace(&folder.join(STANDBY_SIGNAL), b"")
}
