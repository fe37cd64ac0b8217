// SPDX-License-Identifier: GPL-2.0-or-later
//! Operation history: which `lrm_rsc_op` a result goes to, and its attributes.
//!
//! The scheduler and the DC know a node's resources by nothing else, so IDs, keys, magic and digests ([`super::digests`]) are
//! exactly Pacemaker's.

use super::adopted::Adopted;
use super::digests;
use crate::core::NodeId;
use messages::execd::{Agent, OpResult, ParameterLists, Parameters};
use model::check::PASSED_REASON;
use model::status::{
    CANCELLED, DOUBT, DOUBT_PARAMETER, ENDING, FAILING, FAILING_PARAMETER, may_run_after, shows_active,
};
use model::{ExecStatus, FeatureSet, OcfCode, OpKey, TransitionKey};
use node_state::OpRecord;
use std::collections::BTreeMap;
use xml::Element;

/// Stands for the DC's UUID in the keys of unscheduled results.
pub(in crate::core) const FAKE_UUID: &str = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";

/// The cached history of one resource on one node.
#[derive(Clone, Debug)]
pub(in crate::core) struct ResourceHistory {
    pub agent: Agent,
    pub last_call_id: i32,
    /// The last successful operation that changed or probed its state.
    pub last: Option<OpResult>,
    /// The last such operation, successful or not: the entry `..._last_0`.
    pub(super) latest: Option<OpResult>,
    /// The last failure.
    pub failed: Option<OpResult>,
    pub recurring: Vec<OpResult>,
    /// The parameters of the last start, reload or probe that has worked. The stop uses them, whatever is configured by then.
    pub stop_parameters: Option<Parameters>,
    /// The resource was deleted while a predecessor of this controller knew its parameters (rule L9).
    pub(super) has_lost_parameters: bool,
    /// The agent's last lists of private and non-reloadable parameters.
    pub lists: ParameterLists,
    pub(super) adopted: Adopted,
}

/// The histories of a node, by resource ID.
pub(in crate::core) type NodeHistory = BTreeMap<String, ResourceHistory>;

impl ResourceHistory {
    pub fn new(agent: Agent) -> ResourceHistory {
        ResourceHistory {
            agent,
            last_call_id: 0,
            last: None,
            latest: None,
            failed: None,
            recurring: Vec::new(),
            stop_parameters: None,
            has_lost_parameters: false,
            lists: ParameterLists::default(),
            adopted: Adopted::default(),
        }
    }

    /// Adds a result.
    pub fn record(&mut self, result: &OpResult) {
        self.last_call_id = result.call_id;
        if !result.lists.is_empty() {
            self.lists = result.lists.clone();
        }
        let recurs = !result.interval.is_zero();
        if !recurs && result.status != ExecStatus::Cancelled && !is_migration(result) {
            self.latest = Some(result.clone());
        }
        if result.status == ExecStatus::Cancelled {
            if recurs {
                self.forget_recurring(result);
                return;
            }
        } else if is_failure(result) {
            // Every probe expects a stopped resource.
            if !recurs && result.action == "monitor" && shows_active(result.rc, result.status) {
                self.keep_parameters(result);
            }
            self.failed = Some(result.clone());
        } else if !recurs {
            if matches!(
                result.action.as_str(),
                "start" | "migrate_from" | "reload" | "reload-agent" | "monitor"
            ) {
                self.keep_parameters(result);
            }
            self.last = Some(result.clone());
        }
        if recurs {
            self.forget_recurring(result);
            self.recurring.insert(0, result.clone());
        } else if result.action != "monitor" {
            self.recurring.clear();
        }
    }

    fn keep_parameters(&mut self, result: &OpResult) {
        let own = result.parameters.iter().filter(|(name, _)| !model::is_meta(name));
        self.stop_parameters = Some(own.map(|(name, value)| (name.clone(), value.clone())).collect());
        self.has_lost_parameters = false;
    }

    fn forget_recurring(&mut self, result: &OpResult) {
        self.recurring.retain(|known| known.interval != result.interval || known.action != result.action);
    }

