// SPDX-License-Identifier: GPL-2.0-or-later
//! The order that picks the winning CIB when nodes meet (rule C3).
//!
//! Every change raises a CIB's version, with or without quorum, so the version alone would let an isolated node
//! revert what a majority has acknowledged. [`CibRank`] puts the term of the last quorate change first.
//!
//! Pacemaker sends no term, and no constant can stand in for it: a low one would let an outdated Systole node
//! revert changes made on Pacemaker nodes, a high one the reverse. A CIB that lacks a field therefore takes the
//! best value among the CIBs with which it competes. That gives each of them a complete key, so the order is total
//! and does not depend on the order of arrival.

use super::CibMetadata;
use model::{Flaw, NodeName, flaw};
use std::cmp::Ordering;
use xml::Element;

/// The sort key of a CIB. Fields are compared in order, and the greatest key wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct CibRank {
    /// Raised only by an administrator who wants this CIB to win.
    admin_epoch: i64,
    /// False for a blank CIB, which a node with a new disk may have changed with quorum.
    is_configured: bool,
    /// The term of the last quorate configuration change.
    config_term: u64,
    progress: Progress,
}

/// The part of the key that every node sends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Progress {
    /// The `admin_epoch` and `epoch` reached with quorum.
    agreed: (i64, i64),
    /// Keeps changes made without quorum, if the others have made none.
    epoch: i64,
    /// Precedes the update counts, because a manager that has just started counts its updates too.
    has_full_status: bool,
    /// The `num_updates` reached with quorum.
    agreed_updates: i64,
    num_updates: i64,
}

/// The facts that a node reports about its CIB, from which a [`CibRank`] is made.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct CibSummary {
    admin_epoch: i64,
    is_configured: Option<bool>,
    config_term: Option<u64>,
    progress: Progress,
}

impl CibSummary {
    /// Summarizes the attributes of a CIB's root element and its metadata.
    pub fn new(cib: &Element, metadata: &CibMetadata) -> CibSummary {
        let number = |name| cib.attr(name).and_then(|text| text.trim().parse().ok()).unwrap_or(-1);
        let version = ["admin_epoch", "epoch", "num_updates"].map(number);
        let [admin_epoch, epoch, num_updates] = version;
        let agreed = metadata.agreed.as_ref().and_then(|text| {
            let mut numbers = text.splitn(3, '.').map(|number| number.parse::<i64>().ok());
            Some([numbers.next()??, numbers.next()??, numbers.next()??])
        });
        let [agreed_admin_epoch, agreed_epoch, agreed_updates] = agreed.unwrap_or(version).min(version);
        let agreed = (agreed_admin_epoch, agreed_epoch);
        CibSummary {
            admin_epoch,
            is_configured: metadata.is_blank.map(|is_blank| !is_blank),
            config_term: metadata.config_term(),
            progress: Progress {
                agreed,
                epoch,
                has_full_status: !metadata.is_partial,
                agreed_updates,
                num_updates,
            },
        }
    }

    /// The rank of this CIB among the candidates, which must include it.
    pub fn rank(&self, candidates: &[CibSummary]) -> CibRank {
        let peers = || candidates.iter().filter(|other| other.admin_epoch == self.admin_epoch);
        let any_configured = peers().any(|other| other.is_configured == Some(true));
        let is_configured = |cib: &CibSummary| cib.is_configured.unwrap_or(any_configured);
        let rivals = peers().filter(|other| is_configured(other) == is_configured(self));
        let config_term = self.config_term.or_else(|| rivals.filter_map(|other| other.config_term).max());
        CibRank {
            admin_epoch: self.admin_epoch,
            is_configured: is_configured(self),
            config_term: config_term.unwrap_or(0),
            progress: self.progress,
        }
    }

    /// Compares two of the candidates.
    pub fn compare_among(&self, other: &CibSummary, candidates: &[CibSummary]) -> Ordering {
        let candidates = if flaw::has(Flaw::CyclicRank) { &[*self, *other][..] } else { candidates };
        self.rank(candidates).cmp(&other.rank(candidates))
    }

