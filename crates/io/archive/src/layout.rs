// SPDX-License-Identifier: GPL-2.0-or-later
//! The names of the files in a report, and the node that each belongs to.
//!
//! | program | layout | source |
//! |---|---|---|
//! | `crm_report`, `crm report` | `REPORT/NODE/cib.xml`, `REPORT/NODE/pengine/pe-input-N.bz2` | Pacemaker's `report.collector` |
//! | `sos report` | `sosreport-HOST-DATE-ID/sos_commands/pacemaker/crm_report/NODE/...` | `sos/report/plugins/pacemaker.py` |
//! | `sos collect` | `sos-collector-DATE-ID/sosreport-HOST-DATE-ID.tar.xz` | `sos/collector/__init__.py` |
//! | `pcs config backup` | `version.txt`, `cib.xml`, `corosync.conf` | `config_backup_local()` in `pcs/config.py` |

use std::fs;
use std::path::{Component, Path};

const SOS_PREFIX: &str = "sosreport-";
/// Extensions of a file that was compressed or unpacked after it was saved.
const PACKINGS: [&str; 6] = ["", "bz2", "gz", "xz", "raw", "xml"];
const LOGS: [&str; 8] = [
    "cluster-log.txt",
    "corosync.log",
    "ha-log.txt",
    "journal.log",
    "journal_pacemaker.log",
    "messages",
    "pacemaker.log",
    "syslog",
];

/// The role of a file in a report, by its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A node's stored CIB (`cib.xml`) or queried CIB (`cib.xml.live`).
    Cib,
    /// `pe-input-N`, `pe-warn-N` or `pe-error-N`, compressed or not.
    SchedulerInput,
    /// A log or an extract of one; if rotated, it may be compressed.
    Log,
    /// The versions of a node's software.
    Sysinfo,
    Other,
}

impl Kind {
    pub fn of(path: &Path) -> Kind {
        match file_name(path) {
            "cib.xml" | "cib.xml.live" => Kind::Cib,
            "sysinfo.txt" => Kind::Sysinfo,
            name if is_scheduler_input(name) => Kind::SchedulerInput,
            name if is_log(name) => Kind::Log,
            _ => Kind::Other,
        }
    }
}

fn file_name(path: &Path) -> &str {
    path.file_name().and_then(|name| name.to_str()).unwrap_or_default()
}

fn is_scheduler_input(name: &str) -> bool {
    let (stem, extension) = name.split_once('.').unwrap_or((name, ""));
    let number = ["pe-input-", "pe-warn-", "pe-error-"].iter().find_map(|series| stem.strip_prefix(series));
    number.is_some_and(|number| number.parse::<u64>().is_ok()) && PACKINGS.contains(&extension)
}

fn is_log(name: &str) -> bool {
    // logrotate appends `.1` or `-20260131`.
    let is_rotation = |suffix: &str| match suffix.as_bytes() {
        [] => true,
        [b'.' | b'-', digit, ..] => digit.is_ascii_digit(),
        _ => false,
    };
    name.ends_with(".extract.txt") || LOGS.iter().any(|log| name.strip_prefix(log).is_some_and(is_rotation))
}

/// Recognises one node's archive among those of `sos collect`, but not the checksum beside it.
pub(crate) fn is_sos_archive(path: &Path) -> bool {
    let name = file_name(path);
    name.starts_with(SOS_PREFIX)
        && [".tar", ".tar.gz", ".tar.bz2", ".tar.xz"].iter().any(|end| name.ends_with(end))
}

/// Recognises an unpacked report or backup, or one node's folder in a report.
pub fn is_report_folder(folder: &Path) -> bool {
    let has = |name: &str| folder.join(name).exists();
    let has_node = || {
        let mut entries = fs::read_dir(folder).into_iter().flatten().flatten();
        entries.any(|entry| {
            // The top folder of a report has a `sysinfo.txt` too, but only a node's has `permissions.txt`.
            ["permissions.txt", "RUNNING", "STOPPED"].iter().any(|name| entry.path().join(name).exists())
        })
    };
    ["sysinfo.txt", "cib.xml.live", "sos_commands", "sos_logs"].into_iter().any(has)
        || (has("version.txt") && has("cib.xml"))
        || has_node()
}

/// Returns the node of a file, given its path from the report's top folder on, that folder included.
pub(crate) fn node_of(path: &Path) -> Option<String> {
    let names = path.parent()?.components().filter_map(|component| match component {
        Component::Normal(name) => name.to_str(),
        _ => None,
    });
    let folders: Vec<&str> = names.collect();
    let in_sos = folders.windows(4).find_map(|window| match window {
        ["sos_commands", _, "crm_report", node] => Some(*node),
        _ => None,
    });
    let sos_host = || folders.iter().rev().find_map(|folder| sos_host(folder));
    let in_report = || match folders.as_slice() {
        [node, "pengine", ..] | [_, node, ..] => Some(*node),
        _ => None,
    };
    in_sos.or_else(sos_host).or_else(in_report).map(str::to_owned)
}

/// Returns the host of `sosreport-HOST-YYYY-MM-DD-ID`. A label or case number, if one was given, stays attached.
fn sos_host(folder: &str) -> Option<&str> {
    folder.strip_prefix(SOS_PREFIX)?.rsplitn(5, '-').nth(4)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_recognised_by_name() {
        let all_are = |kind, names: &[&str]| {
            names.iter().for_each(|name| assert_eq!(Kind::of(Path::new(name)), kind, "{name}"));
        };
        all_are(Kind::SchedulerInput, &["pe-input-0.bz2", "pe-warn-12", "pe-error-3.raw", "pe-input-7.gz"]);
        all_are(
            Kind::Log,
            &["pacemaker.log.extract.txt", "journal.log", "pacemaker.log-20260131.gz", "syslog.1"],
        );
        all_are(Kind::Other, &["pe-input.last", "pe-input-3.dot", "pe-input-.bz2", "pe-input-3.bz2.sig"]);
        all_are(Kind::Other, &["cib-3.raw", "cib.xml.sig", "syslog.conf"]);
    }

    #[test]
    fn the_layout_gives_the_node() {
        for (path, node) in [
            ("report/n1/cib.xml", Some("n1")),
            ("./report/n1/pengine/pe-input-1.bz2", Some("n1")),
            ("n1/pengine/pe-input-1.bz2", Some("n1")),
            ("report/sysinfo.txt", None),
            ("cib.xml", None),
            ("sosreport-db-1-2026-01-31-abcdefg/var/log/pacemaker/pacemaker.log", Some("db-1")),
            ("sosreport-a-2026-01-31-abcdefg/sos_commands/pacemaker/crm_report/a.lan/cib.xml", Some("a.lan")),
        ] {
            assert_eq!(node_of(Path::new(path)).as_deref(), node, "{path}");
        }
    }
}
