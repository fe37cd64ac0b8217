// SPDX-License-Identifier: GPL-2.0-or-later
//! Parses the lines of a lab's trace into events.

use std::time::Duration;

#[derive(Clone, Debug, PartialEq)]
pub struct Entry {
    /// The time since the host booted.
    pub at: Duration,
    pub event: Event,
    /// The line as the checker reads it.
    pub(crate) judged: Option<checker::Event>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Event {
    On {
        node: String,
    },
    /// All processes of a machine have exited. A watchdog reset counts as `fenced` too: with SBD, peers get no
    /// confirmation, but wait for longer than the watchdog timeout.
    Off {
        node: String,
        fenced: bool,
    },
    /// The power switch has replied to a fence agent. `done` is whether it really acted, regardless of its reply.
    Switched {
        by: String,
        node: String,
        power: String,
        done: bool,
    },
    /// A resource agent was called.
    Asked {
        node: String,
        resource: String,
        action: String,
    },
    /// A resource agent has exited.
    Done {
        node: String,
        resource: String,
        action: String,
        code: i32,
    },
    /// The machines that have the shared disk mounted.
    Mounted(Vec<String>),
    /// The machine that serves the client; `None` during an outage.
    Served(Option<String>),
}

/// Parses a line; `None` if it is not a known event.
pub fn parse(line: &str) -> Option<Entry> {
    let mut words = line.split_whitespace();
    let at = Duration::try_from_secs_f64(words.next()?.parse().ok()?).ok()?;
    let words: Vec<&str> = words.collect();
    let owned = |word: &str| word.to_owned();
    let event = match *words.as_slice() {
        [node, "power", "on"] => Event::On { node: owned(node) },
        [node, "power", "off", why] => {
            Event::Off { node: owned(node), fenced: ["fenced", "watchdog"].contains(&why) }
        }
        [by, "fenced", node, power, outcome] => {
            Event::Switched { by: owned(by), node: owned(node), power: owned(power), done: outcome == "done" }
        }
        [node, "agent", resource, action] => {
            Event::Asked { node: owned(node), resource: owned(resource), action: owned(action) }
        }
        [node, "agent", resource, action, code] => Event::Done {
            node: owned(node),
            resource: owned(resource),
            action: owned(action),
            code: code.parse().ok()?,
        },
        ["disk", "mounted", ..] => Event::Mounted(words.iter().skip(2).copied().map(owned).collect()),
        ["client", "served", ..] => Event::Served(words.get(2).copied().map(owned)),
        _ => return None,
    };
    Some(Entry { at, event, judged: checker::Event::parse(line).map(|(_, event)| event) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_events() {
        let event = |line: &str| parse(&format!("12.5 {line}")).map(|entry| entry.event);
        assert_eq!(parse("12.5 node1 power on").unwrap().at, Duration::from_millis(12_500));
        assert_eq!(event("node1 power off crash"), Some(Event::Off { node: "node1".into(), fenced: false }));
        for why in ["fenced", "watchdog"] {
            let off = event(&format!("node1 power off {why}"));
            assert_eq!(off, Some(Event::Off { node: "node1".into(), fenced: true }));
        }
        let lied = event("node2 fenced node1 reboot lied");
        assert!(
            matches!(lied, Some(Event::Switched { by, node, done: false, .. }) if by == "node2" && node == "node1")
        );
        assert!(
            matches!(event("node2 agent web start"), Some(Event::Asked { action, .. }) if action == "start")
        );
        assert!(matches!(event("node2 agent web stop 1"), Some(Event::Done { code: 1, .. })));
        assert_eq!(event("disk mounted"), Some(Event::Mounted(Vec::new())));
        assert_eq!(
            event("disk mounted node1 node2"),
            Some(Event::Mounted(vec!["node1".into(), "node2".into()]))
        );
        assert_eq!(event("client served"), Some(Event::Served(None)));
        for other in ["node1 power", "node1 agent web stop x", "something else", ""] {
            assert_eq!(event(other), None, "{other}");
        }
    }
}
