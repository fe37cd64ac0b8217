// SPDX-License-Identifier: GPL-2.0-or-later
//! The DC's reaction to CIB diffs: results that confirm actions, and changes that abort the transition.
//!
//! A recordable result counts only when it appears in the DC's own CIB, because the next scheduler run reads it there (rule T2).

use super::Dc;
use super::record::{Record, effective, in_path};
use super::remote_attributes::first_remote_attributes;
use super::starvation::is_deferrable;
use crate::core::context::ResultRecorder;
use crate::core::daemons::{Attribute, failcount_name, lastfailure_name};
use crate::core::executor::is_lock_cleared;
use crate::core::{Io, View};
use graph::walk::{Next, Outcome};
use messages::controller::Envelope;
use messages::core::Level;
use model::status::UNPROBED_META;
use model::{ExecStatus, Flaw, OcfCode, TransitionKey, flaw};
use node_state::OpRecord;
use xml::Element;

const ATTRIBUTE_CHANGE: &str = "Transient attribute change";

impl Dc {
    /// Handles a diff notification.
    pub fn cib_changed(&mut self, cx: &mut ResultRecorder<'_>, notification: &Element, diff: &Element) {
        let rc = notification.attr("cib_rc").and_then(|text| text.parse::<i32>().ok()).unwrap_or(0);
        // The end of a join triggers a transition in any case.
        if rc < 0 || (self.is_complete() && self.phase.is_joining()) {
            return;
        }
        if diff.attr("format") != Some("2") {
            return cx.io.log(Level::Warning, "Ignoring malformed CIB update (unknown patch format)");
        }
        self.fail_counts.confirm(diff);
        if self.defers_change(cx.io.now.instant, diff) {
            return;
        }
        if let Some(first) = first_remote_attributes(cx.view, diff) {
            if !self.is_unread(cx.view, diff) {
                let by = describe("create", first.attr("path").unwrap_or_default(), first.first_element());
                self.restart_for_arrival(cx.io, ATTRIBUTE_CHANGE, &by);
            }
            return;
        }
        if is_deferrable(diff) {
            self.for_changed_settings(|dc| dc.changes(cx, diff));
        } else {
            self.changes(cx, diff);
        }
    }

    fn changes(&mut self, cx: &mut ResultRecorder<'_>, diff: &Element) {
        for change in diff.elements_named("change") {
            // No result follows a configuration change in the same diff.
            if self.change(cx, change) == Seen::Enough {
                break;
            }
        }
        self.external_events.clear();
    }

    fn change(&mut self, cx: &mut ResultRecorder<'_>, change: &Element) -> Seen {
        let (Some(operation), Some(path)) = (change.attr("operation"), change.attr("path")) else {
            return Seen::More;
        };
        let result = match operation {
            "create" => change.first_element(),
            "modify" => change.child("change-result").and_then(Element::first_element),
            "delete" => None,
            "move" if path.contains("/cib/configuration/resources") => None,
            _ => return Seen::More,
        };
        let name = result.map(Element::name).unwrap_or_default();
        let by = describe(operation, path, result);
        if path.contains("/cib/configuration") {
            self.restart(cx.io, "Configuration change", Some(&by));
            return Seen::Enough;
        }
        if path.contains("/tickets") || name == "tickets" {
            self.restart(cx.io, "Ticket attribute change", Some(&by));
            return Seen::Enough;
        }
        if path.contains("/transient_attributes[") || name == "transient_attributes" {
            self.abort_unless_down(cx.io, cx.view, operation, path, ATTRIBUTE_CHANGE, &by);
            return Seen::Enough;
        }
        if operation == "delete" {
            self.deletion(cx.io, cx.view, path, &by);
            return Seen::More;
        }
        let Some(result) = result else { return Seen::More };
        let node = || in_path(path, "lrm").or_else(|| in_path(path, node_state::TAG)).unwrap_or_default();
        match name {
            "cib" => {
                if let Some(status) = result.child("status") {
                    self.status_change(cx, status);
                }
                if result.child("configuration").is_some() {
                    self.restart(cx.io, "Non-status-only change", Some(&by));
                }
            }
            "status" => self.status_change(cx, result),
            node_state::TAG => self.node_state_change(cx, result),
            "lrm" => {
                self.resources_change(cx, result.id().unwrap_or_default(), result.child("lrm_resources"))
            }
            "lrm_resources" => self.resources_change(cx, &node(), Some(result)),
            "lrm_resource" => self.resource_change(cx, &node(), result),
            "lrm_rsc_op" => self.event(cx, result, &node(), false),
            _ => {}
        }
        Seen::More
    }

