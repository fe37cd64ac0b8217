// SPDX-License-Identifier: GPL-2.0-or-later
//! The part of `systole explain` that says what the cluster is waiting for.

use output::{Entry, Style};
use progress::{Evidence, Observation, Progress, Prospect, due_actions};
use scheduler::{Cluster, Schedule};
use std::fmt::Write as _;

/// The available information on the DC's work on the CIB that is explained.
#[derive(Clone, Copy, Debug)]
pub enum Knowledge<'a> {
    /// The report says what the DC is waiting for.
    Observed(&'a Observation),
    /// The caller shows that itself.
    Prospect(Prospect),
}

pub(super) struct Waiting {
    pub prospect: Prospect,
    progress: Option<Progress>,
    has_due_actions: bool,
}

impl Waiting {
    pub fn new(knowledge: Knowledge<'_>, cluster: &Cluster, schedule: &Schedule) -> Waiting {
        let due = due_actions(schedule);
        let (prospect, progress) = match knowledge {
            Knowledge::Prospect(prospect) => (prospect, None),
            Knowledge::Observed(Observation { answer, fencing }) => {
                let progress =
                    Progress::new(answer, &Evidence::of(cluster), fencing.as_deref(), due, cluster.now);
                (progress.prospect, Some(progress))
            }
        };
        Waiting { prospect, progress, has_due_actions: due > 0 }
    }

    /// Writes the waits, which come before everything else.
    pub fn write(&self, text: &mut String, style: Style) {
        for line in self.progress.iter().flat_map(|progress| &progress.lines) {
            let words = line.to_string();
            let _ =
                writeln!(text, "{}", if line.is_fault() { style.bad(&words) } else { style.warning(&words) });
        }
    }

    /// Writes why the DC's own report is missing, if the explanation depends on it.
    pub fn write_note(&self, text: &mut String, style: Style, predicts_change: bool) {
        let matters =
            |progress: &&Progress| (self.has_due_actions && predicts_change) || !progress.lines.is_empty();
        if let Some(note) = self.progress.as_ref().filter(matters).and_then(|progress| progress.note.as_ref())
        {
            let _ = writeln!(text, "{}", style.faint(&format!("({note})")));
        }
    }

    pub fn add_to(&self, entry: Entry) -> Entry {
        let entry = entry.attr("prospect", self.prospect.as_str());
        let Some(progress) = &self.progress else { return entry };
        let part =
            Entry::new("progress").attr("source", progress.source()).attr_opt("note", progress.note.as_ref());
        entry.child(part.items(progress.lines.iter().map(progress::Line::entry)))
    }
}
