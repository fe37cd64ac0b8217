// SPDX-License-Identifier: GPL-2.0-or-later
//! Notifies subscribers of a change, each within the ACLs of its user. Pacemaker sends all of them the whole patchset.

use super::Based;
use super::relevance::Relevance;
use ::cib::acl::{self, Facts};
use ::cib::{Request, patch};
use messages::cib::Notification;
use messages::core::Output;
use model::limits::{CIB_BYTES_MAX, DOCUMENT_BYTES_MAX};
use model::{LegacyRc, Now};
use std::collections::BTreeMap;
use xml::{Element, Size};

/// The largest input that a notification in the older format repeats.
const REPEATED_BYTES_MAX: usize = (DOCUMENT_BYTES_MAX - CIB_BYTES_MAX) / 2;

/// The largest CIB for which users get patchsets of their own. A view costs a pass over the whole CIB at each change,
/// so beyond this a mere viewer would slow recovery.
const FILTERED_BYTES_MAX: usize = 8 << 20;

impl Based {
    /// `patch` leads from `old` to the current CIB.
    pub(super) fn notify(
        &mut self,
        now: Now,
        request: &Request,
        message: &Element,
        old: &Element,
        patch: &Element,
    ) {
        let is_legacy = self.config.compat.level().has_legacy_notifications();
        let facts =
            Facts { now: now.wall, utc_offset_s: self.config.utc_offset_secs, groups: self.groups.known() };
        let cibs = [old, &self.cib];
        let mut by_user: BTreeMap<(&str, bool), Option<Element>> = BTreeMap::new();
        let relevance = Relevance::of(request, cibs, patch, self.local.as_ref().map(|local| local.id));
        for (client, user, is_daemon) in self.clients.subscribers(relevance) {
            // The older format repeats the input, which no daemon reads.
            let has_legacy_parts = is_legacy && !is_daemon;
            let event = by_user.entry((user, has_legacy_parts)).or_insert_with(|| {
                self.groups.refresh(&self.cib, Some(user), now.instant, &mut self.out);
                if cibs.iter().all(|cib| acl::reads_everything(cib, user, &facts)) {
                    let mut whole = notification(request, message, patch.clone());
                    if has_legacy_parts {
                        add_legacy_parts(&mut whole, &self.cib, request);
                    }
                    return Some(whole);
                }
                let is_small = self.size_limit.bytes() <= FILTERED_BYTES_MAX;
                let own = match is_small.then(|| cibs.map(|cib| acl::view(cib, user, &facts))) {
                    Some([Some(old), Some(new)]) => patch::make(&old, &new)?,
                    _ => withheld(patch),
                };
                Some(notification(request, message, own))
            });
            if let Some(message) = event.clone() {
                self.out.push(Output::Event { client, message });
            }
        }
    }
}

/// Returns a patchset with the same versions that applies to no CIB, which makes a client query again.
fn withheld(patch: &Element) -> Element {
    let change = Element::new("change").with_attr("operation", "modify").with_attr("path", "/cib/withheld");
    Element::new("diff")
        .with_attr("format", 2)
        .with_children(patch.child("version").cloned())
        .with_child(change)
}

fn notification(request: &Request, message: &Element, patch: Element) -> Element {
    let notification = Notification {
        op: request.operation.to_string(),
        rc: LegacyRc::OK,
        client_id: message.attr("cib_clientid").map(str::to_owned),
        client_name: request.origin.client.clone(),
        call_id: message.attr("cib_callid").map(str::to_owned),
        origin: request.origin.node.clone(),
        patch,
    };
    notification.to_xml()
}

fn add_legacy_parts(notification: &mut Element, cib: &Element, request: &Request) {
    notification.set_attr_opt("cib_object_type", request.input.as_ref().map(Element::name));
    let mut generation = Element::new("generation_tuple");
    generation.replace_attrs(cib);
    let result = notification.pop();
    notification.push(Element::new("cib_generation").with_child(generation));
    // The patchset may repeat the input, and both would not fit into one message.
    if let Some(input) = request.input.as_ref().filter(|input| Size::of(input).bytes <= REPEATED_BYTES_MAX) {
        notification.push(Element::new("cib_update").with_child(input.clone()));
    }
    notification.extend(result);
}
