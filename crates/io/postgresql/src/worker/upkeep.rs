// SPDX-License-Identifier: GPL-2.0-or-later
//! Periodic work on a running server: the standbys' role and slots, and checks of its configuration.

use super::configuration::{Configuration, undo_trial};
use super::inspection::{self, Inspection};
use super::remote::Remote;
use super::{fallback, slots};
use crate::resource::Resource;
use crate::server::settings::slot_name;
use crate::server::sql::Session;
use crate::server::wal::Wal;
use agents::native::{Error, Result};
use postgres_protocol::escape::{escape_identifier, escape_literal};
use replication::slots::{Change, Outside, ahead_of_subscribers};
use replication::{Names, Report, Server, Stage, State, Timeline, View, tuning};
use std::time::{Duration, Instant};

const INTERVAL: Duration = Duration::from_secs(5);
/// The time for which a slot that was given up is reported.
const WARNING_TIME: Duration = Duration::from_secs(3600);

/// From pg_rewind's manual.
const REWIND_FUNCTIONS: &str =
    "pg_ls_dir(text, boolean, boolean), pg_stat_file(text, boolean), pg_read_binary_file(text),
    pg_read_binary_file(text, bigint, bigint, boolean)";

/// Ends the transactions if the replay waits for one. PostgreSQL would after `max_standby_streaming_delay`.
const UNBLOCK_REPLAY: &str = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity
    WHERE backend_type = 'client backend' AND xact_start IS NOT NULL AND pid <> pg_backend_pid() AND EXISTS (
        SELECT FROM pg_stat_activity WHERE backend_type = 'startup'
        AND (wait_event_type IN ('Lock', 'BufferPin') OR wait_event LIKE 'RecoveryConflict%'))";

/// The state whose change makes a round due at once.
#[derive(PartialEq)]
struct Occasion {
    others: Names,
    leads: bool,
    /// The primary's physical slots that are not the agent's.
    outside: Vec<String>,
}

#[derive(Default)]
pub struct Upkeep {
    done: Option<(Instant, Occasion)>,
    /// The last round without a session.
    tried_at: Option<Instant>,
    /// The timeline for which the WAL was made complete, and whether the server was then a primary.
    restored: Option<(Timeline, bool)>,
    /// The password that the role was given, and the result of [`read_role`] after that.
    role: Option<(Option<String>, Option<String>)>,
    configuration: Configuration,
    /// The reason why the server could not take part in an election.
    obstacle: Option<String>,
    /// The other errors of the last round, and those since.
    errors: Vec<String>,
    /// With whether the server was a primary.
    outside: (Outside, bool),
    /// The last slot that has exceeded its limit, and the time.
    given_up: Option<(String, Instant)>,
    ahead_of_subscribers: Names,
    has_own_standby_slots: bool,
    inspection: Inspection,
}

impl Upkeep {
    pub fn run(&mut self, session: &mut Session, remote: &Remote<'_>, view: &View, report: &Report) {
        let members = view.record.iter().flat_map(|record| &record.members.names);
        let mut others: Names = members.chain(view.wanted.iter().flatten()).cloned().collect();
        others.extend(remote.orders.options.replicas.names());
        others.remove(&view.node);
        // A new database has no role yet. Otherwise this can wait until the failover has ended.
        let leads = report.primary().is_some_and(|it| matches!(it.stage, Stage::Confirmed | Stage::Overdue));
        let is_settled = leads || !matches!(report.state, State::Primary(_) | State::Candidate);
        let theirs = remote.primary().and_then(|it| it.physical_slots.as_ref());
        let occasion = Occasion {
            others,
            leads,
            outside: theirs.into_iter().flat_map(|it| it.keys().cloned()).collect(),
        };
        let is_due = self
            .done
            .as_ref()
            .is_none_or(|(at, last)| *last != occasion || is_settled && at.elapsed() >= INTERVAL);
        if is_due && view.record.is_some() {
            self.restored.take_if(|_| !self.errors.is_empty());
            self.round(session, remote, view, report, &occasion);
            self.done = Some((Instant::now(), occasion));
        }
        self.restore_wal(remote.resource, view);
        // A standby is promoted, or connects to a new primary, only once it has replayed its WAL.
        if view.is_replaying()
            && matches!(report.state, State::Candidate | State::Connecting)
            && !report.is_delayed
        {
            let statement = if report.is_paused { "SELECT pg_wal_replay_resume()" } else { UNBLOCK_REPLAY };
            self.note(session.rows(statement).map(drop).map_err(Error::from));
        }
    }

