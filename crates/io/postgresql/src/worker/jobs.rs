// SPDX-License-Identifier: GPL-2.0-or-later
//! Rewinds and copies, which run beside the worker's loop (rule D9).

use super::remote::{Remote, program};
use super::{kept, own_files};
use crate::account::Account;
use crate::journal::log;
use crate::resource::Resource;
use crate::server::control::backup_checkpoint;
use crate::server::wal::Wal;
use crate::server::{STANDBY_SIGNAL, archiver, free_bytes};
use agents::native::{Error, Result};
use model::NodeName;
use replication::{Job, Lsn, Need, Source};
use std::fs::{self, File};
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::os::unix::fs::MetadataExt as _;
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
}

impl<'r> Jobs<'r> {
    pub fn new(resource: &'r Resource, account: &'r Account) -> Jobs<'r> {
        let mut jobs =
            Jobs { resource, account, job: None, child: None, failure: None, pause: Duration::ZERO };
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
                match backup_checkpoint(&self.copy_folder()).map(|it| it.timeline) == source.timeline {
                    true => finish(&self.copy_folder()).map(|()| Job::Copied(source)),
                    false => Err(io::Error::other("the primary has changed")),
                }
            }
            (_, true) => finish(&self.resource.pgdata).map(|()| Job::Finished),
            (_, false) => {
                let output = self.output();
                let errors: Vec<&str> = output.lines().filter(|line| line.contains("error: ")).collect();
                Err(io::Error::other(errors.first().map_or(status.to_string(), |line| (*line).to_owned())))
            }
        };
        match result {
            Ok(job) => (self.job, self.failure, self.pause) = (Some(job), None, Duration::ZERO),
            Err(error) => {
                log(format_args!(
                    "The rewind or copy has failed: {error}; its output is in {}",
                    self.output_file().display()
                ));
                self.failure = Some((error.to_string(), Instant::now() + self.pause));
                self.pause = (2 * self.pause).clamp(PAUSE_MIN, PAUSE_MAX);
                self.forget();
            }
        }
        self.job.clone()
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
        // Either may be gone already. The process that streams WAL ends with its parent's pipe.
        let _ = self.child.take().map(|mut child| child.kill().and_then(|()| child.wait()));
        let _ = fs::remove_dir_all(self.copy_folder());
        self.job = None;
    }

    pub fn rewind(&mut self, remote: &Remote<'_>, node: &NodeName, from: Lsn, to: Lsn) -> Result<()> {
        // A rewind overwrites segments in place.
        archiver::end_command(self.resource, true);
        let save = || {
            kept::save(self.resource, &kept::dated("wal"), &Wal::list(&self.resource.pgdata)?.files(from, to))
        };
        save().map_err(Error::during("save the diverged WAL"))?;
        own_files::take_out(self.resource).map_err(Error::during("move this node's own files aside"))?;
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
    pub fn copy(&mut self, remote: &Remote<'_>, source: &Source, need: Need) -> Result<()> {
        if self.failure.as_ref().is_some_and(|(_, until)| Instant::now() < *until) {
            return Ok(());
        }
        self.forget();
        let pgdata = &self.resource.pgdata;
        self.account.create_folder(pgdata)?;
        if !kept::is_empty(pgdata) {
            self.check_room()?;
        }
        log(format_args!("Copying the database from {}, because {need}", source.node));
        let mut command = program(self.resource, self.account, "pg_basebackup")?;
        command.arg("--pgdata").arg(self.copy_folder()).args([
            "--checkpoint=fast",
            "--progress",
            "--no-password",
            "--no-manifest",
        ]);
        self.spawn(
            command.arg(format!("--dbname={}", remote.primary_conninfo(&source.node)?)),
            Job::Copying(source.clone()),
        )
    }

    /// Checks that the old data can stay beside the copy.
    fn check_room(&self) -> Result<()> {
        let pgdata = &self.resource.pgdata;
        let has_tablespaces =
            pgdata.join("pg_tblspc").read_dir().is_ok_and(|mut links| links.next().is_some());
        let (needed, free) = (kept::size(pgdata), free_bytes(pgdata));
        let obstacle = if self.is_mount_point() || has_tablespaces || pgdata.join("pg_wal").is_symlink() {
            "it is a mount point, or has tablespaces or its WAL elsewhere".to_owned()
        } else if needed > free {
            format!("a copy needs about {} MiB, and {} are free", needed >> 20, free >> 20)
        } else {
            return Ok(());
        };
        let remedy = "stop the resource on this node, and empty the folder yourself";
        Err(Error::failed(format!("{} cannot be set aside, because {obstacle}; {remedy}", pgdata.display())))
    }

    pub fn replace(&mut self) -> Result<()> {
        own_files::pass_on(self.resource, &self.copy_folder())
            .map_err(Error::during("copy this node's own files"))?;
        kept::commit_copy(&self.copy_folder()).map_err(Error::during("put the copy in place"))?;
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
        self.child = Some(spawn().map_err(Error::during("run the program for a rewind or copy"))?);
        self.job = Some(job);
        Ok(())
    }

    fn is_mount_point(&self) -> bool {
        let device = |path: &Path| path.metadata().map(|it| it.dev()).ok();
        device(&self.resource.pgdata).is_some_and(|own| Some(own) != device(&self.resource.state_folder()))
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
        let read = || {
            let (mut file, mut bytes) = (File::open(self.output_file())?, Vec::new());
            file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(TAIL_BYTES)))?;
            file.take(TAIL_BYTES).read_to_end(&mut bytes).map(|_| bytes)
        };
        String::from_utf8_lossy(&read().unwrap_or_default()).into_owned()
    }
}

/// Both programs leave the data as a primary's.
fn finish(folder: &Path) -> io::Result<()> {
    sys::files::replace(&folder.join(STANDBY_SIGNAL), b"")
}
