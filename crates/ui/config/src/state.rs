// SPDX-License-Identifier: GPL-2.0-or-later
//! Keeps [state], standby and maintenance out of a change that does not name them.

use super::document::Document;
use merge::state::{self, Authors, Changed, Nature};
use operations::listed;
use std::collections::BTreeSet;
use xml::Element;

/// The value of `--include` that names every setting.
const ALL: &str = "all";

/// The settings that a change must not touch.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Keep {
    /// Only what an agent is known to write.
    KnownState,
    State,
    /// Also the standby and maintenance that are on.
    StateAndActiveModes,
    StateAndModes,
    /// Only the state and modes that have a value now. A rebuilt cluster needs the others, such as its node attributes.
    Present,
}

pub(super) struct Keeper {
    pub authors: Authors,
    /// The names or IDs of the settings that the user wants changed all the same.
    pub included: Vec<String>,
}

impl Keeper {
    fn is_included(&self, setting: &Changed) -> bool {
        self.included.iter().any(|word| [ALL, &setting.id, &setting.name].contains(&word.as_str()))
    }

    /// Takes these settings out of both sides of a change. Returns those that it would have changed.
    pub fn set_aside(&self, base: &mut Document, proposed: &mut Document, keep: Keep) -> Vec<Changed> {
        let original = base.configuration.clone();
        let present: BTreeSet<&str> =
            original.descendants().take_while(|_| keep == Keep::Present).filter_map(Element::id).collect();
        state::set_aside(&mut base.configuration, &mut proposed.configuration, &self.authors, |setting| {
            let is_kept = match keep {
                Keep::KnownState => setting.nature == Nature::State,
                Keep::State => setting.nature.is_state(),
                Keep::StateAndActiveModes => setting.nature.is_state() || setting.ends_mode,
                Keep::StateAndModes => true,
                Keep::Present => present.contains(setting.id.as_str()),
            };
            is_kept && !self.is_included(setting)
        })
    }

    /// Lists the state and modes that a change touches without `--include`.
    pub fn touched(&self, base: &Document, proposed: &Document) -> Vec<Changed> {
        let mut all = state::changed(&base.configuration, &proposed.configuration, &self.authors);
        all.retain(|setting| !self.is_included(setting));
        all
    }

    /// Returns both documents without the state in which they differ.
    pub fn intents(&self, one: &Document, other: &Document) -> (Document, Document) {
        let (mut one, mut other) = (one.clone(), other.clone());
        self.set_aside(&mut one, &mut other, Keep::State);
        (one, other)
    }
}

/// Takes the records of fencing tests out of both sides of a change, whatever `--include` says.
pub(super) fn set_aside_proofs(base: &mut Document, proposed: &mut Document) {
    state::set_aside(&mut base.configuration, &mut proposed.configuration, &Authors::default(), |it| {
        it.is_proof
    });
}

/// Lists the settings that pass `filter`; `None` if there are none.
pub(super) fn labels(settings: &[Changed], filter: impl Fn(&Changed) -> bool) -> Option<String> {
    let labels: BTreeSet<&String> = settings.iter().filter(|it| filter(it)).map(|it| &it.label).collect();
    (!labels.is_empty()).then(|| listed(labels))
}

pub(super) fn kept_note(kept: &[Changed]) -> Option<String> {
    let reasons = [
        (Nature::State, "written by an agent"),
        (Nature::PresumedState, "author unknown, so it may be an agent's state"),
        (Nature::Mode, "standby or maintenance"),
    ];
    let part =
        |(nature, why)| Some(format!("{} ({why})", labels(kept, |it| it.nature == nature && !it.is_proof)?));
    let parts: Vec<String> = reasons.into_iter().filter_map(part).collect();
    (!parts.is_empty())
        .then(|| format!("left as it is: {}; --include NAME changes such a setting", parts.join("; ")))
}
