// SPDX-License-Identifier: GPL-2.0-or-later
//! Judges the trace of scenarios: no two primaries, no fencing of a sound node, and no commit without a second copy.

use crate::services::client::Acknowledged;
use crate::services::database::Database;
use crate::services::verdict::double_runs;
use crate::tour::event;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

/// A node's state, by the lab's trace and the agents' calls.
#[derive(Default)]
struct Node {
    /// The cluster has started the database, and it has neither stopped nor lost its power.
    runs: bool,
    is_stalled: bool,
    is_cut: bool,
    /// The cluster has used the node since its boot, so no fencing is left over from before.
    has_joined: bool,
}

#[derive(Default)]
struct Replay<'a> {
    nodes: BTreeMap<&'a str, Node>,
    primary: &'a str,
    /// An administrator has made the primary the only member, and no other has started since.
    is_forced: bool,
    wrongly_fenced: BTreeSet<&'a str>,
    /// The periods in which no standby could store a row. The last one may be open.
    alone: Vec<Range<Duration>>,
}

impl<'a> Replay<'a> {
    fn observe(&mut self, at: Duration, name: &'a str, words: &[&str]) {
        let node = self.nodes.entry(name).or_default();
        match words {
            ["power", "off", why] => {
                if *why != "crash" && node.has_joined && !node.is_cut {
                    self.wrongly_fenced.insert(name);
                }
                *node = Node::default();
            }
            ["agent", "db", "start"] => (node.runs, node.has_joined, self.is_forced) = (true, true, false),
            ["agent", "db", "stop"] => node.has_joined = true,
            ["agent", "db", "stop", "0"] => node.runs = false,
            ["agent", "db", "promote"] => self.primary = name,
            ["forced"] => self.is_forced = true,
            ["stalled"] => node.is_stalled = true,
            ["mended"] => node.is_stalled = false,
            ["contact", "lost"] => node.is_cut = true,
            _ => return,
        }
        let is_primary_cut = self.nodes.get(self.primary).is_some_and(|primary| primary.is_cut);
        let can_store = |(name, node): (&&str, &Node)| {
            *name != self.primary && node.runs && !node.is_stalled && !node.is_cut && !is_primary_cut
        };
        let open = self.alone.last_mut().filter(|period| period.end == Duration::MAX);
        match (self.is_forced || self.nodes.iter().any(can_store), open) {
            (true, Some(period)) => period.end = at,
            (false, None) => self.alone.push(at..Duration::MAX),
            _ => {}
        }
    }
}

pub(super) fn problems(trace: &str, written: &[Acknowledged]) -> Vec<String> {
    let (mut replay, mut now) = (Replay::default(), Duration::ZERO);
    for line in trace.lines() {
        if let [at, node, words @ ..] = &Vec::from_iter(line.split_whitespace())[..] {
            // A virtual machine's lines have its own uptime, which is less than the host's.
            now = now.max(at.parse().ok().and_then(|at| Duration::try_from_secs_f64(at).ok()).unwrap_or(now));
            replay.observe(now, node, words);
        }
    }
    let mut problems = double_runs(Database::Native, &Vec::from_iter(trace.lines().filter_map(event::parse)));
    problems.extend(replay.wrongly_fenced.iter().map(|node| format!("the sound {node} was fenced")));
    for period in &replay.alone {
        let rows = written.iter().filter(|it| period.start < it.sent_at && it.at < period.end).count();
        let problem = format!(
            "{rows} rows were acknowledged from {:.1?} on, while no standby could store them",
            period.start
        );
        problems.extend((rows > 0).then_some(problem));
    }
    problems
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Judges further lines after the start of three nodes, with one row that takes from second 20 to 21.
    fn judge(lines: &str) -> String {
        let start = "1 node1 agent db start, 1 node2 agent db start, 1 node3 agent db start, 2 node1 agent db promote";
        let row = Acknowledged { row: 1, sent_at: Duration::from_secs(20), at: Duration::from_secs(21) };
        problems(&format!("{start}, {lines}").replace(", ", "\n"), &[row]).join("\n")
    }

    #[test]
    fn a_commit_needs_a_standby_that_could_store_it() {
        for lines in [
            "10 node2 stalled, 11 node3 stalled",
            "10 node2 power off crash, 11 node3 agent db stop 0, 22 node3 agent db start",
            "10 node1 contact lost",
        ] {
            assert!(judge(lines).contains("no standby could store"), "{lines}");
        }
        for lines in [
            "10 node2 stalled",
            "10 node2 stalled, 20.5 node3 stalled",
            "10 node2 stalled, 11 node3 stalled, 20.5 node3 mended",
        ] {
            assert_eq!(judge(lines), "", "{lines}");
        }
    }

    #[test]
    fn only_a_lost_node_may_be_fenced() {
        assert_eq!(judge("10 node2 power off fenced"), "the sound node2 was fenced");
        assert_eq!(judge("10 node2 contact lost, 11 node2 power off fenced"), "");
        let rebooted = "10 node2 power off crash, 11 node2 power on";
        assert_eq!(judge(&format!("{rebooted}, 12 node2 power off fenced")), "");
        let unstoppable = format!("{rebooted}, 12 node2 agent db stop, 13 node2 power off fenced");
        assert_eq!(judge(&unstoppable), "the sound node2 was fenced");
    }
}
