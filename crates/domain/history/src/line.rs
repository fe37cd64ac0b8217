// SPDX-License-Identifier: GPL-2.0-or-later
//! The journal's format, version 1: one file for each hour, and one line of tab-separated fields for each event.
//!
//! A line is `TIME ID KIND FIELD...`, with the time in microseconds since the epoch. Lines with the same ID are copies of
//! one event, and the earliest counts. Readers skip unknown kinds and further fields, so both can be added.

use crate::{
    Active, Attribute, Change, ChangeKind, Fact, Fencing, FencingStage, Intent, Loss, NodeChange, Operation,
    Resource,
};
use model::{ExecStatus, OcfCode, OffEvidence, fnv};
use std::fmt::Write;

/// The limit on a line, in bytes. No written line reaches it.
pub const LINE_BYTES_MAX: usize = 16 << 10;
/// The limit on a field, in bytes. Longer texts are cut.
const FIELD_BYTES_MAX: usize = 1 << 10;
/// The year 9999 in microseconds. Times and spans are limited to it, so that their sums cannot overflow.
const TIME_US_MAX: i64 = 253_370_000_000_000_000;

/// The last field of a change that an agent has made.
const AGENT: &str = "agent";

const HOUR_S: i64 = 3600;

/// An hour of the journal, as the time of its start in seconds since the epoch.
pub type Hour = i64;

/// Returns the name of an hour's file.
pub fn file_name(hour: Hour) -> String {
    format!("events-{hour}.v1")
}

/// Returns the hour of a file; `None` for any other name, also that of another version.
pub fn hour_of_file(name: &str) -> Option<Hour> {
    let hour = name.strip_prefix("events-")?.strip_suffix(".v1")?.parse().ok()?;
    (file_name(hour) == name).then_some(hour)
}

/// Hashes texts, for IDs and digests. Part of the format: FNV-1a, and SplitMix64's finalizer so that sums are uniform.
pub fn hash(parts: &[&str]) -> u64 {
    let bytes = parts.iter().flat_map(|part| part.bytes().chain([0]));
    fnv::mixed(fnv::hash_64(fnv::BASIS_64, bytes))
}

/// An event whose fact is parsed on demand. The order is that of the timeline.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Line<'a> {
    pub at_us: i64,
    pub id: u64,
    body: &'a str,
}