    fn status_change(&mut self, cx: &mut ResultRecorder<'_>, status: &Element) {
        for state in node_state::in_status(status) {
            self.node_state_change(cx, state);
        }
    }

    fn node_state_change(&mut self, cx: &mut ResultRecorder<'_>, state: &Element) {
        let resources = state.descend(&["lrm", "lrm_resources"]);
        self.resources_change(cx, state.id().unwrap_or_default(), resources);
    }

    fn resources_change(&mut self, cx: &mut ResultRecorder<'_>, node: &str, resources: Option<&Element>) {
        let Some(resources) = resources else { return };
        // An action changes one resource. Several are a node's whole history.
        if self.is_complete() && resources.elements().nth(1).is_some() {
            self.restart(cx.io, "History refresh", None);
            return;
        }
        for resource in resources.elements_named("lrm_resource") {
            self.resource_change(cx, node, resource);
        }
    }

    fn resource_change(&mut self, cx: &mut ResultRecorder<'_>, node: &str, resource: &Element) {
        for operation in resource.elements_named("lrm_rsc_op") {
            self.event(cx, operation, node, false);
        }
        if is_lock_cleared(resource) {
            // Resources that are colocated with it may now move as well.
            let by = format!("{} on {node}", resource.id().unwrap_or_default());
            self.restart(cx.io, "Shutdown lock cleared", Some(&by));
        }
    }

    fn deletion(&mut self, io: &mut Io, view: &View, path: &str, by: &str) {
        if path.contains("/lrm_rsc_op[") {
            let key = path.rsplit('\'').nth(1).unwrap_or_default();
            let node = in_path(path, node_state::TAG).unwrap_or_default();
            if !self.confirm_cancellation(io, key, &node) {
                self.restart(io, "Resource operation removal", Some(by));
            }
        } else if path.contains("/lrm[") {
            self.abort_unless_down(io, view, "delete", path, "Resource state removal", by);
        } else if path.contains("/node_state[") {
            self.abort_unless_down(io, view, "delete", path, "Node state removal", by);
        }
    }

    /// Aborts, unless the deletion belongs to a node that this transition takes down.
    fn abort_unless_down(
        &mut self,
        io: &mut Io,
        view: &View,
        operation: &str,
        path: &str,
        reason: &str,
        by: &str,
    ) {
        let node = in_path(path, node_state::TAG)
            .filter(|node| operation == "delete" && self.down_action(node).is_some());
        match node {
            None => self.restart(io, reason, Some(by)),
            // A remote node never rejoins by itself: without its `shutdown` attribute the connection is due to start again. Priority 0
            // lets the transition finish first.
            Some(node) if view.remote_nodes.is_known(&node) && path.contains("/transient_attributes[") => {
                self.abort(io, 0, Next::Restart, reason, Some(by));
            }
            // The history of a fenced node takes its shutdown locks with it, which the plan has kept.
            Some(_) if view.options.shutdown_lock && path.contains("/lrm[") => {
                self.abort(io, 0, Next::Restart, reason, Some(by));
            }
            Some(_) => {}
        }
    }

    /// Confirms the `cancel` action of a recurring operation whose history entry is gone. Returns false if there is none.
    fn confirm_cancellation(&mut self, io: &mut Io, key: &str, node: &str) -> bool {
        let found = self.transitions.iter().flat_map(|transition| {
            transition.walk.actions().filter_map(move |(action, _)| {
                let identity = &action.identity;
                let on = identity.node.as_ref()?;
                let hit = identity.operation == "cancel"
                    && identity.operation_key == key
                    && (node.is_empty() || on.id == node);
                hit.then(|| {
                    (
                        transition.walk.is_in_flight(identity.id),
                        transition.key(identity.id, OcfCode::OK),
                        &on.name,
                    )
                })
            })
        });
        // A later transition may hold a copy of the action that is in flight.
        let Some((_, action, on)) = found.min_by_key(|(is_in_flight, ..)| !is_in_flight) else {
            return false;
        };
        io.log(Level::Info, format!("Cancellation of {key} on {on} confirmed (action {})", action.action));
        self.confirm(&action, Outcome::Done);
        true
    }

