// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests the planning and evaluation of fencing rehearsals.

use crate::drill::Votes;
use crate::lint::Severity;
use crate::rehearse::{Outcome, Problem, TargetPlan, Targeting, Trial, real_test_blocker, target_plans};
use model::WallTime;
use model::witness::{Condition, REPORT_ATTRIBUTE, Report};
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

const NOW: WallTime = WallTime::from_secs(1_767_225_600);

fn cib(resources: &str, more: &str) -> Element {
    let state = |id: u32| {
        format!(
            "<node_state id='{id}' uname='n{id}' in_ccm='true' crmd='online' join='member' expected='member'>
             <transient_attributes id='{id}'/><lrm id='{id}'><lrm_resources/></lrm></node_state>"
        )
    };
    let text = format!(
        "<cib have-quorum='1' dc-uuid='1'><configuration><crm_config/><nodes><node id='1' uname='n1'/>
         <node id='2' uname='n2'><instance_attributes id='i'><nvpair id='s' name='standby' value='on'/>
         <nvpair id='r' name='rack' value='7'/></instance_attributes></node></nodes><resources>{resources}</resources>
         <constraints/>{more}</configuration><status>{}{}</status></cib>",
        state(1),
        state(2)
    );
    xml::parse(&text).unwrap()
}

fn device(id: &str, parameters: &str) -> String {
    format!(
        "<primitive id='{id}' class='stonith' type='fence_{id}'><instance_attributes id='{id}-i'>{parameters}</instance_attributes></primitive>"
    )
}

fn names(part: &TargetPlan) -> Vec<(Option<u32>, Vec<&str>)> {
    part.steps
        .iter()
        .map(|step| (step.level, step.devices.iter().map(|device| device.id.as_str()).collect()))
        .collect()
}

#[test]
fn topology_levels_take_precedence_over_device_targets() {
    let list = |hosts: &str| format!("<nvpair id='h{}' name='pcmk_host_list' value='{hosts}'/>", hosts.len());
    let devices = device("a", &list("N1 n2")) + &device("b", &list("n1")) + &device("c", "");
    let plain = target_plans(&cib(&devices, ""), NOW, None);
    assert_eq!(names(&plain[0]), [(None, vec!["a"]), (None, vec!["b"]), (None, vec!["c"])]);
    assert_eq!(names(&plain[1]), [(None, vec!["a"]), (None, vec!["c"])]);
    assert_eq!(
        [0, 1].map(|step| plain[1].steps[step].devices[0].targeting),
        [Targeting::Included, Targeting::MustList]
    );
    let wrong =
        "<fencing-topology><fencing-level id='x' index='1' target='n2' devices='b'/></fencing-topology>";
    assert_eq!(
        target_plans(&cib(&devices, wrong), NOW, None)[1].steps[0].devices[0].targeting,
        Targeting::Excluded
    );
    let topology = "<fencing-topology><fencing-level id='x' index='2' target='n1' devices='b'/>
        <fencing-level id='y' index='1' target='n1' devices='a,c'/>
        <fencing-level id='z' index='1' target-pattern='n.' devices='c'/>
        <fencing-level id='v' index='2' target-pattern='n[23]' devices='a'/>
        <fencing-level id='w' index='3' target-attribute='rack' target-value='7' devices='a'/></fencing-topology>";
    let levels = target_plans(&cib(&devices, topology), NOW, None);
    assert_eq!(names(&levels[0]), [(Some(1), vec!["a", "c"]), (Some(2), vec!["b"])]);
    assert_eq!(names(&levels[1]), [(Some(1), vec!["c"])]);
    assert_eq!(target_plans(&cib(&devices, topology), NOW, Some("N2")), levels[1..]);
}

/// Evaluates the given test results for n2's device.
fn evaluate(parameters: &str, trials: &[(&str, Outcome, u64)]) -> Vec<Problem> {
    let cib = cib(&device("a", parameters), "");
    let parts = target_plans(&cib, NOW, Some("n2"));
    let trial = |(host, outcome, took_ms): &(&str, Outcome, u64)| Trial {
        target: "n2".into(),
        device: "a".into(),
        host: (*host).into(),
        took_ms: *took_ms,
        outcome: outcome.clone(),
    };
    let trials: Vec<Trial> = trials.iter().map(trial).collect();
    let own = BTreeSet::from(["n2".to_owned(), "192.0.2.2".to_owned()]);
    crate::rehearse::evaluate(&cib, NOW, &parts, &trials, &BTreeMap::from([("n2".to_owned(), own)]))
}

