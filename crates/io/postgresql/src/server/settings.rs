// SPDX-License-Identifier: GPL-2.0-or-later
//! The settings that the agent owns. They are in `postgresql.auto.conf`, which has the last word in every layout.

use crate::resource::NAME_BYTES_MAX;
use model::NodeName;
use replication::{Quorum, Timeline, slots};
use std::io;
use std::path::Path;

pub const FILE: &str = "postgresql.auto.conf";

/// The settings that need a restart, or that nobody may change. They go on the server's command line, and into the file for a
/// start by hand.
pub const FIXED: [&str; 10] = [
    "hot_standby=on",
    // `pg_rewind` needs this or checksums.
    "wal_log_hints=on",
    // A failover is quicker than the recovery that would follow a backend's crash.
    "restart_after_crash=off",
    "recovery_target_timeline=latest",
    // A point-in-time recovery that has ended leaves its target in the configuration, and no promotion would reach it.
    "recovery_target=",
    "recovery_target_lsn=",
    "recovery_target_name=",
    "recovery_target_time=",
    "recovery_target_xid=",
    // The pause after a failed attempt to connect. The default is 5 s.
    "wal_retrieve_retry_interval=500ms",
];

/// The settings that change while the server runs.
pub const NAMES: [&str; 5] = [
    "primary_conninfo",
    "primary_slot_name",
    "restore_command",
    "synchronous_standby_names",
    "recovery_min_apply_delay",
];

/// The values for [`NAMES`]. `None` leaves a setting as it is.
pub type Values = [Option<String>; 5];

/// Returns a name for a node that is valid for a slot, and leaves room for [`slots::PREFIX`] or a timeline.
fn short_name(node: &NodeName, keeps: impl Fn(char) -> bool) -> String {
    const LENGTH_MAX: usize = NAME_BYTES_MAX - 20;
    let name = node.to_ascii_lowercase();
    let short: String = name.chars().take(LENGTH_MAX).map(|it| if keeps(it) { it } else { '_' }).collect();
    if short == name { short } else { format!("{short}_{:08x}", crc32c::crc32c(name.as_bytes())) }
}

pub fn slot_name(node: &NodeName) -> String {
    slots::PREFIX.to_owned() + &short_name(node, |it| it.is_ascii_alphanumeric())
}

/// Rule D7. No primary has the timeline 0.
pub fn application_name(node: &NodeName, timeline: Option<Timeline>) -> String {
    let name = short_name(node, |it| it.is_ascii_alphanumeric() || "-.".contains(it));
    timeline.map_or_else(|| name.clone(), |timeline| format!("{name}@{timeline}"))
}

pub fn standby_names(quorum: &Quorum) -> String {
    let names =
        quorum.standbys.iter().map(|node| format!("\"{}\"", application_name(node, Some(quorum.timeline))));
    match quorum.needed {
        0 => String::new(),
        needed => format!("ANY {needed} ({})", names.collect::<Vec<_>>().join(", ")),
    }
}

/// Quotes a value for a connection string. A configuration file accepts the same escapes.
pub fn quoted(value: &str) -> String {
    format!("'{}'", value.replace('\\', "\\\\").replace('\'', "\\'").replace('\n', "\\n"))
}

/// Replaces the agent's lines, and keeps those of `ALTER SYSTEM`.
pub fn write(pgdata: &Path, values: &Values) -> io::Result<()> {
    let old = read(pgdata)?;
    let new = edited(&old, values);
    if new == old { Ok(()) } else { sys::files::replace(&pgdata.join(FILE), &new) }
}

/// Writes `values` if the file has another `synchronous_standby_names`, and returns whether it has.
pub fn restore_standbys(pgdata: &Path, values: &Values) -> io::Result<bool> {
    let (name, Some(value)) = (NAMES[3], &values[3]) else { return Ok(false) };
    let is_lost = last_line(&read(pgdata)?, name) != Some(format!("{name} = {}", quoted(value)).as_bytes());
    if is_lost { write(pgdata, values).map(|()| true) } else { Ok(false) }
}