    /// Applies a change of the parameter `settings`, which may be what keeps the agent from logging in.
    pub fn run_without_session(&mut self, remote: &Remote<'_>) {
        if self.tried_at.is_none_or(|at| at.elapsed() >= INTERVAL) {
            self.tried_at = Some(Instant::now());
            let written = self.write_settings(remote);
            self.note(written);
        }
    }

    fn note(&mut self, result: Result<()>) {
        let new = result.err().map(|error| error.reason).filter(|reason| !self.errors.contains(reason));
        self.errors.extend(new);
    }

    /// Does not wait for a round, since a new primary's only standby may need that WAL. After a failure, the next round tries again.
    fn restore_wal(&mut self, resource: &Resource, view: &View) {
        let Some(log) = view.log() else { return };
        let now = (log.end.timeline, matches!(view.server, Server::Primary(_)));
        if self.restored.replace(now) != Some(now) {
            let restored = Wal::list(&resource.pgdata).and_then(|wal| wal.restore_partial(log));
            self.note(restored.map_err(Error::during("restore a WAL segment for the standbys")));
        }
    }

    /// Prepares a new server's files, and makes a round due. A rewind or a copy leaves no slots, and the standbys of a primary
    /// need them at once.
    pub fn restart(&mut self, remote: &Remote<'_>) {
        (self.done, self.restored, self.obstacle, self.inspection) = Default::default();
        self.note(undo_trial(&remote.resource.state_folder()).map_err(Error::during("put pg_hba.conf back")));
        let written = self.write_settings(remote);
        self.note(written);
    }

    /// Makes a round due for new parameters.
    pub fn reload(&mut self) {
        self.done = None;
    }

    pub fn obstacle(&self) -> Option<String> {
        self.obstacle.clone()
    }

    pub fn error(&self) -> Option<String> {
        let given_up = self.given_up.as_ref().filter(|(_, at)| at.elapsed() < WARNING_TIME).map(|(name, _)| {
            format!("it has given up the slot {name}, whose WAL would have filled the disk; its client has to begin anew")
        });
        self.errors.first().cloned().or(given_up).or_else(|| self.configuration.warning())
    }

    /// Adds what the last round has found.
    pub fn complete(&self, report: &mut Report, primary: Option<&Report>) {
        let (outside, was_primary) = &self.outside;
        // The standbys drop their copy of each slot that a primary's list lacks.
        report.physical_slots =
            outside.physical_slots.clone().filter(|_| *was_primary == report.primary().is_some());
        (report.logical_slots, report.idle_slots) =
            (outside.logical_slots.clone(), outside.idle_slots.clone());
        (report.has_failover_slots, report.heavy_slots) =
            (outside.has_failover_slots, outside.heavy_slots.clone());
        let Inspection { unsafe_setting, fingerprints, pending_restart } = &self.inspection;
        (report.unsafe_setting, report.pending_restart) = (unsafe_setting.clone(), pending_restart.clone());
        let theirs = primary.and_then(|it| it.fingerprints.as_ref());
        report.drift = fingerprints
            .as_ref()
            .zip(theirs)
            .map(|(own, theirs)| tuning::drift(own, theirs))
            .unwrap_or_default();
        report.fingerprints = fingerprints.clone().filter(|_| report.primary().is_some());
    }

