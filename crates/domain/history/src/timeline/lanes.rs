// SPDX-License-Identifier: GPL-2.0-or-later
//! The states of one node or resource over time, and a resource's availability.

use super::Incident;
use std::ops::Range;

/// The state of a node or of a resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// Not seen yet, or no longer configured.
    Unknown,
    /// Nothing was there to notice a failure.
    Unobserved,
    Online,
    Standby,
    Maintenance,
    /// The node or its controller is gone, and the node has not been fenced.
    Lost,
    Offline,
    Started,
    Promoted,
    /// The resource should run, or be promoted, and is not.
    Down,
    /// The resource is disabled.
    Stopped,
}

impl State {
    pub fn as_str(self) -> &'static str {
        match self {
            State::Unknown | State::Unobserved => "unknown",
            State::Online => "online",
            State::Standby => "standby",
            State::Maintenance => "maintenance",
            State::Lost => "lost",
            State::Offline => "offline",
            State::Started => "started",
            State::Promoted => "promoted",
            State::Down => "down",
            State::Stopped => "stopped",
        }
    }
}

/// A state that lasts until the lane's next span.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Span<'a> {
    pub start_ms: i64,
    pub state: State,
    /// The nodes on which a resource has this state.
    pub nodes: Vec<&'a str>,
    /// The incident in which a resource or node went down.
    pub incident: Option<usize>,
}

/// The states of one node or resource.
#[derive(Clone, Debug, Default)]
pub struct Lane<'a> {
    pub name: &'a str,
    /// The IDs of a resource's group, clone or bundle, separated by spaces.
    pub parents: &'a str,
    spans: Vec<Span<'a>>,
}

/// The time that a resource has spent in each state, in milliseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Availability {
    pub up_ms: i64,
    pub down_ms: i64,
    /// The part of `down_ms` that administrators have caused.
    pub planned_down_ms: i64,
    pub stopped_ms: i64,
    pub unknown_ms: i64,
    pub outages: usize,
}

impl Availability {
    /// The share of the time that the resource was up while it should be, in thousandths of a percent, rounded down. `None` if it
    /// never should.
    pub fn millipercent(&self) -> Option<i64> {
        let share = (i128::from(self.up_ms) * 100_000).checked_div(i128::from(self.up_ms + self.down_ms))?;
        i64::try_from(share).ok()
    }
}

impl<'a> Lane<'a> {
    pub(super) fn new(name: &'a str) -> Lane<'a> {
        Lane { name, ..Lane::default() }
    }

    pub(super) fn state(&self) -> State {
        self.spans.last().map_or(State::Unknown, |span| span.state)
    }

    /// The start of the latest span. No later event can take effect before it.
    pub(super) fn changed_ms(&self) -> i64 {
        self.spans.last().map_or(0, |span| span.start_ms)
    }

    pub(super) fn enter(&mut self, span: Span<'a>) {
        let is_same = |last: &Span<'_>| {
            (last.state, &last.nodes, last.incident) == (span.state, &span.nodes, span.incident)
        };
        if !self.spans.last().is_some_and(is_same) {
            self.spans.push(Span { start_ms: span.start_ms.max(self.changed_ms()), ..span });
        }
    }

    /// Makes parts of spans unobserved. `is_blind` answers for a span at a time, and says until when its answer holds.
    pub(super) fn mask(&mut self, is_blind: impl Fn(&Span<'a>, i64) -> (bool, i64)) {
        let mut spans = std::mem::take(&mut self.spans).into_iter().peekable();
        while let Some(span) = spans.next() {
            let (mut start_ms, end_ms) = (span.start_ms, spans.peek().map_or(i64::MAX, |next| next.start_ms));
            while start_ms < end_ms {
                let (is_blind, until_ms) = is_blind(&span, start_ms);
                self.enter(match is_blind {
                    true => Span { start_ms, state: State::Unobserved, nodes: Vec::new(), incident: None },
                    false => Span { start_ms, ..span.clone() },
                });
                start_ms = until_ms;
            }
        }
    }

    /// Iterates over the known states in a period, each with its part of the period.
    pub fn spans(&self, period: Range<i64>) -> impl Iterator<Item = (Range<i64>, &Span<'a>)> {
        self.parts(period).filter(|(_, span)| span.state != State::Unobserved)
    }

    fn parts(&self, period: Range<i64>) -> impl Iterator<Item = (Range<i64>, &Span<'a>)> {
        let ends = self.spans.iter().skip(1).map(|next| next.start_ms).chain([i64::MAX]);
        let spans = self.spans.iter().zip(ends);
        let spans =
            spans.map(move |(span, end)| (span.start_ms.max(period.start)..end.min(period.end), span));
        spans.filter(|(part, span)| !part.is_empty() && span.state != State::Unknown)
    }

    pub fn availability(&self, period: Range<i64>, incidents: &[Incident<'_>]) -> Availability {
        let (mut sum, mut down_until_ms) = (Availability::default(), None);
        for (part, span) in self.parts(period) {
            let length = part.end - part.start;
            match span.state {
                State::Down => {
                    sum.outages += usize::from(down_until_ms.replace(part.end) != Some(part.start));
                    sum.down_ms += length;
                    if span.incident.and_then(|it| incidents.get(it)).is_some_and(|it| it.is_planned) {
                        sum.planned_down_ms += length;
                    }
                }
                State::Stopped => sum.stopped_ms += length,
                State::Unobserved => sum.unknown_ms += length,
                _ => sum.up_ms += length,
            }
        }
        sum
    }
}
