// SPDX-License-Identifier: GPL-2.0-or-later
//! The witness and the fencing of a two-node cluster, in the abstract. This witness promises only what `model::witness` does.

use super::node::{Presence, id as id_of, name};
use super::world::{Applied, require};
use super::{Id, World};
use model::witness::{Ruling, Verdict};
use replication::{Goal, Pair, Report, Witness, waiver};

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Link {
    pub has_witness: bool,
    /// Whether the nodes have agreed to do without it.
    is_contest: bool,
    /// Whether they have lost each other, or one has been off, since they last met. WAL may still pass.
    is_apart: bool,
    /// The node that has won since then.
    holder: Option<Id>,
    sides: [Side; 2],
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Side {
    verdict: Option<Verdict>,
    meeting: u64,
    /// Whether this node has fenced the other, which may have booted since.
    has_fenced: bool,
}

impl Link {
    pub(super) fn new(has_witness: bool) -> Link {
        Link { has_witness, ..Link::default() }
    }

    /// Without a witness, each of two nodes has quorum.
    fn has_quorum(&self, id: Id) -> bool {
        !self.has_witness || matches!(self.sides[id].verdict, Some(Verdict::Won | Verdict::Contested))
    }

    /// Whether a witness decides a split.
    pub(super) const fn has_verdicts(&self) -> bool {
        self.has_witness && !self.is_contest
    }

    pub(super) fn allows_promotion(&self, id: Id) -> bool {
        !self.is_apart || self.has_quorum(id) && self.sides[id].has_fenced
    }

    /// A witness's holder stays that across its reboots.
    pub(super) fn power_off(&mut self, id: Id) {
        self.is_apart = true;
        (self.sides[id].verdict, self.sides[id].has_fenced) = (None, false);
    }
}

impl World {
    pub fn is_apart(&self) -> bool {
        self.link.as_ref().is_some_and(|link| link.is_apart)
    }

    pub(super) fn split(&mut self) -> Applied {
        let link = self.link.as_mut().filter(|link| !link.is_apart)?;
        link.is_apart = true;
        Some(())
    }

    pub(super) fn meet(&mut self) -> Applied {
        require(self.is_apart() && self.nodes().all(|node| node.presence == Presence::Managed))?;
        let link = self.link.as_mut()?;
        (link.is_apart, link.holder) = (false, None);
        let step = u64::from(link.has_witness);
        link.sides = link.sides.map(|side| Side { meeting: side.meeting + step, ..Side::default() });
        self.share_cib();
        Some(())
    }

    pub(super) fn count_meeting(&mut self, id: Id) -> Applied {
        self.link.as_mut().filter(|link| link.has_witness)?.sides[id].meeting += 1;
        Some(())
    }

    pub(super) fn toggle_contest(&mut self) -> Applied {
        self.link.as_mut().filter(|link| link.has_witness && !link.is_apart)?.is_contest ^= true;
        Some(())
    }

    pub(super) fn rule(&mut self, id: Id) -> Applied {
        require(self.node(id).presence == Presence::Managed)?;
        let link = self
            .link
            .as_mut()
            .filter(|it| it.has_witness && it.is_apart && it.sides[id].verdict.is_none())?;
        link.sides[id].verdict = Some(match link.is_contest {
            true => Verdict::Contested,
            false if *link.holder.get_or_insert(id) == id => Verdict::Won,
            false => Verdict::Lost,
        });
        Some(())
    }

    pub(super) fn fence_peer(&mut self, id: Id) -> Applied {
        require(self.node(id).presence == Presence::Managed)?;
        let link =
            self.link.as_mut().filter(|it| it.is_apart && it.has_quorum(id) && !it.sides[id].has_fenced)?;
        link.sides[id].has_fenced = true;
        self.reset(1 - id, Presence::Off);
        Some(())
    }

    /// In a larger cluster there is no witness, and a node that is off has been fenced.
    pub(super) fn observe_pair(&self, id: Id) -> Pair {
        let node = self.node(id);
        let Some(partner) = node.disk.record.as_ref().and_then(|it| it.members.partner(name(id))).map(id_of)
        else {
            return Pair::default();
        };
        let ruled = |link: &Link| {
            let Side { verdict, meeting, .. } = link.sides[id];
            let (alone, is_current) = (verdict.map(|it| (0, it)), verdict.is_some());
            Witness::Ruled(Ruling {
                alone,
                is_current,
                is_contest: link.is_contest,
                meeting,
                ..Ruling::default()
            })
        };
        let is_behind = |lsn| {
            node.writer().is_some_and(|it| {
                it.flushed(node.end().timeline).all(|(other, at)| id_of(other) != partner || at < lsn)
            })
        };
        Pair {
            mandate: node.mandate,
            waivers: node.waivers.iter().map(|(&other, waiver)| (name(other).clone(), *waiver)).collect(),
            witness: self.link.as_ref().filter(|link| link.has_witness).map_or(Witness::Absent, ruled),
            session: Some(node.session),
            is_peer_down: match &self.link {
                Some(link) => link.sides[id].has_fenced,
                None => self.node(partner).presence == Presence::Off,
            },
            is_stalled: match self.clock {
                Some(now) => node.worker.health.is_stalled(now),
                None => node.writer().is_some_and(|it| it.is_overdue) && is_behind(node.end().lsn),
            },
        }
    }

    /// The worker's second thread does this with the last report, whatever step is pending.
    pub(super) fn waive(&mut self, id: Id) -> Applied {
        let node = self.node(id);
        require(node.goal == Goal::Standby)?;
        let own = node.report.clone()?;
        self.store_waiver(id, &own, false)
    }

    /// The action `stop`, after which the resource starts again.
    pub(super) fn leave(&mut self, id: Id) -> Applied {
        require(self.node(id).presence == Presence::Managed && !self.node(id).is_stopped)?;
        let own = self.node(id).report.clone().unwrap_or_default();
        self.reset(id, Presence::Managed)?;
        self.store_waiver(id, &own, true);
        Some(())
    }

    pub(super) fn store_waiver(&mut self, id: Id, own: &Report, is_leaving: bool) -> Applied {
        let node = self.node(id);
        let waiver = waiver(name(id), own, node.mandate.as_ref(), &node.reports(), is_leaving)?;
        self.node_mut(id).mandate = Some(waiver);
        Some(())
    }
}
