// SPDX-License-Identifier: GPL-2.0-or-later
//! Separates the effects of a change from the baseline: the actions that the cluster would take without it.

use super::Outcome;
use super::outcome::Effect;
use std::collections::BTreeMap;

/// The source and destination nodes of one instance.
type Move = (Option<String>, Option<String>);

fn moves(outcome: &Outcome) -> Vec<Move> {
    let count = outcome.from.len().max(outcome.to.len());
    (0..count).map(|at| (outcome.from.get(at).cloned(), outcome.to.get(at).cloned())).collect()
}

fn by_resource(outcomes: &[Outcome]) -> BTreeMap<&str, Vec<&Outcome>> {
    let mut all: BTreeMap<&str, Vec<&Outcome>> = BTreeMap::new();
    outcomes.iter().for_each(|outcome| all.entry(&outcome.resource).or_default().push(outcome));
    all
}

/// Splits each outcome into the part that the baseline shares and the part that the change causes.
pub(super) fn split_by_baseline(with: Vec<Outcome>, without: &[Outcome]) -> Vec<Outcome> {
    let (mut all, without) = (Vec::new(), by_resource(without));
    for outcome in with {
        let without = without.get(&*outcome.resource).map_or(&[][..], Vec::as_slice);
        let same = |known: &&Outcome| known.effect == outcome.effect;
        let known: Vec<Move> = without.iter().copied().filter(same).flat_map(moves).collect();
        let (due, new): (Vec<Move>, Vec<Move>) =
            moves(&outcome).into_iter().partition(|movement| known.contains(movement));
        let part = |moves: Vec<Move>, in_baseline: bool| Outcome {
            from: moves.iter().filter_map(|(from, _)| from.clone()).collect(),
            to: moves.iter().filter_map(|(_, to)| to.clone()).collect(),
            in_baseline,
            causes: if in_baseline { Vec::new() } else { outcome.causes.clone() },
            ..outcome.clone()
        };
        if outcome.effect == Effect::Untouched {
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

/// Finds the one of a resource's baseline outcomes that interrupts the same instance.
fn interrupted<'o>(without: &[&'o Outcome], outcome: &Outcome) -> Option<&'o Outcome> {
    without.iter().copied().find(|known| {
        known.effect.interrupts()
            && !outcome.from.is_empty()
            && outcome.from.iter().all(|node| known.from.contains(node))
    })
}

/// Returns the baseline interruptions that the change avoids.
pub(super) fn avoided(with: &[Outcome], without: Vec<Outcome>) -> Vec<Outcome> {
    let with = by_resource(with);
    let is_spared = |outcome: &Outcome| {
        outcome.interrupts()
            && outcome.from.iter().any(|node| {
                let mut same = with.get(&*outcome.resource).into_iter().flatten();
                !same.any(|known| known.effect.interrupts() && known.from.contains(node))
            })
    };
    without.into_iter().filter(is_spared).collect()
}

fn described(outcome: &Outcome) -> String {
    let to = if outcome.effect == Effect::Moved {
        format!(" to {}", outcome.to.join(", "))
    } else {
        String::new()
    };
    format!("{}{to}", outcome.effect.as_str())
}
