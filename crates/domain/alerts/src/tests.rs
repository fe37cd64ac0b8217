// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests alert parsing and the environment of alert agents.

use super::*;
use messages::execd::{OpResult, ParameterLists, Parameters};
use messages::fencer::{ActionResult, FenceNotice, OpState};
use model::{ExecStatus, Interval, OcfCode};

const NOW: WallTime = WallTime { secs: 1_000_000_000, nanos: 1_500_000 };

fn read(inside: &str) -> (Alerts, Vec<String>) {
    let alerts = xml::parse(&format!("<alerts>{inside}</alerts>")).unwrap();
    Alerts::read(Some(&alerts), NOW, &LocalTime::default())
}

fn told(alerts: &Alerts, kind: EventKind<'_>) -> Vec<Alert> {
    alerts.of(&Event { node: "n1", kind }, NOW, &LocalTime::default(), CompatLevel::NEWEST)
}

fn recipients(alerts: &Alerts, kind: EventKind<'_>) -> Vec<String> {
    told(alerts, kind).into_iter().map(|alert| alert.variables["CRM_alert_recipient"].clone()).collect()
}

const NODE: EventKind<'static> = EventKind::Node { id: 1, is_member: false };
const LOAD: EventKind<'static> = EventKind::Attribute { id: 1, name: "load", value: Some("5") };
const PING: EventKind<'static> = EventKind::Attribute { id: 1, name: "ping", value: None };

#[test]
fn a_recipient_has_what_its_alert_has_unless_it_says_otherwise() {
    let (alerts, issues) = read(
        "<alert id='a' path='/a.sh'><instance_attributes id='i'><nvpair id='1' name='color' value='red'/>\
         <nvpair id='2' name='size' value='5'/></instance_attributes><meta_attributes id='m'>\
         <nvpair id='3' name='timeout' value='5s'/><nvpair id='4' name='timestamp-format' value='%Y'/></meta_attributes>\
         <recipient id='r1' value='x'/><recipient id='r2' value='y'><instance_attributes id='j'>\
         <nvpair id='5' name='color' value='blue'/></instance_attributes><meta_attributes id='n'>\
         <nvpair id='6' name='timeout' value='soon'/></meta_attributes></recipient></alert>",
    );
    assert_eq!(issues, ["Alert a has invalid timeout 'soon'; using 30s"]);
    let sent = told(&alerts, NODE);
    let seen: Vec<_> = sent
        .iter()
        .map(|alert| {
            (alert.variables["CRM_alert_recipient"].as_str(), alert.timeout_ms, &*alert.variables["color"])
        })
        .collect();
    assert_eq!(seen, [("y", 30_000, "blue"), ("x", 5_000, "red")]);
    assert_eq!((&*sent[0].variables["size"], &*sent[0].variables["CRM_alert_timestamp"]), ("5", "2001"));
}

#[test]
fn only_what_is_selected_is_told() {
    let (alerts, _) = read(
        "<alert id='a' path='/a.sh'><select><select_attributes><attribute id='t' name='load'/></select_attributes></select>\
         <recipient id='r1' value='x'/><recipient id='r2' value='y'><select><select_nodes/></select></recipient></alert>\
         <alert id='b' path='/b.sh'><recipient id='r3' value='usual'/></alert>\
         <alert id='c' path='/c.sh'><select><select_attributes/></select></alert>",
    );
    assert_eq!(recipients(&alerts, NODE), ["usual", "y"]);
    assert_eq!(recipients(&alerts, LOAD), ["", "x"]);
    assert_eq!(recipients(&alerts, PING), [""]);
}

#[test]
fn alerts_can_be_off_and_rules_may_say_when() {
    let rule = |end: &str| {
        format!(
            "<meta_attributes id='m{end}'><rule id='r{end}' boolean-op='and'><date_expression id='d{end}' operation='lt' \
             end='{end}'/></rule><nvpair id='e{end}' name='enabled' value='false'/></meta_attributes>"
        )
    };
    let alert = |id: &str, end: &str| {
        format!("<alert id='{id}' path='/x'>{}<recipient id='r{id}' value='{id}'/></alert>", rule(end))
    };
    let (alerts, _) = read(&(alert("past", "2000-01-01") + &alert("future", "2030-01-01")));
    assert_eq!(recipients(&alerts, NODE), ["past"]);
    let (none, issues) = read("<alert id='x'/><alert path='/y'/>");
    assert!(none.is_empty());
    assert_eq!(
        issues,
        ["Ignoring alert x because it has no path", "Ignoring alert (unnamed) because it has no id"]
    );
}

fn result(action: &str, interval_ms: u64) -> OpResult {
    OpResult {
        call_id: 12,
        resource: "web".into(),
        action: action.into(),
        interval: Interval::from_ms(interval_ms),
        timeout_ms: 20_000,
        start_delay_ms: 0,
        user_data: None,
        rc: OcfCode::NOT_RUNNING,
        status: ExecStatus::Done,
        exit_reason: None,
        output: None,
        resource_deleted: false,
        run_time: WallTime::default(),
        rc_change_time: WallTime::default(),
        exec_time_ms: 30,
        queue_time_ms: 0,
        parameters: Parameters::default(),
        lists: ParameterLists::default(),
    }
}

