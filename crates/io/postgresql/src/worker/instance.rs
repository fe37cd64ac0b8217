// SPDX-License-Identifier: GPL-2.0-or-later
//! The running server, as the worker observes and controls it.

use super::explanation::recent_words;
use super::fallback;
use super::launch::{exceeded_limits, launch, lowered_limits};
use super::remote::Remote;
use super::unanswered::Unanswered;
use crate::account::Account;
use crate::journal::log;
use crate::resource::Resource;
use crate::server::archiver::Mode;
use crate::server::settings::{self, Values};
use crate::server::sql::{Failure, PATIENCE, Session};
use crate::server::state::{State, standbys};
use crate::server::{self, Postmaster};
use agents::native::{Error, Result};
use model::NodeName;
use nix::sys::signal::{Signal, kill};
use replication::{Activity, Goal, Lsn, Names, Position, Progress, Server, Settings, Standby};
use rustix::process::{PidfdFlags, pidfd_open};
use std::collections::BTreeMap;
use std::os::fd::OwnedFd;
use std::process::Child;
use std::time::{Duration, Instant};

/// Rule D8.
const CONFIRMATION_TIME: Duration = Duration::from_secs(5);
const CHECKPOINT_WAIT: Duration = Duration::from_millis(100);
/// The pause between requests, each of which occupies a connection until it is done.
const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(60);
/// The pause between two looks at the limits of a standby whose replay is paused.
const LIMITS_INTERVAL: Duration = Duration::from_secs(5);
/// The time for a standby's shutdown while an election may be waiting for its vote.
const STOP_TIME: Duration = Duration::from_secs(2);
/// A server that has not reloaded its settings by then may have a stopped process.
const RELOAD_TIME: Duration = Duration::from_millis(200);

pub struct Observation {
    pub server: Server,
    pub settings: Option<Settings>,
    /// 0 without a server.
    pub port: u16,
    pub postmaster: Option<Postmaster>,
    /// A primary's position.
    pub flushed: Option<Position>,
    /// The end of a record that a primary has flushed. Its own position may be within one.
    pub replicated: Option<Position>,
    /// The end of what a receiver has flushed. It may have written more.
    pub received: Option<Lsn>,
    /// `None` if the server was not asked.
    pub archive_mode: Option<Mode>,
    pub is_overdue: bool,
    pub is_promoting: bool,
    pub is_paused: bool,
    /// `None` unless the server has answered as a primary.
    pub sessions: Option<(BTreeMap<NodeName, Progress>, Activity)>,
    pub error: Option<String>,
}

/// The state in which the worker expects the server.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Phase {
    /// The worker has just begun.
    #[default]
    New,
    Stopped,
    Running,
    Promoting,
    /// A new primary is being restarted, to get its own limits. Nobody follows it yet.
    Restarting,
    Primary(Instant),
    Stopping(Instant),
    Crashed,
}

/// How the last start has gone. Each list has settings of the start before, as `NAME=VALUE`.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Start {
    /// The server has not answered yet.
    Trying,
    /// The server has exited before that, and its configuration differs from these.
    Failed(Vec<String>),
    FallingBack(Vec<String>),
    Proved(Vec<String>),
}

pub struct Instance<'r> {
    resource: &'r Resource,
    account: &'r Account,
    phase: Phase,
    child: Option<Child>,
    postmaster: Option<Postmaster>,
    session: Option<Session>,
    /// The settings that this worker has given to the running server.
    written: Option<(Settings, Values)>,
    /// Whether the server was started without a source, and has had none since.
    is_untouched: bool,
    /// The limits that a standby needs, although the configuration has lowered them.
    raised: Vec<String>,
    start: Start,
    /// The server's reason for refusing the configured settings.
    refusal: Option<String>,
    checkpointed_at: Option<Instant>,
    limits_checked_at: Option<Instant>,
    unanswered: Unanswered,
}

