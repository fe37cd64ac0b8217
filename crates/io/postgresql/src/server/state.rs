// SPDX-License-Identifier: GPL-2.0-or-later
//! The replication state of a running server, read by SQL.

use super::archiver::Mode;
use super::settings::{self, Values};
use super::sql::{Failure, Row, Session};
use model::NodeName;
use nix::unistd::Pid;
use replication::{Activity, Lsn, Names, Position, Progress, Standby, Timeline};
use std::collections::BTreeMap;

/// The receiver is in `pg_stat_wal_receiver` only once it has connected.
const STATE: &str = "SELECT *, substr(pg_walfile_name(flushed), 1, 8) AS timeline FROM (SELECT
    CASE WHEN NOT pg_is_in_recovery() THEN pg_current_wal_flush_lsn() END AS flushed,
    pg_last_wal_replay_lsn() AS replayed, greatest(pg_last_wal_replay_lsn(), pg_last_wal_receive_lsn()) AS received,
    (SELECT min(pid) FROM pg_stat_activity WHERE backend_type = 'walreceiver') AS receiver,
    EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming') AS is_streaming,
    current_setting('primary_conninfo') AS primary_conninfo, current_setting('primary_slot_name') AS primary_slot_name,
    current_setting('restore_command') AS restore_command, current_setting('archive_mode') AS archive_mode,
    (extract(epoch FROM current_setting('recovery_min_apply_delay')::interval) * 1000)::bigint AS recovery_min_apply_delay,
    EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'RecoveryPause') AS is_paused,
    EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep') AS has_waiter,
    EXISTS (SELECT FROM pg_stat_activity WHERE backend_type = 'client backend' AND state = 'active'
        AND (backend_xid IS NOT NULL OR wait_event_type = 'LWLock')) AS has_writer,
    pg_snapshot_xmax(pg_current_snapshot()) AS completed,
    current_setting('synchronous_standby_names') AS synchronous_standby_names) AS state";

const STANDBYS: &str =
    "SELECT application_name, flush_lsn, replay_lsn FROM pg_stat_replication WHERE state = 'streaming'";

pub struct State(Row);

impl State {
    pub fn read(session: &mut Session) -> Result<State, Failure> {
        session.rows(STATE)?.pop().map(State).ok_or(Failure::Timeout)
    }

    /// Returns `None` for a standby.
    pub fn flushed(&self) -> Option<Position> {
        let timeline = u32::from_str_radix(&self.0.get::<String>("timeline")?, 16).ok()?;
        Some(Position { timeline, lsn: self.0.get("flushed")? })
    }

    pub fn standby(&self) -> Standby {
        let (replayed, is_streaming) = (self.0.get("replayed"), self.0.is("is_streaming"));
        Standby {
            replayed,
            is_receiving: self.receiver().is_some(),
            is_streaming,
            is_closed: false,
            later_timeline: None,
        }
    }

    pub fn is_paused(&self) -> bool {
        self.0.is("is_paused")
    }

    pub fn activity(&self) -> Activity {
        let (has_writer, has_waiter) = (self.0.is("has_writer"), self.0.is("has_waiter"));
        Activity { completed: self.0.get("completed").unwrap_or_default(), has_writer, has_waiter }
    }

    pub fn archive_mode(&self) -> Mode {
        Mode::named(&self.0.get::<String>("archive_mode").unwrap_or_default())
    }

    pub fn receiver(&self) -> Option<Pid> {
        self.0.get("receiver").map(Pid::from_raw)
    }

    /// Returns the end of the flushed WAL, if a receiver may have written more.
    pub fn received(&self) -> Option<Lsn> {
        let has_source = self.conninfo().is_some_and(|it| !it.is_empty());
        self.0.get("received").filter(|_| has_source || self.receiver().is_some())
    }

    pub fn conninfo(&self) -> Option<String> {
        self.0.get("primary_conninfo")
    }

    /// Whether the server is a primary whose commits wait for no standby.
    pub fn commits_alone(&self) -> bool {
        self.flushed().is_some()
            && self.0.get::<String>("synchronous_standby_names").is_none_or(|it| it.is_empty())
    }

    pub fn has(&self, values: &Values) -> bool {
        settings::NAMES
            .iter()
            .zip(values)
            .all(|(name, value)| value.is_none() || self.0.get::<String>(name) == *value)
    }
}

/// Returns those of `nodes` that stream for this timeline (rule D7).
pub fn standbys(
    session: &mut Session,
    nodes: &Names,
    timeline: Timeline,
) -> Result<BTreeMap<NodeName, Progress>, Failure> {
    let rows = session.rows(STANDBYS)?;
    let progress = |node: &NodeName| {
        let name = Some(settings::application_name(node, Some(timeline)));
        let row = rows.iter().find(|row| row.get("application_name") == name)?;
        Some((node.clone(), Progress { flushed: row.get("flush_lsn")?, replayed: row.get("replay_lsn")? }))
    };
    Ok(nodes.iter().filter_map(progress).collect())
}
