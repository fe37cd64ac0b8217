// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads what a running server's configuration means for a failover.

use super::launch;
use crate::account::Account;
use crate::resource::Resource;
use crate::server::Postmaster;
use crate::server::sql::{Failure, PATIENCE, Session};
use agents::native::{Error, Result};
use nix::errno::Errno;
use nix::unistd::{AccessFlags, access};
use replication::tuning::{Fingerprints, is_owned, is_shared};
use std::path::PathBuf;
use std::time::Instant;

/// Limits the settings that a report has.
const NAMES_MAX: usize = 400;

/// The session's own `synchronous_commit` is `local`, so that comes from the files. A subscription has its own, which is `off` by
/// default: its publisher then forgets what only the primary has.
const UNSAFE_SETTING: &str = "SELECT 'fsync=off' AS setting WHERE NOT current_setting('fsync')::boolean UNION ALL
    SELECT 'synchronous_commit=' || setting FROM (
        SELECT lower(setting) AS setting FROM pg_file_settings WHERE lower(name) = 'synchronous_commit' ORDER BY seqno DESC LIMIT 1
    ) AS last WHERE setting IN ('local', 'remote_write', 'off', 'false', 'no', '0') UNION ALL
    SELECT concat_ws(' ', lower(item), 'for the role ' || rolname, 'in the database ' || datname)
    FROM pg_db_role_setting CROSS JOIN unnest(setconfig) AS item
        LEFT JOIN pg_roles AS role ON role.oid = setrole LEFT JOIN pg_database AS base ON base.oid = setdatabase
    WHERE lower(item) ~ '^synchronous_commit=(local|remote_write|off|false|no|0)$' UNION ALL
    SELECT 'synchronous_commit=' || subsynccommit || ' in the subscription ' || subname FROM pg_subscription
    WHERE subenabled AND lower(subsynccommit) IN ('local', 'remote_write', 'off', 'false', 'no', '0')";

/// A setting that needs a restart has the error "could not be applied" too, and does not hinder a reload.
const FILE_ERRORS: &str =
    "SELECT concat_ws(': ', sourcefile || ':' || sourceline, error) AS text FROM pg_file_settings
    WHERE error NOT LIKE '%could not be applied' AND error NOT LIKE '%without restarting%'";

/// An invalid value has the same error as one that only waits for a restart (`ProcessConfigFileInternal` in `guc.c`).
const UNAPPLIED: &str = "SELECT 1 FROM pg_file_settings WHERE error IS NOT NULL LIMIT 1";

/// A line that has a type was accepted despite its error, as `hostssl` is while `ssl` is off (`parse_hba_line` in `hba.c`).
pub const HBA_ERRORS: &str =
    "SELECT line_number, error FROM pg_hba_file_rules WHERE error IS NOT NULL AND type IS NULL";

/// The files show an `ALTER SYSTEM` before it is reloaded. Rules for replication alone may name the other members.
const FILE_SETTINGS: &str = "(SELECT DISTINCT ON (lower(name)) lower(name) AS name, setting FROM pg_file_settings
        WHERE name IS NOT NULL ORDER BY lower(name), seqno DESC)
    UNION ALL SELECT 'pg_hba.conf', string_agg(concat_ws(' ', type, database, user_name, address, netmask, auth_method, options), ';')
        FROM pg_hba_file_rules WHERE database <> '{replication}'";

#[derive(Default)]
pub struct Inspection {
    pub unsafe_setting: Option<String>,
    pub fingerprints: Option<Fingerprints>,
    pub pending_restart: Vec<String>,
}

impl Inspection {
    /// `managed` are the settings that the agent has written.
    pub fn read<'n>(session: &mut Session, managed: impl Iterator<Item = &'n String>) -> Result<Inspection> {
        let rows = session.rows(FILE_SETTINGS)?;
        let hashes =
            rows.iter().map(|row| (row.text("name"), Some(crc32c::crc32c(row.text("setting").as_bytes()))));
        let all = hashes
            .filter(|(name, _)| is_shared(name))
            .take(NAMES_MAX)
            .chain(managed.take(NAMES_MAX).map(|name| (name.clone(), None)));
        let pending = session.rows("SELECT name FROM pg_settings WHERE pending_restart ORDER BY name")?;
        Ok(Inspection {
            fingerprints: Some(all.collect()),
            pending_restart: pending
                .iter()
                .map(|row| row.text("name"))
                .filter(|name| !is_owned(name))
                .collect(),
            unsafe_setting: session.rows(UNSAFE_SETTING)?.first().and_then(|row| row.get("setting")),
        })
    }
}

/// Whether the administrator's files say which standbys a subscriber waits for.
pub fn has_own_standby_slots(session: &mut Session) -> Result<bool> {
    let question = "SELECT FROM pg_file_settings
        WHERE lower(name) = 'synchronized_standby_slots' AND sourcefile NOT LIKE '%/postgresql.auto.conf'";
    Ok(!session.rows(question)?.is_empty())
}

/// Finds what does no harm to a running server, but would stop an election.
pub fn check_reload(session: &mut Session) -> Result<Option<String>> {
    let errors = session.rows(FILE_ERRORS)?;
    Ok(errors.first().map(|row| {
        format!("its configuration cannot be reloaded, which a failover needs: {}", row.text("text"))
    }))
}

/// Finds what would stop the next start, the next worker, or a copy from this member.
pub fn check_start(session: &mut Session, resource: &Resource, account: &Account) -> Result<()> {
    if let Some(row) = session.rows(HBA_ERRORS)?.first() {
        let [line, error] = ["line_number", "error"].map(|column| row.text(column));
        return Err(Error::failed(format!(
            "its server would not start with its pg_hba.conf: line {line}: {error}"
        )));
    }
    if !session.rows(UNAPPLIED)?.is_empty() {
        let refused = |error: Error| Error::failed(format!("its server would not start: {}", error.reason));
        launch::check_files(resource, account).map_err(refused)?;
    }
    if let Some(path) = unreadable_entry(resource) {
        let (path, user) = (path.display(), &resource.system_user);
        return Err(Error::failed(format!(
            "no member could be copied from it, because {user} cannot read {path}"
        )));
    }
    match Postmaster::find(resource).map(|it| Session::open(resource, &it, Instant::now() + PATIENCE)) {
        Some(Err(Failure::Refused(refusal))) if !refusal.is_transient && !refusal.is_full() => {
            Err(Failure::Refused(refusal).into())
        }
        _ => Ok(()),
    }
}

/// `pg_basebackup` and `pg_rewind` fail on such an entry, like an editor's backup that root has left, or `lost+found`.
fn unreadable_entry(resource: &Resource) -> Option<PathBuf> {
    let mut entries =
        std::fs::read_dir(&resource.pgdata).ok()?.flatten().filter(|entry| !entry.path().is_symlink());
    entries
        .find(|entry| access(&entry.path(), AccessFlags::R_OK) == Err(Errno::EACCES))
        .map(|entry| entry.path())
}
