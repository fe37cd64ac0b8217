// SPDX-License-Identifier: GPL-2.0-or-later
//! The connected IPC clients: their identities, subscriptions and unanswered calls.

use super::groups::GROUPS;
use super::ids;
use super::outbox::Outbox;
use super::recording;
use super::relevance::Relevance;
use super::replication::sync;
use ::cib::acl::is_restricted;
use messages::cib::{DIFF_NOTIFY, LOCAL_HISTORY_ONLY};
use messages::core::{ClientId, Credentials, Level, Output};
use model::{CompatLevel, ExitCode, Now};
use std::collections::BTreeMap;
use xml::Element;

/// Marks a request whose user needs write access to change an order that has a meaning. Pacemaker's requests lack it:
/// its nodes execute them regardless, and ours must agree.
pub(super) const PROTECTS_ORDER: &str = "acl_order";

/// Limit on one client's unanswered calls. No well-behaved client reaches it.
const MAX_PENDING: usize = 10_000;

/// Notification types that Pacemaker 2.1 accepts in subscriptions, and that are never sent.
const RETIRED_NOTIFICATIONS: [&str; 4] =
    ["cib_pre_notify", "cib_post_notify", "cib_refresh_notify", "cib_update_confirmation"];

/// The client names of the cluster daemons, including Pacemaker's.
const DAEMONS: [&str; 6] =
    ["crmd", "attrd", "stonith-ng", "pacemaker-controld", "pacemaker-attrd", "pacemaker-fenced"];

/// Whether a request has the client name of a cluster daemon. That is the client's own claim.
pub(super) fn is_from_daemon(request: &Element) -> bool {
    request.attr("cib_clientname").is_some_and(|name| DAEMONS.contains(&name))
}

#[derive(Clone, Debug)]
pub(super) struct Client {
    /// The cluster-wide ID.
    id: String,
    /// The name that the client registered with.
    name: Option<String>,
    credentials: Credentials,
    /// Whether it connected to the read-only channel.
    is_read_only: bool,
    /// The user whose ACLs apply to notifications; `None` without a subscription.
    subscribed_as: Option<String>,
    reads_peer_history: bool,
    /// The IPC request numbers of unanswered calls, by call ID; `None` where the client expects an event.
    pending: BTreeMap<i32, Option<i32>>,
}

impl Client {
    pub fn id(&self) -> &str {
        &self.id
    }

    pub const fn is_read_only(&self) -> bool {
        self.is_read_only
    }

    pub fn is_daemon(&self) -> bool {
        self.credentials.privileged && self.name.as_deref().is_some_and(|name| DAEMONS.contains(&name))
    }

    pub fn is_controller(&self) -> bool {
        matches!(self.name.as_deref(), Some("crmd" | "pacemaker-controld"))
    }

    /// Whether a subscriber gets the diff of such a change. Neither the attribute manager nor the fencer keeps a copy of the CIB or
    /// reacts to a routine one (`attrd/src/core/notifications.rs`, `fenced/src/core/cib.rs`).
    fn reads(&self, change: Relevance) -> bool {
        if self.is_daemon() && matches!(self.name.as_deref(), Some("attrd" | "pacemaker-fenced")) {
            return change == Relevance::General;
        }
        change != Relevance::PeerHistory || self.reads_peer_history
    }

    /// Takes the client's name from its first message. A registration overrides it, because a request may arrive first.
    pub fn learn_name(&mut self, message: &Element) {
        if self.name.is_none() || message.attr("cib_op") == Some("register") {
            let name = message.attr("cib_clientname").map(str::to_owned);
            self.name = name.or(self.name.take()).or_else(|| Some(self.credentials.pid.to_string()));
        }
    }