impl<'a> Line<'a> {
    /// Parses a line without its newline; `None` if it is damaged.
    pub fn parse(text: &'a str) -> Option<Line<'a>> {
        let (at_us, rest) = text.split_once('\t')?;
        let (id, body) = rest.split_once('\t').filter(|(id, _)| id.len() == 16)?;
        let has_controls = body.bytes().fold(false, |found, byte| found | (byte < b' ' && byte != b'\t'));
        if text.len() > LINE_BYTES_MAX || has_controls {
            return None;
        }
        Some(Line { at_us: number(at_us)?, id: u64::from_str_radix(id, 16).ok()?, body })
    }

    pub fn at_ms(&self) -> i64 {
        self.at_us / 1000
    }

    pub fn hour(&self) -> Hour {
        self.at_us / 1_000_000 / HOUR_S * HOUR_S
    }

    /// The minute within the hour, 0 to 59.
    pub fn minute(&self) -> usize {
        usize::try_from(self.at_us / 60_000_000 % 60).unwrap_or(0)
    }

    /// Whether the fact is about nodes or their fencing. Cheaper than parsing it.
    pub(crate) fn is_about_nodes(&self) -> bool {
        ["node\t", "loss\t", "fencing\t"].iter().any(|kind| self.body.starts_with(kind))
    }

    /// Parses the fact; `None` if it is malformed or of an unknown kind.
    pub fn fact(&self) -> Option<Fact<'a>> {
        let mut fields = self.body.split('\t');
        // `crm_report` masks the rest of a line after a secret, so trailing fields may be missing.
        let mut next = || fields.next().unwrap_or_default();
        Some(match next() {
            "op" => Fact::Operation(Operation {
                node: next(),
                resource: next(),
                action: next(),
                interval_ms: number(next())?,
                rc: OcfCode::new(next().parse().ok()?),
                expected_rc: OcfCode::new(next().parse().ok()?),
                status: ExecStatus::from_value(next().parse().ok()?),
                began_s: number(next())?,
                exec_ms: number(next())?,
                triggered_ms: number(next()),
                container: next(),
                exit_reason: next(),
            }),
            "active" => Fact::Active(Active {
                node: next(),
                resource: next(),
                is_promoted: next() == "1",
                container: next(),
            }),
            "resource" => Fact::Resource(Resource {
                id: next(),
                intent: named(&INTENTS, next())?,
                parents: next(),
                is_in_maintenance: number(next()).map(|flag| flag == 1),
            }),
            "node" => Fact::Node { name: next(), change: named(&NODE_CHANGES, next())? },
            "loss" => Fact::Loss(Loss {
                observer: next(),
                is_quorate: next() == "1",
                detection_ms: number(next())?,
                nodes: next(),
            }),
            "attribute" => {
                let (node, (name, value)) = (next(), next().split_once('=')?);
                Fact::Attribute(Attribute { node, name, value })
            }
            "fencing" => Fact::Fencing(Fencing {
                target: next(),
                action: next(),
                stage: named(&STAGES, next())?,
                client: next(),
                origin: next(),
                delegate: next(),
                reason: next(),
                error: next(),
                evidence: OffEvidence::parse(next()),
            }),
            "change" => {
                let (user, client, origin, version) = (next(), next(), next(), next());
                let (kind, path, (name, old)) = (named(&KINDS, next())?, next(), next().split_once('=')?);
                Fact::Change(Change {
                    user,
                    client,
                    origin,
                    version,
                    kind,
                    path,
                    name,
                    old,
                    new: next(),
                    is_by_agent: next() == AGENT,
                })
            }
            "switched" => Fact::Switched { device: next(), target: next() },
            "gap" => Fact::Gap { since_ms: number(next())? },
            _ => return None,
        })
    }
}

fn number(text: &str) -> Option<i64> {
    text.parse().ok().filter(|number| (0..=TIME_US_MAX).contains(number))
}

/// Writes an event whose ID follows from `source` and the fact. `source` identifies the request or observation.
pub fn write(at_us: i64, source: u64, fact: &Fact<'_>) -> String {
    let body = body(fact);
    // A node with an earlier release writes the same event without that field.
    let common = match fact {
        Fact::Change(change) if change.is_by_agent => body.rsplit_once('\t').map_or("", |(common, _)| common),
        _ => &body,
    };
    join(at_us, source ^ hash(&[common]), &body)
}

/// Writes an event with a given ID, for one whose observers may know different details.
pub fn write_with_id(at_us: i64, id: u64, fact: &Fact<'_>) -> String {
    join(at_us, id, &body(fact))
}

fn join(at_us: i64, id: u64, body: &str) -> String {
    format!("{}\t{id:016x}\t{body}", at_us.clamp(0, TIME_US_MAX))
}

