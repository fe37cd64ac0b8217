// SPDX-License-Identifier: GPL-2.0-or-later
//! Periodic work on a running server: the standbys' role and slots, and checks of its configuration.

use super::remote::Remote;
use super::slots::Slots;
use crate::resource::Resource;
use crate::server::Postmaster;
use crate::server::sql::{Failure, PATIENCE, Session};
use crate::server::wal::Wal;
use agents::native::{Error, Result};
use postgres_protocol::escape::{escape_identifier, escape_literal};
use replication::{Names, Report, Server, Stage, State, Timeline, View};
use std::time::{Duration, Instant};

const INTERVAL: Duration = Duration::from_secs(5);

/// From pg_rewind's manual.
const REWIND_FUNCTIONS: &str =
    "pg_ls_dir(text, boolean, boolean), pg_stat_file(text, boolean), pg_read_binary_file(text),
    pg_read_binary_file(text, bigint, bigint, boolean)";

/// The session's own `synchronous_commit` is `local`, so that comes from the files.
const UNSAFE_SETTING: &str = "SELECT 'fsync=off' AS setting WHERE NOT current_setting('fsync')::boolean UNION ALL
    SELECT 'synchronous_commit=' || setting FROM (
        SELECT lower(setting) AS setting FROM pg_file_settings WHERE lower(name) = 'synchronous_commit' ORDER BY seqno DESC LIMIT 1
    ) AS last WHERE setting IN ('local', 'remote_write', 'off', 'false', 'no', '0')";

/// Ends a pause, and the transactions if the replay waits for one. PostgreSQL would after `max_standby_streaming_delay`.
const UNBLOCK_REPLAY: &str = "SELECT pg_wal_replay_resume() WHERE pg_is_in_recovery();
    SELECT pg_terminate_backend(pid) FROM pg_stat_activity
    WHERE backend_type = 'client backend' AND xact_start IS NOT NULL AND pid <> pg_backend_pid() AND EXISTS (
        SELECT FROM pg_stat_activity WHERE backend_type = 'startup'
        AND (wait_event_type IN ('Lock', 'BufferPin') OR wait_event LIKE 'RecoveryConflict%'))";

/// A setting that needs a restart has the error "could not be applied" too, and does not hinder a reload.
const FILE_ERRORS: &str =
    "SELECT concat_ws(': ', sourcefile || ':' || sourceline, error) AS text FROM pg_file_settings
    WHERE error NOT LIKE '%could not be applied' AND error NOT LIKE '%without restarting%'";

#[derive(Default)]
pub struct Upkeep {
    /// The time of the last round, and the members and the role that it was for.
    done: Option<(Instant, Names, bool)>,
    /// The timeline for which the WAL was made complete, and whether the server was then a primary.
    restored: Option<(Timeline, bool)>,
    /// The password that the role was given.
    role: Option<Option<String>>,
    error: Option<String>,
    foreign_slots: [Vec<String>; 2],
    unsafe_setting: Option<String>,
}

impl Upkeep {
    pub fn run(&mut self, session: &mut Session, remote: &Remote<'_>, view: &View, report: &Report) {
        let members = view.record.iter().flat_map(|record| &record.members.names);
        let others: Names =
            members.chain(view.wanted.iter().flatten()).filter(|it| **it != view.node).cloned().collect();
        // A new database has no role yet. Otherwise this can wait until the failover has ended.
        let leads = report.primary().is_some_and(|it| matches!(it.stage, Stage::Confirmed | Stage::Overdue));
        let is_settled = leads || !matches!(report.state, State::Primary(_) | State::Candidate);
        let is_due = self.done.as_ref().is_none_or(|(at, names, led)| {
            *names != others || *led != leads || is_settled && at.elapsed() >= INTERVAL
        });
        if is_due && view.record.is_some() {
            self.done = Some((Instant::now(), others.clone(), leads));
            self.restored.take_if(|_| self.error.is_some());
            self.error =
                self.round(session, remote, view, report, &others, leads).err().map(|error| error.reason);
        }
        self.restore_wal(remote.resource, view);
        // A standby is promoted, or connects to a new primary, only once it has replayed its WAL.
        let is_replaying =
            matches!(&view.server, Server::Standby(it) if it.replayed < view.log().map(|log| log.end.lsn));
        if is_replaying && matches!(report.state, State::Candidate | State::Connecting) {
            self.error = session.rows(UNBLOCK_REPLAY).err().map(|it| Error::from(it).reason);
        }
    }

    /// Does not wait for a round, since a new primary's only standby may need that WAL. After a failure, the next round tries again.
    fn restore_wal(&mut self, resource: &Resource, view: &View) {
        let Some(log) = view.log() else { return };
        let now = (log.end.timeline, matches!(view.server, Server::Primary(_)));
        if self.restored.replace(now) != Some(now)
            && let Err(error) = Wal::list(&resource.pgdata).and_then(|wal| wal.restore_partial(log))
        {
            self.error = Some(Error::during("restore a WAL segment for the standbys")(error).reason);
        }
    }

    /// Makes a round due for a new server. A rewind or a copy leaves no slots, and the standbys of a primary need them at once.
    pub fn restart(&mut self) {
        (self.done, self.restored) = (None, None);
    }

    pub fn error(&self) -> Option<String> {
        self.error.clone()
    }

    /// Adds what the last round has found.
    pub fn complete(&self, report: &mut Report) {
        [report.logical_slots, report.idle_slots] = self.foreign_slots.clone();
        report.unsafe_setting.clone_from(&self.unsafe_setting);
    }

    fn round(
        &mut self,
        session: &mut Session,
        remote: &Remote<'_>,
        view: &View,
        report: &Report,
        others: &Names,
        leads: bool,
    ) -> Result<()> {
        remote.write_password()?;
        // Each new primary repairs the role.
        self.role.take_if(|_| !leads);
        if leads && self.role.as_ref() != Some(&remote.orders.password) {
            create_role(session, &remote.resource.replication_user, remote.orders.password.as_deref())?;
            self.role = Some(remote.orders.password.clone());
        }
        self.unsafe_setting = session.rows(UNSAFE_SETTING)?.first().and_then(|row| row.get("setting"));
        let slots = Slots::list(session)?;
        self.foreign_slots = slots.foreign();
        slots.keep(session, remote.resource, view, others, report.archived.map(|it| it.end.lsn))?;
        check_configuration(session, remote.resource)
    }
}

/// Finds what does no harm to a running server, but would stop an election or the next start.
fn check_configuration(session: &mut Session, resource: &Resource) -> Result<()> {
    if let Some(error) = session.rows(FILE_ERRORS)?.first().and_then(|row| row.get::<String>("text")) {
        return Err(Error::failed(format!(
            "its configuration cannot be reloaded, which a failover needs: {error}"
        )));
    }
    let fresh = Postmaster::find(resource).map(|it| Session::open(resource, &it, Instant::now() + PATIENCE));
    match fresh {
        Some(Err(Failure::Refused(refusal))) if !refusal.is_transient => {
            Err(Failure::Refused(refusal).into())
        }
        _ => Ok(()),
    }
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
    session.rows(&format!("{verb} ROLE {role} LOGIN REPLICATION {password}; GRANT EXECUTE ON FUNCTION {REWIND_FUNCTIONS} TO {role}"))?;
    Ok(())
}
