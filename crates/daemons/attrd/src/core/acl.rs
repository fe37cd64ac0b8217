// SPDX-License-Identifier: GPL-2.0-or-later
//! ACLs for requests that read or change attributes.
//!
//! A user who is subject to ACLs needs the right to write the `nvpair` of every value that the request would change,
//! private ones included. The CIB manager decides, by a dry run of those writes as that user, before any peer sees the
//! request. Pacemaker checks only the eventual write, and as the user who first set the attribute.
//!
//! A query returns the values whose `nvpair` the user can read in the CIB. A private or unwritten value has none there,
//! so it needs the right to write one.

use super::HELD_MAX;
use super::cib::Purpose;
use super::clients::Request;
use super::handlers::ClientServer;
use super::ids::ValueIds;
use super::table::Attribute;
use super::write::node_state;
use messages::attrd::{Body, INSTANCE_ATTRIBUTES, PROTOCOL_ATTRIBUTE, QueryReply, UTILIZATION, Update};
use messages::cib::{Command, option};
use messages::core::{ClientId, Level};
use messages::failures::is_failure;
use model::{ExitCode, LegacyRc, Now};
use std::collections::{BTreeSet, VecDeque};
use xml::Element;

/// The value of the dry run. Writing a value that the CIB already has would need no permission.
const PROBE_VALUE: &str = "#acl-check";

/// Requests that await a decision, in order of arrival. Only the first is being checked.
#[derive(Debug, Default)]
pub(super) struct AclChecks {
    queue: VecDeque<(String, Request)>,
    in_progress: Option<Check>,
}

/// A question to the CIB manager.
#[derive(Debug)]
enum Check {
    /// May the user write this status section?
    Change(Element),
    /// A query for the values of this reply that the user can read.
    Read(QueryReply),
    /// May the user write the values of a reply that are not `readable`?
    Unread { reply: QueryReply, readable: Vec<(String, Option<String>)> },
}

impl AclChecks {
    /// Forgets the check in progress, whose result will never arrive.
    pub fn cib_lost(&mut self) {
        self.in_progress = None;
    }
}

fn dry_run(status: Element) -> Command {
    Command::new("cib_modify", 0, option::CAN_CREATE | option::DRY_RUN).section("status").data(status)
}

