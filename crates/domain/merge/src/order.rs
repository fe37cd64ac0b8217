// SPDX-License-Identifier: GPL-2.0-or-later
//! Merges the order of siblings, given as sequences of distinct keys.

use crate::tree::Versions;
use std::collections::BTreeMap;

fn positions<K: Ord>(keys: &[K]) -> BTreeMap<&K, usize> {
    keys.iter().enumerate().map(|(position, key)| (key, position)).collect()
}

/// Orders the keys that are kept. The side that reordered the significant keys sets the order, the current one if both
/// or neither did. A key that only the other side has follows all its predecessors there.
pub(crate) fn merge<K: Ord + Copy>(
    keys: &Versions<Vec<K>>,
    is_kept: impl Fn(&K) -> bool,
    is_significant: impl Fn(&K) -> bool,
) -> Vec<K> {
    let Versions { base, current, proposed } = keys;
    let all = [base, current, proposed].map(|keys| positions(keys));
    let is_common = |key: &&K| is_significant(key) && all.iter().all(|side| side.contains_key(key));
    let is_reordered = |side: &[K]| !side.iter().filter(is_common).eq(base.iter().filter(is_common));
    let follows_proposed = current == base || (is_reordered(proposed) && !is_reordered(current));
    let (primary, secondary) = if follows_proposed { (proposed, current) } else { (current, proposed) };
    let (in_primary, in_secondary) = (positions(primary), positions(secondary));

    // `inserted[i]` goes before `primary[i]`.
    let mut inserted: Vec<Vec<K>> = vec![Vec::new(); primary.len() + 1];
    let mut slot = 0;
    for key in secondary {
        if let Some(position) = in_primary.get(key) {
            slot = if is_significant(key) { slot.max(position + 1) } else { slot };
            continue;
        }
        // Where both sides add at one place, the primary side's additions come first.
        while primary.get(slot).is_some_and(|next| !in_secondary.contains_key(next)) {
            slot += 1;
        }
        if let Some(before) = inserted.get_mut(slot) {
            before.push(*key);
        }
    }
    let slots = inserted.into_iter().enumerate();
    slots
        .flat_map(|(slot, before)| before.into_iter().chain(primary.get(slot).copied()))
        .filter(is_kept)
        .collect()
}

/// Returns two keys whose order in `merged` goes against a side that chose it.
pub(crate) fn violation<K: Ord + Copy>(keys: &Versions<Vec<K>>, merged: &[K]) -> Option<(K, K)> {
    if keys.current == keys.base || keys.proposed == keys.base {
        return None;
    }
    let sides = [&keys.base, &keys.current, &keys.proposed].map(|keys| positions(keys));
    let places: Vec<(K, [Option<usize>; 3])> =
        merged.iter().map(|key| (*key, sides.each_ref().map(|side| side.get(key).copied()))).collect();
    for (index, (first, firsts)) in places.iter().enumerate() {
        for (second, seconds) in places.iter().skip(index + 1) {
            let [base, current, proposed] = [0, 1, 2].map(|side| Some(firsts[side]? < seconds[side]?));
            // A side that merely kept the base's order yields to one that changed it.
            let objects = |side, other| side == Some(false) && !(base == Some(false) && other == Some(true));
            if objects(current, proposed) || objects(proposed, current) {
                return Some((*first, *second));
            }
        }
    }
    None
}
