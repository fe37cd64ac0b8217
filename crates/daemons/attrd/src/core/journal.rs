// SPDX-License-Identifier: GPL-2.0-or-later
//! The journal: the values that no other attribute manager is responsible for, kept for this one's successor.
//!
//! Those are the values of the local node and of remote nodes; other cluster nodes resend their own. Each line is a
//! `sync-response` message, and later values replace earlier ones. The shell keeps the text in the runtime directory.

use super::table::{Attribute, Value};
use super::{Attrd, Effect};
use messages::attrd::{Body, Message, PROTOCOL_ATTRIBUTE, Update};
use messages::core::{EffectId, Output};
use model::NodeName;
use std::collections::BTreeSet;

/// A journal is compacted once this many bytes, and more than its compacted size, have been appended.
const COMPACTION_BYTES: usize = 64 << 10;
/// Limits the lines of a rewrite. One message with all values would take more memory than the table.
const VALUES_PER_LINE: usize = 64;

/// The state of the journal's text relative to the table.
#[derive(Debug, Default)]
pub(super) struct Journal {
    /// Attribute names and node keys of the values that are not recorded yet.
    changed: BTreeSet<(String, NodeName)>,
    needs_rewrite: bool,
    compacted_bytes: usize,
    appended_bytes: usize,
    last_effect: u64,
}

impl Journal {
    /// Notes that a value, or its attribute's dampening, has changed.
    pub fn changed(&mut self, attribute: &str, node: &str) {
        self.changed.insert((attribute.to_owned(), node.into()));
    }

    /// Notes that values were removed, which only a rewrite can record.
    pub fn invalidate(&mut self) {
        self.needs_rewrite = true;
    }
}

/// Returns the recorded values, oldest first. A line that a crash cut short is skipped.
pub(super) fn read(text: &str) -> Vec<Update> {
    let values = |line| match Message::from_xml(&xml::parse(line).ok()?).ok()?.body {
        Body::SyncResponse(values) => Some(values),
        _ => None,
    };
    text.lines().filter_map(values).flatten().collect()
}

impl Attrd {
    /// Records the changes of the current input, ahead of the replies and messages that depend on them.
    pub(super) fn flush_journal(&mut self) {
        let journal = &mut self.journal;
        let changed = std::mem::take(&mut journal.changed);
        let rewrite = std::mem::take(&mut journal.needs_rewrite)
            || journal.appended_bytes > journal.compacted_bytes.max(COMPACTION_BYTES);
        if self.view.config.stand_alone || self.view.is_shutting_down {
            return;
        }
        let effect = if rewrite {
            let all =
                self.attributes.values().flat_map(|a| a.values.values().map(move |value| (a, &**value)));
            let all: Vec<_> = all.collect();
            let lines =
                all.chunks(VALUES_PER_LINE).filter_map(|values| self.journal_line(values.iter().copied()));
            let text: String = lines.collect();
            (self.journal.compacted_bytes, self.journal.appended_bytes) = (text.len(), 0);
            Effect::ReplaceJournal(text)
        } else {
            let values = changed.iter().filter_map(|(name, node)| {
                let attribute = self.attributes.get(name)?;
                Some((attribute, &**attribute.values.get(node)?))
            });
            let Some(line) = self.journal_line(values) else { return };
            self.journal.appended_bytes += line.len();
            Effect::AppendToJournal(line)
        };
        self.journal_effect(effect);
    }

    pub(super) fn journal_effect(&mut self, effect: Effect) {
        self.journal.last_effect += 1;
        self.outbox.push_first(Output::Effect { id: EffectId(self.journal.last_effect), effect });
    }

    /// Returns `None` if none of the values belongs in the journal.
    fn journal_line<'a>(&self, values: impl Iterator<Item = (&'a Attribute, &'a Value)>) -> Option<String> {
        let values = values
            // The successor announces its own protocol version.
            .filter(|(attribute, _)| attribute.name != PROTOCOL_ATTRIBUTE)
            .filter(|(_, value)| {
                self.view.is_local(&value.node) || !self.view.machines.contains(&NodeName::from(&value.node))
            })
            .map(|(attribute, value)| attribute.update(value, self.view.ids.of(&value.node)));
        let values: Vec<Update> = values.collect();
        if values.is_empty() {
            return None;
        }
        let message = self.view.body(Body::SyncResponse(values)).to_xml("journal");
        Some(xml::write_compact(&message) + "\n")
    }
}
