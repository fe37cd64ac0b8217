// SPDX-License-Identifier: GPL-2.0-or-later
//! The order that picks the winning CIB when nodes meet (rule C3).
//!
//! Every change raises a CIB's version, with or without quorum and in whichever cluster, so the version alone would let
//! an isolated or foreign node revert what a majority has acknowledged. Each field of [`Rank`] before the epoch
//! overrules it on one kind of evidence.
//!
//! Pacemaker sends no such evidence, and no constant can stand in for it: a low term would let an outdated Systole node
//! revert changes made on Pacemaker nodes, a high one the reverse. A CIB that lacks a field therefore takes the
//! best value among the CIBs with which it competes. That gives each of them a complete key, so the order is total
//! and does not depend on the order of arrival.

#[cfg(test)]
mod tests;

use super::{CibMetadata, Provenance, StatusAge};
use model::{Containment, Flaw, NodeName, flaw};
use std::cmp::Ordering;
use xml::Element;

/// The sort key of a CIB. Fields are compared in order, and the greatest key wins.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    /// Raised only by an administrator who wants this CIB to win.
    admin_epoch: i64,
    /// False for a blank CIB, which a node with a new disk may have changed with quorum.
    is_configured: bool,
    /// Equal for related CIBs.
    cluster: Standing,
    /// False if a rival has all changes of this one, and more.
    is_latest: bool,
    /// The term of the last configuration change, if a majority of the nodes has made it.
    config_term: u64,
    epochs: Epochs,
    /// False if a rival has a newer status section.
    has_latest_status: bool,
    updates: Updates,
}

/// The claim of a set of related CIBs to be those of this cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Standing {
    /// Their best.
    usage: Usage,
    /// Their highest.
    epoch: i64,
}

/// The evidence that a CIB is the one of these nodes, from the weakest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Usage {
    #[default]
    None,
    /// In use with quorum since its manager started, under another node list.
    OtherNodes,
    /// Last in use with quorum under this node list. That is all that can be said of a node that was reinstalled, and
    /// has quorum alone.
    TheseNodes,
    /// See [`Provenance::is_quorum_backed`].
    Majority { has_quorum: bool },
}

impl Usage {
    fn of(cib: &Provenance) -> Usage {
        match (cib.fits_node_list, cib.is_quorum_backed) {
            (true, true) => Usage::Majority { has_quorum: matches!(cib.status, StatusAge::Current(_)) },
            (true, false) => Usage::TheseNodes,
            (false, _) if cib.status == StatusAge::Unconfirmed => Usage::None,
            (false, _) => Usage::OtherNodes,
        }
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Epochs {
    /// The `admin_epoch` and `epoch` reached with quorum.
    agreed: (i64, i64),
    /// Keeps changes made without quorum, if the others have made none.
    current: i64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Updates {
    /// Precedes the counts, because a manager that has just started counts its updates too.
    has_full_status: bool,
    /// The `num_updates` reached with quorum.
    agreed: i64,
    current: i64,
}

/// The facts that a node reports about its CIB, by which it is ranked.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct CibSummary {
    admin_epoch: i64,
    is_configured: Option<bool>,
    config_term: Option<u64>,
    /// See [`CibMetadata::last_term`].
    last_term: u64,
    epochs: Epochs,
    updates: Updates,
    provenance: Option<Provenance>,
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
        CibSummary {
            admin_epoch,
            is_configured: metadata.is_blank.map(|is_blank| !is_blank),
            config_term: metadata.config_term(),
            last_term: metadata.last_term(),
            epochs: Epochs { agreed: (agreed_admin_epoch, agreed_epoch), current: epoch },
            updates: Updates {
                has_full_status: !metadata.is_partial,
                agreed: agreed_updates,
                current: num_updates,
            },
            provenance: metadata.provenance.clone(),
        }
    }

    /// Compares the only two candidates.
    pub fn compare(&self, other: &CibSummary) -> Ordering {
        let ranks = ranks(&[self, other]);
        ranks.first().cmp(&ranks.last())
    }

    /// Whether a partition with quorum is known to have kept this status section after it kept the other (rule C9).
    pub fn has_newer_status_than(&self, other: &CibSummary) -> bool {
        let Some((ours, theirs)) = self.provenances(other) else { return false };
        !flaw::has(Flaw::MinorityStatusWins)
            && match (ours.status, theirs.status) {
                (StatusAge::Unconfirmed, _) | (_, StatusAge::Current(_)) => false,
                (StatusAge::Current(_), _) => true,
                (StatusAge::Past(term), _) => ours.status > theirs.status && term >= other.last_term,
            }
    }

    fn provenances<'a>(&'a self, other: &'a CibSummary) -> Option<(&'a Provenance, &'a Provenance)> {
        self.provenance.as_ref().zip(other.provenance.as_ref())
    }