#[test]
fn agents_are_told_by_all_names_they_may_know() {
    let (alerts, _) = read("<alert id='a' path='/a.sh'/>");
    let failed = result("monitor", 10_000);
    let event = Event { node: "n1", kind: EventKind::Resource { result: &failed, target_rc: OcfCode::OK } };
    assert!(event.triggers_alerts());
    let variables = |compat| alerts.of(&event, NOW, &LocalTime::default(), compat).remove(0).variables;
    let new = variables(CompatLevel::NEWEST);
    let text: Vec<String> = new.iter().map(|(name, value)| format!("{name}={value}")).collect();
    assert_eq!(
        text,
        [
            "CRM_alert_desc=Not running",
            "CRM_alert_exec_time=30",
            "CRM_alert_interval=10000",
            "CRM_alert_kind=resource",
            "CRM_alert_node=n1",
            "CRM_alert_rc=7",
            "CRM_alert_recipient=",
            "CRM_alert_rsc=web",
            "CRM_alert_status=0",
            "CRM_alert_target_rc=0",
            "CRM_alert_task=monitor",
            "CRM_alert_timestamp=01:46:40.001500",
            "CRM_alert_timestamp_epoch=1000000000",
            "CRM_alert_timestamp_usec=001500",
            "CRM_alert_version=3.0.2",
        ]
    );
    let old = variables(CompatLevel::V2_1_5);
    assert_eq!(
        (old.len(), &*old["CRM_notify_desc"], &*old["CRM_alert_desc"]),
        (30, "not running", "not running")
    );
}

#[test]
fn probes_that_find_what_they_should_are_no_news() {
    let probe = result("monitor", 0);
    let triggers_alerts = |target_rc| {
        Event { node: "n1", kind: EventKind::Resource { result: &probe, target_rc } }.triggers_alerts()
    };
    assert!(!triggers_alerts(OcfCode::NOT_RUNNING));
    assert!(triggers_alerts(OcfCode::OK));
}

#[test]
fn clocks_are_changed_when_the_table_says() {
    let local = LocalTime::new(vec![(100, 3600), (200, 7200)]);
    let offset = |secs| local.date_time(WallTime::from_secs(secs)).offset_s();
    assert_eq!((offset(5), offset(199), offset(200)), (3600, 3600, 7200));
}

/// The variables of an event, without those common to all alerts.
fn own(kind: EventKind<'_>) -> String {
    let (alerts, _) = read(
        "<alert id='a' path='/a.sh'><select><select_nodes/><select_fencing/><select_resources/>\
                            <select_attributes/></select></alert>",
    );
    let variables = told(&alerts, kind).remove(0).variables;
    let own = variables.iter().filter_map(|(name, value)| {
        let name = name.strip_prefix("CRM_alert_")?;
        let common = name == "recipient" || name == "version" || name.starts_with("timestamp");
        (!common).then(|| format!("{name}={value}"))
    });
    own.collect::<Vec<_>>().join(" ")
}

/// The lines are those that an agent has written on a cluster of Pacemaker 3.0.2.
#[test]
fn agents_are_told_what_pacemaker_tells() {
    let ended =
        |action: &str, interval_ms, status, rc| OpResult { status, rc, ..result(action, interval_ms) };
    for (result, target_rc, line) in [
        (
            ended("start", 0, ExecStatus::Timeout, OcfCode::UNKNOWN_ERROR),
            OcfCode::OK,
            "desc=Timed out exec_time=30 interval=0 kind=resource node=n1 rc=1 rsc=web status=2 target_rc=0 task=start",
        ),
        (
            ended("monitor", 2000, ExecStatus::Cancelled, OcfCode::OK),
            OcfCode::OK,
            "desc=Cancelled exec_time=30 interval=2000 kind=resource node=n1 rc=0 rsc=web status=1 target_rc=0 task=monitor",
        ),
        (
            ended("monitor", 0, ExecStatus::NotInstalled, OcfCode::NOT_INSTALLED),
            OcfCode::NOT_RUNNING,
            "desc=Not installed exec_time=30 interval=0 kind=resource node=n1 rc=5 rsc=web status=7 target_rc=7 task=monitor",
        ),
    ] {
        assert_eq!(own(EventKind::Resource { result: &result, target_rc }), line);
    }
    let notice = |delegate: Option<&str>, result| FenceNotice {
        remote_op: "71cd1404".into(),
        state: OpState::Done,
        target: "n1".into(),
        action: "off".into(),
        delegate: delegate.map(str::to_owned),
        origin: "n2".into(),
        client_id: None,
        client_name: Some("stonith_admin.407".into()),
        result,
        lasted_ms: None,
    };
    let nobody = ActionResult { status: ExecStatus::NoFenceDevice, ..ActionResult::ok() };
    for (notice, line) in [
        (
            notice(Some("a human"), ActionResult::ok()),
            "desc=Operation off of n1 by a human for stonith_admin.407@n2: OK (ref=71cd1404) kind=fencing node=n1 rc=0 \
             task=st_notify_fence",
        ),
        (
            notice(None, nobody),
            "desc=Operation off of n1 by the cluster for stonith_admin.407@n2: No fence device (ref=71cd1404) kind=fencing \
             node=n1 rc=-19 task=st_notify_fence",
        ),
    ] {
        assert_eq!(own(EventKind::Fencing(&notice)), line);
    }
    assert_eq!(own(NODE), "desc=lost kind=node node=n1 nodeid=1");
    assert_eq!(own(PING), "attribute_name=ping attribute_value= kind=attribute node=n1 nodeid=1");
}
