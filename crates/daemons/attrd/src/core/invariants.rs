// SPDX-License-Identifier: GPL-2.0-or-later
//! Relations between the attribute manager's fields that hold after every input.

use super::table::Attribute;
use super::{Attrd, HELD_MAX};
use model::NodeName;

impl Attrd {
    pub(super) fn check_state(&self) -> Result<(), String> {
        self.writership.election.as_ref().map_or(Ok(()), election::Election::check_invariants)?;
        if self.writership.election.is_some() != self.view.local.is_some()
            || self.view.is_started && self.view.local.is_none()
        {
            return Err("the election and the start must follow the cluster connection".into());
        }
        if self.view.is_started && !self.held.is_empty() || self.held.len() > HELD_MAX {
            return Err(format!(
                "{} client requests are held (started: {})",
                self.held.len(),
                self.view.is_started
            ));
        }
        if self.writership.is_writer()
            && !self.writership.writer.as_ref().is_some_and(|writer| self.view.is_local(writer))
        {
            return Err(format!("the election is won, but the writer is {:?}", self.writership.writer));
        }
        if self.writership.is_writer() && self.sessions.is_recovering() {
            return Err("the writer has not ended its recovery".into());
        }
        if let Some(peer) = self.view.peers.keys().find(|peer| self.sessions.is_absent(peer)) {
            return Err(format!("{peer} is a peer, and also awaited after a respawn"));
        }
        self.cib.check_invariants()?;
        self.attributes.values().try_for_each(|attribute| self.check_attribute(attribute))
    }

    fn check_attribute(&self, attribute: &Attribute) -> Result<(), String> {
        let name = &attribute.name;
        if let Some(call) = attribute.write_call {
            if attribute.is_private {
                return Err(format!("the private attribute {name} is being written"));
            }
            // The attribute would never be written again.
            if !self.cib.is_writing(call, name) {
                return Err(format!("{name} waits for CIB call {call}, which is not pending"));
            }
        }
        for (node, value) in &attribute.values {
            if *node != value.node {
                return Err(format!(
                    "{name}[{}] is stored under {node}, not {}",
                    value.node,
                    NodeName::from(&value.node)
                ));
            }
            if value.is_provisional && !self.sessions.is_recovering() {
                return Err(format!("{name}[{node}] is provisional after the end of recovery"));
            }
        }
        Ok(())
    }
}
