// SPDX-License-Identifier: GPL-2.0-or-later
//! Splits an outage into detection, fencing, planning and agents. The client gives its start and end, the power switch
//! the end of fencing, and the journals the rest.

use anyhow::{Context, Result};
use lab::journal::{Message, Record};
use lab::tour::event::{Entry, Event};
use std::fmt;
use std::ops::Range;
use std::time::Duration;

/// The resources that the clients need.
const SERVICES: [&str; 4] = ["address", "web", "db", "vip"];
const ACTIONS: [&str; 5] = ["stop", "start", "demote", "promote", "notify"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// A failed resource, which a monitor detects.
    Resource,
    /// A lost node, which Corosync detects.
    Node,
    /// A command, which needs no detection.
    Administrator,
}

/// The client's outage, as timestamps of the trace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Outage {
    start: Duration,
    end: Duration,
}

impl Outage {
    /// Returns the time from the first failed request to the last recovery; `None` if there was no outage, or it lasts.
    pub fn find(entries: &[Entry]) -> Option<Outage> {
        let start = entries.iter().find(|entry| entry.event == Event::Served(None))?.at;
        let last = entries.iter().rfind(|entry| matches!(entry.event, Event::Served(_)))?;
        (last.event != Event::Served(None)).then_some(Outage { start, end: last.at })
    }
}

/// The parts of an outage, in seconds. They add up to it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Split {
    /// Until the controller has the failed monitor's result, or Corosync a new membership.
    pub detection: f64,
    /// From the DC's request until the power switch replies.
    fencing: f64,
    /// The rest: election, join, scheduler, CIB updates, messages, and waiting for unrelated actions.
    planning: f64,
    /// The service's actions, each from the controller's request until it has the result. The last one counts
    /// until the client is served, which may be before its result, or after its gratuitous ARP.
    pub agents: f64,
}

type Part = fn(&Split) -> f64;

pub const PARTS: [(&str, Part); 4] = [
    ("detection", |split| split.detection),
    ("fencing", |split| split.fencing),
    ("planning", |split| split.planning),
    ("agents", |split| split.agents),
];

impl Split {
    pub fn total(&self) -> f64 {
        PARTS.iter().map(|(_, part)| part(self)).sum()
    }
}

impl fmt::Display for Split {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let parts = PARTS.map(|(name, part)| format!("{name} {:.3}", part(self)));
        write!(out, "{:.3} s ({})", self.total(), parts.join(", "))
    }
}

/// Analyses the trace and the journals from just before a fault until after the recovery.
pub fn split(cause: Cause, entries: &[Entry], records: &[Record]) -> Result<Split> {
    let Outage { start, end } = Outage::find(entries).context("the trace has no complete outage")?;
    split_between(cause, start..end, entries, records)
}

/// The same for an outage that another client has seen.
pub fn split_between(
    cause: Cause,
    Range { start, end }: Range<Duration>,
    entries: &[Entry],
    records: &[Record],
) -> Result<Split> {
    let first = |what: &str, is: fn(&Message) -> bool| {
        let record = records.iter().find(|record| is(&record.message));
        record.map(|record| record.at).with_context(|| format!("the journals have no {what}"))
    };
    let detected = match cause {
        Cause::Resource => first("failed monitor", Message::is_failed_monitor)?,
        Cause::Node => first("new membership", |message| *message == Message::Membership)?,
        Cause::Administrator => start,
    };
    // Each part takes only time of the outage that no earlier part has taken.
    let mut cursor = start;
    let mut take = |from: Duration, to: Duration| {
        let from = from.max(cursor).min(end);
        cursor = to.max(from).min(end);
        cursor - from
    };
    let detection = take(start, detected);
    let mut fencing = Duration::ZERO;
    if cause == Cause::Node {
        let requested = first("request for fencing", |message| *message == Message::FencingRequested)?;
        let switched = entries.iter().find(|entry| matches!(entry.event, Event::Switched { done: true, .. }));
        fencing = take(requested, switched.context("the trace has no fencing")?.at);
    }
    let mut operations = operations(records, end);
    operations.last_mut().context("the journals have no start of the site")?.1 = end;
    let agents: Duration = operations.into_iter().map(|(from, to)| take(from, to)).sum();
    let planning = end - start - detection - fencing - agents;
    let [detection, fencing, planning, agents] =
        [detection, fencing, planning, agents].map(|part| part.as_secs_f64());
    Ok(Split { detection, fencing, planning, agents })
}

