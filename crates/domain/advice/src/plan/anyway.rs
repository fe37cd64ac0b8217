// SPDX-License-Identifier: GPL-2.0-or-later
//! What would happen without the change as well, told apart from what the change does.
//!
//! Decides: which of what happens is due to the change. Given: what becomes of everything with the change, and without it. Leaves
//! to others: finding out either.

use super::Outcome;
use super::fate::Fate;

/// From where to where one instance goes.
type Passage = (Option<String>, Option<String>);

fn passages(outcome: &Outcome) -> Vec<Passage> {
    let count = outcome.from.len().max(outcome.to.len());
    (0..count).map(|at| (outcome.from.get(at).cloned(), outcome.to.get(at).cloned())).collect()
}

/// Splits what happens with the change into what is due anyway and what is not.
pub(super) fn told_apart(with: Vec<Outcome>, without: &[Outcome]) -> Vec<Outcome> {
    let mut all = Vec::new();
    for outcome in with {
        let same = |known: &&Outcome| known.resource == outcome.resource && known.fate == outcome.fate;
        let known: Vec<Passage> = without.iter().filter(same).flat_map(passages).collect();
        let (due, new): (Vec<Passage>, Vec<Passage>) =
            passages(&outcome).into_iter().partition(|passage| known.contains(passage));
        let part = |passages: Vec<Passage>, anyway: bool| Outcome {
            from: passages.iter().filter_map(|(from, _)| from.clone()).collect(),
            to: passages.iter().filter_map(|(_, to)| to.clone()).collect(),
            anyway,
            causes: if anyway { Vec::new() } else { outcome.causes.clone() },
            ..outcome.clone()
        };
        if outcome.fate == Fate::Untouched {
            all.push(outcome);
            continue;
        }
        if !new.is_empty() {
            let mut changed = part(new, false);
            changed.instead = interrupted(without, &changed).map(described);
            all.push(changed);
        }
        if !due.is_empty() {
            all.push(part(due, true));
        }
    }
    all
}

/// What interrupts the same instance without the change.
fn interrupted<'o>(without: &'o [Outcome], outcome: &Outcome) -> Option<&'o Outcome> {
    without.iter().find(|known| {
        known.resource == outcome.resource
            && known.fate.interrupts()
            && !outcome.from.is_empty()
            && outcome.from.iter().all(|node| known.from.contains(node))
    })
}

/// What the change spares: interruptions that are due without it.
pub(super) fn spared(with: &[Outcome], without: Vec<Outcome>) -> Vec<Outcome> {
    let is_spared = |outcome: &Outcome| {
        outcome.interrupts()
            && outcome.from.iter().any(|node| {
                let mut same = with.iter().filter(|known| known.resource == outcome.resource);
                !same.any(|known| known.fate.interrupts() && known.from.contains(node))
            })
    };
    without.into_iter().filter(is_spared).collect()
}

fn described(outcome: &Outcome) -> String {
    let to =
        if outcome.fate == Fate::Moved { format!(" to {}", outcome.to.join(", ")) } else { String::new() };
    format!("{}{to}", outcome.fate.as_str())
}
