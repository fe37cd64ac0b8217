// SPDX-License-Identifier: GPL-2.0-or-later
//! Each machine's state: power, suspension, cluster software and connectivity.

use super::lane::{Item, Run, list};
use super::{Entry, Event};
use messages::core::Service;
use std::time::Duration;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct State {
    has_power: bool,
    runs: bool,
    stands_still: bool,
    partition: u32,
}

impl State {
    /// Applies an entry. Returns whether it affects the state.
    fn take(&mut self, entry: &Entry) -> bool {
        let before = *self;
        match entry.event {
            Event::Began(Service::Pacemakerd) => (self.has_power, self.runs) = (true, true),
            Event::Ended(Service::Pacemakerd) => self.runs = false,
            Event::PowerLost => *self = State { partition: self.partition, ..State::default() },
            Event::Frozen => self.stands_still = true,
            Event::Thawed => self.stands_still = false,
            Event::Partition(partition) => self.partition = partition,
            _ => {}
        }
        *self != before
    }
}

/// The row of each machine.
pub(super) fn rows(run: &Run<'_>) -> Vec<Vec<Item>> {
    let mut states = vec![State::default(); run.names.len()];
    let mut rows: Vec<Vec<Item>> = run.names.iter().map(|_| Vec::new()).collect();
    show(run, &states, Duration::ZERO, &mut rows);
    // Simultaneous events are one change: a split has two sides.
    for moment in run.journal.entries.chunk_by(|one, next| one.at == next.at) {
        let mut is_news = false;
        for entry in moment {
            let index = usize::try_from(entry.node).unwrap_or(0).wrapping_sub(1);
            is_news |= states.get_mut(index).is_some_and(|state| state.take(entry));
        }
        if let Some(first) = moment.first().filter(|_| is_news) {
            show(run, &states, first.at, &mut rows);
        }
    }
    for row in &mut rows {
        if let Some(last) = row.last_mut() {
            last.to = run.end;
        }
        row.retain(|item| item.to > item.from);
    }
    rows
}

/// Closes the items whose state has changed, and opens new ones.
fn show(run: &Run<'_>, states: &[State], at: Duration, rows: &mut [Vec<Item>]) {
    for ((state, name), row) in states.iter().zip(run.names).zip(rows) {
        let (kind, label) = describe(run, states, state);
        if let Some(last) = row.last_mut() {
            if last.kind == kind && last.label == label {
                continue;
            }
            last.to = at;
        }
        let text = format!("{name}: {label}");
        row.push(Item { from: at, to: at, kind, label, text });
    }
}

fn describe(run: &Run<'_>, states: &[State], state: &State) -> (&'static str, String) {
    let others = states.iter().zip(run.names).filter(|(other, _)| other.partition != state.partition);
    let unheard: Vec<&str> = others.map(|(_, name)| name.as_str()).collect();
    match state {
        State { has_power: false, .. } => ("off", "no power".to_owned()),
        State { stands_still: true, .. } => ("still", "suspended".to_owned()),
        State { runs: false, .. } => ("idle", "cluster software is stopped".to_owned()),
        _ if unheard.is_empty() => ("up", "up".to_owned()),
        // Only the smaller partition is shown as cut off.
        _ if unheard.len() * 2 < states.len() => ("up", format!("up, cannot reach {}", list(&unheard))),
        _ => ("cut", format!("cut off from {}", list(&unheard))),
    }
}