    /// Compares the only two candidates.
    pub fn compare(&self, other: &CibSummary) -> Ordering {
        self.compare_among(other, &[*self, *other])
    }
}

/// Picks the winner from the node names and `generation_tuple` elements of join requests; `None` if there are none.
///
/// Ties go to the DC, which saves a transfer, and then to the first name in alphabetical order.
pub fn best_cib<'a>(requests: &'a [(String, Element)], dc: &str) -> Option<&'a (String, Element)> {
    let summarize = |(_, tuple): &(String, Element)| CibSummary::new(tuple, &CibMetadata::of(tuple));
    let candidates: Vec<CibSummary> = requests.iter().map(summarize).collect();
    let is_dc = |name: &str| NodeName::same(name, dc);
    let best = requests.iter().zip(&candidates).max_by(|((one, _), ours), ((other, _), theirs)| {
        ours.compare_among(theirs, &candidates)
            .then(is_dc(one).cmp(&is_dc(other)))
            .then_with(|| other.cmp(one))
    });
    best.map(|(request, _)| request)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// A `generation_tuple` with the given version and metadata attributes.
    fn tuple([admin_epoch, epoch, num_updates]: [i64; 3], metadata: &str) -> Element {
        let version = format!("admin_epoch='{admin_epoch}' epoch='{epoch}' num_updates='{num_updates}'");
        xml::parse(&format!("<generation_tuple {version} {metadata}/>")).unwrap()
    }

    fn summary(tuple: &Element) -> CibSummary {
        CibSummary::new(tuple, &CibMetadata::of(tuple))
    }

    fn compare(one: &Element, other: &Element) -> Ordering {
        summary(one).compare(&summary(other))
    }

    fn named(tuples: &[Element]) -> Vec<(String, Element)> {
        tuples.iter().enumerate().map(|(index, tuple)| (format!("node{index}"), tuple.clone())).collect()
    }

    #[test]
    fn changes_with_quorum_come_first() {
        let majority = tuple([0, 100, 7], "");
        let against =
            |version, agreed: &str| compare(&majority, &tuple(version, &format!("cib_agreed='{agreed}'")));
        assert!(against([0, 300, 0], "0.99.0").is_gt());
        assert!(against([0, 101, 0], "0.100.0").is_lt(), "the majority has changed nothing");
        assert!(against([0, 100, 90], "0.100.6").is_gt());
        assert!(against([0, 100, 90], "0.100.7").is_lt());
        assert!(against([1, 5, 0], "0.3.0").is_lt(), "admin_epoch overrides everything");
        for impossible in ["0.200.0", "x", "", "1", "0.x"] {
            assert!(against([0, 100, 7], impossible).is_eq(), "{impossible}");
        }
    }

    #[test]
    fn a_later_term_outranks_a_higher_epoch() {
        let earlier = tuple([0, 12, 0], "cib_census='12/12 1 2'");
        assert!(compare(&tuple([0, 9, 0], "cib_census='20/16 1 2'"), &earlier).is_gt());
        assert!(compare(&tuple([0, 9, 0], "cib_census='20/12 1 2'"), &earlier).is_lt());
    }

    #[test]
    fn a_cib_without_a_term_is_compared_by_its_version() {
        let ours = tuple([0, 10, 0], "cib_census='20/16 1 2' cib_blank='false'");
        for metadata in ["", "cib_blank='false'", "cib_census='24/0 1 2' cib_blank='false'"] {
            assert!(compare(&tuple([0, 11, 0], metadata), &ours).is_gt(), "{metadata}");
            assert!(compare(&tuple([0, 9, 0], metadata), &ours).is_lt(), "{metadata}");
        }
    }

    #[test]
    fn a_full_status_outranks_more_updates() {
        assert!(compare(&tuple([0, 5, 2], ""), &tuple([0, 5, 9], "cib_partial='true'")).is_gt());
    }

    #[test]
    fn a_blank_cib_loses() {
        let blank = tuple([0, 50, 0], "cib_census='20/20' cib_blank='true'");
        let configured = tuple([0, 3, 0], "cib_census='4/4' cib_blank='false'");
        assert!(compare(&blank, &configured).is_lt());
        assert!(compare(&blank, &tuple([0, 3, 0], "cib_census='4/4' cib_blank='true'")).is_gt());
        assert!(compare(&blank, &tuple([0, 3, 0], "")).is_gt(), "a Pacemaker node's may be blank too");
        assert!(compare(&tuple([1, 0, 0], "cib_blank='true'"), &configured).is_gt());
    }

    /// Compared in pairs, each of these beats the next, and the last beats the first.
    #[test]
    fn a_pacemaker_node_between_two_terms_makes_no_cycle() {
        let tuples = [
            tuple([0, 9, 0], "cib_census='16/16'"),
            tuple([0, 12, 0], "cib_census='12/12'"),
            tuple([0, 10, 0], ""),
        ];
        let mut requests = named(&tuples);
        for _ in 0..2 {
            for _ in 0..3 {
                assert_eq!(best_cib(&requests, "node0").unwrap().0, "node2");
                requests.rotate_left(1);
            }
            requests.reverse();
        }
    }

    /// Small ranges, so that ties and missing fields are frequent.
    fn any_tuple() -> impl Strategy<Value = Element> {
        let version = (prop_oneof![9 => Just(0), 1 => Just(1)], 0..4_i64, 0..2_i64);
        let metadata = (
            prop::option::of(0..4_i64),
            any::<bool>(),
            prop::option::of(0..4_u64),
            prop::option::of(any::<bool>()),
        );
        (version, metadata).prop_map(|(version, (agreed, is_partial, term, is_blank))| {
            let mut tuple = tuple([version.0, version.1, version.2], "");
            let agreed = agreed.map(|epoch| format!("0.{epoch}.0"));
            let quorum_record = term.and_then(|term| format!("9/{term}").parse().ok());
            CibMetadata { agreed, is_partial, quorum_record, is_blank, ..CibMetadata::default() }
                .write(&mut tuple);
            tuple
        })
    }

    proptest! {
        #![proptest_config(crate::cib::seeded())]

        #[test]
        fn the_order_is_antisymmetric_and_transitive(tuples in prop::collection::vec(any_tuple(), 3..6)) {
            let all: Vec<CibSummary> = tuples.iter().map(summary).collect();
            for a in &all {
                for b in &all {
                    let order = a.compare_among(b, &all);
                    prop_assert_eq!(order, b.compare_among(a, &all).reverse());
                    for c in all.iter().filter(|c| order.is_le() && b.compare_among(c, &all).is_le()) {
                        prop_assert_eq!(a.compare_among(c, &all), order.then(b.compare_among(c, &all)));
                    }
                }
            }
        }

        #[test]
        fn the_order_of_join_requests_does_not_matter(
            (requests, shuffled) in prop::collection::vec(any_tuple(), 1..6)
                .prop_flat_map(|tuples| (Just(named(&tuples)), Just(named(&tuples)).prop_shuffle())),
        ) {
            prop_assert_eq!(best_cib(&requests, "node1"), best_cib(&shuffled, "node1"));
        }

        /// A CIB manager compares two CIBs only, and must then accept the DC's choice.
        #[test]
        fn complete_metadata_ranks_the_same_among_any_candidates(tuples in prop::collection::vec(any_tuple(), 2..6)) {
            let all: Vec<CibSummary> = tuples.iter().map(summary).collect();
            for cib in all.iter().filter(|cib| cib.config_term.is_some() && cib.is_configured.is_some()) {
                prop_assert_eq!(cib.rank(&all), cib.rank(&[*cib]));
            }
        }
    }
}
