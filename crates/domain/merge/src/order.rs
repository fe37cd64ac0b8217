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

/// Returns two keys whose order in `merged`, a result of [`merge`], goes against a side that chose it.
///
/// A side that merely kept the base's order of two keys yields to one that changed it. That needs both keys in all
/// three versions, and [`merge`] orders such keys as one of the sides does.
pub(crate) fn violation<K: Ord + Copy>(keys: &Versions<Vec<K>>, merged: &[K]) -> Option<(K, K)> {
    if keys.current == keys.base || keys.proposed == keys.base {
        return None;
    }
    let [base, current, proposed] = [&keys.base, &keys.current, &keys.proposed].map(|keys| positions(keys));
    [(&current, &proposed), (&proposed, &current)].into_iter().find_map(|(side, other)| {
        // Of the keys so far, the last in `side`: of all, of those that some version lacks, and of the rest.
        let (mut last, mut last_uncommon, mut common) = (None, None, PrefixMaxima(BTreeMap::new()));
        merged.iter().find_map(|key| {
            let entry = (*side.get(key)?, *key);
            let rival = match base.get(key).filter(|_| other.contains_key(key)) {
                Some(&in_base) => common.insert(in_base, entry).max(last_uncommon),
                None => {
                    last_uncommon = last_uncommon.max(Some(entry));
                    last
                }
            };
            last = last.max(Some(entry));
            rival.filter(|rival| *rival > entry).map(|(_, first)| (first, *key))
        })
    })
}

/// Values by position, without those that a greater one precedes.
struct PrefixMaxima<V>(BTreeMap<usize, V>);

impl<V: Ord + Copy> PrefixMaxima<V> {
    /// Adds a value, and returns the greatest at a lower position.
    fn insert(&mut self, position: usize, value: V) -> Option<V> {
        let before = self.0.range(..position).next_back().map(|(_, value)| *value);
        if before < Some(value) {
            while let Some((&next, _)) = self.0.range(position..).next().filter(|(_, next)| **next < value) {
                self.0.remove(&next);
            }
            self.0.insert(position, value);
        }
        before
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// The definition, for one pair.
    fn is_violated(keys: &Versions<Vec<u8>>, first: u8, second: u8) -> bool {
        let [base, current, proposed] = [&keys.base, &keys.current, &keys.proposed]
            .map(|side| Some(positions(side).get(&first)? < positions(side).get(&second)?));
        let objects = |side, other| side == Some(false) && !(base == Some(false) && other == Some(true));
        objects(current, proposed) || objects(proposed, current)
    }

    fn side() -> impl Strategy<Value = Vec<u8>> {
        proptest::sample::subsequence(vec![0, 1, 2, 3, 4], 2..=5).prop_shuffle()
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(3000))]
        #[test]
        fn a_violation_is_found_if_any_pair_has_one(base in side(), current in side(), proposed in side()) {
            prop_assume!(current != base && proposed != base);
            let keys = Versions { base, current, proposed };
            let merged = merge(&keys, |_| true, |_| true);
            let mut pairs = merged.iter().enumerate().flat_map(|(at, a)| merged[at + 1..].iter().map(move |b| (*a, *b)));
            match violation(&keys, &merged) {
                Some((first, second)) => prop_assert!(is_violated(&keys, first, second)),
                None => prop_assert!(!pairs.any(|(first, second)| is_violated(&keys, first, second))),
            }
        }
    }

    #[test]
    fn a_long_sequence_that_both_sides_changed_is_checked_without_trying_all_pairs() {
        const LENGTH: u32 = 100_000;
        let keys = Versions {
            base: (1..LENGTH).collect(),
            current: (0..LENGTH).collect(),
            proposed: (1..=LENGTH).collect(),
        };
        let check = move || assert_eq!(violation(&keys, &merge(&keys, |_| true, |_| true)), None);
        dev_support::within_cpu_time(std::time::Duration::from_secs(20), check);
    }
}
