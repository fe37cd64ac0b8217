// SPDX-License-Identifier: GPL-2.0-or-later
//! Replies and diff notifications of the CIB manager.

use super::{CibReply, Purpose};
use crate::core::Controld;
use crate::core::dc::correct_quorum;
use crate::core::liveness::Fields;
use crate::core::node::witness;
use crate::core::signal::Signal;
use crate::core::state::State;
use messages::cib::{SAFE_CLIENTS, changes_level};
use messages::core::Level;
use messages::digest_change::DigestChange;
use model::LegacyRc;
use xml::Element;

impl Controld {
    pub(super) fn cib_message(&mut self, message: &Element) {
        if message.attr("subt") == Some("cib_diff_notify") {
            self.cib_changed(message);
        } else if let Some(reply) = self.cx.cib.take_reply(message) {
            self.cib_reply(reply);
        }
    }

    pub(in crate::core) fn expire_cib_calls(&mut self) {
        for reply in self.cx.cib.take_expired(self.cx.io.now.instant) {
            self.cx.io.log(Level::Error, format!("CIB call {} was not answered in time", reply.call));
            self.cib_reply(reply);
        }
    }

    fn cib_changed(&mut self, notification: &Element) {
        let Some(diff) = notification.child("cib_update_result").and_then(Element::first_element) else {
            return;
        };
        let touches = |test: fn(&str, &Element) -> bool| {
            diff.elements_named("change").any(|change| test(change.attr("path").unwrap_or_default(), change))
        };
        self.cx.cib.follow(diff);
        self.follow_level(messages::cib::feature_set_after(diff));
        if touches(touches_options) && self.cx.cib.options_changed() {
            self.cx.cib().read_options();
        }
        if touches(alerts::affects_alerts) {
            self.cx.cib().read_alerts();
        }
        self.cx.view.park_due.read_diff(diff);
        self.cx.tickets.read_diff(diff, self.cx.io.now.instant);
        self.cx.operations().watch_own_history(notification, diff);
        self.cx.operations().adopt_digests(diff);
        self.cx.operations().review_watch_policies(diff);
        if let Some(client) = self.untrusted_client(notification).filter(|_| touches(touches_nodes)) {
            // The client may have changed or erased anything about the nodes, so the DC collects it all again.
            let text =
                format!("Populating nodes and starting an election after an event triggered by {client}");
            self.cx.io.log(Level::Notice, text);
            self.cx.cib().write_nodes(Fields::ALL, "do_cib_updated");
            self.cx.io.raise_first(Signal::Election);
        }
        if let Some(dc) = self.state.dc() {
            correct_quorum(&mut self.cx.cib());
            dc.cib_changed(&mut self.cx.result_recorder(), notification, diff);
        }
    }

