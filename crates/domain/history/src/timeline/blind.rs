// SPDX-License-Identifier: GPL-2.0-or-later
//! The periods in which nothing has observed a node or a resource. What ran before them is not known to have run in them.

use super::{Lane, Span, State};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// Periods in order, which do not overlap.
#[derive(Clone, Debug, Default)]
pub(super) struct Periods(Vec<Range<i64>>);

impl Periods {
    fn add(&mut self, mut period: Range<i64>) {
        if period.is_empty() {
            return;
        }
        let touched = self.0.partition_point(|it| it.end < period.start)
            ..self.0.partition_point(|it| it.start <= period.end);
        for other in &self.0[touched.clone()] {
            period = period.start.min(other.start)..period.end.max(other.end);
        }
        self.0.splice(touched, [period]);
    }

    /// Begins a period without an end, or ends it.
    pub fn switch(&mut self, is_on: bool, at_ms: i64) {
        match self.0.last_mut().filter(|last| last.end == i64::MAX) {
            Some(open) if !is_on => open.end = at_ms.max(open.start),
            None if is_on => self.add(at_ms..i64::MAX),
            _ => {}
        }
    }

    /// Returns whether a time is in a period, and until when that stays so.
    fn at(&self, at_ms: i64) -> (bool, i64) {
        match self.0.get(self.0.partition_point(|it| it.end <= at_ms)) {
            Some(period) if period.start <= at_ms => (true, period.end),
            next => (false, next.map_or(i64::MAX, |period| period.start)),
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct Blind<'a> {
    /// No node was recording.
    everywhere: Periods,
    nodes: BTreeMap<&'a str, Periods>,
    /// The nodes that may have lost power together with another, each with the last time at which it was known to be up.
    doubted: BTreeMap<&'a str, i64>,
    /// The nodes that are known to keep a journal, as Pacemaker's do not.
    recorders: BTreeSet<&'a str>,
}

impl<'a> Blind<'a> {
    pub fn add_everywhere(&mut self, period: Range<i64>) {
        self.everywhere.add(period);
    }

    pub fn add_recorder(&mut self, node: &'a str) {
        self.recorders.insert(node);
    }

    pub fn is_recorder(&self, node: &str) -> bool {
        self.recorders.contains(node)
    }

    pub fn doubt(&mut self, node: &'a str, since_ms: i64) {
        self.doubted.entry(node).or_insert(since_ms);
    }

    /// Ends the doubt about a node that has been up all along.
    pub fn seen_alive(&mut self, node: &str) {
        self.doubted.remove(node);
    }

    pub fn is_doubted(&self, node: &str) -> bool {
        self.doubted.contains_key(node)
    }

    /// Ends the doubt about a node that has gone down at some time before this. Returns how much earlier that can have been.
    pub fn found_down(&mut self, node: &'a str, at_ms: i64) -> i64 {
        let Some(since_ms) = self.doubted.remove(node) else { return 0 };
        self.nodes.entry(node).or_default().add(since_ms..at_ms);
        at_ms.saturating_sub(since_ms)
    }

    /// Marks the nodes' unobserved time, and notes when no controller has monitored their resources.
    pub fn mask_nodes(&mut self, lanes: &mut [Lane<'a>]) {
        for lane in lanes {
            self.found_down(lane.name, i64::MAX);
            let periods = self.nodes.entry(lane.name).or_default();
            lane.mask(|span, at_ms| {
                let [all, own] = [&self.everywhere, periods].map(|it| it.at(at_ms));
                (!matches!(span.state, State::Offline | State::Lost) && (all.0 || own.0), all.1.min(own.1))
            });
            let unmonitored =
                |span: &Span<'_>| matches!(span.state, State::Maintenance | State::Lost | State::Offline);
            lane.spans(0..i64::MAX)
                .filter(|(_, span)| unmonitored(span))
                .for_each(|(part, _)| periods.add(part));
        }
    }

    /// Marks the time in which a resource counts as up although none of its instances was observed.
    pub fn mask_resource(&self, lane: &mut Lane<'a>, maintenance: &Periods) {
        lane.mask(|span, at_ms| {
            if !matches!(span.state, State::Started | State::Promoted) {
                return (false, i64::MAX);
            }
            let nodes = span
                .nodes
                .iter()
                .map(|node| self.nodes.get(node).map_or((false, i64::MAX), |it| it.at(at_ms)));
            let on_all = nodes.fold((true, i64::MAX), |all, one| (all.0 && one.0, all.1.min(one.1)));
            let others = [&self.everywhere, maintenance].map(|it| it.at(at_ms));
            others.into_iter().fold(on_all, |any, one| (any.0 || one.0, any.1.min(one.1)))
        });
    }
}