    /// Handles results that an executor acknowledges directly, without recording them.
    pub fn direct_result(&mut self, cx: &mut ResultRecorder<'_>, message: &Envelope) {
        if message.task != "lrm_invoke" || message.sys_from != "lrmd" {
            let text = format!(
                "Received invalid transition request: '{}' from '{}'",
                message.task, message.sys_from
            );
            cx.io.log(Level::Info, text);
            return;
        }
        let Some(state) = &message.payload else { return };
        let node = state.id().unwrap_or_default().to_owned();
        let events: Vec<_> =
            state.descendants().filter(|element| element.name() == "lrm_rsc_op").cloned().collect();
        for event in events {
            self.event(cx, &event, &node, true);
        }
    }

    /// Handles a new or changed `lrm_rsc_op`.
    fn event(&mut self, cx: &mut ResultRecorder<'_>, event: &Element, node: &str, is_direct: bool) {
        let Some(key) = event.attr("transition-key") else { return };
        let status = OpRecord(event).status().unwrap_or(ExecStatus::Pending);
        if status == ExecStatus::Pending {
            return;
        }
        let operation = event.attr("operation_key").unwrap_or("unknown action").to_owned();
        let by = format!("operation {operation} on {}", event.attr("on_node").unwrap_or("unknown node"));
        let Ok(key) = key.parse::<TransitionKey>() else {
            let text = format!("Can't process action {operation} result: invalid transition key '{key}'");
            cx.io.log(Level::Error, text);
            self.restart(cx.io, "Bad event", Some(&by));
            return;
        };
        let rc = effective(OpRecord(event).rc().unwrap_or(OcfCode::new(-1)));
        let seen = Record { element: event, node, operation: &operation, key: &key, rc, status, is_direct };
        if key.transition == -1 {
            if self.external_events.insert(key.action) {
                self.restart(cx.io, "Unexpected event", Some(&by));
                self.unplanned(cx, &seen, "initiated outside of the cluster");
            }
        } else if key.action >= 0 && self.transitions.walk(&key).is_some() {
            self.planned(cx, &seen, &by);
        } else if key.action < 0 || key.uuid != cx.transition_uuid.get() {
            self.restart(cx.io, "Foreign event", Some(&by));
            self.unplanned(cx, &seen, "initiated by a different DC");
        } else {
            self.late(cx, &seen, &by);
        }
    }

    fn late(&mut self, cx: &mut ResultRecorder<'_>, seen: &Record<'_>, by: &str) {
        let recurs = seen.recurs();
        if recurs && seen.status == ExecStatus::Cancelled {
            self.confirm_cancellation(cx.io, seen.operation, seen.node);
            return;
        }
        let (reason, text) = if recurs {
            // A recurring operation keeps the key of the transition that started it.
            ("Change in recurring result", "arrived after initial scheduling")
        } else if seen.key.transition != self.transition_id() {
            ("Old event", "arrived really late")
        } else {
            ("Inactive graph", "arrived late")
        };
        self.restart(cx.io, reason, Some(by));
        self.unplanned(cx, seen, text);
    }

    fn planned(&mut self, cx: &mut ResultRecorder<'_>, seen: &Record<'_>, by: &str) {
        let id = seen.key.action;
        let Some(walk) = self.transitions.walk(seen.key) else { return };
        let Some(action) =
            walk.action(id).filter(|action| seen.is_result_of(action) || flaw::has(Flaw::OldResultsConfirm))
        else {
            self.restart(cx.io, "Unknown event", Some(by));
            self.unplanned(cx, seen, "unknown");
            return;
        };
        if walk.is_confirmed(id) {
            // A one-shot result may be recorded twice. A second result of a monitor is a new failure, and is reported only once.
            if seen.recurs() {
                self.late(cx, seen, by);
            }
            return;
        }
        let priority = walk.priority(id).unwrap_or(0);
        if seen.status == ExecStatus::Cancelled && !seen.recurs() {
            // A clean-up cancelled it while it was queued, so it never ran, whatever its exit code.
            self.confirm(seen.key, Outcome::Incomplete);
            self.abort(cx.io, priority.saturating_add(1), Next::Restart, "Operation cancelled", Some(by));
            return;
        }
        let ignored = action.meta("on_fail").is_some_and(|value| value.eq_ignore_ascii_case("ignore"));
        let is_expected = seen.rc == seen.key.target_rc;
        let failed = !is_expected && !ignored;
        let was_unprobed = action.meta(UNPROBED_META).is_some();
        let has_erased_history = is_expected && &*action.identity.operation == "delete";
        if is_expected {
            self.announced.confirm(action);
        }
        if !seen.is_direct {
            self.migrations.supersede(&mut cx.cib(), action);
            if is_expected {
                self.migrations.succeeded(&cx.cib(), action);
            }
        }
        let outcome = match seen.status {
            _ if !failed => Outcome::Done,
            // The node has refused it, or has lost its executor.
            ExecStatus::Invalid | ExecStatus::NotConnected => Outcome::Incomplete,
            _ => Outcome::Failed,
        };
        self.confirm(seen.key, outcome);
        if failed || was_unprobed {
            let reason = if failed { "Event failed" } else { "Resource probed again" };
            self.abort(cx.io, priority.saturating_add(1), Next::Restart, reason, Some(by));
        }
        if has_erased_history {
            // The CIB's change aborts too, but may come after the start of a new agent that no probe has tried (rule T16).
            self.restart(cx.io, "Resource state removal", Some(by));
        }
        if seen.status == ExecStatus::Invalid {
            seen.log_not_attempted(cx.io);
        } else if is_expected {
            let text = format!("{} confirmed: {} | {}", seen.title(), seen.rc, seen.codes());
            cx.io.log(Level::Info, text);
        } else {
            self.count_failure(cx, seen, ignored);
            seen.log_unexpected(cx.io, None);
        }
    }