    /// Returns the last result of a one-shot operation, including migrations and failures.
    pub fn newest(&self) -> Option<&OpResult> {
        self.last.iter().chain(&self.latest).max_by_key(|result| result.call_id)
    }

    /// Returns the last failure if it is of a recurring operation that still runs, and so will not report it again. It must be written
    /// after [`Self::newest`]: a probe that has found the resource active has the entry `..._last_failure_0` too.
    pub fn recurring_failure(&self) -> Option<&OpResult> {
        self.failed.as_ref().filter(|failed| self.recurring.iter().any(|it| it.call_id == failed.call_id))
    }

    /// Whether the resource may be active.
    pub fn is_active(&self) -> bool {
        self.last.as_ref().is_some_and(|last| may_run_after(&last.action, last.interval, last.rc))
    }

    /// Whether a monitor's result is its previous one again, with a new mark (rule T9).
    pub fn is_repetition(&self, result: &OpResult) -> bool {
        let outcome = |it: &OpResult| (it.call_id, it.rc, it.status);
        [FAILING_PARAMETER, DOUBT_PARAMETER].iter().any(|mark| result.parameters.contains_key(*mark))
            && self.recurring.iter().any(|known| outcome(known) == outcome(result))
    }

    /// Whether the last failure is of this operation.
    pub fn failed_as(&self, action: &str, interval: model::Interval) -> bool {
        self.failed.as_ref().is_some_and(|failed| failed.action == action && failed.interval == interval)
    }
}

/// Whether a result differs from what its transition expected.
pub(in crate::core) fn is_failure(result: &OpResult) -> bool {
    has_failed(result, target_rc(result))
}

/// Whether recording a result would replace the entry of a pending start or promotion.
pub(in crate::core) fn would_hide(result: &OpResult, next: &OpResult) -> bool {
    let shares_its_place =
        result.resource == next.resource && result.interval.is_zero() && !is_migration(result);
    shares_its_place && result.action != next.action && matches!(next.action.as_str(), "start" | "promote")
}

/// Notes in a resource's last entry that this action follows it (rule J2).
fn mark_ending(resource: &mut Element, action: &str, call_id: Option<i32>) {
    let once = resource.elements_mut().filter(|entry| OpRecord(entry).interval().is_zero());
    if let Some(last) = once.max_by_key(|entry| OpRecord(entry).call_id()) {
        // The result of a start that is ahead in the queue must not supersede the mark.
        let call = OpRecord(last).call_id().max(call_id.map(|id| i64::from(id) - 1)).unwrap_or_default();
        last.set_attr(ENDING, format!("{action} {call}"));
    }
}

/// Returns a node's `<lrm>`, including pending operations.
///
/// A pending start or promotion must show, or the resource is started elsewhere as well. A pending stop or demotion must not
/// replace the last entry, since the resource counts as active until it ends. It only marks that entry.
pub(in crate::core) fn to_lrm(
    history: &NodeHistory,
    under_way: &[(&Agent, OpResult, Option<i32>)],
    node_id: &str,
    node: &str,
    version: FeatureSet,
) -> Element {
    const ORIGIN: &str = "build_active_RAs";
    let mut resources = Element::new("lrm_resources");
    for (id, known) in history {
        let mut resource = resource_entry(id, &known.agent);
        resource.set_attr_opt("container", known.latest.as_ref().and_then(container_of));
        let cancelled =
            known.failed.as_ref().filter(|it| !it.interval.is_zero() && known.recurring_failure().is_none());
        resource
            .set_attr_opt(CANCELLED, cancelled.filter(|_| known.is_active()).map(|failed| failed.call_id));
        // Migrations have entries of their own. The last failure may hide an earlier failed start that left the resource partly
        // active.
        let migration = known.last.iter().filter(|last| is_migration(last));
        let recurring = known.recurring_failure().into_iter().chain(&known.recurring);
        for result in known.failed.iter().chain(&known.latest).chain(migration).chain(recurring) {
            add_operation(&mut resource, result, node, ORIGIN, version);
        }
        known.adopted.apply(&mut resource);
        resources.push(resource);
    }
    for (agent, pending, call_id) in under_way {
        let id = &pending.resource;
        let begins = model::status::brings_up(&pending.action);
        let known = resources.child_with_id("lrm_resource", id);
        if !begins && known.is_some_and(|known| known.elements().next().is_some()) {
            if matches!(pending.action.as_str(), "stop" | "demote")
                && let Some(known) = resources.child_with_id_mut("lrm_resource", id)
            {
                mark_ending(known, &pending.action, *call_id);
            }
            continue;
        }
        if known.is_none() {
            resources.push(resource_entry(id, agent));
        }
        if let Some(resource) = resources.child_with_id_mut("lrm_resource", id) {
            add_operation(resource, pending, node, ORIGIN, version);
        }
    }
    Element::new("lrm").with_attr("id", node_id).with_child(resources)
}

