// SPDX-License-Identifier: GPL-2.0-or-later
//! Group membership for ACLs: when it is looked up, and which requests wait for the result.
//!
//! A user's groups are looked up on the node that receives the request, and the result travels with the request, so
//! that all CIB managers apply the same ACLs whatever their own group database holds. Requests from Pacemaker nodes
//! carry no groups; for those each manager uses its own last lookup.

use super::outbox::Outbox;
use super::{Effect, MAX_WAITING};
use ::cib::acl::{self, Groups};
use messages::core::{ClientId, EffectId};
use model::Instant;
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use xml::Element;

/// Age at which a lookup is repeated when its result is used.
const STALE_AFTER: Duration = Duration::from_secs(60);

/// The attribute that lists the groups named in ACLs: with `+` if the user is a member, with `-` if not. Membership of
/// an unlisted group is unknown.
pub(super) const GROUPS: &str = "acl_groups";
/// Separates the names in [`GROUPS`]. No group name contains it, see group(5).
const SEPARATOR: char = ':';

/// A client's request.
#[derive(Clone, Debug)]
pub(super) struct ClientRequest {
    pub client: ClientId,
    /// The IPC request number, if the client waits for a response.
    pub request: Option<i32>,
    pub message: Element,
}

/// The result of [`GroupLookups::admit`].
pub(super) enum Admission {
    /// The request does not depend on groups.
    Ready(ClientRequest),
    /// The request waits for a lookup.
    Held,
    /// Too many requests are waiting.
    Overloaded(ClientRequest),
}

#[derive(Clone, Debug)]
struct Held {
    lookup: EffectId,
    request: ClientRequest,
    is_ready: bool,
}

#[derive(Clone, Debug)]
pub(super) struct GroupLookups {
    known: Arc<Groups>,
    /// Groups whose lookup is in progress.
    requested: BTreeSet<String>,
    last_lookup: Option<Instant>,
    /// Requests that wait for a lookup, in order of arrival.
    held: VecDeque<Held>,
}

fn named_in_acls(cib: &Element) -> Vec<String> {
    acl::group_names(cib).into_iter().map(str::to_owned).collect()
}

impl GroupLookups {
    pub fn new(known: Groups) -> GroupLookups {
        GroupLookups {
            known: Arc::new(known),
            requested: BTreeSet::new(),
            last_lookup: None,
            held: VecDeque::new(),
        }
    }

    /// Looks up the groups that a change has added to the ACLs.
    pub fn cib_changed(&mut self, old: &Element, new: &Element, now: Instant, out: &mut Outbox) {
        let [old_acls, new_acls] = [old, new].map(|cib| cib.descend(&["configuration", "acls"]));
        if new_acls.is_none_or(|new| old_acls.is_some_and(|old| old.ptr_eq(new))) {
            return;
        }
        let mut names = named_in_acls(new);
        names.retain(|name| !self.known.knows(name) && !self.requested.contains(name));
        if !names.is_empty() {
            self.look_up(names, now, out);
        }
    }

    /// Repeats the lookup of all groups if a restricted user's rights depend on a stale one.
    pub fn refresh(&mut self, cib: &Element, user: Option<&str>, now: Instant, out: &mut Outbox) {
        let is_fresh = self.last_lookup.is_some_and(|at| now.since(at) < STALE_AFTER);
        if !user.is_some_and(acl::is_restricted) || is_fresh {
            return;
        }
        let names = named_in_acls(cib);
        if !names.is_empty() {
            self.look_up(names, now, out);
        }
    }

    /// Holds a request back for a lookup if its user's rights depend on groups.
    pub fn admit(
        &mut self,
        cib: &Element,
        request: ClientRequest,
        now: Instant,
        out: &mut Outbox,
    ) -> Admission {
        if !request.message.attr("cib_user").is_some_and(acl::is_restricted) {
            return Admission::Ready(request);
        }
        let names = named_in_acls(cib);
        if names.is_empty() && self.held.is_empty() {
            return Admission::Ready(request);
        }
        if self.held.len() >= MAX_WAITING {
            return Admission::Overloaded(request);
        }
        let lookup = self.look_up(names, now, out);
        self.held.push_back(Held { lookup, request, is_ready: false });
        Admission::Held
    }

    /// The group membership of the last lookups.
    pub fn known(&self) -> Arc<Groups> {
        Arc::clone(&self.known)
    }

    /// The group membership by which a request is judged.
    pub fn for_request(&self, message: &Element) -> Arc<Groups> {
        let (Some(names), Some(user)) = (message.attr(GROUPS), message.attr("cib_user")) else {
            return self.known();
        };
        let mut groups = Groups::default();
        for name in names.split(SEPARATOR) {
            if let Some(name) = name.strip_prefix('+') {
                groups.insert(name, [user.to_owned()]);
            } else if let Some(name) = name.strip_prefix('-') {
                groups.insert(name, []);
            }
        }
        Arc::new(groups)
    }

    /// Records the result of a lookup.
    pub fn found(&mut self, lookup: EffectId, groups: Vec<(String, Vec<String>)>) {
        if let Some(held) = self.held.iter_mut().find(|held| held.lookup == lookup) {
            let user = held.request.message.attr("cib_user").unwrap_or_default();
            let marked = groups.iter().map(|(name, members)| {
                let mark = if members.iter().any(|member| member == user) { '+' } else { '-' };
                format!("{mark}{name}")
            });
            let marked = marked.collect::<Vec<_>>().join(&SEPARATOR.to_string());
            held.request.message.set_attr(GROUPS, marked);
            held.is_ready = true;
        }
        let known = Arc::make_mut(&mut self.known);
        for (name, members) in groups {
            self.requested.remove(&name);
            known.insert(name, members);
        }
    }

    /// Releases the oldest held request if its lookup has finished.
    pub fn next_ready(&mut self) -> Option<ClientRequest> {
        self.held.front().filter(|held| held.is_ready)?;
        self.held.pop_front().map(|held| held.request)
    }

    fn look_up(&mut self, names: Vec<String>, now: Instant, out: &mut Outbox) -> EffectId {
        self.requested.extend(names.iter().cloned());
        self.last_lookup = Some(now);
        out.start(Effect::LookUpGroups(names))
    }
}
