// SPDX-License-Identifier: GPL-2.0-or-later
//! Replaces Corosync's quorum by the arbiter's verdict while one of two nodes is alone (rule W1), without I/O.

use messages::core::{Member, Membership};
use model::witness::{Basis, Ruling, Verdict};
use std::collections::VecDeque;

/// Returns the other node, if the cluster is a pair with equal votes.
pub fn peer_in(membership: &Membership, local: u32) -> Option<&Member> {
    match &membership.nodes[..] {
        [own, peer] | [peer, own] if own.node.id == local && own.votes == peer.votes => Some(peer),
        _ => None,
    }
}

/// An event on its way to a daemon.
#[derive(Debug, PartialEq, Eq)]
pub enum Item<E> {
    Membership(Membership),
    /// A ring is forming, or the verdict is awaited.
    QuorumUnknown,
    Other(E),
}

/// The time without the peer.
#[derive(Clone, Copy, Debug)]
struct Solitude {
    first_ring: u64,
    verdict: Verdict,
}

/// Holds events back until the verdict on their membership is known, and repeats a membership when that changes.
#[derive(Debug)]
pub struct Filter<E> {
    local: u32,
    queue: VecDeque<Item<E>>,
    /// The last membership that has passed, as Corosync has reported it, and (below) as the daemon has.
    reported: Option<Membership>,
    passed: Option<Membership>,
    solitude: Option<Solitude>,
    is_waiting: bool,
    /// Corosync is forming a ring, so the last membership must not be repeated.
    is_forming: bool,
}

impl<E> Filter<E> {
    pub fn new(local: u32) -> Filter<E> {
        Filter {
            local,
            queue: VecDeque::new(),
            reported: None,
            passed: None,
            solitude: None,
            is_waiting: false,
            is_forming: false,
        }
    }

    pub fn push(&mut self, item: Item<E>) {
        self.is_forming =
            matches!(item, Item::QuorumUnknown) || self.is_forming && matches!(item, Item::Other(_));
        self.queue.push_back(item);
    }

    /// Whether the next item needs a ruling.
    pub fn needs_ruling(&self) -> bool {
        matches!(self.queue.front(), Some(Item::Membership(membership)) if peer_in(membership, self.local).is_some())
    }

    pub fn is_waiting(&self) -> bool {
        self.is_waiting
    }

    /// Whether the cluster is a pair, so that a new ruling can change the basis of its membership.
    pub fn is_pair(&self) -> bool {
        self.reported.as_ref().is_some_and(|membership| peer_in(membership, self.local).is_some())
    }

    /// Whether a new ruling can change quorum.
    pub fn is_alone(&self) -> bool {
        self.solitude.is_some()
    }

    /// Returns the next item that may pass. `ruling` is `None` without a witness; `is_overdue` ends the wait for a verdict.
    pub fn pop(&mut self, ruling: Option<Ruling>, is_overdue: bool) -> Option<Item<E>> {
        let Item::Membership(membership) = self.queue.front()? else { return self.queue.pop_front() };
        let membership = membership.clone();
        let is_alone = peer_in(&membership, self.local).is_some_and(|peer| !peer.is_member());
        self.solitude = match ruling.filter(|_| is_alone) {
            None => None,
            Some(ruling) => {
                let first_ring = self.solitude.map_or(membership.ring, |it| it.first_ring);
                let known =
                    verdict_on(ruling, first_ring, &membership).or(self.solitude.map(|it| it.verdict));
                let Some(verdict) = known.or((is_overdue || self.is_peer_back()).then_some(Verdict::Lost))
                else {
                    return (!std::mem::replace(&mut self.is_waiting, true)).then_some(Item::QuorumUnknown);
                };
                Some(Solitude { first_ring, verdict })
            }
        };
        self.queue.pop_front();
        (self.is_waiting, self.reported) = (false, Some(membership));
        self.judged(ruling).map(|membership| self.pass(membership))
    }

    /// Returns the last membership again if a new ruling changes it.
    pub fn review(&mut self, ruling: Option<Ruling>) -> Option<Item<E>> {
        let reported = self.reported.as_ref().filter(|_| self.queue.is_empty() && !self.is_forming)?;
        let is_alone = peer_in(reported, self.local).is_some_and(|peer| !peer.is_member());
        let first_ring = self.solitude.map_or(reported.ring, |it| it.first_ring);
        if let Some(verdict) =
            ruling.filter(|_| is_alone).and_then(|ruling| verdict_on(ruling, first_ring, reported))
        {
            self.solitude = Some(Solitude { first_ring, verdict });
        }
        let (judged, passed) = (self.judged(ruling)?, self.passed.as_ref()?);
        ((judged.quorate, judged.basis) != (passed.quorate, passed.basis)).then(|| self.pass(judged))
    }