#[test]
fn fencing_problems_are_reported() {
    let failed = || Outcome::Failed("wrong password".into());
    assert_eq!(evaluate("", &[("n1", Outcome::Works, 100)]), []);
    let texts = |remarks: Vec<Problem>| -> Vec<(Severity, String)> {
        remarks.into_iter().map(|remark| (remark.severity, remark.text)).collect()
    };
    let nothing = || (Severity::Danger, "no working device or level can fence it".to_owned());
    assert_eq!(
        texts(evaluate("", &[("n1", failed(), 100), ("n3", failed(), 100)])),
        [(Severity::Danger, "a failed when tested from n1, n3: wrong password".to_owned()), nothing()]
    );
    assert_eq!(
        texts(evaluate("", &[("n1", Outcome::Works, 100), ("n3", failed(), 100)])),
        [(Severity::Warning, "a failed when tested from n3: wrong password".to_owned())]
    );
    assert_eq!(
        texts(evaluate("", &[("n1", Outcome::Absent, 1), ("n2", Outcome::Works, 100)])),
        [(Severity::Danger, "only n2 itself can use a".to_owned()), nothing()]
    );
    let own = "<nvpair id='p' name='ip' value='192.0.2.2'/>";
    assert_eq!(
        texts(evaluate(own, &[("n1", Outcome::Works, 100)])),
        [(Severity::Danger, "a uses address 192.0.2.2, which belongs to n2 itself".to_owned())]
    );
    let short = "<nvpair id='p' name='pcmk_off_timeout' value='10s'/>";
    assert_eq!(
        texts(evaluate(short, &[("n1", Outcome::Works, 2_600)])),
        [(
            Severity::Warning,
            "a took 2.6 s for a status query, and the fencing timeout is only 10.0 s".to_owned()
        )]
    );
}

#[test]
fn only_a_node_that_runs_nothing_is_fenced_for_real() {
    let cluster = scheduler::unpack(&cib("", ""), NOW).0;
    let blocker =
        |node| real_test_blocker(&cluster, &Votes { present: 2, needed: 1, ..Votes::default() }, node);
    assert_eq!(blocker("n2"), None);
    assert!(blocker("n1").unwrap().contains("is not in standby"));
    assert_eq!(blocker("n9").unwrap(), "there is no node n9");
}

#[test]
fn a_node_whose_votes_are_needed_is_not_fenced_for_real() {
    let cluster = scheduler::unpack(&cib("", ""), NOW).0;
    let third_is_absent = Votes { present: 2, needed: 2, ..Votes::default() };
    let has_two = Votes { of_nodes: [("2".into(), 2)].into(), present: 4, needed: 3, ..Votes::default() };
    let device_is_dead = Votes { device: Some(0), ..third_is_absent.clone() };
    for votes in [third_is_absent, has_two, device_is_dead] {
        assert!(real_test_blocker(&cluster, &votes, "n2").unwrap().starts_with("without it, quorum is lost"));
    }
}

#[test]
fn no_node_is_fenced_for_real_if_the_other_could_not_claim_the_witness() {
    let blocker = |conditions: [Option<Condition>; 2]| {
        let mut cib = cib("", "");
        let options = "<cluster_property_set id='o'><nvpair id='w' name='witness' value='systole://w/a/b'/>\
                       <nvpair id='k' name='witness-secret' value='k'/></cluster_property_set>";
        cib.child_or_insert("configuration").child_or_insert("crm_config").push(xml::parse(options).unwrap());
        for (state, condition) in cib.child_or_insert("status").elements_mut().zip(conditions) {
            let Some(condition) = condition else { continue };
            let report = Report { condition, place: 1, error: String::new() };
            let set = format!(
                "<instance_attributes id='s'><nvpair id='r' name='{REPORT_ATTRIBUTE}' value='{report}'/></instance_attributes>"
            );
            state.child_or_insert("transient_attributes").push(xml::parse(&set).unwrap());
        }
        let votes = Votes { present: 2, needed: 1, ..Votes::default() };
        real_test_blocker(&scheduler::unpack(&cib, NOW).0, &votes, "n2")
    };
    let (ready, cut_off) = (Some(Condition::Ready), Some(Condition::Unreachable));
    for sound in [[ready, ready], [ready, cut_off], [cut_off, cut_off]] {
        assert_eq!(blocker(sound), None, "{sound:?}");
    }
    for survivor in [cut_off, Some(Condition::Unsaved), None] {
        assert!(blocker([survivor, ready]).unwrap().contains("n1 cannot claim the witness"), "{survivor:?}");
    }
}
