// SPDX-License-Identifier: GPL-2.0-or-later
//! Writes attributes to the CIB, where the scheduler reads them.
//!
//! All values of an attribute are written together, each to its node's transient attributes; unset values are deleted.
//! An attribute has one write in flight at a time, and a failed write is retried.

use super::Attrd;
use super::cib::Purpose;
use super::handlers::{CibWriter, Voter};
use super::ids::ValueIds;
use super::table::{Attribute, Value, logged_value};
use messages::cib::{Command, option, transaction};
use messages::core::Level;
use model::{CompatLevel, LegacyRc, Now};
use xml::Element;

/// Room for about twenty paths, which is within the CIB manager's limit on the operators of an XPath.
const UNION_BYTES_MAX: usize = 3000;

/// The attributes to write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Scope {
    /// All attributes, changed or not.
    All,
    /// Attributes with unwritten changes.
    Changed,
}

fn plural(count: usize) -> &'static str {
    if count == 1 { "" } else { "s" }
}

/// The part of the status section that holds one value.
pub(super) fn node_state(attribute: &Attribute, value: &str, node_id: &str, ids: &ValueIds) -> Element {
    let nvpair = Element::new("nvpair")
        .with_attr("id", &ids.nvpair)
        .with_attr("name", &attribute.name)
        .with_attr("value", value);
    let set = Element::new(attribute.set_type.clone()).with_attr("id", &ids.set).with_child(nvpair);
    let transient = Element::new("transient_attributes").with_attr("id", node_id).with_child(set);
    node_state::new(node_id).with_child(transient)
}

/// The command that brings one value into the CIB, or removes it.
fn change(attribute: &Attribute, value: Option<&str>, node_id: &str, ids: &ValueIds) -> Command {
    let mut command = match value {
        Some(value) => {
            let state = node_state(attribute, value, node_id, ids);
            Command::new("cib_modify", 0, option::CAN_CREATE).section("status").data(state)
        }
        None => {
            let id = |id: &str| xml::xpath_literal(id).unwrap_or_else(|| "''".to_owned());
            let name = xml::xpath_literal(&attribute.name).map(|name| format!(" and @name={name}"));
            let xpath = format!(
                "/cib/status/node_state[@id={node}]/transient_attributes[@id={node}]/{}[@id={}]/nvpair[@id={}{}]",
                attribute.set_type,
                id(&ids.set),
                id(&ids.nvpair),
                name.unwrap_or_default(),
                node = id(node_id),
            );
            Command::new("cib_delete", 0, option::XPATH).section(&xpath)
        }
    };
    command.user.clone_from(&attribute.user);
    command
}

/// The commands that write one value. A writer of another level may have written it under other IDs, which must not
/// stay.
fn value_changes(
    attribute: &Attribute,
    value: Option<&str>,
    node_id: &str,
    level: CompatLevel,
) -> Vec<Command> {
    let ids = ValueIds::new(attribute, node_id, level);
    let others =
        [CompatLevel::OLDEST, CompatLevel::NEWEST].map(|level| ValueIds::new(attribute, node_id, level));
    let outdated =
        others.iter().filter(|other| **other != ids).map(|other| change(attribute, None, node_id, other));
    std::iter::once(change(attribute, value, node_id, &ids)).chain(outdated).collect()
}

/// Moves all modifications into the first. Otherwise, a hundred nodes that set an attribute in turn would cause thousands of
/// broadcasts.
fn merge_modifications(changes: &mut Vec<Command>) {
    let Some(first) = changes.iter().position(|change| change.data.is_some()) else { return };
    let others = Vec::from_iter(changes.extract_if(first + 1.., |change| change.data.is_some()));
    if !others.is_empty() {
        let states =
            changes[first].data.take().into_iter().chain(others.into_iter().filter_map(|it| it.data));
        changes[first].data = Some(Element::new("status").with_children(states));
    }
}

/// Joins successive deletions into unions of their XPaths. Each write repeats the deletions of all nodes without a value.
fn merge_deletions(changes: &mut Vec<Command>) {
    changes.dedup_by(|next, first| {
        let are_deletions = first.data.is_none() && next.data.is_none();
        match (&mut first.section, &next.section) {
            (Some(union), Some(xpath)) if are_deletions && union.len() + xpath.len() < UNION_BYTES_MAX => {
                union.extend(["|", xpath]);
                first.options |= option::MULTIPLE;
                true
            }
            _ => false,
        }
    });
}

impl Voter<'_> {
    /// Writes an attribute if this node is the writer, and otherwise calls an election if needed.
    pub(super) fn write_or_elect(&mut self, now: Now, name: &str) {
        if self.writership.is_writer() {
            self.cib_writer().write(now, name, false);
        } else if self.attributes.get(name).is_some_and(|attribute| attribute.is_private) {
            // No write is waiting.
            self.elect_after_sync_wait(now);
        } else {
            self.elect_if_needed(now);
        }
    }
}