pub fn read(pgdata: &Path) -> io::Result<Vec<u8>> {
    match super::read_bytes(&pgdata.join(FILE)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        result => result,
    }
}

/// Returns the line that has the last word on a setting.
pub fn last_line<'t>(text: &'t [u8], name: &str) -> Option<&'t [u8]> {
    text.rsplit(|&byte| byte == b'\n').find(|line| sets(line, name))
}

/// Returns `text` without the lines for these settings.
pub fn without(text: &[u8], names: &[&str]) -> Vec<u8> {
    let is_kept = |line: &&[u8]| !line.is_empty() && names.iter().all(|name| !sets(line, name));
    text.split(|&byte| byte == b'\n').filter(is_kept).flat_map(|line| [line, b"\n"].concat()).collect()
}

/// Lists the settings that can end a recovery early, each with the value that does not.
pub fn targets() -> impl Iterator<Item = (&'static str, &'static str)> {
    FIXED.into_iter().filter(|it| it.starts_with("recovery_target")).filter_map(|it| it.split_once('='))
}

/// Whether the agent's own lines still have the last word on all [`targets`].
pub fn has_cleared_targets(pgdata: &Path) -> bool {
    let text = read(pgdata).unwrap_or_default();
    targets()
        .all(|(name, unset)| last_line(&text, name) == Some(format!("{name} = {}", quoted(unset)).as_bytes()))
}

fn sets(line: &[u8], name: &str) -> bool {
    let mut words = line.trim_ascii_start().split(|byte| b" \t=".contains(byte));
    words.next().unwrap_or_default().eq_ignore_ascii_case(name.as_bytes())
}

/// The file is in the encoding of whoever has written it.
fn edited(old: &[u8], values: &Values) -> Vec<u8> {
    let variable =
        || NAMES.into_iter().zip(values).filter_map(|(name, value)| Some((name, value.as_deref()?)));
    let own = || variable().chain(FIXED.into_iter().filter_map(|setting| setting.split_once('=')));
    let mut new = without(old, &Vec::from_iter(own().map(|(name, _)| name)));
    new.extend(own().flat_map(|(name, value)| format!("{name} = {}\n", quoted(value)).into_bytes()));
    new
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_agents_lines_are_replaced() {
        let old = b"# Do not edit\nwork_mem = '\xE4'\n Primary_Conninfo='host=old'\nsynchronous_standby_names = '*'";
        let values = [Some("host='a\\b'".to_owned()), Some(String::new()), None, None, None];
        let new = b"# Do not edit\nwork_mem = '\xE4'\nsynchronous_standby_names = '*'\n\
                    primary_conninfo = 'host=\\'a\\\\b\\''\nprimary_slot_name = ''\n";
        let once = edited(old, &values);
        assert!(once.starts_with(new) && once.ends_with(b"wal_retrieve_retry_interval = '500ms'\n"));
        assert_eq!(edited(&once, &values), once);
    }

    #[test]
    fn different_nodes_get_different_valid_names() {
        let long = "a".repeat(200);
        let nodes = ["db1", "db-1", "db_1", "db.1", &long, &format!("{long}b")].map(NodeName::from);
        let slots = std::collections::BTreeSet::from(nodes.each_ref().map(slot_name));
        assert_eq!(slots.len(), nodes.len());
        assert!(slots.contains("systole_db1") && slots.iter().all(|name| name.len() <= NAME_BYTES_MAX));
        assert!(nodes.iter().all(|node| application_name(node, Some(u32::MAX)).len() <= NAME_BYTES_MAX));
        let quorum = Quorum { needed: 1, standbys: ["DB-1".into(), "db2".into()].into(), timeline: 3 };
        assert_eq!(standby_names(&quorum), r#"ANY 1 ("db-1@3", "db2@3")"#);
    }
}