/// Returns the `<status>` update for a result and perhaps a later one of its resource, with the new value of the resource's shutdown lock
/// if it had one.
pub(in crate::core) fn status_update(
    node_id: &str,
    node: &str,
    agent: &Agent,
    (result, later): (&OpResult, Option<&OpResult>),
    lock: Option<i64>,
    version: FeatureSet,
    origin: &str,
) -> Element {
    let mut resource =
        Element::new("lrm_resource").with_attr("id", &result.resource).with_attr("class", &agent.class);
    resource.set_attr_opt("provider", agent.provider.as_ref());
    resource.set_attr("type", &agent.kind);
    resource.set_attr_opt("shutdown-lock", lock);
    resource.set_attr_opt("container", container_of(result));
    for result in std::iter::once(result).chain(later) {
        add_operation(&mut resource, result, node, origin, version);
    }
    Element::new("status")
        .with_child(with_entries(node_id, node, vec![resource]).with_attr("crm-debug-origin", origin))
}

/// Returns a `<node_state>` that adds these entries to a node's history.
pub(in crate::core) fn with_entries(node_id: &str, node: &str, entries: Vec<Element>) -> Element {
    let lrm = Element::new("lrm")
        .with_attr("id", node_id)
        .with_child(Element::new("lrm_resources").with_children(entries));
    let mut state = node_state::new(node_id).with_attr("uname", node);
    if matches!(NodeId::from(node_id), NodeId::Named(_)) {
        state.set_attr("remote_node", true);
    }
    state.with_child(lrm)
}

/// The resource that a guest's connection depends on. The scheduler needs it to stop both in order once they are no longer configured.
fn container_of(result: &OpResult) -> Option<&String> {
    result.parameters.get("CRM_meta_container")
}

pub(super) fn resource_entry(id: &str, agent: &Agent) -> Element {
    let mut resource = Element::new("lrm_resource")
        .with_attr("id", id)
        .with_attr("type", &agent.kind)
        .with_attr("class", &agent.class);
    resource.set_attr_opt("provider", agent.provider.as_ref());
    resource
}

/// Adds or updates a result's entry in an `<lrm_resource>`.
pub(in crate::core) fn add_operation(
    resource: &mut Element,
    result: &OpResult,
    node: &str,
    origin: &str,
    version: FeatureSet,
) {
    let target = target_rc(result);
    let action = recorded_action(result);
    let key = OpKey::new(&result.resource, action, result.interval).to_string();
    let (mut status, mut rc) = (result.status, result.rc);
    // Pacemaker records only the reason of a failure. This one shows that the service has worked on the node (rule T9).
    let mut exit_reason = result.exit_reason.as_deref().filter(|reason| *reason == PASSED_REASON);
    let mut ids = vec![];
    if action == "notify" {
        let meta = |name: &str| result.parameters.get(name).map_or("", String::as_str);
        let (kind, operation) = (meta("CRM_meta_notify_type"), meta("CRM_meta_notify_operation"));
        ids.push(format!("{}_{kind}_notify_{operation}_0", result.resource));
        if status != ExecStatus::Pending {
            (status, rc) = (ExecStatus::Done, OcfCode::OK);
        }
    } else if is_migration(result) {
        ids.push(key.clone());
    } else if has_failed(result, target) {
        ids.push(format!("{}_last_failure_0", result.resource));
        if result.interval.is_zero() {
            ids.push(format!("{}_last_0", result.resource));
        }
        exit_reason = result.exit_reason.as_deref();
    } else if result.interval.is_zero() {
        ids.push(format!("{}_last_0", result.resource));
    } else {
        ids.push(key.clone());
    }
    for id in ids {
        let found = resource.child_with_id("lrm_rsc_op", &id).is_some();
        if !found {
            resource.push(Element::new("lrm_rsc_op").with_attr("id", &id));
        }
        if let Some(entry) = resource.child_with_id_mut("lrm_rsc_op", &id) {
            let shown = Shown { status, rc, exit_reason, action, key: &key, target };
            fill(entry, result, &shown, node, origin, version);
        }
    }
}

