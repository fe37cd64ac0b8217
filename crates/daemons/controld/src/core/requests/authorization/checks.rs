// SPDX-License-Identifier: GPL-2.0-or-later
//! Admits a request, once the CIB manager has checked the user's ACLs.

use super::Check;
use crate::core::Controld;
use crate::core::daemons::{CibReply, Purpose};
use crate::core::executor::quotable;
use crate::core::requests::Origin;
use messages::activity;
use messages::cib::{Command, option};
use messages::controller::Envelope;
use messages::core::Level;
use model::{LegacyRc, OcfCode, is_privileged};
use xml::Element;

/// Requests that only read.
const QUERIES: [&str; 3] = ["ping", "node-info", "list-nodes"];

/// Requests that change the status of resources or nodes. Everything else is reserved for privileged users.
const CHANGES: [&str; 5] = ["lrm_delete", "lrm_fail", "probe_again", "clear_failcount", "rm_node_cache"];

/// Limits the requests that wait for the CIB manager's verdict.
const PENDING_MAX: usize = 10_000;

/// Returns the view of a user who may read nothing.
fn nothing() -> Element {
    Element::new("cib")
}

impl Controld {
    /// Routes a message of a client or another node, provided that its user may send it.
    pub(in crate::core) fn admit(&mut self, request: Envelope, from: Origin) {
        let Some(user) = request.extra("crm_user").filter(|user| !is_privileged(user)).map(str::to_owned)
        else {
            return self.route(request, from);
        };
        let task = request.task.as_str();
        let is_for_controller = matches!(request.sys_to.as_str(), "crmd" | "dc");
        if is_for_controller && QUERIES.contains(&task) {
            return self.route(request, from);
        }
        if !is_for_controller || !CHANGES.contains(&task) {
            let text =
                format!("Rejecting request '{task}' to '{}': user {user} is not privileged", request.sys_to);
            return self.cx.io.log(Level::Warning, text);
        }
        if task == "lrm_fail" && !self.cx.view.options.enable_acl {
            // As in Pacemaker: without ACLs nothing can grant this right.
            return self.refuse(
                &request,
                OcfCode::INSUFFICIENT_PRIV,
                "Unprivileged user cannot fail resources",
            );
        }
        if self.cx.cib.open_authorizations() >= PENDING_MAX {
            let reason = format!("More than {PENDING_MAX} requests wait for an ACL check; try again later");
            return self.refuse(&request, OcfCode::UNKNOWN_ERROR, &reason);
        }
        let Some((update, removal)) = self.corresponding_change(&request) else {
            return self.refuse(
                &request,
                OcfCode::INVALID_PARAM,
                "Names of nodes and resources cannot contain quotes",
            );
        };
        let command = Command::new("cib_modify", 0, option::CAN_CREATE).section("status").data(update);
        self.dry_run(command, Check { request, from, user, removal });
    }

    /// Reports the DC's activity, once it is known what the request's user may read.
    pub(in crate::core::requests) fn report_activity_to_user(&mut self, request: Envelope, from: Origin) {
        let user =
            request.extra("crm_user").filter(|user| !is_privileged(user) && self.cx.view.options.enable_acl);
        let Some(user) = user.map(str::to_owned) else { return self.report_activity(&request, None) };
        if self.cx.cib.open_authorizations() >= PENDING_MAX {
            return self.report_activity(&request, Some(&nothing()));
        }
        let query =
            Command::new("cib_query", 0, option::XPATH | option::NO_CHILDREN).section(activity::ACL_XPATH);
        self.dry_run(query, Check { request, from, user, removal: None });
    }