    /// Returns the author of a change if this node is DC and the author is none of the cluster's own programs.
    fn untrusted_client<'a>(&self, notification: &'a Element) -> Option<&'a str> {
        // Older CIB managers name no client at all.
        let unnamed =
            self.cx.view.compat().names_client_in_notifications().then_some("(unidentified client)");
        let client = notification.attr("cib_clientname").or(unnamed)?;
        (matches!(self.state, State::Dc(_)) && !SAFE_CLIENTS.contains(&client)).then_some(client)
    }

    fn cib_reply(&mut self, reply: CibReply) {
        let (call, rc) = (reply.call, reply.rc);
        if matches!(reply.purpose, Purpose::Generation { .. } | Purpose::Schedule) {
            // The CIB may have changed between the start of this process and its subscription.
            self.follow_level(reply.data.as_ref().and_then(|cib| cib.attr("crm_feature_set")));
        }
        let cx = &mut self.cx;
        if let (Purpose::Schedule | Purpose::Inheritance, Some(cib)) = (&reply.purpose, &reply.data) {
            // A grant may be older than this process.
            cx.tickets.read(cib, cx.io.now.instant);
        }
        match (reply.purpose.clone(), self.state.dc()) {
            (Purpose::Options, _) => self.options_read(&reply),
            (Purpose::WatchConfig, _) => cx.operations().watch_config_read(&reply),
            (Purpose::Alerts, _) => cx.alerts.read(&mut cx.io, &reply),
            (Purpose::Authorization(check), _) => self.dry_run_done(*check, &reply),
            (Purpose::RemoteState { node }, _) => cx.connections().node_state_read(&node, &reply),
            (Purpose::Generation { join_id }, _) => cx.follower().send_request(&join_id, &reply),
            (Purpose::Stopped { nodes }, _) => witness::restore_stopped(&mut cx.view.peers, nodes, &reply),
            (Purpose::Inheritance, _) => cx.operations().inherit_local_resources(&reply),
            (Purpose::RemoteInheritance { node, entries }, _) => {
                cx.operations().at_remote(&node, |remote| remote.inherit_deleted_resources(&entries, &reply));
            }
            (Purpose::RemoteCleanUp { resource, node, request }, _) => {
                cx.operations().clean_up_unconnected(&resource, &node, &request, &reply);
            }
            (Purpose::Revocation { ticket, grant }, _) => {
                cx.ticket_keeper().revocation_answered(ticket, grant, rc)
            }
            (Purpose::History { operation }, _) => self.history_recorded(&operation, &reply),
            (Purpose::Schedule, Some(dc)) => dc.invoke_scheduler(&mut cx.planner(), reply),
            (Purpose::Migration(key), Some(dc)) => {
                dc.migration_recorded(&mut cx.dispatcher(), &key, rc.is_ok())
            }
            (Purpose::Sync { from, scope }, Some(dc)) => dc.synced(&mut cx.roster(), &from, scope, rc),
            (Purpose::LastState(unplanned), dc) => match (reply.data.filter(|_| rc.is_ok()), dc) {
                (Some(state), Some(dc)) => dc.report_unplanned(&mut cx.io, &unplanned, &state),
                (Some(state), None) => unplanned.leave_to_next_dc(&mut cx.cib(), &state),
                (None, _) => {}
            },
            (Purpose::Expectations, Some(dc)) => dc.read_expectations(&mut cx.roster(), &reply),
            (Purpose::JoinHistory { node }, Some(dc)) => {
                dc.history_written(&mut cx.io, &cx.view, &node, &reply)
            }
            (Purpose::NodeUpdate | Purpose::Quorum | Purpose::Takeover, _) if !rc.is_ok() => {
                cx.io.raise(Signal::Error(format!("Update {call} of the CIB failed: {}", rc.text())));
            }
            (Purpose::Fenced { target }, _) if rc.is_ok() => {
                cx.io.log(Level::Info, format!("Fencing update {call} for {target}: complete"));
            }
            (Purpose::Fenced { target }, _) => {
                cx.io.raise(Signal::Error(format!(
                    "Fencing update {call} for {target}: failed - {}",
                    rc.text()
                )));
            }
            (Purpose::Erase { what }, _) if !rc.is_ok() && rc != LegacyRc::ENXIO => {
                cx.io.log(
                    Level::Warning,
                    format!("Deletion of {what} (via CIB call {call}) failed: {}", rc.text()),
                );
            }
            (
                Purpose::Schedule
                | Purpose::Sync { .. }
                | Purpose::Expectations
                | Purpose::Migration(_)
                | Purpose::JoinHistory { .. },
                None,
            )
            | (
                Purpose::NodeUpdate
                | Purpose::Quorum
                | Purpose::Takeover
                | Purpose::Erase { .. }
                | Purpose::Parking
                | Purpose::Unreported
                | Purpose::MigrationClosed
                | Purpose::Unimportant,
                _,
            ) => {}
        }
    }

    fn history_recorded(&mut self, operation: &str, reply: &CibReply) {
        if !reply.rc.is_ok() {
            let text =
                format!("Resource history update {} of {operation} failed: {}", reply.call, reply.rc.text());
            self.cx.io.log(Level::Warning, text);
        }
        self.release_join(reply.call);
        if self.cx.cib.releases_shutdown(reply) {
            // A node without a status entry has a join ahead, which writes its history.
            let signal = match reply.rc {
                LegacyRc::OK | LegacyRc::ENXIO => Signal::Shutdown,
                // Corosync may only have stalled. `shutdown-escalation` ends the repetitions.
                LegacyRc::ETIME if self.cx.operations().restore_again(reply.call) => Signal::Shutdown,
                _ => Signal::Error("Cannot shut down cleanly: active resources could not be recorded".into()),
            };
            self.cx.io.raise(signal);
        }
    }

    fn options_read(&mut self, reply: &CibReply) {
        // A missing section is an empty one.
        if !reply.rc.is_ok() && reply.rc != LegacyRc::ENXIO {
            let text = format!("Local CIB query resulted in an error: {}", reply.rc.text());
            return self.cx.io.raise(Signal::Error(text));
        }
        let section = reply.data.as_ref().and_then(|data| match data.name() {
            "crm_config" => Some(data),
            "cib" => data.descend(&["configuration", "crm_config"]),
            _ => data.child("crm_config"),
        });
        self.cx.view.read_options(section, self.cx.io.now);
        self.cx.operations().repeat_watch_query();
        self.cx.remote_watchdogs().write_due_problems();
        if self.cx.cib.options_read() {
            self.cx.cib().read_options();
        }
    }
}

/// The level decides which of an option's names counts.
fn touches_options(path: &str, change: &Element) -> bool {
    path.starts_with("/cib/configuration/crm_config")
        || changes_level(change)
        || matches!(path, "/cib/configuration" | "/cib")
            && change.descendants().any(|inner| inner.name() == "crm_config")
}

fn touches_nodes(path: &str, change: &Element) -> bool {
    let created = change.first_element().map_or("", Element::name);
    let is_inside =
        |root: &str| path.strip_prefix(root).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
    let is_set_aside =
        path.strip_prefix("/cib/status/").is_some_and(|rest| rest.starts_with(node_state::set_aside::TAG));
    is_inside("/cib/status") && !is_set_aside && DigestChange::of(change).is_none()
        || is_inside("/cib/configuration/nodes")
        || (path == "/cib" && matches!(created, "status" | "configuration"))
        || (path == "/cib/configuration" && created == "nodes")
}
