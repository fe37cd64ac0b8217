// SPDX-License-Identifier: GPL-2.0-or-later
//! The IPC proxy: forwards the requests of programs on remote nodes to the local daemons, with the name of their user.
//!
//! A remote executor has the cluster's key, so it is trusted to name that user.

mod relay;

use messages::controller::Envelope;
use messages::core::EffectId;
use std::collections::{BTreeMap, VecDeque};
use xml::Element;

#[derive(Clone, Debug)]
struct Session {
    /// The remote node. `by` is the connection to its executor.
    node: String,
    by: EffectId,
    session: String,
    server: String,
    /// Requests that arrived before the socket to the daemon was open.
    waiting: VecDeque<(i32, bool, Element)>,
    is_open: bool,
    /// In a session with this controller: the client was added, with the user of its first request.
    is_registered: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Sessions {
    /// By the ID of the socket to the daemon. A session with this controller has an ID but no socket.
    all: BTreeMap<EffectId, Session>,
    /// Requests for this controller.
    requests: VecDeque<Envelope>,
}

impl Sessions {
    pub fn has(&self, link: EffectId) -> bool {
        self.all.contains_key(&link)
    }

    pub fn next_request(&mut self) -> Option<Envelope> {
        self.requests.pop_front()
    }

    fn find(&self, by: EffectId, session: &str) -> Option<EffectId> {
        let is_it = |proxied: &Session| proxied.by == by && proxied.session == session;
        self.all.iter().find(|(_, proxied)| is_it(proxied)).map(|(link, _)| *link)
    }
}
