// SPDX-License-Identifier: GPL-2.0-or-later
//! Whether enough nodes go on from the same CIB for a change that they make to last.
//!
//! When nodes meet, each makes a change to the CIB that it has, until the DC's join gives all of them one. If they part before
//! that, the change may be in a CIB that counts less than another one, and is lost. Decides: when that cannot happen.

use super::Based;
use messages::core::{Incarnation, Member, Membership};
use model::{Instant, Now};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use xml::Element;

/// Without a DC for so long, people are told what this node knows: they may be about to mend that.
const PATIENCE: Duration = Duration::from_secs(10);

/// A CIB manager, in the life that it has now.
pub(super) type Peer = (u32, Incarnation);

#[derive(Debug, Default)]
pub(super) struct Lineage {
    /// Who is there, and their names.
    pub(super) present: BTreeMap<Peer, Arc<str>>,
    /// Those who have gone on from the same CIB as this node, and were never away.
    kin: BTreeSet<Peer>,
    /// They have quorum without the others.
    are_enough: bool,
    /// That quorum did not come from nodes without a CIB manager.
    is_manned: bool,
    /// Nor would that of all who are there now.
    pub(super) are_all_manned: bool,
    /// Until when it is waited for one CIB for all. `None` if there is nothing to wait for.
    pub(super) deadline: Option<Instant>,
}

impl Lineage {
    /// In which attribute a CIB that is sent says who was there to get it.
    pub(super) const FOR: &'static str = "cib_for";

    /// What [`Lineage::FOR`] says.
    pub(super) fn recipients(&self) -> String {
        self.present.keys().map(|(id, _)| id.to_string()).collect::<Vec<_>>().join(" ")
    }

    /// Whether a CIB that is here was sent when all who are there now were. Somebody who was alone then and is not any more has
    /// not been heard by the others.
    pub(super) fn was_for_all(&self, copy: &Element) -> bool {
        copy.attr(Lineage::FOR).is_none_or(|ids| {
            let ids: BTreeSet<u32> = ids.split(' ').filter_map(|id| id.parse().ok()).collect();
            self.present.keys().all(|(id, _)| ids.contains(id))
        })
    }

    /// These are there now. Those who were not before are given back.
    pub(super) fn meet(&mut self, now: Now, membership: &Membership, local: u32) -> Vec<Arc<str>> {
        let peers = membership.nodes.iter().filter(|member| member.is_member());
        let present = peers
            .filter_map(|member| Some(((member.node.id, member.process?), member.node.name.clone())))
            .collect();
        let before_them = std::mem::replace(&mut self.present, present);
        self.are_all_manned = membership.has_daemon_majority(Member::in_group);
        let before = self.kin.len();
        self.kin.retain(|peer| self.present.contains_key(peer));
        self.kin.extend(self.present.keys().filter(|(id, _)| *id == local));
        if self.kin.len() == self.present.len() {
            self.are_enough = membership.quorate;
            self.is_manned = self.are_all_manned;
        } else if self.kin.len() < before || !membership.quorate {
            self.are_enough = false;
        }
        self.deadline = (membership.quorate && !self.are_enough).then(|| now.instant + PATIENCE);
        let newcomers = self.present.iter().filter(|(peer, _)| !before_them.contains_key(*peer));
        newcomers.map(|(_, name)| Arc::clone(name)).collect()
    }

    /// A new DC first writes to the top of the CIB, and then holds its join: whoever still waits gives that its own time.
    pub(super) fn watch_for_dc(&mut self, now: Now, change: &Element) {
        if let Some(deadline) = &mut self.deadline
            && change.attr("cib_clientname") == Some("crmd")
            && change.attr("cib_section") == Some("cib")
        {
            *deadline = now.instant + PATIENCE;
        }
    }

    /// Those who share a CIB may act for the whole cluster.
    pub(super) const fn has_quorum(&self) -> bool {
        self.are_enough
    }

    /// Whether what they change counts more than what others have changed before. Corosync counts nodes on which Pacemaker is
    /// stopped: whoever is started first beside them may have an old CIB.
    pub(super) const fn has_last_word(&self) -> bool {
        self.are_enough && self.is_manned
    }

    /// The manager of a node, if it is there.
    pub(super) fn peer(&self, name: &str) -> Option<Peer> {
        self.present.iter().find(|(_, known)| known.eq_ignore_ascii_case(name)).map(|(peer, _)| *peer)
    }

    /// Whether a node goes on from the same CIB as this one.
    pub(super) fn is_kin(&self, name: &str) -> bool {
        self.peer(name).is_some_and(|peer| self.kin.contains(&peer))
    }