    /// Whether the peer has returned before the verdict. It may have won meanwhile, so this node must not have had quorum.
    fn is_peer_back(&self) -> bool {
        self.queue.iter().any(|item| matches!(item, Item::Membership(later) if peer_in(later, self.local).is_none_or(Member::is_member)))
    }

    fn judged(&self, ruling: Option<Ruling>) -> Option<Membership> {
        let reported = self.reported.clone()?;
        let is_together = peer_in(&reported, self.local).is_some_and(Member::is_member);
        let (quorate, basis) = match (self.solitude.map(|it| it.verdict), ruling.filter(|_| is_together)) {
            (Some(Verdict::Won), _) => (true, Basis::Witness),
            (Some(Verdict::Lost), _) => (false, Basis::Witness),
            (Some(Verdict::Contested), _) | (None, Some(Ruling { is_contest: true, .. })) => {
                (reported.quorate, Basis::Contest)
            }
            (None, Some(Ruling { is_slow: true, .. })) => (reported.quorate, Basis::SlowWitness),
            (None, Some(_)) => (reported.quorate, Basis::Witness),
            (None, None) => (reported.quorate, Basis::Votes),
        };
        Some(Membership { quorate, basis, ..reported })
    }

    fn pass(&mut self, mut membership: Membership) -> Item<E> {
        membership.generation =
            membership.generation.max(self.passed.as_ref().map_or(0, |last| last.generation + 1));
        Item::Membership(self.passed.insert(membership).clone())
    }
}

/// A verdict holds until the peer is back, so also for the later rings without it.
fn verdict_on(ruling: Ruling, first_ring: u64, membership: &Membership) -> Option<Verdict> {
    ruling.alone.filter(|(ring, _)| (first_ring..=membership.ring).contains(ring)).map(|(_, verdict)| verdict)
}

#[cfg(test)]
mod tests {
    use super::*;
    use messages::core::ClusterNode;

    fn ring(ring: u64, has_peer: bool) -> Item<&'static str> {
        let member = |id, is_there| Member::new(ClusterNode { id, name: "n".into() }, is_there, is_there);
        let nodes = vec![member(1, true), member(2, has_peer)];
        Item::Membership(Membership { generation: 1, ring, quorate: true, basis: Basis::Votes, nodes })
    }

    fn ruled(ring: u64, verdict: Verdict) -> Option<Ruling> {
        Some(Ruling { alone: Some((ring, verdict)), ..Ruling::default() })
    }

    fn words(items: impl Iterator<Item = Item<&'static str>>) -> String {
        let word = |item: Item<&str>| match item {
            Item::Membership(it) => format!("{}:{:?}:{}", it.ring, it.basis, it.quorate),
            Item::QuorumUnknown => "?".to_owned(),
            Item::Other(text) => text.to_owned(),
        };
        Vec::from_iter(items.map(word)).join(" ")
    }

    fn passed(filter: &mut Filter<&'static str>, ruling: Option<Ruling>, is_overdue: bool) -> String {
        words(std::iter::from_fn(|| filter.pop(ruling, is_overdue).or_else(|| filter.review(ruling))))
    }

    fn after(items: impl IntoIterator<Item = Item<&'static str>>) -> Filter<&'static str> {
        Filter { queue: items.into_iter().collect(), ..Filter::new(1) }
    }

    #[test]
    fn a_lone_node_has_quorum_only_by_the_verdict_on_this_solitude() {
        let mut filter = after([ring(8, true), ring(12, false), Item::Other("message")]);
        assert_eq!(passed(&mut filter, ruled(4, Verdict::Won), false), "8:Witness:true ?");
        assert_eq!(passed(&mut filter, ruled(20, Verdict::Won), false), "");
        assert_eq!(passed(&mut filter, ruled(4, Verdict::Won), true), "12:Witness:false message");
        assert_eq!(passed(&mut filter, ruled(12, Verdict::Won), false), "12:Witness:true");
        filter.push(ring(16, false));
        assert_eq!(passed(&mut filter, Some(Ruling::default()), false), "16:Witness:true");
        [ring(20, true), ring(24, false)].into_iter().for_each(|item| filter.push(item));
        assert_eq!(passed(&mut filter, ruled(16, Verdict::Won), false), "20:Witness:true ?");
        assert_eq!(passed(&mut filter, ruled(24, Verdict::Contested), false), "24:Contest:true");
    }

    #[test]
    fn the_peers_return_ends_the_wait() {
        let undecided = Some(Ruling::default());
        assert_eq!(
            passed(&mut after([ring(8, false), ring(12, true)]), undecided, false),
            "8:Witness:false 12:Witness:true"
        );
    }

    #[test]
    fn without_a_witness_nothing_changes() {
        assert_eq!(
            passed(&mut after([ring(8, true), ring(12, false)]), None, false),
            "8:Votes:true 12:Votes:true"
        );
    }
}
