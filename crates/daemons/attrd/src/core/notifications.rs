// SPDX-License-Identifier: GPL-2.0-or-later
//! Replies from the CIB manager, and notifications of other clients' changes.

use super::Attrd;
use super::write::Scope;
use messages::cib::{Notification, Reply, SAFE_CLIENTS};
use messages::core::Level;
use messages::digest_change::DigestChange;
use model::Now;
use xml::Element;

impl Attrd {
    pub(super) fn cib_message(&mut self, now: Now, message: &Element) {
        if message.attr("t") == Some("cib_notify") {
            return self.cib_notification(now, message);
        }
        // Responses to registration are not command replies.
        let Ok(reply) = Reply::from_xml(message) else { return };
        if let Some(purpose) = self.cib.take(reply.call_id) {
            self.cib_result(now, reply.call_id, purpose, reply.rc, reply.data.as_ref());
            self.voter().cib_has_answered(now);
        }
    }

    /// Handles a CIB change. Another client's change to the nodes or the status may require rewriting the attributes.
    fn cib_notification(&mut self, now: Now, message: &Element) {
        let notification = match Notification::from_xml(message) {
            Ok(notification) => notification,
            Err(error) => {
                return self.outbox.log(Level::Warning, format!("Ignoring CIB notification: {error}"));
            }
        };
        let patchset = &notification.patch;
        if notification.rc.is_ok()
            && self.view.config.compat.follow(messages::cib::feature_set_after(patchset))
            && let Some(election) = &mut self.writership.election
        {
            election.set_feature_set(self.view.config.compat.level().feature_set());
        }
        if notification.rc.is_ok() && changes(patchset, "/cib/configuration", "alerts") {
            self.cib_writer().read_alerts(now);
        }
        // A replacement may bring outdated values.
        if notification.rc.is_ok() && &*notification.op != "cib_replace" && !self.is_trusted(&notification) {
            self.adopt_digests(patchset);
        }
        if !notification.rc.is_ok() || !self.writership.is_writer() {
            return;
        }
        if self.is_trusted(&notification) {
            if matches!(notification.client_name.as_deref(), Some("attrd" | "pacemaker-attrd")) {
                erased_nodes(patchset).for_each(|id| self.cib_writer().write_node(now, id));
            }
            return;
        }
        if changes(patchset, "/cib", "status") || changes(patchset, "/cib/configuration", "nodes") {
            let client = notification.client_name.or(notification.client_id);
            let client = client.as_deref().unwrap_or("unidentified client");
            let text = format!("Updating all attributes after cib_diff_notify event triggered by {client}");
            self.outbox.log(Level::Notice, text);
            self.cib_writer().write_all(now, Scope::All, false);
        }
    }

    /// Takes the digests that a client has changed, instead of writing the old ones again (rule J3). Every manager sees the change.
    fn adopt_digests(&mut self, patchset: &Element) {
        for change in DigestChange::all(patchset) {
            let DigestChange::Node { node_id, name, value } = change else { continue };
            let values = self.attributes.get_mut(name).into_iter().flat_map(|it| it.values.values_mut());
            for known in values.filter(|known| self.view.ids.of_value(known).as_deref() == Some(node_id)) {
                known.current = Some(value.to_owned());
            }
        }
    }

    fn is_trusted(&self, notification: &Notification) -> bool {
        // The CIB synced in a join may come from a node that has missed some writes.
        if &*notification.op == "cib_replace" && changes_attributes(&notification.patch) {
            return false;
        }
        match &notification.client_name {
            Some(client) => SAFE_CLIENTS.contains(&client.as_str()),
            None if self.view.config.compat.level().names_client_in_notifications() => false,
            // Older CIB managers do not name the client, so any replacement or erasure is suspect.
            None => !matches!(&*notification.op, "cib_replace" | "cib_erase"),
        }
    }
}

/// Returns the IDs of the nodes whose transient attributes a patchset erases. A starting manager erases its node's, and
/// that request can reach the CIB after the writer has written the node's first new values.
fn erased_nodes(patchset: &Element) -> impl Iterator<Item = &str> {
    let deletions =
        patchset.elements_named("change").filter(|change| change.attr("operation") == Some("delete"));
    deletions.filter_map(|change| {
        let (_, last) = change.attr("path")?.rsplit_once('/')?;
        last.strip_prefix("transient_attributes[@id='")?.strip_suffix("']")
    })
}

/// Whether a patchset changes transient attributes, or deletes an element that may contain some.
fn changes_attributes(patchset: &Element) -> bool {
    patchset.elements_named("change").any(|change| {
        let Some(below) = change.attr("path").and_then(|path| path.strip_prefix("/cib/status")) else {
            return false;
        };
        below.contains("/transient_attributes")
            || change.attr("operation") == Some("delete") && !below.contains("/lrm")
            || change.descendants().any(|element| element.name() == "transient_attributes")
    })
}

/// Whether a patchset (format 2) changes an element, something in it, or creates it.
fn changes(patchset: &Element, parent: &str, element: &str) -> bool {
    let path = format!("{parent}/{element}");
    patchset.elements_named("change").any(|change| {
        let at = change.attr("path").unwrap_or_default();
        let inside = at.strip_prefix(&path).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
        let created = change.attr("operation") == Some("create")
            && at == parent
            && change.first_element().is_some_and(|child| child.name() == element);
        inside || created
    })
}
