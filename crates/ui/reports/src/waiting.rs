// SPDX-License-Identifier: GPL-2.0-or-later
//! The part of `systole explain` that says what the cluster is waiting for.

use crate::probe::probe_local;
use crate::progress::{Answer, Evidence, Observation, Progress, Prospect, due_actions};
use crate::records;
use crate::verdict::{controller_concern, wait_concern};
use advice::verdict::{Probes, Sight, Verdict};
use output::Style;
use scheduler::{Cluster, Schedule};
use std::fmt::Write as _;

/// The available information on the DC's work on the CIB that is explained.
#[derive(Clone, Copy, Debug)]
pub enum Knowledge<'a> {
    /// The report says what the DC is waiting for.
    Observed(&'a Observation),
    /// The caller shows that itself.
    Watched(&'a Watched),
}

/// The knowledge beyond the CIB of a caller that follows the cluster.
#[derive(Clone, Debug, Default)]
pub struct Watched {
    pub sight: Sight,
    pub progress: Progress,
    pub probes: Probes,
    /// The caller follows a CIB file, and applies suggested commands to it.
    pub is_file: bool,
}

pub(super) struct Waiting<'a> {
    knowledge: Knowledge<'a>,
    pub prospect: Prospect,
    progress: Option<Progress>,
    has_due_actions: bool,
}

impl<'a> Waiting<'a> {
    pub fn new(
        knowledge: Knowledge<'a>,
        sight: Sight,
        cluster: &Cluster,
        schedule: &Schedule,
    ) -> Waiting<'a> {
        let hides_status = sight.hides_status(&cluster.cib);
        // In a filtered CIB, actions may only seem due.
        let due = if sight == Sight::Filtered { 0 } else { due_actions(schedule) };
        let (prospect, progress) = match knowledge {
            Knowledge::Watched(watched) => (watched.progress.prospect, None),
            Knowledge::Observed(_) if hides_status => (Prospect::Proceeding, None),
            Knowledge::Observed(Observation { answer, fencing }) => {
                let progress =
                    Progress::new(answer, &Evidence::of(cluster), fencing.as_deref(), due, cluster.now);
                (progress.prospect, Some(progress))
            }
        };
        Waiting { knowledge, prospect, progress, has_due_actions: due > 0 }
    }

    /// Adds what the CIB does not show.
    pub fn complete(&self, verdict: Verdict) -> Verdict {
        let (progress, probes) = match self.knowledge {
            Knowledge::Watched(watched) => (Some(&watched.progress), watched.probes.clone()),
            Knowledge::Observed(Observation { answer: Answer::NotAsked, .. }) => {
                (self.progress.as_ref(), Probes::default())
            }
            Knowledge::Observed(_) => (self.progress.as_ref(), probe_local(verdict.questions())),
        };
        let silent = match self.knowledge {
            Knowledge::Observed(observation) => controller_concern(&observation.answer),
            Knowledge::Watched(_) => None,
        };
        verdict
            .with_probes(&probes)
            .with(progress.into_iter().flat_map(|progress| &progress.lines).map(wait_concern).chain(silent))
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

    pub fn record(&self) -> Option<records::Progress> {
        let progress = self.progress.as_ref()?;
        let wait = progress.lines.iter().map(crate::progress::Line::record).collect();
        Some(records::Progress { source: progress.source(), note: progress.note.clone(), wait })
    }
}