impl ClientServer<'_> {
    /// Returns the user whose ACLs apply to a client's message; `None` if it is unrestricted. A privileged client may
    /// act for another user, as the controller does for clients on remote nodes.
    pub(super) fn restricted_user(&self, client: ClientId, message: &Element) -> Option<String> {
        match self.clients.get(&client) {
            _ if self.view.config.stand_alone => None,
            Some(credentials) if credentials.privileged => {
                let mut users =
                    [message].into_iter().chain(message.elements()).filter_map(|e| e.attr("attr_user"));
                users.find(|user| ::cib::acl::is_restricted(user)).map(str::to_owned)
            }
            Some(credentials) => Some(credentials.user.to_string()),
            None => Some("#unprivileged".to_owned()),
        }
    }

    /// Executes a request once the CIB manager has allowed it, even if the client has disconnected by then.
    pub(super) fn authorize(&mut self, now: Now, user: String, request: Request) {
        if self.acl.queue.len() >= HELD_MAX {
            return self.acknowledge(request.answer, ExitCode::TEMPFAIL);
        }
        self.acl.queue.push_back((user, request));
        self.check_next(now);
    }

    pub(super) fn check_next(&mut self, now: Now) {
        while self.acl.in_progress.is_none() && self.cib.is_up() {
            let Some((_, request)) = self.acl.queue.front() else { return };
            if let Body::Query { name: Some(name), host } = &request.body {
                let options = option::XPATH | option::SCOPE_LOCAL;
                let query = Command::new("cib_query", 0, options)
                    .section("/cib/status/node_state/transient_attributes");
                return self.ask(now, query, Check::Read(self.query(name.clone(), host.clone())));
            }
            let status = self.writes_of(&request.body);
            if status.first_element().is_none() {
                self.execute_first(now);
            } else {
                self.ask(now, dry_run(status.clone()), Check::Change(status));
            }
        }
    }

    /// Sends a command as the user of the first request.
    fn ask(&mut self, now: Now, command: Command, check: Check) {
        let (call_id, user) = (self.cib.next_call(), self.acl.queue.front().map(|(user, _)| user.clone()));
        self.acl.in_progress = Some(check);
        self.cib_writer().cib_call(
            now,
            call_id,
            Purpose::AclCheck,
            Command { call_id, user, ..command }.to_xml(),
        );
    }

    pub(super) fn acl_checked(&mut self, now: Now, rc: LegacyRc, data: Option<&Element>) {
        match self.acl.in_progress.take() {
            Some(Check::Change(status)) => self.change_checked(now, rc, &status),
            Some(Check::Read(reply)) => self.read_checked(now, reply, data.filter(|_| rc.is_ok())),
            Some(Check::Unread { reply, .. }) if rc.is_ok() => self.answer_first(&reply),
            Some(Check::Unread { reply, readable }) => {
                // As in the CIB, what is hidden seems not to exist.
                self.answer_first(&QueryReply {
                    name: reply.name.filter(|_| !readable.is_empty()),
                    values: readable,
                });
            }
            None => {}
        }
        self.check_next(now);
    }

    /// `view` has the `transient_attributes` as the user sees them.
    fn read_checked(&mut self, now: Now, reply: QueryReply, view: Option<&Element>) {
        let name = reply.name.as_deref().unwrap_or_default();
        let sections = view.into_iter().flat_map(|view| [view].into_iter().chain(view.elements()));
        let is_shown = |pair: &Element| {
            pair.attr("name") == Some(name) && !pair.attr("value").is_some_and(model::secret::has_mask)
        };
        let node_ids: BTreeSet<&str> = sections
            .filter(|section| section.name() == "transient_attributes")
            .filter(|section| section.descendants().any(is_shown))
            .filter_map(Element::id)
            .collect();
        let (readable, unread): (Vec<_>, Vec<_>) = reply
            .values
            .iter()
            .cloned()
            .partition(|(node, _)| node_ids.contains(&**self.view.ids.of(node).unwrap_or(node)));
        if unread.is_empty() {
            return self.answer_first(&reply);
        }
        let writes = unread.iter().filter_map(|(node, _)| self.write_of(&Update::unset(name).on(node)));
        let status = Element::new("status").with_children(writes);
        self.ask(now, dry_run(status), Check::Unread { reply, readable });
    }

    fn answer_first(&mut self, reply: &QueryReply) {
        if let Some((_, request)) = self.acl.queue.pop_front() {
            self.answer_query(request.client, request.answer, reply);
        }
    }

    fn change_checked(&mut self, now: Now, rc: LegacyRc, checked: &Element) {
        if rc.is_ok() {
            // A pattern may match more by now; then it is checked again.
            if self.acl.queue.front().is_some_and(|(_, request)| self.writes_of(&request.body) == *checked) {
                self.execute_first(now);
            }
        } else if let Some((user, request)) = self.acl.queue.pop_front() {
            let task = request.body.task();
            self.outbox
                .log(Level::Warning, format!("Rejecting {task} request from user {user}: {}", rc.text()));
            self.acknowledge(request.answer, rc.exit_code());
        }
    }

    fn execute_first(&mut self, now: Now) {
        let Some((_, mut request)) = self.acl.queue.pop_front() else { return };
        // All nodes' values of an attribute are written together, so one user's rights must not apply to that write.
        match &mut request.body {
            Body::Update(updates) => updates.iter_mut().for_each(|update| update.user = None),
            Body::ClearFailure(clear) => clear.user = None,
            _ => {}
        }
        self.execute(now, request);
    }

    /// Returns a status section with an `nvpair` for every value that a request would change.
    fn writes_of(&self, body: &Body) -> Element {
        let mut updates = Vec::new();
        match body {
            Body::Update(requested) => {
                // An invalid update is refused when it is executed.
                requested.iter().for_each(|update| drop(self.complete(update.clone(), &mut updates)));
            }
            Body::ClearFailure(clear) => {
                updates =
                    self.existing(clear.host.as_deref(), |attribute| is_failure(&attribute.name, clear));
            }
            Body::PeerRemove { host, host_id, .. } => {
                if let Some(node) = self.view.node_to_remove(host.clone(), host_id.as_deref()) {
                    updates = self.existing(Some(&node), |_| true);
                    // The node's entry in the CIB is erased even if no value is known here.
                    updates.push(Update::unset(PROTOCOL_ATTRIBUTE).on(&node));
                }
            }
            // Ends the dampening of pending values; all others are written as they are.
            Body::Refresh => updates = self.existing(None, |attribute| attribute.write_at.is_some()),
            Body::Query { .. } | Body::SyncResponse(_) | Body::Confirm => {}
        }
        Element::new("status").with_children(updates.iter().filter_map(|update| self.write_of(update)))
    }

    /// Returns the values of the selected attributes, on one node or on all.
    fn existing(&self, node: Option<&str>, is_selected: impl Fn(&Attribute) -> bool) -> Vec<Update> {
        let mut updates = Vec::new();
        for attribute in self.attributes.values().filter(|attribute| is_selected(attribute)) {
            let values = attribute.values.iter().filter(|(of, _)| node.is_none_or(|node| *of == node));
            updates.extend(values.map(|(_, value)| attribute.update(value, None)));
        }
        updates
    }

    fn write_of(&self, update: &Update) -> Option<Element> {
        let (name, node) = (update.name.as_ref()?, update.host.as_ref()?);
        // A private attribute may name any set type.
        let set_type =
            update.set_type.as_deref().filter(|kind| *kind == UTILIZATION).unwrap_or(INSTANCE_ATTRIBUTES);
        let new =
            Attribute::new(&Update { set_type: Some(set_type.to_owned()), ..update.clone() }, name).ok()?;
        let attribute = self.attributes.get(name).filter(|known| !known.is_private).unwrap_or(&new);
        // The ID of a remote node is its name.
        let id = self.view.ids.of(node).unwrap_or(node);
        Some(node_state(
            attribute,
            PROBE_VALUE,
            id,
            &ValueIds::new(attribute, id, self.view.config.compat.level()),
        ))
    }
}
