// SPDX-License-Identifier: GPL-2.0-or-later
//! Turns one committed CIB change into journal lines. All nodes that apply the change get the same lines (rule H1 of
//! `docs/internals/protocol.md`).

use super::{Author, Partition, checkpoint, configuration_changes, status_changes};
use crate::{Fact, line};
use merge::state;
use std::sync::Arc;
use xml::Element;

/// The mean number of lines between two checkpoints, for every [`CHECKPOINT_RESOURCES`] resources. Checkpoints then take at most
/// a sixteenth of a journal.
const CHECKPOINT_LINES: u64 = 8192;
const CHECKPOINT_RESOURCES: usize = 256;

/// A change that a CIB manager has applied.
#[derive(Clone, Debug)]
pub struct Commit {
    /// The time of the request, in microseconds since the epoch.
    pub at_us: i64,
    /// The request, as it came from the cluster layer.
    pub request: Element,
    pub old: Element,
    pub new: Element,
    /// The names of the partition's members.
    pub members: Arc<[Arc<str>]>,
    pub is_quorate: bool,
    /// Whether the manager has been synced, so that its status section is that of its partition.
    pub has_status: bool,
}

impl Commit {
    /// Whether the CIB can serve as a checkpoint. That of a minority may be outdated.
    pub fn allows_checkpoint(&self) -> bool {
        self.has_status && self.is_quorate
    }

    /// Returns the lines, followed by a checkpoint if one is needed or due.
    pub fn lines(&self, needs_checkpoint: bool) -> Vec<String> {
        let text = |name| self.request.attr(name).unwrap_or_default();
        let source = line::hash(&[text("src"), text("cib_clientid"), text("cib_callid")]);
        let is_agent = state::Author::of_request(&self.request) == Some(state::Author::Agent);
        let author =
            Author { user: text("cib_user"), client: text("cib_clientname"), origin: text("src"), is_agent };
        let partition = Partition { members: Some(&self.members), is_quorate: self.is_quorate };
        let add = |lines: &mut Vec<String>, fact: Fact<'_>| {
            // A microsecond apart, which keeps their order.
            let at_us = self.at_us.saturating_add_unsigned(lines.len() as u64);
            lines.push(line::write(at_us, source, &fact));
        };
        let mut lines = Vec::new();
        configuration_changes(&self.old, &self.new, author, &mut |fact| add(&mut lines, fact));
        if self.has_status {
            status_changes(&self.old, &self.new, partition, &mut |fact| add(&mut lines, fact));
        }
        if self.allows_checkpoint() && (needs_checkpoint || self.is_checkpoint_due(source, lines.len())) {
            checkpoint(&self.new, partition, &mut |fact| add(&mut lines, fact));
        }
        lines
    }

    /// Chooses changes by their hash, so that all nodes choose the same without counting.
    fn is_checkpoint_due(&self, source: u64, lines: usize) -> bool {
        let scale = || {
            let all =
                self.new.descend(&["configuration", "resources"]).into_iter().flat_map(Element::descendants);
            all.filter(|element| element.name() == "primitive").count() / CHECKPOINT_RESOURCES + 1
        };
        source % CHECKPOINT_LINES < lines as u64 && (source >> 32).is_multiple_of(scale() as u64)
    }
}
