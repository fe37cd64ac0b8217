// SPDX-License-Identifier: GPL-2.0-or-later
//! The running server, as the worker observes and controls it.

use super::followers::Followers;
use super::launch::{launch, lowered_limits};
use super::remote::Remote;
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
use replication::{Follower, Goal, Lsn, Names, Position, Server, Settings, Standby};
use std::collections::BTreeMap;
use std::process::Child;
use std::time::{Duration, Instant};

/// Rule D8.
const CONFIRMATION_TIME: Duration = Duration::from_secs(5);
const CHECKPOINT_WAIT: Duration = Duration::from_millis(100);
/// The pause between requests, each of which occupies a connection until it is done.
const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(60);

pub struct Observation {
    pub server: Server,
    pub settings: Option<Settings>,
    /// 0 without a server.
    pub port: u16,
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
    Stopping,
    Crashed,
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
    followers: Followers,
    checkpointed_at: Option<Instant>,
}

impl<'r> Instance<'r> {
    pub fn new(resource: &'r Resource, account: &'r Account) -> Instance<'r> {
        let (phase, followers) = Default::default();
        Instance {
            resource,
            account,
            phase,
            followers,
            child: None,
            postmaster: None,
            session: None,
            written: None,
            is_untouched: false,
            checkpointed_at: None,
            raised: Vec::new(),
        }
    }

    pub fn session(&mut self) -> Option<&mut Session> {
        self.session.as_mut().filter(|_| matches!(self.phase, Phase::Running | Phase::Primary(_)))
    }

    pub fn followers(&self) -> BTreeMap<NodeName, Follower> {
        self.followers.get()
    }

    /// Whether the server has ended since the last observation.
    pub fn has_exited(&self) -> bool {
        self.postmaster.is_some() && Postmaster::find(self.resource).is_none()
    }

    pub fn observe(&mut self, goal: Goal, nodes: &Names) -> Observation {
        let is_launched =
            self.child.as_mut().is_some_and(|child| child.try_wait().is_ok_and(|status| status.is_none()));
        let (last, found) = (self.postmaster.take(), Postmaster::find(self.resource));
        if last.is_some_and(|last| found.as_ref().is_none_or(|it| it.pid != last.pid)) {
            (self.session, self.written, self.is_untouched, self.followers) =
                (None, None, false, Followers::default());
        }
        self.phase = match (self.phase, &found) {
            _ if goal == Goal::Handover => Phase::Stopping,
            (Phase::New | Phase::Stopped | Phase::Crashed, Some(_)) => Phase::Running,
            (phase, _) => phase,
        };
        let mut seen = Observation {
            server: Server::Busy,
            settings: None,
            port: found.as_ref().map_or(0, |it| it.port),
            flushed: None,
            replicated: None,
            received: None,
            archive_mode: None,
            is_overdue: false,
            is_promoting: matches!(self.phase, Phase::Promoting | Phase::Restarting),
            error: None,
        };
        match &found {
            None if is_launched || self.may_have_orphans() && server::kill_processes(self.resource) => {}
            None => seen.server = self.after_exit(),
            Some(postmaster)
                if postmaster.takes_orders()
                    && !matches!(self.phase, Phase::Stopping | Phase::Restarting) =>
            {
                if let Err(failure) = self.ask(postmaster, nodes, &mut seen) {
                    self.session = None;
                    self.interpret(failure, &mut seen);
                }
            }
            // The action `demote` ends its server itself.
            Some(postmaster)
                if goal != Goal::Handover && matches!(self.phase, Phase::Stopping | Phase::Restarting) =>
            {
                postmaster.end_if_lingering(self.resource);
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
            Phase::New | Phase::Stopped | Phase::Stopping => Phase::Stopped,
            Phase::Restarting => {
                self.child = launch(self.resource, self.account, &[]).ok();
                self.phase = Phase::Promoting;
                return Server::Busy;
            }
            Phase::Running if self.raise_limits() => Phase::Stopped,
            _ => Phase::Crashed,
        };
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
        let session =
            self.session.take().map_or_else(open, Ok).map(|session| self.session.insert(session))?;
        let state = State::read(session)?;
        seen.archive_mode = Some(state.archive_mode());
        seen.settings =
            self.written.as_ref().filter(|(_, values)| state.has(values)).map(|(it, _)| it.clone());
        let Some(Position { timeline, lsn }) = state.flushed() else {
            if self.phase != Phase::Promoting {
                (seen.server, seen.received) = (Server::Standby(state.standby()), state.received());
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
        self.followers.update(Instant::now(), lsn, &standbys);
        (self.phase, seen.is_overdue, seen.is_promoting) =
            (Phase::Primary(since), since.elapsed() > CONFIRMATION_TIME, false);
        seen.replicated = standbys.values().map(|it| Position { timeline, lsn: it.replayed }).max();
        seen.server = Server::Primary(standbys.into_iter().map(|(node, it)| (node, it.flushed)).collect());
        seen.flushed = Some(Position { timeline, lsn });
        Ok(())
    }

    /// A standby accepts no connections until its data is consistent, which may need WAL from a primary.
    fn interpret(&self, failure: Failure, seen: &mut Observation) {
        match failure {
            Failure::Refused(refusal)
                if refusal.is_transient
                    && self.phase == Phase::Running
                    && server::is_standby(self.resource) =>
            {
                let is_receiving = !self.is_untouched;
                seen.server = Server::Standby(Standby {
                    replayed: None,
                    is_receiving,
                    is_streaming: false,
                    later_timeline: None,
                });
                seen.settings = self.written.as_ref().map(|(settings, _)| settings.clone());
            }
            Failure::Refused(refusal) if refusal.is_transient => {}
            Failure::Disconnected(_) => {}
            failure => seen.error = Some(Error::from(failure).reason),
        }
    }

    pub fn start(&mut self, settings: &Settings, remote: &Remote<'_>) -> Result<()> {
        let values = self.write(settings, remote)?;
        self.child = Some(launch(self.resource, self.account, &self.raised)?);
        (self.phase, self.written, self.is_untouched) =
            (Phase::Running, Some((settings.clone(), values)), true);
        Ok(())
    }

    /// Forgets the settings if their source now has another host, or another way to log in.
    pub fn recheck(&mut self, remote: &Remote<'_>) {
        self.written.take_if(|(settings, values)| remote.values(settings).is_ok_and(|new| new != *values));
    }

    fn write(&self, settings: &Settings, remote: &Remote<'_>) -> Result<Values> {
        let values = remote.values(settings)?;
        settings::write(&self.resource.pgdata, &values)
            .map_err(Error::during("write postgresql.auto.conf"))?;
        Ok(values)
    }

    pub fn stop(&mut self) {
        self.phase = Phase::Stopping;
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
        let deadline = Instant::now() + PATIENCE;
        while !State::read(session)?.has(&values) {
            if Instant::now() > deadline {
                return Err(Error::failed(
                    "PostgreSQL does not take its new settings; look for an error in its configuration",
                ));
            }
            std::thread::sleep(Duration::from_millis(1));
        }
        if let Some(receiver) =
            old.receiver().filter(|_| old.conninfo() != values[0] || settings.source.is_none())
        {
            // The receiver may have exited by itself.
            let _ = kill(receiver, Signal::SIGTERM);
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

    pub fn promote(&mut self) -> Result<()> {
        self.session.as_mut().ok_or(Failure::Timeout)?.rows("SELECT pg_promote(false)")?;
        (self.phase, self.checkpointed_at) = (Phase::Promoting, None);
        Ok(())
    }
}
