// SPDX-License-Identifier: GPL-2.0-or-later
//! Leave for a node whose history may lack something that runs there.
//!
//! A node that has asked for leave is judged by its history when its controller goes. But a new controller knows nothing of what
//! an earlier one has started, and its join wipes that from the CIB until probes find it again. Such a controller says so when it
//! asks, and says farewell when it has been let go. If it goes before that, it is taken for lost, and fenced.
//!
//! Pacemaker's controllers pass over both remarks.

use super::context::Context;
use messages::controller::Envelope;

/// The attribute that says whether the sender's history may lack something.
const UNSURE: &str = "leave-unsure";

impl Context {
    /// What asks the cluster for leave.
    pub fn request_for_leave(&mut self) -> Envelope {
        self.owes_farewell |= self.config.respawned || self.executor.history.is_empty();
        let request = self.request("req_shutdown", "crmd", "crmd");
        if self.owes_farewell { request.with_extra(UNSURE, true) } else { request }
    }

    /// This node has been let go, and nothing is under way here.
    pub fn say_farewell(&mut self) {
        if std::mem::take(&mut self.owes_farewell) {
            // Another request would have the DC set the attribute anew, and that could outlive the node.
            let farewell = self.request("noop", "crmd", "crmd").with_extra(UNSURE, false);
            self.send(&farewell, "do_stop");
        }
    }

    /// Another controller may have said one or the other.
    pub fn note_unsure(&mut self, message: &Envelope) {
        let said = message.extra(UNSURE).and_then(model::parse_bool);
        let peer = message.src.as_deref().and_then(|name| self.peers.by_name_mut(name));
        if let Some((peer, is_unsure)) = peer.zip(said) {
            peer.is_unsure = is_unsure;
        }
    }
}
