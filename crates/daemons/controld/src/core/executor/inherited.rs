// SPDX-License-Identifier: GPL-2.0-or-later
//! The deleted resources that a respawned controller takes over from its predecessor (rule L13).
//!
//! Nothing probes a resource that is no longer configured, so the empty history of a new controller would leave it running.

use super::possibly_active::may_be_active;
use crate::core::context::Operations;
use crate::core::daemons::{CibReply, Purpose};
use crate::core::remote::is_connection;
use messages::core::Level;
use model::{ExecStatus, OcfCode};
use xml::Element;

impl Operations<'_> {
    /// Reads what the predecessor has left. The reply precedes that to any query of the first join.
    pub fn query_inheritance(&mut self) {
        if self.view.config.respawned {
            self.cib().query(Purpose::Inheritance);
        }
    }

    /// Handles that reply.
    pub fn inherit_deleted_resources(&mut self, reply: &CibReply) {
        let Some(cib) = reply.data.as_ref().filter(|_| reply.rc.is_ok()) else { return };
        let Some(state) = node_state::find(cib, &self.view.local_id()) else { return };
        let (cluster, _) = scheduler::unpack(cib, self.io.now.wall);
        let is_to_stop = |id: &str| {
            let mut resources =
                cluster.resources.iter().filter(|it| *it.id == *id || it.history_id.as_deref() == Some(id));
            resources.any(|it| it.state.removed && !it.state.fence_device)
        };
        let entries = node_state::history::entries(state).filter(|_| cluster.options.stop_removed);
        for entry in entries.filter(|entry| may_be_active(entry)) {
            let Some((id, agent)) = entry.id().filter(|id| is_to_stop(id)).zip(super::agent_of(entry)) else {
                continue;
            };
            // A connection has ended with the predecessor.
            if is_connection(&agent) {
                continue;
            }
            // Only the predecessor knew the parameters, and an OCF agent would stop something else without them.
            let (action, rc, text) = match agent.class.as_str() {
                "ocf" => {
                    ("stop", OcfCode::UNKNOWN_ERROR, "Deleted while active, and its parameters are lost")
                }
                _ => ("start", OcfCode::OK, "Deleted while active"),
            };
            self.io.log(Level::Warning, format!("{id} may still be active here: {text}"));
            let mut result = self.new_operation(&Element::new("rsc_op"), id, action);
            self.synthesize(&mut result, ExecStatus::Done, rc, text);
            self.remember(&agent, &result);
        }
    }
}