/// Returns the times of request and result for the service's actions that were requested before `end`.
pub fn operations(records: &[Record], end: Duration) -> Vec<(Duration, Duration)> {
    let operation = |(index, request): (usize, &Record)| {
        let Message::Requested { resource, action } = &request.message else { return None };
        let is_result = |record: &&Record| {
            record.node == request.node
                && matches!(&record.message, Message::Finished { resource: r, action: a, .. } if (r, a) == (resource, action))
        };
        let finished = records[index..].iter().find(is_result).map_or(end, |record| record.at);
        let is_relevant = SERVICES.contains(&resource.as_str()) && ACTIONS.contains(&action.as_str());
        (is_relevant && request.at < end).then_some((request.at, finished))
    };
    records.iter().enumerate().filter_map(operation).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Splits an outage, with `log` in short: time, then `ring`, `fence`, `ACTION RESOURCE` or `ACTION RESOURCE RESULT`.
    fn parts(cause: Cause, trace: &str, log: &str) -> Result<[f64; 4]> {
        let entries: Vec<Entry> = trace.split(", ").filter_map(lab::tour::event::parse).collect();
        let record = |line: &str| {
            let words: Vec<&str> = line.split(' ').collect();
            let message = match words[1..] {
                ["ring"] => Message::Membership,
                ["fence"] => Message::FencingRequested,
                [action, resource] => Message::Requested { resource: resource.into(), action: action.into() },
                _ => Message::Finished {
                    resource: words[2].into(),
                    action: words[1].into(),
                    is_ok: words[3] == "ok",
                },
            };
            Record { at: Duration::from_secs(words[0].parse().unwrap()), node: "node2".into(), message }
        };
        let split = split(cause, &entries, &log.split(", ").map(record).collect::<Vec<_>>())?;
        Ok(PARTS.map(|(_, part)| part(&split)))
    }

    #[test]
    fn an_unrelated_start_and_a_late_result_are_not_the_agents_time() {
        let log = "6 start slow, 15 monitor web failed, 56 start slow ok, 57 stop web, 59 stop web ok, \
                   60 start web, 63 start web ok, 64 monitor web";
        let trace = "10 client served, 61 client served node1";
        assert_eq!(parts(Cause::Resource, trace, log).unwrap(), [5.0, 0.0, 43.0, 3.0]);
    }

    #[test]
    fn a_lost_node_is_detected_fenced_and_replaced() {
        let log = "14 ring, 15 ring, 16 fence, 19 start address, 20 start address ok, 20 monitor address, \
                   21 start web, 22 start web ok";
        let trace = "11 node1 power off crash, 10 client served, 17 node2 fenced node1 off failed, \
                     18 node2 fenced node1 off done, 24 client served node2";
        assert_eq!(parts(Cause::Node, trace, log).unwrap(), [4.0, 2.0, 4.0, 4.0]);
        assert!(parts(Cause::Node, trace, "16 fence, 21 start web").is_err());
        assert!(parts(Cause::Node, trace, "14 ring, 16 fence").is_err());
    }

    #[test]
    fn a_move_counts_from_the_first_failed_request() {
        let log = "8 stop web, 12 stop web ok, 13 start web, 15 start web ok";
        let trace = "10 client served, 14 client served node2";
        assert_eq!(parts(Cause::Administrator, trace, log).unwrap(), [0.0, 0.0, 1.0, 3.0]);
    }

    #[test]
    fn an_outage_ends_with_the_last_recovery() {
        let find = |trace: &str| {
            let entries: Vec<Entry> = trace.split(", ").filter_map(lab::tour::event::parse).collect();
            Outage::find(&entries).map(|outage| (outage.start.as_secs(), outage.end.as_secs()))
        };
        let lasting = "1 client served, 2 client served node1, 3 client served";
        assert_eq!((find("1 client served node1"), find(lasting)), (None, None));
        assert_eq!(find(&format!("{lasting}, 5 client served node2")), Some((1, 5)));
    }
}