fn is_migration(result: &OpResult) -> bool {
    matches!(result.action.as_str(), "migrate_to" | "migrate_from")
}

/// The fields in which an entry differs from its result.
struct Shown<'a> {
    status: ExecStatus,
    rc: OcfCode,
    exit_reason: Option<&'a str>,
    action: &'a str,
    key: &'a str,
    target: OcfCode,
}

fn fill(
    entry: &mut Element,
    result: &OpResult,
    shown: &Shown<'_>,
    node: &str,
    origin: &str,
    version: FeatureSet,
) {
    let transition_key = result.user_data.clone().unwrap_or_else(|| {
        let fake = TransitionKey {
            action: result.call_id,
            transition: -1,
            target_rc: shown.target,
            uuid: FAKE_UUID.to_owned(),
        };
        fake.to_string()
    });
    entry.set_attr("operation_key", shown.key);
    entry.set_attr("operation", shown.action);
    entry.set_attr("crm-debug-origin", origin);
    match result.parameters.get("crm_feature_set") {
        Some(callers) => entry.set_attr("crm_feature_set", callers),
        None => entry.set_attr("crm_feature_set", version),
    }
    entry.set_attr("transition-key", &transition_key);
    let magic = format!("{}:{};{transition_key}", shown.status.value(), shown.rc.value());
    entry.set_attr("transition-magic", magic);
    entry.set_attr("exit-reason", shown.exit_reason.unwrap_or_default());
    entry.set_attr("on_node", node);
    entry.set_attr("call-id", result.call_id);
    entry.set_attr("rc-code", shown.rc.value());
    entry.set_attr("op-status", shown.status.value());
    entry.set_attr("interval", result.interval.as_ms());
    let (ran, changed) = (result.run_time.secs, result.rc_change_time.secs);
    if ran > 0 || changed > 0 || result.exec_time_ms > 0 || result.queue_time_ms > 0 {
        let recurs = !result.interval.is_zero();
        entry.set_attr("last-rc-change", if recurs && changed > 0 { changed } else { ran });
        entry.set_attr("exec-time", result.exec_time_ms);
        entry.set_attr("queue-time", result.queue_time_ms);
    }
    if matches!(result.action.as_str(), "migrate_to" | "migrate_from") {
        for name in ["migrate_source", "migrate_target"] {
            entry.set_attr_opt(name, result.parameters.get(&format!("CRM_meta_{name}")));
        }
    }
    // The time of the event that has triggered a failed monitor, for `systole history`.
    entry.set_attr_opt("systole-triggered-ms", result.parameters.get("CRM_meta_systole_triggered_ms"));
    entry.set_attr_opt(FAILING, result.parameters.get(FAILING_PARAMETER));
    entry.set_attr_opt(DOUBT, result.parameters.get(DOUBT_PARAMETER));
    if !result.parameters.is_empty() {
        digests::write(entry, result, version);
    }
}

/// Successful reloads count as starts, failed ones as monitors.
fn recorded_action(result: &OpResult) -> &str {
    match result.action.as_str() {
        "reload" | "reload-agent" if result.status == ExecStatus::Done => "start",
        "reload" | "reload-agent" => "monitor",
        action => action,
    }
}

/// Returns the exit code that the operation's transition expected.
pub(in crate::core) fn target_rc(result: &OpResult) -> OcfCode {
    let key = result.user_data.as_deref().and_then(|key| key.parse::<TransitionKey>().ok());
    key.map_or(OcfCode::OK, |key| key.target_rc)
}