    /// Handles a result that belongs to no pending action.
    fn unplanned(&mut self, cx: &mut ResultRecorder<'_>, seen: &Record<'_>, why: &str) {
        if seen.status == ExecStatus::Invalid {
            seen.log_not_attempted(cx.io);
        } else if self.count_failure(cx, seen, false) {
            seen.log_unexpected(cx.io, Some(why));
        } else {
            let text = format!("{}: {why} | {}", seen.title(), seen.codes());
            cx.io.log(Level::Info, text);
        }
    }

    /// Updates the fail count where the operation has one. Returns whether the result is a failure.
    fn count_failure(&mut self, cx: &mut ResultRecorder<'_>, seen: &Record<'_>, only_time: bool) -> bool {
        let (rc, target) = (seen.rc, seen.key.target_rc);
        if rc == target || seen.element.attr("crm-debug-origin") == Some("build_active_RAs") {
            return false;
        }
        self.backoff.count_failure();
        let Some(key) = seen.op_key() else {
            cx.io.log(Level::Error, format!("Invalid operation key '{}'", seen.operation));
            return true;
        };
        let Some(node) = cx.view.name_of(seen.node) else { return true };
        let latest = self.transitions.latest();
        let options = latest.map(|latest| latest.walk.graph().options.clone()).unwrap_or_default();
        let outside = seen.key.transition == -1;
        let offset = match key.operation.as_str() {
            _ if !key.interval.is_zero() => Some(String::new()),
            "promote" | "demote" => Some(String::new()),
            "start" => Some(options.failed_start_offset),
            "stop" => Some(options.failed_stop_offset),
            _ if outside => Some(String::new()),
            _ => None,
        };
        let Some(offset) = offset else { return true };
        let value = if matches!(offset.as_str(), "INFINITY" | "+INFINITY") { "INFINITY" } else { "value++" };
        let now = cx.io.now.wall.to_string();
        let what = if only_time { "last failure" } else { "failcount" };
        let text = format!(
            "Updating {what} for {} on {node} after failed {}: rc={} (update={value}, time={now})",
            key.resource,
            key.operation,
            rc.value()
        );
        cx.io.log(Level::Info, text);
        let last = lastfailure_name(&key.resource, &key.operation, key.interval);
        let mut updates = vec![Attribute::set(&node, &last, &now)];
        if !only_time {
            let count = failcount_name(&key.resource, &key.operation, key.interval);
            updates.push(Attribute::set(&node, &count, value));
            self.fail_counts.expect(seen.node, &count, cx.io.now.instant);
        }
        cx.attrd().set(&updates);
        true
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Seen {
    Enough,
    More,
}

/// Describes a change for the log.
fn describe(operation: &str, path: &str, result: Option<&Element>) -> String {
    let Some(result) = result else {
        let last = path.rsplit('/').next().unwrap_or(path);
        return if operation == "delete" {
            format!("deletion of {last}")
        } else {
            format!("{operation} of {last}")
        };
    };
    let id = result.id().unwrap_or_default();
    match result.name() {
        "nvpair" => {
            let attr = |name| result.attr(name).unwrap_or_default();
            format!("{id} doing {operation} {}={}", attr("name"), attr("value"))
        }
        name => format!("{name}.{id} '{operation}'"),
    }
}
