// SPDX-License-Identifier: GPL-2.0-or-later
//! Faults that replace a machine's disk, and the check that a revoked ticket stays revoked.

use super::Run;
use crate::checks::{Kind, Violation};
use crate::fault::Foreign;
use crate::machines::{Disk, What, boot};
use crate::topology::Feature;
use crate::workload::WITH_TICKET;
use cib::store::StoredMetadata;
use messages::core::Service;
use model::{Lineage, QuorumRecord, RevisionId};
use std::time::Duration;

/// The ring number that a machine of another cluster has reached, by its restarts there.
const FOREIGN_RING: u64 = 4000;
/// The time in which a start that was under way at a revocation begins.
const REVOCATION: Duration = Duration::from_secs(5);

/// The disk of a machine that was a cluster of one, without fencing.
fn foreign_disk(id: u32, name: &str, level: &xml::Element, Foreign { epoch, has_lineage }: Foreign) -> Disk {
    let text = format!(
        "<configuration><crm_config><cluster_property_set id='trial-options'>\
         <nvpair id='trial-name' name='cluster-name' value='trial'/>\
         <nvpair id='trial-fencing' name='stonith-enabled' value='false'/></cluster_property_set></crm_config>\
         <nodes><node id='{id}' uname='{name}'/></nodes>\
         <resources><primitive id='trial' class='ocf' provider='pacemaker' type='Dummy'/></resources>\
         <constraints/></configuration>"
    );
    let configuration = xml::parse(&text).unwrap_or_else(|error| unreachable!("{error}: {text}"));
    let cib = level.without_children().with_attr("epoch", epoch).with_child(configuration);
    let series = u64::from(id) << 32 | u64::from(epoch.unsigned_abs());
    let mut lineage = Lineage::default();
    lineage.record(series, RevisionId { admin_epoch: 0, epoch });
    lineage.found(series);
    let record = QuorumRecord { term: FOREIGN_RING, config_term: FOREIGN_RING, nodes: Default::default() };
    let notes = StoredMetadata {
        quorum_record: Some(record),
        lineage: has_lineage.then_some(lineage),
        ..StoredMetadata::default()
    };
    Disk { cib: cib.with_child(xml::Element::new("status")), notes }
}

impl Run {
    /// Whether a machine has power, and nothing runs there but Corosync.
    pub(super) fn has_stopped_cleanly(&self, node: &str) -> bool {
        let world = &self.world;
        world.is_off(node)
            && world.runs_corosync(node)
            && !world.runs_sbd(node)
            && !world.physics.serves(node)
    }

    /// Takes the disk out of a node whose cluster software is off; false if that is not to be done now.
    fn remove_disk(&mut self, node: &str) -> bool {
        let world = &self.world;
        // An administrator who left services running would not first start a node that has no record of them.
        let is_left = |node: &String| !world.runs(node, Service::Controld) && world.physics.serves(node);
        let is_possible = world.is_off(node) && !self.names.iter().any(is_left);
        if is_possible {
            self.operator.lose_disk(&world.physics, node);
        }
        is_possible
    }

    /// Gives a node the disk that it had at the beginning.
    pub(super) fn old_disk(&mut self, node: &str) {
        if self.remove_disk(node) {
            self.world.physics.replace_disk(node, false);
        }
    }

    pub(super) fn blank_disk(&mut self, node: &str) {
        // Otherwise the configuration may have to be restored from a backup.
        let (physics, has_life) = (&self.world.physics, self.world.physics.topology.has(Feature::Life));
        let is_bearable = match has_life {
            true => self.is_configured_besides(node),
            false => (physics.without_configuration() + 1) * 2 < self.names.len(),
        };
        if self.remove_disk(node) {
            self.world.physics.replace_disk(node, is_bearable);
            if has_life && !self.world.physics.has_power(node) {
                self.world.set_ring_number(node, None);
            }
        }
    }

    fn is_configured_besides(&self, node: &str) -> bool {
        let has_workload = |disk: &Disk| disk.cib.descendants().any(|it| it.id() == Some("defaults"));
        self.world.physics.disks.iter().any(|(other, disk)| other != node && has_workload(disk))
    }

    pub(super) fn take_snapshot(&mut self, node: &str) {
        let snapshot = self.world.physics.image(node).map(|image| (image, self.world.ring_number(node)));
        self.snapshots.extend(snapshot.map(|snapshot| (node.to_owned(), snapshot)));
    }

    pub(super) fn restore_snapshot(&mut self, node: &str) {
        let Some((image, ring)) = self.snapshots.get(node).cloned() else { return };
        let present = self.world.physics.pacts.get(node);
        let is_covered =
            image.pact.as_ref().is_none_or(|pact| Some(pact) == present || self.world.is_exposed(pact));
        if is_covered
            && !self.world.physics.has_power(node)
            && self.is_configured_besides(node)
            && self.remove_disk(node)
        {
            self.world.physics.install(node, image);
            self.world.set_ring_number(node, ring);
        }
    }

    /// Starts a node. If it is without power, a machine of another cluster has taken its place, unless that could get quorum alone.
    pub(super) fn replace_machine(&mut self, node: &str, foreign: Foreign) {
        let is_safe = !self.world.physics.topology.has_small_quorums()
            || self.names.iter().any(|other| self.is_whole(other) && self.world.can_hear(node, other));
        let id = (1..).zip(&self.names).find(|(_, name)| *name == node).map_or(0, |(id, _)| id);
        if is_safe
            && !self.world.physics.has_power(node)
            && self.is_configured_besides(node)
            && self.remove_disk(node)
        {
            let disk = foreign_disk(id, &self.world.uname(node), &self.workload.cib, foreign);
            self.world.physics.install(node, disk.into());
            self.world.set_ring_number(node, Some(FOREIGN_RING));
        }
        boot(&mut self.world, node, &self.workload.cib);
    }

    /// Checks that the resource of a ticket has not started since the only partition with quorum revoked that.
    pub(super) fn check_revocation(&mut self) {
        let Some(revoked_at) = self.operator.revoked_at else { return };
        let mut facts = self
            .world
            .physics
            .facts()
            .iter()
            .rev()
            .take_while(|it| it.at.elapsed() > revoked_at + REVOCATION);
        if let Some(fact) = facts.find(|fact| matches!(&fact.what, What::Starting(id) if id == WITH_TICKET)) {
            let text = format!(
                "{WITH_TICKET} starts on {} although its ticket was revoked, after {:.3?}",
                fact.node,
                fact.at.elapsed()
            );
            self.stalled.push(Violation { kind: Kind::Safety, check: "runs without its ticket", text });
            self.operator.revoked_at = None;
        }
    }
}