    /// Returns an update of the status element that the request is about, and an XPath of everything that it removes.
    ///
    /// The removal alone would not do: anybody may delete what does not exist at the moment. `None` if a name cannot be quoted.
    fn corresponding_change(&self, request: &Envelope) -> Option<(Element, Option<String>)> {
        let local = self.cx.view.local_name();
        let marked = |element: Element| element.with_attr("crm-debug-origin", "acl-check");
        let id_of =
            |node: &str| self.cx.view.peers.id_of(node).map_or_else(|| node.to_owned(), |id| id.to_string());
        let status = |state: Element| Element::new("status").with_child(state);
        if request.task == "rm_node_cache" {
            let (id, name) = (request.extra("id").filter(|id| *id != "0"), request.extra("uname"));
            let which = format!(
                "[@id='{}' or @uname='{}']",
                quotable(id.unwrap_or(""))?,
                quotable(name.unwrap_or(""))?
            );
            let id = id.map_or_else(|| id_of(name.unwrap_or(&local)), str::to_owned);
            let removal = format!("/cib/configuration/nodes/node{which}|/cib/status/node_state{which}");
            return Some((status(marked(node_state::new(id))), Some(removal)));
        }
        let data = request.payload.as_ref();
        let named = data.and_then(|data| data.attr("on_node"));
        let node = named.or(request.host_to.as_deref()).unwrap_or(&local);
        let id = id_of(node);
        let resource =
            data.and_then(|data| data.child("primitive")?.id()).filter(|_| request.task != "probe_again");
        let mut lrm = Element::new("lrm").with_attr("id", &id);
        let mut removal = match (named, resource) {
            (None, None) => "/cib/status/node_state/lrm".to_owned(),
            _ => format!("/cib/status/node_state[@id='{}']/lrm", quotable(&id)?),
        };
        match resource {
            Some(resource) => {
                let failure =
                    Element::new("lrm_rsc_op").with_attr("id", format!("{resource}_last_failure_0"));
                let history =
                    Element::new("lrm_resource").with_attr("id", resource).with_child(marked(failure));
                lrm.push(Element::new("lrm_resources").with_child(history));
                removal += &format!("/lrm_resources/lrm_resource[@id='{}']", quotable(resource)?);
            }
            None => lrm = marked(lrm),
        }
        let state = node_state::new(id).with_child(lrm);
        Some((status(state), (request.task != "lrm_fail").then_some(removal)))
    }

    fn dry_run(&mut self, mut command: Command, check: Check) {
        command.user = Some(check.user.clone());
        self.cx.cib().dry_run(command, Purpose::Authorization(Box::new(check)));
    }

    /// Continues with a request after one of its dry runs.
    pub(in crate::core) fn dry_run_done(&mut self, mut check: Check, reply: &CibReply) {
        let Check { request, user, .. } = &check;
        if activity::is_request(request) {
            // A new DC would treat a reply from a former one as a second DC.
            if !self.reports_activity(check.from) {
                return;
            }
            let readable = reply.data.clone().filter(|_| reply.rc.is_ok()).unwrap_or_else(nothing);
            return self.report_activity(request, Some(&readable));
        }
        match reply.rc {
            LegacyRc::OK => {}
            LegacyRc::EACCES => {
                let reason = format!(
                    "ACLs do not give user {user} write access to the affected part of the CIB status"
                );
                return self.refuse(request, OcfCode::INSUFFICIENT_PRIV, &reason);
            }
            rc => {
                let reason = format!("Could not check the ACLs of user {user}: {}", rc.text());
                return self.refuse(request, OcfCode::UNKNOWN_ERROR, &reason);
            }
        }
        match check.removal.take() {
            Some(xpath) => {
                let command = Command::new("cib_delete", 0, option::XPATH | option::MULTIPLE).section(&xpath);
                self.dry_run(command, check);
            }
            None => self.route(check.request, check.from),
        }
    }

    fn refuse(&mut self, request: &Envelope, rc: OcfCode, reason: &str) {
        self.cx.io.log(Level::Warning, format!("Rejecting request '{}': {reason}", request.task));
        self.cx.operations().refuse(request, rc, reason);
    }
}