    /// No task waits for another's success, but a server that does not answer is asked only once.
    fn round(
        &mut self,
        session: &mut Session,
        remote: &Remote<'_>,
        view: &View,
        report: &Report,
        now: &Occasion,
    ) {
        self.errors.clear();
        match inspection::check_reload(session) {
            Ok(obstacle) => self.obstacle = obstacle,
            Err(error) => return self.note(Err(error)),
        }
        let results = [
            undo_trial(&remote.resource.state_folder()).map_err(Error::during("put pg_hba.conf back")),
            self.keep_role(session, remote, now.leads),
            self.keep_slots(session, remote, view, report, &now.others),
            inspection::has_own_standby_slots(session).map(|found| self.has_own_standby_slots = found),
            self.write_settings(remote),
            self.configuration.write_access(session, remote),
            Inspection::read(session, self.configuration.names()).map(|found| self.inspection = found),
            fallback::remember(session, remote.resource),
            inspection::check_start(session, remote.resource, remote.account),
        ];
        results.into_iter().for_each(|result| self.note(result));
    }

    /// The primary repairs the role, which the restore of a dump or a rotation of all passwords may have changed.
    fn keep_role(&mut self, session: &mut Session, remote: &Remote<'_>, leads: bool) -> Result<()> {
        remote.write_password()?;
        self.role.take_if(|_| !leads);
        let (name, password) = (&remote.resource.replication_user, &remote.orders.password);
        if leads && self.role != Some((password.clone(), read_role(session, name)?)) {
            create_role(session, name, password.as_deref())?;
            self.role = Some((password.clone(), read_role(session, name)?));
        }
        Ok(())
    }

    fn keep_slots(
        &mut self,
        session: &mut Session,
        remote: &Remote<'_>,
        view: &View,
        report: &Report,
        others: &Names,
    ) -> Result<()> {
        let (resource, found) = (remote.resource, slots::list(session, remote.resource, view)?);
        let mut changes = found.keep_own(view, others, report.archived.map(|it| it.end.lsn), slot_name);
        changes.extend(found.limit_outside());
        let mut changed = slots::change(session, &found, &changes);
        for change in changes {
            if let Change::GiveUp(name) = change {
                self.given_up = Some((name, Instant::now()));
            }
        }
        // A replica never takes over, and with a delay it would keep that much more WAL.
        let is_following = report.state == State::Streaming && !view.is_replica;
        if let (Some(primary), true) = (remote.primary(), is_following) {
            changed = changed.and(slots::follow(session, resource, &found, primary));
        }
        let found = slots::list(session, resource, view)?;
        self.outside = match view.server {
            Server::Primary(_) => (found.outside_of_primary(), true),
            _ => (found.outside_of_standby(remote.primary(), &slots::copies(resource)), false),
        };
        self.ahead_of_subscribers = ahead_of_subscribers(&view.node, report);
        changed
    }

    fn write_settings(&mut self, remote: &Remote<'_>) -> Result<()> {
        let awaited = (!self.has_own_standby_slots).then_some(&self.ahead_of_subscribers);
        self.configuration.write_settings(remote, &self.outside.0, awaited)
    }
}

/// Returns all attributes of a role as one text.
fn read_role(session: &mut Session, name: &str) -> Result<Option<String>> {
    let question = format!("SELECT own::text FROM pg_authid AS own WHERE rolname = {}", escape_literal(name));
    Ok(session.rows(&question)?.first().and_then(|row| row.get("own")))
}

fn create_role(session: &mut Session, name: &str, password: Option<&str>) -> Result<()> {
    let exists =
        !session.rows(&format!("SELECT FROM pg_roles WHERE rolname = {}", escape_literal(name)))?.is_empty();
    // The server gets only the verifier, so no log can show the password.
    let verifier = password.map(|it| postgres_protocol::password::scram_sha_256(it.as_bytes()));
    let password = verifier
        .map(|it| format!("PASSWORD {} VALID UNTIL 'infinity'", escape_literal(&it)))
        .unwrap_or_default();
    let (verb, role) = (if exists { "ALTER" } else { "CREATE" }, escape_identifier(name));
    // Hardened servers take CONNECT from PUBLIC.
    let grants = format!(
        "GRANT CONNECT ON DATABASE postgres TO {role}; GRANT EXECUTE ON FUNCTION {REWIND_FUNCTIONS} TO {role}"
    );
    session.rows(&format!("{verb} ROLE {role} LOGIN REPLICATION {password}; {grants}"))?;
    Ok(())
}