    /// All who are there have been given one CIB.
    pub(super) fn unite(&mut self, has_quorum: bool) {
        self.kin = self.present.keys().copied().collect();
        self.are_enough = has_quorum;
        self.is_manned = self.are_all_manned;
        self.deadline = None;
    }
}

impl Based {
    /// It took too long.
    pub(super) fn stop_waiting_for_kin(&mut self, now: Now) {
        if self.lineage.deadline.is_some_and(|deadline| deadline <= now.instant) {
            self.lineage.deadline = None;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use messages::core::ClusterNode;

    fn meet(lineage: &mut Lineage, nodes: &[u32], quorate: bool) -> bool {
        let nodes = nodes.iter().map(|&id| {
            let node = ClusterNode { id, name: format!("n{id}").as_str().into() };
            Member::new(node, true, true)
        });
        let membership = Membership { generation: 1, ring: 0, quorate, nodes: nodes.collect() };
        lineage.meet(Now::default(), &membership, 1);
        lineage.deadline.is_some()
    }

    #[test]
    fn it_is_waited_for_one_cib_where_those_who_share_one_have_no_quorum() {
        let mut lineage = Lineage::default();
        assert!(!meet(&mut lineage, &[1], false), "nobody can be waited for");
        assert!(meet(&mut lineage, &[1, 2, 3], true));
        lineage.unite(true);
        assert!(lineage.deadline.is_none());
        assert!(!meet(&mut lineage, &[1, 2], true), "one has gone");
        assert!(!meet(&mut lineage, &[1, 2, 3], true), "it is back, and gets what the others have");
        assert!(meet(&mut lineage, &[1, 3], true), "what it has is not known, and the other one has gone");
        assert!(!meet(&mut lineage, &[1], false));
    }

    #[test]
    fn who_is_alone_among_machines_without_managers_has_not_the_last_word() {
        let has_last_word = |managers: u32, machines: u32, nodes: u32| {
            let member = |id| {
                let node = ClusterNode { id, name: format!("n{id}").as_str().into() };
                Member::new(node, id <= machines, id <= managers)
            };
            let nodes = (1..=nodes).map(member).collect();
            let mut lineage = Lineage::default();
            lineage.meet(Now::default(), &Membership { generation: 1, ring: 1, quorate: true, nodes }, 1);
            lineage.unite(true);
            lineage.has_last_word()
        };
        assert!(!has_last_word(1, 3, 3));
        assert!(!has_last_word(2, 3, 5));
        assert!(has_last_word(2, 3, 3));
        assert!(has_last_word(1, 1, 2), "quorum was given to one of two nodes, and the other is away");
    }

    #[test]
    fn the_last_word_goes_by_votes() {
        let has_last_word = |managers: &[u32], votes: [u32; 3]| {
            let member = |(id, votes)| {
                let node = ClusterNode { id, name: format!("n{id}").as_str().into() };
                Member { votes, ..Member::new(node, true, managers.contains(&id)) }
            };
            let nodes = (1..).zip(votes).map(member).collect();
            let mut lineage = Lineage::default();
            lineage.meet(Now::default(), &Membership { generation: 1, ring: 1, quorate: true, nodes }, 1);
            lineage.unite(true);
            lineage.has_last_word()
        };
        assert!(has_last_word(&[1], [3, 1, 1]));
        assert!(!has_last_word(&[1, 2], [1, 1, 3]), "the third had quorum alone, and may have a newer CIB");
        assert!(has_last_word(&[1], [1, 0, 0]));
        assert!(!has_last_word(&[1], [u32::MAX; 3]));
    }

    /// It may have been started with a CIB of long ago, and the others know better.
    #[test]
    fn who_was_alone_among_such_machines_does_not_get_the_last_word_by_meeting_managers() {
        let mut lineage = Lineage::default();
        let mut meet = |ring: u64, managers: &[u32]| {
            let member = |id| {
                let node = ClusterNode { id, name: format!("n{id}").as_str().into() };
                Member::new(node, true, managers.contains(&id))
            };
            let nodes = (1..=3).map(member).collect();
            let membership = Membership { generation: ring, ring, quorate: true, nodes };
            lineage.meet(Now::default(), &membership, 1);
            lineage.has_last_word()
        };
        assert!(!meet(1, &[1]));
        assert!(!meet(2, &[1, 2, 3]));
        lineage.unite(true);
        assert!(lineage.has_last_word());
    }

    #[test]
    fn a_cluster_of_one_node_waits_for_nobody() {
        assert!(!meet(&mut Lineage::default(), &[1], true));
    }
}
