// SPDX-License-Identifier: GPL-2.0-or-later
//! The cluster's witness and each node's report on it, as the CIB has them.

use model::NodeName;
use model::sickness::FOREIGN_SBD_PAIR_PROBLEM;
use model::witness::{Condition, Place, REPORT_ATTRIBUTE, Report};
use scheduler::{Cluster, NodeKind};

pub struct Standing {
    pub place: Option<Place>,
    pub nodes: Vec<Node>,
    pub fences_by_watchdog: bool,
}

pub struct Node {
    pub name: NodeName,
    pub is_online: bool,
    pub report: Option<Report>,
    /// See [`FOREIGN_SBD_PAIR_PROBLEM`].
    pub has_foreign_sbd: bool,
}

impl Standing {
    pub fn of(cluster: &Cluster) -> Standing {
        let node = |node: &scheduler::Node| Node {
            name: node.name.clone(),
            is_online: node.state.online,
            report: node.attributes.get(REPORT_ATTRIBUTE).and_then(|text| Report::parse(text)),
            has_foreign_sbd: node.attributes.contains_key(FOREIGN_SBD_PAIR_PROBLEM),
        };
        Standing {
            place: Place::read(|name| cluster.options.values.get(name).map(|value| &**value)),
            nodes: cluster.nodes.iter().filter(|node| node.kind == NodeKind::Cluster).map(node).collect(),
            fences_by_watchdog: cluster.watchdog_timeout().is_some(),
        }
    }

    pub fn node(&self, name: &NodeName) -> Option<&Node> {
        self.nodes.iter().find(|node| node.name == *name)
    }

    /// Returns a sentence for each node, each on a line of its own.
    pub fn conditions(&self) -> String {
        Vec::from_iter(self.nodes.iter().map(|node| node.sentence(self.place.as_ref()))).join("\n")
    }
}

impl Node {
    pub fn condition(&self) -> Option<Condition> {
        self.report.as_ref().map(|report| report.condition)
    }

    pub fn uses(&self, place: &Place) -> bool {
        self.report.as_ref().is_some_and(|report| report.place == place.id())
    }

    /// Whether it uses a witness that the options no longer name.
    pub fn lags(&self, place: Option<&Place>) -> bool {
        self.report
            .as_ref()
            .is_some_and(|report| report.place != 0 && Some(report.place) != place.map(Place::id))
    }

    pub fn sentence(&self, place: Option<&Place>) -> String {
        let fact = match self.condition() {
            None if !self.is_online => "is offline",
            None if place.is_none() => "uses no witness",
            None => "has not reported on the witness; start systole-arbiter.service there",
            Some(Condition::Ready | Condition::Slow) if self.has_foreign_sbd => {
                "reaches the witness, but the distribution's sbd would reset it in a split"
            }
            Some(Condition::Ready) => "is ready: the witness would decide a split",
            Some(Condition::Slow) => {
                "gets slow answers from the witness, so a split would take longer to decide"
            }
            Some(Condition::Pairing) => "waits for the other node, or for its turn to claim the witness",
            Some(Condition::Unreachable) => "cannot use the witness",
            Some(Condition::Damaged) => "finds the record missing, unreadable or outdated",
            Some(Condition::Unsaved) => "cannot write to /var/lib/systole-arbiter",
            Some(Condition::Holding) => {
                "goes on alone, and needs no witness until it reboots or the other node returns"
            }
            Some(Condition::Outrun) => "waits, because the other node has gone on without it",
            Some(Condition::Unproven) => {
                "waits, because the witness cannot show that the other node has not gone on"
            }
            Some(Condition::Contesting) => "goes on alone without the witness, so only a device can fence",
            Some(Condition::Unfit) => {
                "ignores the witness, which needs exactly two nodes and no quorum device"
            }
        };
        let lag = if self.lags(place) { " (it still uses the earlier witness)" } else { "" };
        let error = self.report.as_ref().map(|report| &report.error).filter(|error| !error.is_empty());
        format!("{} {fact}{lag}{}", self.name, error.map(|error| format!(": {error}")).unwrap_or_default())
    }
}

/// An administrator may have set the option by hand, with a password in it.
pub fn shown_url(place: &Place) -> String {
    model::secret::mask_by_form(&place.url, &['='])
}
