// SPDX-License-Identifier: GPL-2.0-or-later
//! Plans of changes to a resource whose history is like a real node's.

use super::*;
use model::WallTime;

const NOW: WallTime = WallTime::from_secs(1_800_000_000);
const PLAIN: &str = "<primitive id='db' class='ocf' provider='lab' type='old'>PARAMETERS</primitive>";
const DERIVED: &str = "<template id='t' class='ocf' provider='lab' type='old'>PARAMETERS</template><primitive id='db' template='t'/>";
const PARAMETERS: &str = "<instance_attributes id='i'><nvpair id='p' name='place' value='here'/>\
                          <nvpair id='c' name='colour' value='red'/></instance_attributes>";

/// Returns a CIB in which `db` was started with this result, by an agent that can reload `colour` but not `place`.
fn started(resources: &str, rc: u8) -> String {
    let digest = |pairs: &[(&str, &str)]| xml::digest_of_parameters(pairs.iter().copied(), Escaping::Modern);
    let (all, restart) = (digest(&[("colour", "red"), ("place", "here")]), digest(&[("place", "here")]));
    let record = |id: &str, operation: &str, call: u8, rc: u8| {
        format!(
            "<lrm_rsc_op id='db_{id}_0' operation_key='db_{operation}_0' operation='{operation}' call-id='{call}' rc-code='{rc}' \
             op-status='0' interval='0' transition-key='{call}:1:0:x' transition-magic='0:{rc};{call}:1:0:x' op-digest='{all}' \
             op-force-restart=' place ' op-restart-digest='{restart}' crm_feature_set='3.20.5'/>"
        )
    };
    let (history, count) = match rc {
        0 => (record("last", "start", 1, 0), ""),
        _ => (
            record("last_failure", "start", 1, rc) + &record("last", "stop", 2, 0),
            "<nvpair id='f' name='fail-count-db#start_0' value='INFINITY'/>",
        ),
    };
    format!(
        "<cib validate-with='pacemaker-4.0' have-quorum='1' dc-uuid='1'><configuration><crm_config><cluster_property_set id='o'>\
         <nvpair id='s' name='stonith-enabled' value='false'/></cluster_property_set></crm_config>\
         <nodes><node id='1' uname='n1'/></nodes><resources>{}</resources><constraints/></configuration>\
         <status><node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'>\
         <transient_attributes id='1'><instance_attributes id='status-1'>{count}</instance_attributes></transient_attributes>\
         <lrm id='1'><lrm_resources><lrm_resource id='db' class='ocf' provider='lab' type='old'>{history}</lrm_resource>\
         </lrm_resources></lrm></node_state></status></cib>",
        resources.replace("PARAMETERS", PARAMETERS)
    )
}

/// Returns the steps after the first `from` in the CIB is replaced. The cluster must settle.
fn steps(cib: &str, from: &str, to: &str) -> Vec<String> {
    let [old, new] = [cib, &cib.replacen(from, to, 1)].map(|text| xml::parse(text).unwrap());
    let plan = plan::plan(&old, &new, NOW, &mut |cluster, graph, cib| executed(cluster, graph, cib, NOW));
    assert!(plan.complete && plan.baseline_steps.is_empty(), "{:?}", plan.steps);
    plan.steps
}

#[test]
fn a_changed_parameter_or_agent_restarts_a_resource_once() {
    for resources in [PLAIN, DERIVED] {
        for (from, to) in [("here", "there"), ("type='old'", "type='new'"), ("'lab'", "'other'")] {
            assert_eq!(
                steps(&started(resources, 0), from, to),
                ["stop of db on n1", "start of db on n1"],
                "{to}"
            );
        }
    }
}

#[test]
fn a_reloadable_parameter_reloads_it_once() {
    assert_eq!(steps(&started(PLAIN, 0), "'red'", "'blue'"), ["reload-agent of db on n1"]);
}

#[test]
fn a_corrected_parameter_clears_the_failure_and_starts_it() {
    assert_eq!(steps(&started(PLAIN, 1), "here", "there"), ["start of db on n1"]);
}

#[test]
fn a_corrected_agent_is_started() {
    let not_installed =
        started(PLAIN, 5).replace("start", "monitor").replace("name='fail-count", "name='other");
    assert_eq!(steps(&not_installed, "type='old'", "type='new'"), ["start of db on n1"]);
}

#[test]
fn a_restart_is_in_danger_from_a_check_that_has_never_passed() {
    let check =
        "<meta_attributes id='m'><nvpair id='k' name='check' value='80'/></meta_attributes></primitive>";
    let untried = started(PLAIN, 0).replace("</primitive>", check);
    let monitor = format!(
        "<lrm_rsc_op id='db_monitor_9000' operation_key='db_monitor_9000' operation='monitor' call-id='2' rc-code='0' op-status='0' \
         interval='9000' transition-key='2:1:0:x' transition-magic='0:0;2:1:0:x' systole-doubt='2 {}refused'/></lrm_resource>",
        model::check::NEVER_PASSED_REASON
    );
    let operation = "<operations><op id='w' name='monitor' interval='9s'/></operations></primitive>";
    let failing = untried.replace("</lrm_resource>", &monitor).replace("</primitive>", operation);
    let caveats = |old: &str, new: String| {
        let [old, new] = [old, &new].map(|text| xml::parse(text).unwrap());
        let plan = plan::plan(&old, &new, NOW, &mut |cluster, graph, cib| executed(cluster, graph, cib, NOW));
        [plan.unfit_actions.concat(), plan.uncertain.concat()]
    };
    let restarted = |cib: &str| cib.replacen("'here'", "'there'", 1);
    let danger = "the check of db has never passed on n1, so its start would fail on every node";
    assert_eq!(caveats(&failing, restarted(&failing)), [danger, ""]);
    let doubt = "the check of db has never been tried, and its start waits for it";
    assert_eq!(caveats(&untried, restarted(&untried)), ["", doubt]);
    let new = "the start of db waits for a new check";
    assert_eq!(caveats(&failing, restarted(&failing).replace("'80'", "'81'")), ["", new]);
    assert_eq!(caveats(&started(PLAIN, 0), restarted(&untried)), ["", new]);
    for harmless in [failing.replace("'red'", "'blue'"), restarted(&failing).replace("'check'", "'note'")] {
        assert_eq!(caveats(&failing, harmless), ["", ""]);
    }
}