    /// `None` for a CIB without provenance.
    fn standing(&self, rivals: &[&CibSummary]) -> Option<Standing> {
        let ours = self.provenance.as_ref().filter(|_| !flaw::has(Flaw::UnrelatedCibWins))?;
        let mut standing = Standing::default();
        for rival in rivals {
            if let Some(theirs) = rival.provenance.as_ref().filter(|theirs| ours.is_related_to(theirs)) {
                standing.usage = standing.usage.max(Usage::of(theirs));
                standing.epoch = standing.epoch.max(rival.epochs.current);
            }
        }
        Some(standing)
    }

    fn is_ancestor_of(&self, other: &CibSummary) -> bool {
        self.provenances(other).is_some_and(|(ours, theirs)| ours.lineage.is_ancestor_of(&theirs.lineage))
    }

    /// The term, if it proves anything. An earlier release has given one to the changes of any quorum. Beside such a
    /// release it counts all the same, because all nodes must choose alike.
    fn proven_term(&self, rivals: &[&CibSummary]) -> Option<u64> {
        let is_inherited = self.provenance.as_ref().is_some_and(|ours| ours.lineage.last().is_none());
        self.config_term.filter(|_| !is_inherited || rivals.iter().any(|rival| rival.provenance.is_none()))
    }

    /// Whether the other lacks a change that a majority has written. A later term implies such changes, so a node of
    /// that majority has lost its disk, or the node list has changed.
    fn refutes_term_of(&self, other: &CibSummary) -> bool {
        !flaw::has(Flaw::DisjointQuorumsCompared)
            && self.provenances(other).is_some_and(|(ours, theirs)| {
                ours.lineage
                    .confirmed()
                    .is_some_and(|it| theirs.lineage.containment(it) == Containment::Absent)
            })
    }

    fn term(&self, rivals: &[&CibSummary]) -> Option<u64> {
        let refuted = rivals.iter().filter(|rival| self.refutes_term_of(rival));
        Some(refuted.filter_map(|rival| rival.proven_term(rivals)).fold(self.proven_term(rivals)?, u64::max))
    }
}

/// Fills in the ranks field by field. In each, a CIB's rivals are those that tie with it so far, including itself.
fn ranks(candidates: &[&CibSummary]) -> Vec<Rank> {
    let begun = |cib: &&CibSummary| Rank { admin_epoch: cib.admin_epoch, ..Rank::default() };
    let mut field = Fields { candidates, ranks: candidates.iter().map(begun).collect() };
    field.fill(|rank| &mut rank.is_configured, |cib, _| cib.is_configured);
    field.fill(|rank| &mut rank.cluster, CibSummary::standing);
    field.fill(
        |rank| &mut rank.is_latest,
        |cib, rivals| Some(!rivals.iter().any(|it| cib.is_ancestor_of(it))),
    );
    field.fill(|rank| &mut rank.config_term, CibSummary::term);
    field.fill(|rank| &mut rank.epochs, |cib, _| Some(cib.epochs));
    field.fill(
        |rank| &mut rank.has_latest_status,
        |cib, rivals| Some(!rivals.iter().any(|it| it.has_newer_status_than(cib))),
    );
    field.fill(|rank| &mut rank.updates, |cib, _| Some(cib.updates));
    field.ranks
}

struct Fields<'a> {
    candidates: &'a [&'a CibSummary],
    /// Indexed like `candidates`. The fields that are not filled in yet have their defaults.
    ranks: Vec<Rank>,
}

