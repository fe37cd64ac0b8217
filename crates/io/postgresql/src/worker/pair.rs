// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads what a member of a pair must know beside its partner's report (rules D18 and D19).

use crate::account::as_root;
use crate::attributes::Attributes;
use crate::cib;
use crate::resource::below_root;
use crate::server::read_bytes;
use agents::native::tolerate;
use messages::cib::option;
use model::NodeName;
use model::witness::{PACT_FILE, RULING_FILE};
use node_state::Entry;
use replication::{Attribute, Mandate, Pair, Proof, Report, Witness};
use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::time::{Duration, Instant};

/// The least pause between two questions to the CIB manager.
const CIB_INTERVAL: Duration = Duration::from_millis(200);
/// The time that a new session's number has to reach the attribute manager's table.
const SESSION_TIME: Duration = Duration::from_secs(1);

#[derive(Default)]
pub struct Lookout {
    /// As at the last glance.
    seen: (Witness, BTreeMap<NodeName, String>),
    session_begun_at: Option<Instant>,
    /// The CIB manager's last answer, while its question matters.
    is_down: Option<(bool, Instant)>,
}

impl Lookout {
    /// Reads the ruling and the waivers. Returns whether either has changed.
    pub fn glance(&mut self, attributes: &mut Attributes<'_>) -> bool {
        let seen = (witness(), attributes.query(Attribute::Waiver).unwrap_or_default());
        std::mem::replace(&mut self.seen, seen) != self.seen
    }

    /// Whether the answer of the CIB manager can change at any moment, which no glance would show.
    pub const fn is_polling(&self) -> bool {
        self.is_down.is_some()
    }

    /// `report` is the partner's, and was read before.
    pub fn look(
        &mut self,
        attributes: &mut Attributes<'_>,
        partner: &NodeName,
        report: Option<&Report>,
    ) -> Pair {
        self.glance(attributes);
        let parse = |(node, text): (&NodeName, &String)| {
            Some((node.clone(), serde_json::from_str::<Mandate>(text).ok()?))
        };
        let waivers = self.seen.1.iter().filter_map(parse).collect();
        let pair =
            Pair { witness: self.seen.0, waivers, session: self.session(attributes), ..Pair::default() };
        // A primary must not confirm a tenure while the CIB still has the previous one's end.
        let matters = pair.relies_on_fencing() && report.is_none_or(|it| it.proof < Proof::Present);
        let recent = self.is_down.filter(|(_, at)| at.elapsed() < CIB_INTERVAL);
        self.is_down =
            matters.then(|| recent.unwrap_or_else(|| (is_down(partner).is_some(), Instant::now())));
        Pair { is_peer_down: self.is_down.is_some_and(|(is_down, _)| is_down), ..pair }
    }

    /// The attribute is gone when the node has left the cluster (rule A3), and then gets a value that it has never had.
    fn session(&mut self, attributes: &mut Attributes<'_>) -> Option<u64> {
        let values = attributes.query_own(Attribute::Session).ok()?;
        let session = values.and_then(|text| text.parse().ok());
        if session.is_none() && self.session_begun_at.is_none_or(|at| at.elapsed() > SESSION_TIME) {
            self.session_begun_at = Some(Instant::now());
            let number = jiff::Timestamp::now().as_nanosecond() as u64;
            tolerate(attributes.set(Attribute::Session, Some(&number.to_string())));
        }
        session
    }
}

fn witness() -> Witness {
    as_root(|| match read_bytes(&below_root(RULING_FILE)) {
        Ok(bytes) => serde_json::from_slice(&bytes).map_or(Witness::Unknown, Witness::Ruled),
        Err(error)
            if error.kind() == ErrorKind::NotFound
                && matches!(below_root(PACT_FILE).try_exists(), Ok(false)) =>
        {
            Witness::Absent
        }
        Err(_) => Witness::Unknown,
    })
}

/// Returns `None` unless the local CIB has quorum, and has `node` as fenced or shut down. A lost node stays expected (rule L1).
fn is_down(node: &NodeName) -> Option<()> {
    let path = "/cib[@have-quorum='1' or @have-quorum='true']/status/node_state";
    let found = cib::query(path, option::XPATH | option::MULTIPLE | option::NO_CHILDREN).ok()?;
    let entry = Entry::read(found.elements().find(|state| node_state::is_named(state, node))?);
    (entry.is_down() && !entry.is_online()).then_some(())
}