impl CibWriter<'_> {
    /// Writes all attributes in the scope. `no_delay` skips the dampening.
    pub(super) fn write_all(&mut self, now: Now, scope: Scope, no_delay: bool) {
        let names: Vec<String> = self.attributes.keys().cloned().collect();
        for name in names {
            let Some(attribute) = self.attributes.get_mut(&name) else { continue };
            attribute.is_changed |= attribute.force_write || attribute.is_node_unknown;
            let no_delay = no_delay || attribute.force_write;
            if scope == Scope::All || attribute.is_changed {
                self.write(now, &name, no_delay);
            }
        }
    }

    /// Writes the attributes that have a value for the node with this ID.
    pub(super) fn write_node(&mut self, now: Now, id: &str) {
        let is_set =
            |value: &Value| value.current.is_some() && self.view.ids.of_value(value).as_deref() == Some(id);
        let attributes = self
            .attributes
            .values()
            .filter(|a| !a.is_private && a.values.values().any(|value| is_set(value)));
        for name in attributes.map(|attribute| attribute.name.clone()).collect::<Vec<_>>() {
            self.write(now, &name, false);
        }
    }

    /// Writes one attribute, unless that has to wait: it stays marked as changed then.
    fn write(&mut self, now: Now, name: &str, no_delay: bool) {
        let Some(attribute) = self.attributes.get_mut(name) else { return };
        if attribute.is_private || self.view.config.stand_alone {
            attribute.is_changed = false;
            attribute.force_write = false;
            let (count, set) = (attribute.values.len(), attribute.set_name());
            let text = format!("Processed {count} private change{} for {name} (set {set})", plural(count));
            return self.outbox.log(Level::Info, text);
        }
        attribute.is_changed = true;
        if let Some(call) = attribute.write_call {
            let text = format!("Write out of '{name}' delayed: update {call} in progress");
            return self.outbox.log(Level::Info, text);
        }
        if attribute.write_at.is_some() && !no_delay {
            return self.outbox.log(Level::Info, format!("Delaying write of '{name}'"));
        }
        attribute.write_at = None;
        if !self.cib.is_up() {
            return;
        }
        attribute.is_changed = false;
        attribute.force_write = false;
        attribute.is_node_unknown = false;
        let (changes, unknown) = self.changes(name);
        for text in unknown {
            self.outbox.log(Level::Notice, text);
        }
        if !changes.is_empty() {
            self.send_changes(now, name, changes);
        }
    }

    /// Returns the commands that write an attribute, and log messages for the values that cannot be written yet.
    fn changes(&mut self, name: &str) -> (Vec<Command>, Vec<String>) {
        let (mut changes, mut unknown) = (Vec::new(), Vec::new());
        let level = self.view.config.compat.level();
        let Some(attribute) = self.attributes.get_mut(name) else { return (changes, unknown) };
        // A value under a renamed node's former name would overwrite the current one in the CIB (rule A3).
        let is_renamed = |name: &str, id: &str| {
            let mut nodes = self.view.peers.values().map(|peer| &peer.node);
            nodes.any(|node| id.parse() == Ok(node.id) && node.name != name)
        };
        attribute
            .values
            .retain(|_, value| !self.view.ids.of_value(value).is_some_and(|id| is_renamed(&value.node, &id)));
        let ids: Vec<Option<String>> =
            attribute.values.values().map(|value| self.view.ids.of_value(value)).collect();
        for (value, id) in attribute.values.values().zip(&ids) {
            match id {
                Some(id) => changes.extend(value_changes(attribute, value.current.as_deref(), id, level)),
                None => unknown.push(format!(
                    "Cannot write {name}[{}]='{}' to CIB because node's XML ID is unknown (will retry if learned)",
                    value.node,
                    logged_value(name, value.current.as_deref()),
                )),
            }
        }
        attribute.is_node_unknown = !unknown.is_empty();
        for (value, _) in attribute.values.values_mut().zip(&ids).filter(|(_, id)| id.is_some()) {
            value.requested.clone_from(&value.current);
        }
        (changes, unknown)
    }

    fn send_changes(&mut self, now: Now, name: &str, mut changes: Vec<Command>) {
        let Some(attribute) = self.attributes.get(name) else { return };
        let user = attribute.user.clone();
        let set = attribute.set_name().to_owned();
        let count = changes.len();
        let has_transactions = self.view.config.compat.level().has_cib_transactions();
        if !has_transactions {
            merge_modifications(&mut changes);
            merge_deletions(&mut changes);
        }
        for change in &mut changes {
            change.call_id = self.cib.next_call();
        }
        if has_transactions {
            let mut commit = Command::new("cib_commit_transact", self.cib.next_call(), option::NONE);
            commit.user = user;
            commit.data = Some(transaction(changes));
            changes = vec![commit];
        }
        // Without transactions the commands are sent one by one, and the last reply completes the write.
        let call = changes.last().map_or(0, |last| last.call_id);
        for change in changes {
            let purpose = match change.call_id == call {
                true => Purpose::Write(name.to_owned()),
                false => Purpose::PartOfWrite(name.to_owned()),
            };
            self.cib_call(now, change.call_id, purpose, change.to_xml());
        }
        if let Some(attribute) = self.attributes.get_mut(name) {
            attribute.write_call = Some(call);
        }
        let text =
            format!("Sent CIB request {call} with {count} change{} for {name} (set {set})", plural(count));
        self.outbox.log(Level::Info, text);
        self.alerter().send_alerts(now, name);
    }

    /// Erases all of a node's transient attributes from the CIB.
    pub(super) fn erase(&mut self, now: Now, node: &str) {
        if self.view.config.stand_alone {
            return;
        }
        if !self.cib.is_up() {
            self.cib.unsent_erasures.push(node.to_owned());
            return;
        }
        let Some(name) = xml::xpath_literal(node) else {
            let text = format!("Cannot erase the attributes of {node}: the name cannot be quoted in XPath");
            return self.outbox.log(Level::Error, text);
        };
        let xpath = format!("//node_state[@uname={name}]/transient_attributes");
        self.outbox.log(
            Level::Debug,
            format!("Clearing transient node attributes for {node} from CIB using {xpath}"),
        );
        let call = self.cib.next_call();
        let command = Command::new("cib_delete", call, option::XPATH).section(&xpath);
        self.cib_call(now, call, Purpose::Erase(node.to_owned()), command.to_xml());
    }

    fn written(&mut self, now: Now, call: i32, name: &str, rc: LegacyRc) {
        let Some(attribute) = self.attributes.get_mut(name).filter(|a| a.write_call == Some(call)) else {
            return self
                .outbox
                .log(Level::Info, format!("Attribute {name} no longer waits for CIB update {call}"));
        };
        attribute.write_call = None;
        // These errors are transient: a CIB sync or a DC election is in progress.
        let passes = [LegacyRc::DIFF_FAILED, LegacyRc::ETIME, LegacyRc::ENXIO].contains(&rc);
        let level = match (rc.is_ok(), passes) {
            (true, _) => Level::Info,
            (false, true) => Level::Warning,
            (false, false) => Level::Error,
        };
        let result = if rc.is_ok() { "Wrote" } else { "Could not write" };
        let mut lines =
            vec![format!("CIB update {call} result for {name}: {} | rc={}", rc.text(), rc.value())];
        for value in attribute.values.values_mut() {
            let requested = logged_value(name, value.requested.as_deref());
            lines.push(format!("* {result} {name}[{}]={requested}", value.node));
            if rc.is_ok() {
                value.requested = None;
            }
        }
        if !rc.is_ok() {
            attribute.is_changed = true;
            // Delay the retry, or a persistent error would cause a busy loop.
            if attribute.write_at.is_none() {
                attribute.delay_write(now.instant);
            }
        }
        let write_now = rc.is_ok() && attribute.is_changed;
        for line in lines {
            self.outbox.log(level, line);
        }
        if write_now && self.writership.is_writer() {
            self.outbox.log(Level::Debug, format!("Pending update for {name} can be written now"));
            self.write(now, name, false);
        }
    }
}

impl Attrd {
    /// Handles the result or the timeout of a CIB call.
    pub(super) fn cib_result(
        &mut self,
        now: Now,
        call: i32,
        purpose: Purpose,
        rc: LegacyRc,
        data: Option<&Element>,
    ) {
        match purpose {
            Purpose::Alerts => self.alerter().alerts_read(now, rc, data),
            Purpose::AclCheck => self.client_server().acl_checked(now, rc, data),
            Purpose::Erase(node) if rc.is_ok() => {
                self.outbox
                    .log(Level::Info, format!("Cleared transient node attributes for {node} from CIB"));
            }
            Purpose::Erase(node) => {
                let text =
                    format!("Unable to clear transient node attributes for {node} from CIB: {}", rc.text());
                self.outbox.log(Level::Error, text);
            }
            Purpose::PartOfWrite(_) if rc.is_ok() => {}
            Purpose::PartOfWrite(name) => {
                self.outbox.log(Level::Error, format!("CIB update {call} result for {name}: {}", rc.text()));
                if let Some(attribute) = self.attributes.get_mut(&name) {
                    attribute.is_changed = true;
                }
            }
            Purpose::Write(name) => self.cib_writer().written(now, call, &name, rc),
        }
    }
}