    /// Handles a `cib_notify` request.
    pub fn subscribe(&mut self, message: &Element, level: CompatLevel) -> ExitCode {
        let Some(activate) = message.attr("cib_notify_activate").and_then(model::parse_bool) else {
            return ExitCode::INVALID_PARAM;
        };
        match message.attr("cib_notify_type") {
            Some(DIFF_NOTIFY) => {
                self.subscribed_as = activate.then(|| self.user_of(message));
                self.reads_peer_history = message.attr(LOCAL_HISTORY_ONLY) != Some("true");
                ExitCode::OK
            }
            Some(kind) if level.accepts_retired_notifications() && RETIRED_NOTIFICATIONS.contains(&kind) => {
                ExitCode::OK
            }
            _ => ExitCode::INVALID_PARAM,
        }
    }

    /// Returns the user whose ACLs apply to a request. Only a privileged client may act for another user.
    fn user_of(&self, message: &Element) -> String {
        let requested = message.attr("acl_target").or_else(|| message.attr("cib_user"));
        requested.filter(|_| self.credentials.privileged).unwrap_or(&self.credentials.user).to_owned()
    }

    /// Overwrites the identity in a request with the authenticated one.
    pub fn stamp(&self, message: &mut Element) {
        message.set_attr("cib_clientid", &self.id);
        message.set_attr_opt("cib_clientname", self.name.as_ref());
        let user = self.user_of(message);
        message.set_attr_opt(PROTECTS_ORDER, is_restricted(&user).then_some(true));
        message.set_attr("acl_target", &user);
        message.set_attr("cib_user", user);
        // Only CIB managers may set these.
        let reserved = [
            "cib_delegated_from",
            "cib_isreplyto",
            "cib_update",
            "cib_upgrade_rc",
            "cib_schema_max",
            GROUPS,
            super::set_aside::COPY,
        ];
        for name in reserved.into_iter().chain(sync::peer_attributes()).chain(recording::PEER_ATTRIBUTES) {
            message.remove_attr(name);
        }
    }

    /// Records an unanswered call. Returns false if the client has too many.
    pub fn begin_call(&mut self, call: i32, request: Option<i32>) -> bool {
        let has_room = self.pending.len() < MAX_PENDING;
        if has_room {
            self.pending.insert(call, request);
        }
        has_room
    }

    /// Removes an unanswered call, and returns its IPC request number; the outer `None` if it was answered already.
    pub fn end_call(&mut self, call: i32) -> Option<Option<i32>> {
        self.pending.remove(&call)
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Clients {
    connected: BTreeMap<ClientId, Client>,
    /// The number of connections since start.
    count: u64,
}

impl Clients {
    pub fn add(&mut self, client: ClientId, channel: &str, credentials: Credentials, node: &str, now: Now) {
        self.count += 1;
        let id = ids::client_id(node, now, self.count);
        let is_read_only = channel == "cib_ro";
        let new = Client {
            id,
            name: None,
            credentials,
            is_read_only,
            subscribed_as: None,
            reads_peer_history: true,
            pending: BTreeMap::new(),
        };
        self.connected.insert(client, new);
    }

    pub fn remove(&mut self, client: ClientId) -> Option<Client> {
        self.connected.remove(&client)
    }

    pub fn get_mut(&mut self, client: ClientId) -> Option<&mut Client> {
        self.connected.get_mut(&client)
    }

    /// Finds a client by its cluster-wide ID.
    pub fn find_mut(&mut self, id: &str) -> Option<(ClientId, &mut Client)> {
        self.connected.iter_mut().find(|(_, known)| known.id == id).map(|(client, known)| (*client, known))
    }

    /// Returns the subscribers that read a change with their users, and whether they are daemons.
    pub fn subscribers(&self, change: Relevance) -> impl Iterator<Item = (ClientId, &str, bool)> {
        let interested = self.connected.iter().filter(move |(_, known)| known.reads(change));
        interested
            .filter_map(|(&client, known)| Some((client, known.subscribed_as.as_deref()?, known.is_daemon())))
    }

    pub fn disconnect_all(&mut self, out: &mut Outbox) {
        out.log(Level::Info, format!("Disconnected {} clients", self.connected.len()));
        for client in std::mem::take(&mut self.connected).into_keys() {
            out.push(Output::Disconnect { client });
        }
    }
}