/// Whether a result is a failure, given the expected exit code.
pub(in crate::core) fn has_failed(result: &OpResult, target: OcfCode) -> bool {
    match result.status {
        ExecStatus::Cancelled | ExecStatus::Pending => false,
        ExecStatus::NotSupported
        | ExecStatus::Timeout
        | ExecStatus::Error
        | ExecStatus::NotConnected
        | ExecStatus::NoFenceDevice
        | ExecStatus::NoSecrets
        | ExecStatus::Invalid => true,
        _ => result.rc != target,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use model::{Interval, WallTime};
    use xml::Escaping;

    const VERSION: FeatureSet = FeatureSet::new(3, 20, 5);
    const UUID: &str = "d3fa8d09-1c5c-4a9c-b4d5-8a1f1c5c4a9c";

    fn result(action: &str, interval_ms: u64, rc: i32) -> OpResult {
        OpResult {
            call_id: 12,
            resource: "web".into(),
            action: action.into(),
            interval: Interval::from_ms(interval_ms),
            timeout_ms: 20_000,
            start_delay_ms: 0,
            user_data: Some(format!("5:3:0:{UUID}")),
            rc: OcfCode::new(rc),
            status: ExecStatus::Done,
            exit_reason: Some("broken".into()),
            output: None,
            resource_deleted: false,
            run_time: WallTime::from_secs(1000),
            rc_change_time: WallTime::from_secs(990),
            exec_time_ms: 30,
            queue_time_ms: 1,
            parameters: Parameters::from([
                ("state".into(), "/run/x".into()),
                ("CRM_meta_timeout".into(), "20000".into()),
                ("CRM_meta_interval".into(), interval_ms.to_string()),
                ("crm_feature_set".into(), "3.20.5".into()),
            ]),
            lists: ParameterLists::default(),
        }
    }

    fn entries(result: &OpResult) -> Vec<Element> {
        let mut resource = Element::new("lrm_resource");
        add_operation(&mut resource, result, "n1", "test", VERSION);
        resource.elements().cloned().collect()
    }

    #[test]
    fn a_start_is_recorded_to_the_letter() {
        let entries = entries(&result("start", 0, 0));
        assert_eq!(entries.len(), 1);
        // The digest is that of ` <parameters state="/run/x"/>\n`.
        assert_eq!(
            entries[0].to_string(),
            format!(
                r#"<lrm_rsc_op id="web_last_0" operation_key="web_start_0" operation="start" crm-debug-origin="test" crm_feature_set="3.20.5" transition-key="5:3:0:{UUID}" transition-magic="0:0;5:3:0:{UUID}" exit-reason="" on_node="n1" call-id="12" rc-code="0" op-status="0" interval="0" last-rc-change="1000" exec-time="30" queue-time="1" op-digest="{}"/>"#,
                xml::digest_v1(&xml::parse("<parameters state='/run/x'/>").unwrap(), Escaping::Modern)
            )
        );
    }

    #[test]
    fn where_a_result_goes_depends_on_what_it_is() {
        let ids = |result: &OpResult| -> Vec<String> {
            entries(result).iter().map(|entry| entry.id().unwrap().to_owned()).collect()
        };
        assert_eq!(ids(&result("monitor", 10_000, 0)), ["web_monitor_10000"]);
        assert_eq!(ids(&result("monitor", 10_000, 7)), ["web_last_failure_0"]);
        assert_eq!(ids(&result("start", 0, 1)), ["web_last_failure_0", "web_last_0"]);
        assert_eq!(ids(&result("migrate_to", 0, 1)), ["web_migrate_to_0"]);
        let mut probe = result("monitor", 0, 7);
        probe.user_data = Some(format!("5:3:7:{UUID}"));
        assert_eq!(ids(&probe), ["web_last_0"]);
        let mut timed_out = result("start", 0, 1);
        timed_out.status = ExecStatus::Timeout;
        let entry = &entries(&timed_out)[0];
        assert_eq!((entry.attr("op-status"), entry.attr("exit-reason")), (Some("2"), Some("broken")));
        let checked = OpResult { exit_reason: Some(PASSED_REASON.into()), ..result("start", 0, 0) };
        assert_eq!(entries(&checked)[0].attr("exit-reason"), Some(PASSED_REASON));
        assert_eq!(entries(&result("reload-agent", 0, 0))[0].attr("operation_key"), Some("web_start_0"));
    }

    #[test]
    fn digests_are_of_what_the_agent_says() {
        let mut start = result("start", 0, 0);
        start.parameters.insert("passwd".into(), "secret".into());
        start.lists = ParameterLists::new(Some(vec!["envfile", "passwd"]), &["passwd"]);
        let entry = &entries(&start)[0];
        let recorded = |name: &str| entry.attr(name).unwrap_or_default().to_owned();
        let digest = |text: &str| xml::digest_v1(&xml::parse(text).unwrap(), Escaping::Modern);
        assert_eq!(recorded("op-digest"), digest("<parameters passwd='secret' state='/run/x'/>"));
        assert_eq!(recorded("op-force-restart"), "  envfile passwd  ");
        assert_eq!(recorded("op-restart-digest"), digest("<parameters passwd='secret'/>"));
        assert_eq!(recorded("op-secure-params"), "  passwd  ");
        assert_eq!(recorded("op-secure-digest"), digest("<parameters state='/run/x'/>"));
        let monitor = OpResult { lists: start.lists, ..result("monitor", 10_000, 0) };
        assert_eq!(entries(&monitor)[0].attr("op-restart-digest"), None);
    }

    #[test]
    fn nobody_s_results_have_a_key_all_the_same() {
        let mut fake = result("asyncmon", 0, 1);
        fake.user_data = None;
        assert_eq!(entries(&fake)[0].attr("transition-key"), Some(format!("12:-1:0:{FAKE_UUID}").as_str()));
    }

    #[test]
    fn history_remembers_failure_until_told_and_monitors_until_stopped() {
        let mut history =
            ResourceHistory::new(Agent { class: "ocf".into(), provider: None, kind: "x".into() });
        history.record(&result("start", 0, 0));
        history.record(&result("monitor", 10_000, 0));
        history.record(&result("monitor", 10_000, 7));
        assert!(history.is_active() && history.failed_as("monitor", Interval::from_ms(10_000)));
        assert_eq!(history.recurring.len(), 1);
        assert_eq!(history.stop_parameters.as_ref().unwrap().len(), 2);
        history.record(&result("stop", 0, 0));
        assert!(!history.is_active() && history.recurring.is_empty() && history.failed.is_some());
    }

    #[test]
    fn a_probe_does_not_hide_the_failure_of_a_running_monitor() {
        let mut history =
            ResourceHistory::new(Agent { class: "ocf".into(), provider: None, kind: "x".into() });
        history.record(&OpResult {
            call_id: 11,
            user_data: Some(format!("5:3:7:{UUID}")),
            ..result("monitor", 0, 0)
        });
        for rc in [0, 7, 0] {
            history.record(&result("monitor", 10_000, rc));
        }
        let lrm = to_lrm(&NodeHistory::from([("web".to_owned(), history.clone())]), &[], "1", "n1", VERSION);
        let failure = lrm.descendants().find(|it| it.id() == Some("web_last_failure_0")).unwrap();
        assert_eq!(failure.attr("rc-code"), Some("7"));
        history.record(&result("stop", 0, 0));
        assert!(history.recurring_failure().is_none());
    }

    #[test]
    fn a_start_that_failed_is_told_though_something_else_failed_since() {
        let agent = Agent { class: "ocf".into(), provider: None, kind: "x".into() };
        let mut history = ResourceHistory::new(agent);
        history.record(&result("stop", 0, 0));
        history.record(&result("start", 0, 1));
        history.record(&result("monitor", 10_000, 1));
        let known = NodeHistory::from([("web".to_owned(), history)]);
        let lrm = to_lrm(&known, &[], "1", "n1", FeatureSet::new(3, 20, 5));
        let resource = lrm.child("lrm_resources").and_then(|all| all.child("lrm_resource")).unwrap();
        let entry = |id: &str| resource.child_with_id("lrm_rsc_op", id).unwrap().attr("operation_key");
        assert_eq!(entry("web_last_0"), Some("web_start_0"));
        assert_eq!(entry("web_last_failure_0"), Some("web_monitor_10000"));
    }
}
