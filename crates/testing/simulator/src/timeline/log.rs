// SPDX-License-Identifier: GPL-2.0-or-later
//! Selects the page's log lines. Long logs are trimmed, except around violations; `page/log.js` reports omissions.

use super::lane::{Run, micros};
use super::{Entry, Event};
use messages::core::{Level, Service};
use serde_json::{Value, json};
use std::borrow::Cow;
use std::time::Duration;

/// The log size, in bytes, up to which the page opens quickly.
const SIZE_MAX: usize = 4_000_000;
/// The window around a violation in which all lines are kept.
const BEFORE: Duration = Duration::from_secs(20);
const AFTER: Duration = Duration::from_secs(5);

const LEVELS: [Level; 6] =
    [Level::Critical, Level::Error, Level::Warning, Level::Notice, Level::Info, Level::Debug];

struct Line<'a> {
    entry: &'a Entry,
    /// The daemon that logged the line; `None` for a simulator event.
    by: Option<Service>,
    level: Level,
    text: Cow<'a, str>,
}

/// The lines, as lists of their parts, and which levels are left out.
pub(super) fn to_json(run: &Run<'_>, violations: &[Duration]) -> Value {
    let lines: Vec<Line<'_>> = run.journal.entries.iter().filter_map(Line::read).collect();
    let is_near = |line: &Line<'_>| {
        violations.iter().any(|at| (at.saturating_sub(BEFORE)..=*at + AFTER).contains(&line.entry.at))
    };
    let near: Vec<bool> = lines.iter().map(is_near).collect();
    let size = |level: Level| {
        let others = lines.iter().zip(&near).filter(|(line, near)| !**near && line.level == level);
        others.map(|(line, _)| line.text.len()).sum::<usize>()
    };
    let mut room = SIZE_MAX;
    let fits = |level: &&Level| {
        let left = room.checked_sub(size(**level));
        room = left.unwrap_or(room);
        left.is_some()
    };
    let whole = LEVELS.iter().take_while(fits).count();
    let kept = lines.iter().zip(&near).filter(|(line, near)| **near || LEVELS[..whole].contains(&line.level));
    let (mut moments, mut origins, mut texts, mut last) = (Vec::new(), Vec::new(), Vec::new(), 0);
    for (line, _) in kept {
        let at = micros(line.entry.at);
        moments.push(at - last);
        last = at;
        origins.push(line.origin());
        texts.push(&*line.text);
    }
    let program = |service: &Service| service.program();
    json!({
        "total": lines.len(),
        "missing": LEVELS[whole..].iter().map(|level| level_name(*level)).collect::<Vec<_>>(),
        "around": [BEFORE.as_secs(), AFTER.as_secs()],
        "daemons": Service::ALL.iter().map(program).collect::<Vec<_>>(),
        "levels": LEVELS.map(level_name),
        // Delta-encoded.
        "moments": moments,
        "origins": origins,
        "texts": texts,
    })
}

fn level_name(level: Level) -> String {
    format!("{level:?}").to_lowercase()
}

impl<'a> Line<'a> {
    fn read(entry: &'a Entry) -> Option<Line<'a>> {
        let happens = |text: Cow<'a, str>| Some(Line { entry, by: None, level: Level::Notice, text });
        match &entry.event {
            Event::Log(by, level, text) => {
                Some(Line { entry, by: Some(*by), level: *level, text: Cow::Borrowed(text) })
            }
            Event::Began(service) => happens(format!("{} started", service.program()).into()),
            Event::Ended(service) => happens(format!("{} exited", service.program()).into()),
            Event::PowerLost => happens("power lost".into()),
            Event::Frozen => happens("is suspended".into()),
            Event::Thawed => happens("resumes".into()),
            Event::Partition(number) => happens(format!("is in network partition {number}").into()),
            // The daemons log these themselves.
            Event::Agent(_) | Event::Switch(_) | Event::Sent(_) | Event::States(..) => None,
        }
    }

    /// Node, daemon and level in one number: eight daemons (the last is none), eight levels.
    fn origin(&self) -> u32 {
        let place =
            |position: Option<usize>| position.and_then(|place| u32::try_from(place).ok()).unwrap_or(7);
        let daemon = place(Service::ALL.iter().position(|service| Some(*service) == self.by));
        let level = place(LEVELS.iter().position(|level| *level == self.level));
        self.entry.node * 64 + daemon * 8 + level
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::timeline::Journal;

    #[test]
    fn what_is_too_much_is_left_out_but_for_what_is_near_a_violation() {
        let entry = |second: u64| {
            let level = if second.is_multiple_of(100) { Level::Error } else { Level::Debug };
            let text = format!("{second} {}", "x".repeat(1_000));
            let event = Event::Log(Service::Based, level, text);
            Entry { at: Duration::from_secs(second), node: 1, event }
        };
        let journal = Journal { entries: (0..10_000).map(entry).collect() };
        let names = ["n1".to_owned()];
        let run = Run { names: &names, end: Duration::from_secs(10_000), journal: &journal, facts: &[] };
        let log = to_json(&run, &[Duration::from_secs(5_050)]);
        assert_eq!((&log["total"], &log["missing"]), (&json!(10_000), &json!(["debug"])));
        let texts: Vec<u64> = log["texts"].as_array().unwrap().iter().map(number).collect();
        assert_eq!(texts.len(), 100 + 26, "errors, and all from 20 s before to 5 s after");
        assert!((5_030..=5_055).all(|second| texts.contains(&second)) && texts.contains(&9_900));
        let ends = log["moments"].as_array().unwrap().iter().filter_map(Value::as_u64).sum::<u64>();
        assert_eq!(ends, 9_900_000_000);
    }

    fn number(text: &Value) -> u64 {
        text.as_str().unwrap().split(' ').next().unwrap().parse().unwrap()
    }
}