impl<'r> Instance<'r> {
    pub fn new(resource: &'r Resource, account: &'r Account) -> Instance<'r> {
        Instance {
            resource,
            account,
            phase: Phase::New,
            start: Start::Proved(Vec::new()),
            refusal: None,
            child: None,
            postmaster: None,
            session: None,
            written: None,
            is_untouched: false,
            checkpointed_at: None,
            limits_checked_at: None,
            unanswered: Unanswered::default(),
            raised: Vec::new(),
        }
    }

    pub fn session(&mut self) -> Option<&mut Session> {
        self.session.as_mut().filter(|_| matches!(self.phase, Phase::Running | Phase::Primary(_)))
    }

    /// As in a [`replication::View`].
    pub const fn can_fall_back(&self) -> bool {
        matches!(self.start, Start::Failed(_))
    }

    pub fn fall_back(&mut self) {
        if let Start::Failed(earlier) = &mut self.start {
            log(format_args!(
                "The server does not start; trying {}, as at its last start",
                earlier.join(" ")
            ));
            (self.start, self.phase) = (Start::FallingBack(std::mem::take(earlier)), Phase::Stopped);
            self.refusal = recent_words(self.resource);
        }
    }

    /// Names the settings with which the running server differs from its configuration.
    pub fn fallback_warning(&self) -> Option<String> {
        let Start::Proved(earlier) = &self.start else { return None };
        (!earlier.is_empty()).then(|| {
            format!(
                "its server did not start as configured, and runs with {} as before; correct the configuration, and restart it{}",
                earlier.join(" "),
                self.refusal.as_ref().map(|words| format!(". {words}")).unwrap_or_default()
            )
        })
    }

    fn launch(&self, raised: &[String]) -> Result<Child> {
        let earlier = match &self.start {
            Start::FallingBack(earlier) | Start::Proved(earlier) => earlier.as_slice(),
            Start::Trying | Start::Failed(_) => &[],
        };
        launch(self.resource, self.account, &[earlier, raised].concat())
    }

    /// Whether the server has ended since the last observation.
    pub fn has_exited(&self) -> bool {
        self.postmaster.is_some() && Postmaster::find(self.resource).is_none()
    }

    /// Reaps a server that has exited, or returns a descriptor for its exit. The executor's trigger waits for the reaping.
    pub fn pidfd(&mut self) -> Option<OwnedFd> {
        let child = self.child.as_mut()?;
        let is_running = child.try_wait().ok()?.is_none();
        is_running.then(|| pidfd_open(rustix::process::Pid::from_child(child), PidfdFlags::empty()).ok())?
    }

    /// `has_primary` tells whether another member reports that role.
    pub fn observe(&mut self, goal: Goal, nodes: &Names, has_primary: bool) -> Observation {
        let is_launched =
            self.child.as_mut().is_some_and(|child| child.try_wait().is_ok_and(|status| status.is_none()));
        let (last, found) = (self.postmaster.take(), Postmaster::find(self.resource));
        if last.is_some_and(|last| found.as_ref().is_none_or(|it| it.pid != last.pid)) {
            (self.session, self.written, self.is_untouched) = (None, None, false);
            (self.unanswered, self.limits_checked_at) = Default::default();
        }
        self.phase = match (self.phase, &found) {
            _ if goal == Goal::Handover => Phase::Stopping(Instant::now()),
            (Phase::New | Phase::Stopped | Phase::Crashed, Some(_)) => Phase::Running,
            (phase, _) => phase,
        };
        let mut seen = Observation {
            server: Server::Busy,
            settings: None,
            port: found.as_ref().map_or(0, |it| it.port),
            postmaster: found.clone(),
            flushed: None,
            replicated: None,
            received: None,
            archive_mode: None,
            is_overdue: false,
            is_promoting: matches!(self.phase, Phase::Promoting | Phase::Restarting),
            is_paused: false,
            sessions: None,
            error: None,
        };
        match &found {
            None if is_launched || self.may_have_orphans() && server::kill_processes(self.resource) => {}
            None => seen.server = self.after_exit(),
            Some(postmaster)
                if postmaster.takes_orders()
                    && !matches!(self.phase, Phase::Stopping(_) | Phase::Restarting) =>
            {
                match self.ask(postmaster, nodes, &mut seen) {
                    Ok(()) => self.unanswered = Unanswered::default(),
                    Err(failure) => self.interpret(failure, has_primary, &mut seen),
                }
            }
            // The action `demote` ends its server itself.
            Some(postmaster)
                if goal != Goal::Handover && matches!(self.phase, Phase::Stopping(_) | Phase::Restarting) =>
            {
                postmaster.end_if_lingering(self.resource);
                if !has_primary && matches!(self.phase, Phase::Stopping(since) if since.elapsed() > STOP_TIME)
                {
                    server::kill_processes(self.resource);
                }
            }
            Some(_) => {}
        }
        self.postmaster = found;
        seen
    }

    /// A postmaster that has exited by itself leaves no process, and a new one may be the administrator's.
    fn may_have_orphans(&self) -> bool {
        match self.phase {
            Phase::New => true,
            Phase::Stopped | Phase::Crashed => false,
            _ => self.resource.pgdata.join("postmaster.pid").exists(),
        }
    }

    /// Returns the state of a server that has no process left.
    fn after_exit(&mut self) -> Server {
        let phase = self.phase;
        self.phase = match phase {
            Phase::New | Phase::Stopped | Phase::Stopping(_) => Phase::Stopped,
            Phase::Restarting => {
                let child = self.launch(&[]);
                self.child = child.inspect_err(|error| log(&error.reason)).ok();
                self.phase = Phase::Promoting;
                return Server::Busy;
            }
            Phase::Running if self.raise_limits() => Phase::Stopped,
            _ => Phase::Crashed,
        };
        if self.phase == Phase::Crashed && self.start == Start::Trying {
            let earlier = fallback::changed(self.resource, self.account);
            self.start = if earlier.is_empty() { Start::Proved(earlier) } else { Start::Failed(earlier) };
        }
        if self.phase == Phase::Stopped { Server::Stopped } else { Server::Crashed }
    }

    /// Returns whether a standby has exited because its limits are too low. To look before each start would delay it.
    fn raise_limits(&mut self) -> bool {
        let needed = lowered_limits(self.resource, self.account);
        let is_new = !needed.is_empty() && needed != self.raised && server::is_standby(self.resource);
        if is_new {
            log(format_args!(
                "Starting with {}, until a primary has the configured limits",
                needed.join(" ")
            ));
            self.raised = needed;
        }
        is_new
    }

    fn ask(
        &mut self,
        postmaster: &Postmaster,
        nodes: &Names,
        seen: &mut Observation,
    ) -> std::result::Result<(), Failure> {
        let open = || Session::open(self.resource, postmaster, Instant::now() + PATIENCE);
        self.session.take_if(|session| session.is_overdue());
        let session =
            self.session.take().map_or_else(open, Ok).map(|session| self.session.insert(session))?;
        let state = State::read(session)?;
        match &mut self.start {
            Start::Trying => self.start = Start::Proved(Vec::new()),
            Start::FallingBack(earlier) => self.start = Start::Proved(std::mem::take(earlier)),
            Start::Failed(_) | Start::Proved(_) => {}
        }
        (seen.archive_mode, seen.is_paused) = (Some(state.archive_mode()), state.is_paused());
        seen.settings =
            self.written.as_ref().filter(|(_, values)| state.has(values)).map(|(it, _)| it.clone());
        let Some(Position { timeline, lsn }) = state.flushed() else {
            if self.phase != Phase::Promoting {
                (seen.server, seen.received) = (Server::Standby(state.standby()), state.received());
            }
            if seen.is_paused && self.limits_checked_at.is_none_or(|at| at.elapsed() > LIMITS_INTERVAL) {
                self.limits_checked_at = Some(Instant::now());
                let exceeded = exceeded_limits(self.resource, self.account, session);
                if !exceeded.is_empty() {
                    log(format_args!("Restarting, because the primary has {}", exceeded.join(" ")));
                    self.raised = lowered_limits(self.resource, self.account);
                    postmaster.signal(Signal::SIGINT);
                    (self.phase, seen.server) = (Phase::Stopping(Instant::now()), Server::Busy);
                }
            }
            return Ok(());
        };
        if self.phase == Phase::Promoting && !std::mem::take(&mut self.raised).is_empty() {
            log("Restarting with the configured limits");
            postmaster.signal(Signal::SIGINT);
            self.phase = Phase::Restarting;
            return Ok(());
        }
        let standbys = standbys(session, nodes, timeline)?;
        let since = if let Phase::Primary(since) = self.phase { since } else { Instant::now() };
        (self.phase, seen.is_overdue, seen.is_promoting) =
            (Phase::Primary(since), since.elapsed() > CONFIRMATION_TIME, false);
        seen.replicated = standbys.values().map(|it| Position { timeline, lsn: it.replayed }).max();
        seen.server = Server::Primary(standbys.iter().map(|(node, it)| (node.clone(), it.flushed)).collect());
        (seen.flushed, seen.sessions) =
            (Some(Position { timeline, lsn }), Some((standbys, state.activity())));
        Ok(())
    }

    /// A standby accepts no connections until its data is consistent, which may need WAL from a primary. Without a primary,
    /// one that fails to answer for any other reason is treated alike, so that it can still vote (rule D3).
    fn interpret(&mut self, failure: Failure, has_primary: bool, seen: &mut Observation) {
        self.session = None;
        seen.settings = self.written.as_ref().map(|(settings, _)| settings.clone());
        let is_standby = self.phase == Phase::Running && server::is_standby(self.resource);
        let is_transient = matches!(&failure, Failure::Refused(refusal) if refusal.is_transient);
        let is_closed = match &failure {
            Failure::Disconnected(_) => return,
            _ if is_transient && !is_standby => return,
            // A diverged member has no source either, and its rewind waits for the end of its replay.
            _ if is_transient => {
                (!has_primary || self.is_untouched) && self.unanswered.is_idle(self.resource)
            }
            // The restart that detaches it may cure that.
            _ if is_standby && !has_primary && !self.is_untouched => true,
            _ => {
                let is_busy = matches!(&failure, Failure::Refused(refusal) if refusal.is_full());
                seen.error = (!is_busy).then(|| Error::from(failure).reason);
                if !is_standby || has_primary {
                    return;
                }
                false
            }
        };
        let is_receiving = !self.is_untouched;
        let standby =
            Standby { replayed: None, is_receiving, is_closed, is_streaming: false, later_timeline: None };
        seen.server = Server::Standby(standby);
    }

    pub fn start(&mut self, settings: &Settings, remote: &Remote<'_>) -> Result<()> {
        let values = self.write(settings, remote)?;
        if !matches!(self.start, Start::FallingBack(_)) {
            self.start = Start::Trying;
        }
        self.child = Some(self.launch(&self.raised)?);
        (self.phase, self.written, self.is_untouched) =
            (Phase::Running, Some((settings.clone(), values)), true);
        Ok(())
    }

    /// Forgets the settings if their source now has another host, or another way to log in. Returns false if that has to wait,
    /// because the new way is not known to work.
    pub fn recheck(&mut self, remote: &Remote<'_>, may_connect: impl Fn(&NodeName) -> bool) -> bool {
        let Some((settings, old)) = &self.written else { return true };
        let Some(new) = remote.values(settings).ok().filter(|new| new != old) else { return true };
        let is_due =
            new[0] == old[0] || settings.source.as_ref().is_none_or(|source| may_connect(&source.node));
        self.written.take_if(|_| is_due).is_some()
    }

    /// Puts the primary's setting for standbys back into the file, as after `ALTER SYSTEM RESET ALL`. Any reload would let it commit alone.
    ///
    /// The server may have loaded the wrong file already, unseen: each process reads the file when it takes the signal (`PostgresMain` in
    /// `postgres.c`), so the worker's idle session can show the right value while all others have the wrong one.
    pub fn keep_synchrony(&self) -> Result<()> {
        let (Some((_, values)), Phase::Primary(_)) = (&self.written, self.phase) else { return Ok(()) };
        if settings::restore_standbys(&self.resource.pgdata, values)
            .map_err(Error::during("write postgresql.auto.conf"))?
        {
            log("Restoring synchronous_standby_names, which was emptied or changed in postgresql.auto.conf");
            self.postmaster.iter().for_each(|postmaster| postmaster.signal(Signal::SIGHUP));
        }
        Ok(())
    }

    /// Whether the server runs with a higher value of this setting than its own, because the primary has that.
    pub fn has_raised(&self, name: &str) -> bool {
        self.raised.iter().any(|setting| setting.split_once('=').is_some_and(|(raised, _)| raised == name))
    }

    fn write(&self, settings: &Settings, remote: &Remote<'_>) -> Result<Values> {
        let values = remote.values(settings)?;
        settings::write(&self.resource.pgdata, &values)
            .map_err(Error::during("write postgresql.auto.conf"))?;
        Ok(values)
    }

    pub fn stop(&mut self) {
        self.phase = Phase::Stopping(Instant::now());
        self.postmaster.iter().for_each(|postmaster| postmaster.signal(Signal::SIGINT));
    }

    /// The startup process ends an outdated receiver only once it has replayed all WAL, so the worker does.
    pub fn configure(&mut self, settings: &Settings, remote: &Remote<'_>) -> Result<()> {
        let values = self.write(settings, remote)?;
        let old = self.session.as_mut().map(State::read).transpose()?;
        let quorum = self.written.as_ref().and_then(|(written, _)| written.quorum.as_ref());
        if quorum.is_some_and(|it| it.needed > 0) && old.as_ref().is_some_and(State::commits_alone) {
            log(
                "Restoring synchronous_standby_names, which was emptied; the commits since then may have no second copy",
            );
        }
        self.is_untouched &= settings.source.is_none();
        self.postmaster.iter().for_each(|postmaster| postmaster.signal(Signal::SIGHUP));
        self.written = Some((settings.clone(), values.clone()));
        let (Some(session), Some(old)) = (&mut self.session, old) else {
            // Without a connection, only a restart shows that no receiver is left.
            if settings.source.is_none() && !self.is_untouched {
                self.stop();
            }
            return Ok(());
        };
        let (begun, mut has_resumed) = (Instant::now(), false);
        while !State::read(session)?.has(&values) {
            if begun.elapsed() > RELOAD_TIME && !std::mem::replace(&mut has_resumed, true) {
                server::resume_processes(self.resource);
            }
            if begun.elapsed() > PATIENCE {
                return Err(Error::failed(
                    "PostgreSQL does not take its new settings; look for an error in its configuration",
                ));
            }
            std::thread::sleep(Duration::from_millis(1));
        }
        if let Some(receiver) =
            old.receiver().filter(|_| old.conninfo() != values[0] || settings.source.is_none())
        {
            // The receiver may have exited by itself, or be stopped.
            let _ = [Signal::SIGTERM, Signal::SIGCONT].map(|signal| kill(receiver, signal));
        }
        Ok(())
    }

    /// Only begins it. The server completes it without its client.
    pub fn checkpoint(&mut self) {
        let soon = || Instant::now() + CHECKPOINT_WAIT;
        let open = |postmaster| Session::open(self.resource, postmaster, Instant::now() + PATIENCE).ok();
        if self.checkpointed_at.is_none_or(|at| at.elapsed() > CHECKPOINT_INTERVAL) {
            self.checkpointed_at = Some(Instant::now());
            // The control file shows the result.
            let _ = self
                .postmaster
                .as_ref()
                .and_then(open)
                .map(|mut session| session.rows_by("CHECKPOINT", soon()));
        }
    }

    /// Does what `pg_ctl promote` does, which needs no connection.
    pub fn promote(&mut self) -> Result<()> {
        let postmaster = self.postmaster.as_ref().ok_or(Failure::Timeout)?;
        sys::files::create(&self.resource.pgdata.join("promote"), 0o600)
            .map_err(Error::during("request the promotion"))?;
        postmaster.signal(Signal::SIGUSR1);
        (self.phase, self.checkpointed_at) = (Phase::Promoting, None);
        Ok(())
    }
}
