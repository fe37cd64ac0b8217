// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads the server's replication slots, and changes them as [`replication::slots`] decides.

use crate::journal::log;
use crate::resource::Resource;
use crate::server::control::Control;
use crate::server::sql::{Failure, Row, Session};
use crate::server::{free_bytes, read_text};
use agents::native::{Error, Result};
use postgres_protocol::escape::escape_literal;
use replication::slots::{Change, Slot, Slots};
use replication::{Lsn, Report, Server, View};
use std::collections::BTreeSet;
use std::path::PathBuf;
use tokio_postgres::error::SqlState;

/// Some columns exist only from version 17 on. A slot that has been idle for `idle_replication_slot_timeout` is lost, but
/// keeps its `restart_lsn` (`InvalidatePossiblyObsoleteSlot` in `slot.c`).
const SLOTS: &str =
    "SELECT slot_name, active, temporary, slot_type = 'logical' AS is_logical, xmin IS NOT NULL AS has_xmin,
    CASE WHEN wal_status <> 'lost' THEN restart_lsn END AS start,
    (to_jsonb(slot) ->> 'synced')::boolean AS synced, (to_jsonb(slot) ->> 'failover')::boolean AS failover
    FROM pg_replication_slots AS slot";

const LIMITS: &str = "SELECT pg_size_bytes(current_setting('max_wal_size')) AS usual,
    current_setting('max_slot_wal_keep_size') <> '-1' AS has_own";

pub fn list(session: &mut Session, resource: &Resource, view: &View) -> Result<Slots> {
    let slot = |row: &Row| Slot {
        start: row.get("start"),
        is_active: row.is("active"),
        is_temporary: row.is("temporary"),
        is_logical: row.is("is_logical"),
        has_xmin: row.is("has_xmin"),
        is_for_failover: row.is("failover"),
        is_synced: row.is("synced"),
    };
    let control = Control::read(&resource.pgdata).map_err(Error::during("read pg_control"))?;
    let limits = session.rows(LIMITS)?.pop().ok_or(Failure::Timeout)?;
    Ok(Slots {
        all: session.rows(SLOTS)?.iter().map(|row| (row.text("slot_name"), slot(row))).collect(),
        end: match &view.server {
            Server::Standby(standby) => standby.replayed.unwrap_or_default(),
            _ => view.log().map_or(Lsn(0), |log| log.end.lsn),
        },
        checkpoint: control.checkpoint,
        redo: control.redo,
        free_bytes: free_bytes(&resource.pgdata.join("pg_wal")),
        usual_bytes: limits.get("usual").unwrap_or_default(),
        has_own_limit: limits.is("has_own"),
    })
}

pub fn change(session: &mut Session, slots: &Slots, changes: &[Change]) -> Result<()> {
    let of_slot =
        |name: &str| format!("FROM pg_replication_slots WHERE slot_name = {}", escape_literal(name));
    for change in changes {
        let statement = match change {
            Change::Create { name, is_reserved } => format!(
                "SELECT pg_create_physical_replication_slot({}, {is_reserved}) WHERE NOT EXISTS (SELECT {})",
                escape_literal(name),
                of_slot(name)
            ),
            Change::Drop(name) => {
                log(format_args!(
                    "Dropping the slot {name}, which is invalid, holds too much back, or is no longer needed"
                ));
                format!("SELECT pg_drop_replication_slot(slot_name) {}", of_slot(name))
            }
            Change::GiveUp(name) => {
                log(format_args!(
                    "Giving up the slot {name}, which keeps more WAL than is still free on the disk"
                ));
                format!(
                    "SELECT pg_terminate_backend(active_pid, 1000) {0}; SELECT pg_drop_replication_slot(slot_name) {0}",
                    of_slot(name)
                )
            }
            Change::Advance(name, to) => format!(
                "SELECT pg_replication_slot_advance(slot_name, greatest(restart_lsn, '{to}')) {} \
                 AND wal_status <> 'lost' AND restart_lsn <= '{}'",
                of_slot(name),
                slots.end
            ),
        };
        match session.rows(&statement) {
            // Its client has connected meanwhile.
            Err(Failure::Refused(refusal)) if refusal.code == Some(SqlState::OBJECT_IN_USE) => {}
            result => _ = result?,
        }
    }
    Ok(())
}

/// The file has the slots that a primary was seen to have. Any other on a standby is the administrator's own.
fn copies_file(resource: &Resource) -> PathBuf {
    resource.state_folder().join("copied-slots")
}

pub fn copies(resource: &Resource) -> BTreeSet<String> {
    read_text(&copies_file(resource)).unwrap_or_default().lines().map(str::to_owned).collect()
}

/// Makes a standby's outside slots those of its primary. The file names a copy for as long as that may exist.
pub fn follow(session: &mut Session, resource: &Resource, slots: &Slots, primary: &Report) -> Result<()> {
    let (Some(theirs), known) = (&primary.physical_slots, copies(resource)) else { return Ok(()) };
    let left = known.iter().filter(|name| slots.all.contains_key(*name));
    let names = BTreeSet::from_iter(left.chain(theirs.keys()).cloned());
    if names != known {
        let text = String::from_iter(names.iter().flat_map(|name| [name, "\n"]));
        sys::files::replace(&copies_file(resource), text.as_bytes())
            .map_err(Error::during("note the copied slots"))?;
    }
    change(session, slots, &slots.follow(primary, &known))
}