fn body(fact: &Fact<'_>) -> String {
    let flag = |flag: bool| if flag { "1" } else { "0" };
    // `NAME=VALUE` is the form in which `crm_report` finds the values that its user wants masked.
    let pair = |name: &str, value: &str| format!("{}={value}", name.replace('=', " "));
    match *fact {
        Fact::Operation(op) => {
            let mut body = fields(&["op", op.node, op.resource, op.action]);
            let codes = [op.rc.value(), op.expected_rc.value(), op.status.value()].map(i64::from);
            for number in [op.interval_ms].into_iter().chain(codes).chain([op.began_s, op.exec_ms]) {
                let _ = write!(body, "\t{number}");
            }
            let triggered = op.triggered_ms.map(|ms| ms.to_string()).unwrap_or_default();
            body + "\t" + &fields(&[&triggered, op.container, op.exit_reason])
        }
        Fact::Active(it) => fields(&["active", it.node, it.resource, flag(it.is_promoted), it.container]),
        Fact::Resource(it) => fields(&[
            "resource",
            it.id,
            name_of(&INTENTS, it.intent),
            it.parents,
            it.is_in_maintenance.map_or("", flag),
        ]),
        Fact::Node { name, change } => fields(&["node", name, name_of(&NODE_CHANGES, change)]),
        Fact::Loss(it) => {
            fields(&["loss", it.observer, flag(it.is_quorate), &it.detection_ms.to_string(), it.nodes])
        }
        Fact::Switched { device, target } => fields(&["switched", device, target]),
        Fact::Gap { since_ms } => fields(&["gap", &since_ms.to_string()]),
        Fact::Attribute(it) => fields(&["attribute", it.node, &pair(it.name, it.value)]),
        Fact::Fencing(Fencing {
            target,
            action,
            stage,
            client,
            origin,
            delegate,
            reason,
            error,
            evidence,
        }) => {
            let stage = name_of(&STAGES, stage);
            let body = fields(&["fencing", target, action, stage, client, origin, delegate, reason, error]);
            match evidence {
                Some(evidence) => format!("{body}\t{}", evidence.word()),
                None => body,
            }
        }
        Fact::Change(Change { user, client, origin, version, kind, path, name, old, new, is_by_agent }) => {
            let body = fields(&[
                "change",
                user,
                client,
                origin,
                version,
                kind.as_str(),
                path,
                &pair(name, old),
                new,
            ]);
            if is_by_agent { format!("{body}\t{AGENT}") } else { body }
        }
    }
}

/// Joins fields, with spaces in place of their control characters.
fn fields(fields: &[&str]) -> String {
    let mut body = String::with_capacity(96);
    for field in fields {
        let end = body.len() + FIELD_BYTES_MAX;
        for letter in field.chars() {
            if body.len() >= end {
                body.push('…');
                break;
            }
            body.push(if letter.is_control() { ' ' } else { letter });
        }
        body.push('\t');
    }
    body.pop();
    body
}

const INTENTS: [(Intent, &str); 4] = [
    (Intent::Stopped, "stopped"),
    (Intent::Started, "started"),
    (Intent::Promoted, "promoted"),
    (Intent::Removed, "removed"),
];

const NODE_CHANGES: [(NodeChange, &str); 13] = [
    (NodeChange::Starting, "starting"),
    (NodeChange::Online, "online"),
    (NodeChange::OnlineAlone, "online-alone"),
    (NodeChange::Dc, "dc"),
    (NodeChange::Standby, "standby"),
    (NodeChange::Maintenance, "maintenance"),
    (NodeChange::Available, "available"),
    (NodeChange::ShutdownRequested, "shutdown-requested"),
    (NodeChange::Stopping, "stopping"),
    (NodeChange::Offline, "offline"),
    (NodeChange::ControllerDown, "controller-down"),
    (NodeChange::CorosyncDown, "corosync-down"),
    (NodeChange::Disconnected, "disconnected"),
];

const STAGES: [(FencingStage, &str); 3] = [
    (FencingStage::Requested, "requested"),
    (FencingStage::Succeeded, "succeeded"),
    (FencingStage::Failed, "failed"),
];

const KINDS: [(ChangeKind, &str); 6] = [
    (ChangeKind::Create, "create"),
    (ChangeKind::Modify, "modify"),
    (ChangeKind::Delete, "delete"),
    (ChangeKind::Move, "move"),
    (ChangeKind::Omitted, "omitted"),
    (ChangeKind::Sync, "sync"),
];

impl ChangeKind {
    pub fn as_str(self) -> &'static str {
        name_of(&KINDS, self)
    }
}

fn named<T: Copy>(table: &[(T, &str)], name: &str) -> Option<T> {
    table.iter().find(|(_, known)| *known == name).map(|(value, _)| *value)
}

fn name_of<T: Copy + PartialEq>(table: &[(T, &'static str)], value: T) -> &'static str {
    table.iter().find(|(known, _)| *known == value).map_or("", |(_, name)| name)
}