impl Fields<'_> {
    /// Sets the next field. A CIB without a value takes the best of its rivals.
    fn fill<T: Copy + Default + Ord>(
        &mut self,
        field: impl Fn(&mut Rank) -> &mut T,
        value: impl Fn(&CibSummary, &[&CibSummary]) -> Option<T>,
    ) {
        let before = self.ranks.clone();
        for (index, tie) in before.iter().enumerate() {
            if before.iter().take(index).any(|earlier| earlier == tie) {
                continue;
            }
            let tied = self.candidates.iter().zip(&mut self.ranks).zip(&before).filter(|(_, it)| *it == tie);
            let (rivals, ranks): (Vec<&CibSummary>, Vec<&mut Rank>) = tied.map(|(pair, _)| pair).unzip();
            let values: Vec<Option<T>> = rivals.iter().map(|cib| value(cib, &rivals)).collect();
            let best = values.iter().flatten().copied().max().unwrap_or_default();
            ranks.into_iter().zip(values).for_each(|(rank, value)| *field(rank) = value.unwrap_or(best));
        }
    }
}

/// The order among a set of competing CIBs.
#[derive(Clone, Debug)]
pub struct Ranking<'a> {
    candidates: &'a [CibSummary],
    ranks: Vec<Rank>,
}

impl Ranking<'_> {
    pub fn new(candidates: &[CibSummary]) -> Ranking<'_> {
        Ranking { candidates, ranks: ranks(&Vec::from_iter(candidates)) }
    }

    /// Compares the candidates with these indices.
    pub fn compare(&self, one: usize, other: usize) -> Ordering {
        match self.candidates.get(one).zip(self.candidates.get(other)) {
            Some((one, other)) if flaw::has(Flaw::CyclicRank) => one.compare(other),
            _ => self.ranks.get(one).cmp(&self.ranks.get(other)),
        }
    }
}

/// The winner of a join.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BestCib {
    pub node: String,
    /// The node's `generation_tuple`.
    pub version: Element,
    /// Whether only its configuration is taken, and the join begins again: another node has a newer status section (rule C9), or
    /// lacks the term by which a Pacemaker node's CIB wins (rule C3).
    pub is_configuration_only: bool,
}

/// Picks the winner from the node names and `generation_tuple` elements of join requests; `None` if there are none.
///
/// Ties go to the DC, which saves a transfer, and then to the first name in alphabetical order.
pub fn best_cib(requests: &[(String, Element)], dc: &str) -> Option<BestCib> {
    let summarize = |(_, tuple): &(String, Element)| CibSummary::new(tuple, &CibMetadata::of(tuple));
    let candidates: Vec<CibSummary> = requests.iter().map(summarize).collect();
    let (ranking, is_dc) = (Ranking::new(&candidates), |name: &str| NodeName::same(name, dc));
    let best_of = |is_wanted: fn(&CibSummary) -> bool| {
        let all = requests.iter().zip(&candidates).enumerate().filter(|(_, (_, cib))| is_wanted(cib));
        let best = all.max_by(|(ours, ((one, _), _)), (theirs, ((other, _), _))| {
            ranking.compare(*ours, *theirs).then(is_dc(one).cmp(&is_dc(other))).then_with(|| other.cmp(one))
        });
        best.map(|(_, best)| best)
    };
    let first = best_of(|_| true)?;
    // A manager compares a sync with its own CIB alone, so it cannot see a term that a third CIB has lent. If the DC's rejects it,
    // the join would repeat without end.
    let mut own = requests.iter().zip(&candidates).filter(|((name, _), _)| is_dc(name));
    let is_rejected = first.1.config_term.is_none() && own.any(|(_, own)| own.compare(first.1).is_gt());
    let lender = best_of(|cib| cib.config_term.is_some()).filter(|_| is_rejected);
    let ((node, version), best) = lender.unwrap_or(first);
    let is_configuration_only =
        lender.is_some() || candidates.iter().any(|other| other.has_newer_status_than(best));
    Some(BestCib { node: node.clone(), version: version.clone(), is_configuration_only })
}
