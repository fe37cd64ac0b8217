// SPDX-License-Identifier: GPL-2.0-or-later
//! The log messages of Corosync and the controller that measurements use, read from the machines' journals.
//!
//! Pacemaker and Systole log them by default and in the same words, for agents of every class. So unlike a wrapper
//! around the agents, they add nothing to the measured time. Safety checks use the trace instead.

use crate::trace;
use anyhow::Result;
use std::process::Command;
use std::time::{Duration, SystemTime};

#[derive(Clone, Debug, PartialEq)]
pub struct Record {
    /// The time since the host booted, as in the trace.
    pub at: Duration,
    pub node: String,
    pub message: Message,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Message {
    /// Corosync has formed a new ring.
    Membership,
    /// Corosync has waited for the token for most of its timeout (`token_warning`).
    TokenLate,
    /// The DC has requested fencing.
    FencingRequested,
    /// The controller has passed an operation to the executor.
    Requested { resource: String, action: String },
    /// The controller has a result. A recurring monitor has one only at first, and when it changes.
    Finished { resource: String, action: String, is_ok: bool },
}

impl Message {
    /// Whether this is the result of a failed recurring monitor. The action of a probe is `probe`.
    pub fn is_failed_monitor(&self) -> bool {
        matches!(self, Message::Finished { action, is_ok: false, .. } if action == "monitor")
    }

    /// Whether this is the successful result of this operation.
    pub fn is_success_of(&self, of_resource: &str, of_action: &str) -> bool {
        matches!(self, Message::Finished { resource, action, is_ok: true } if resource == of_resource && action == of_action)
    }
}

/// Runs a `journalctl` command, and returns the records from `since` on.
pub(crate) fn read(mut journalctl: Command, since: Duration) -> Result<Vec<Record>> {
    let booted = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH)?.saturating_sub(trace::now());
    // This format has the time of sending (`_SOURCE_REALTIME_TIMESTAMP`, systemd.journal-fields(7)); `short-monotonic`
    // has the time at which journald got round to the message.
    journalctl.args(["--quiet", "--no-pager", "--output=short-unix"]);
    journalctl.arg(format!("--since=@{}", (booted + since).as_secs()));
    let text = dev_support::output(&mut journalctl)?;
    Ok(text.lines().filter_map(|line| parse(line, booted)).filter(|record| record.at >= since).collect())
}

/// Parses a line of `journalctl --output=short-unix`; `None` for other messages. `booted` is the host's boot time.
pub fn parse(line: &str, booted: Duration) -> Option<Record> {
    let (header, text) = line.split_once("]: ")?;
    let [at, node, program] = *header.split(' ').collect::<Vec<_>>() else { return None };
    let message = match program.split_once('[')?.0 {
        "corosync" if text.contains("A new membership") => Message::Membership,
        "corosync" if text.contains("Token has not been received") => Message::TokenLate,
        // The severity comes first.
        "pacemaker-controld" => controller_message(text.split_once(": ")?.1)?,
        _ => return None,
    };
    let at = Duration::try_from_secs_f64(at.parse().ok()?).ok()?.checked_sub(booted)?;
    Some(Record { at, node: node.to_owned(), message })
}

fn controller_message(text: &str) -> Option<Message> {
    let words: Vec<&str> = text.split_whitespace().collect();
    match *words.as_slice() {
        ["Requesting", "fencing", ..] => Some(Message::FencingRequested),
        ["Requesting", "local", "execution", "of", action, "operation", "for", resource, ..] => {
            Some(Message::Requested { resource: resource.to_owned(), action: action.to_owned() })
        }
        ["Result", "of", action, "operation", "for", resource, "on", _, outcome, ..]
            if !outcome.eq_ignore_ascii_case("cancelled") =>
        {
            let is_ok = outcome.eq_ignore_ascii_case("ok");
            Some(Message::Finished { resource: resource.to_owned(), action: action.to_owned(), is_ok })
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(text: &str) -> Option<Message> {
        parse(&format!("1002.5 node2 {text}"), Duration::from_secs(1000)).map(|record| record.message)
    }

    fn controller(text: &str) -> Option<Message> {
        message(&format!("pacemaker-controld[7]:  notice: {text}"))
    }

    #[test]
    fn a_record_has_the_time_of_the_trace() {
        let line =
            "1002.500000 node2 corosync[5]:   [TOTEM ] A new membership (2.d) was formed. Members left: 1";
        let record =
            Record { at: Duration::from_millis(2500), node: "node2".into(), message: Message::Membership };
        assert_eq!(parse(line, Duration::from_secs(1000)), Some(record));
        assert_eq!(parse(line, Duration::from_secs(2000)), None);
        let late = "corosync[5]:   [TOTEM ] Token has not been received in 1237 ms";
        assert_eq!(message(late), Some(Message::TokenLate));
        for other in ["", "-- Boot 1f --", "sshd[3]: A new membership", "pacemaker-controld[7]: "] {
            assert_eq!(message(other), None, "{other}");
        }
    }

    #[test]
    fn the_words_of_both_stacks_are_understood() {
        for text in
            ["Requesting fencing (off) of node node1", "Requesting fencing (off) targeting node node1"]
        {
            assert_eq!(controller(text), Some(Message::FencingRequested));
        }
        assert_eq!(
            controller("Requesting local execution of stop operation for web on node2"),
            Some(Message::Requested { resource: "web".into(), action: "stop".into() })
        );
        let result = |action: &str, outcome: &str| {
            controller(&format!("Result of {action} operation for web on node2: {outcome}"))
        };
        for outcome in ["ok", "OK"] {
            assert!(result("start", outcome).unwrap().is_success_of("web", "start"));
            assert!(!result("monitor", outcome).unwrap().is_failed_monitor());
        }
        for outcome in ["not running", "Not running (inactive)", "Timed Out after 20s"] {
            assert!(result("monitor", outcome).unwrap().is_failed_monitor());
            assert!(!result("probe", outcome).unwrap().is_failed_monitor());
        }
        assert_eq!(result("monitor", "Cancelled"), None);
    }
}
