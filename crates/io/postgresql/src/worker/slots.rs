// SPDX-License-Identifier: GPL-2.0-or-later
//! The physical replication slots. Every member has one for each other, so that whichever is promoted has the WAL that they
//! need. Its own keeps the WAL that its rewind would read: all since the last checkpoint that its successor has.
//! It also keeps the WAL that the archive still lacks (rule D13).

use crate::journal::log;
use crate::resource::Resource;
use crate::server::control::Control;
use crate::server::free_bytes;
use crate::server::settings::{SLOT_PREFIX, slot_name};
use crate::server::sql::{Row, Session};
use agents::native::Result;
use postgres_protocol::escape::escape_literal;
use replication::{Lsn, Names, Server, State, View};
use std::collections::BTreeMap;

/// An idle slot may keep this much WAL, and beyond that as much as is still free. Its member then needs a copy.
const RETAINED_BYTES_MIN: u64 = 1 << 30;

/// Limits the slots that a report names.
const NAMES_MAX: usize = 100;

/// The column `synced` exists from version 17 on. A copy is temporary until it has caught up.
const SLOTS: &str = "SELECT slot_name, active, restart_lsn, xmin IS NOT NULL AS has_xmin,
    slot_type = 'logical' AND NOT temporary AND (synced AND wal_status <> 'lost' OR NOT pg_is_in_recovery()) AS is_logical,
    pg_is_in_recovery() AND NOT active AND NOT synced AND restart_lsn IS NOT NULL AS is_idle
    FROM (SELECT slot_name, slot_type, active, temporary, restart_lsn, xmin, wal_status,
        coalesce((to_jsonb(slot) ->> 'synced')::boolean, false) AS synced FROM pg_replication_slots AS slot) AS slots";

pub struct Slots(BTreeMap<String, Row>);

impl Slots {
    pub fn list(session: &mut Session) -> Result<Slots> {
        Ok(Slots(
            session.rows(SLOTS)?.into_iter().filter_map(|row| Some((row.get("slot_name")?, row))).collect(),
        ))
    }

    /// Returns [`replication::Report::logical_slots`] and [`replication::Report::idle_slots`].
    pub fn foreign(&self) -> [Vec<String>; 2] {
        ["is_logical", "is_idle"].map(|column| {
            let found = self.0.iter().filter(|(name, row)| row.is(column) && !name.starts_with(SLOT_PREFIX));
            found.map(|(name, _)| name.clone()).take(NAMES_MAX).collect()
        })
    }

    pub fn keep(
        &self,
        session: &mut Session,
        resource: &Resource,
        view: &View,
        others: &Names,
        archived: Option<Lsn>,
    ) -> Result<()> {
        let mut call = |function: &str, name: &str, rest: &str| {
            session.rows(&format!("SELECT {function}({}{rest})", escape_literal(name))).map(drop)
        };
        let own = own_need(resource, view);
        let need = |node| match view.peers.get(node) {
            // The member will not use the WAL before its copy.
            Some(report) if report.state == State::Copying && matches!(view.server, Server::Standby(_)) => {
                own
            }
            report => report.map_or(Lsn(0), |it| it.redo),
        };
        let of_peers = others.iter().map(|node| (slot_name(node), need(node)));
        let kept = archived.map_or(own, |lsn| lsn.min(own));
        let needed: BTreeMap<String, Lsn> = of_peers.chain([(slot_name(&view.node), kept)]).collect();
        let end = match &view.server {
            Server::Standby(standby) => standby.replayed.unwrap_or_default(),
            _ => view.log().map_or(Lsn(0), |log| log.end.lsn),
        };
        let retained_max = free_bytes(&resource.pgdata.join("pg_wal")).max(RETAINED_BYTES_MIN);
        for (name, row) in
            self.0.iter().filter(|(name, row)| name.starts_with(SLOT_PREFIX) && !row.is("active"))
        {
            let Some(&need) = needed.get(name) else {
                call("pg_drop_replication_slot", name, "")?;
                continue;
            };
            // The `xmin` of a former primary's slot would hold back the new primary's vacuum.
            let has_old_xmin = row.is("has_xmin") && matches!(view.server, Server::Standby(_));
            let is_sound =
                |start: &Lsn| end.0.saturating_sub(need.max(*start).0) <= retained_max && !has_old_xmin;
            match row.get("restart_lsn").filter(is_sound) {
                Some(start) if start < need && need <= end => {
                    call("pg_replication_slot_advance", name, &format!(", '{need}'"))?
                }
                Some(_) => {}
                None => {
                    log(format_args!("Renewing the slot {name}, which is invalid or holds too much back"));
                    call("pg_drop_replication_slot", name, "")?;
                    call("pg_create_physical_replication_slot", name, ", true")?;
                }
            }
        }
        let mut missing = needed.keys().filter(|name| !self.0.contains_key(*name));
        Ok(missing.try_for_each(|name| call("pg_create_physical_replication_slot", name, ", true"))?)
    }
}

/// Returns the start of the last checkpoint if all standbys have its record, and otherwise zero.
fn own_need(resource: &Resource, view: &View) -> Lsn {
    let is_shared = |control: &Control| match &view.server {
        Server::Primary(flushed) if flushed.is_empty() => {
            view.record.as_ref().is_some_and(|it| it.members.majority() == 1)
        }
        Server::Primary(flushed) => flushed.values().all(|lsn| *lsn > control.checkpoint.lsn),
        _ => true,
    };
    Control::read(&resource.pgdata).ok().filter(is_shared).map_or(Lsn(0), |control| control.redo)
}
