// SPDX-License-Identifier: GPL-2.0-or-later
//! Starts, stops and probes that have failed and were never followed by one that succeeded, or have never ended.
//!
//! What they have left behind may run. The scheduler forgets the failure, as Pacemaker does, when `failure-timeout` is over, and
//! has the node asked anew before it starts the resource anywhere. A node that is out of reach cannot be asked. So the DC shows it
//! to the scheduler as if it had just failed there, where failures are forgotten at all: the scheduler writes that date into the log.
//!
//! Given: the CIB for the scheduler, the time. Leaves to others: everything that follows.

use model::status::online_since;
use model::{OcfCode, WallTime};
use xml::Element;

pub(super) fn number(operation: &Element, name: &str) -> i64 {
    operation.attr(name).and_then(|text| text.parse().ok()).unwrap_or(-1)
}

/// Whether nobody knows what is left after this.
fn is_doubtful(operation: &Element) -> bool {
    const CLEAR: [OcfCode; 4] =
        [OcfCode::OK, OcfCode::NOT_INSTALLED, OcfCode::NOT_CONFIGURED, OcfCode::UNIMPLEMENT_FEATURE];
    let is_pending = number(operation, "op-status") == -1;
    let rc = rc_of(operation);
    !is_pending
        && (changes(operation) && !CLEAR.contains(&rc) || is_probe(operation) && !TELLING.contains(&rc))
}

/// What a probe says that has found out whether the resource runs, or could.
const TELLING: [OcfCode; 7] = [
    OcfCode::OK,
    OcfCode::NOT_RUNNING,
    OcfCode::RUNNING_PROMOTED,
    OcfCode::FAILED_PROMOTED,
    OcfCode::NOT_INSTALLED,
    OcfCode::NOT_CONFIGURED,
    OcfCode::UNIMPLEMENT_FEATURE,
];

fn rc_of(operation: &Element) -> OcfCode {
    OcfCode::new(i32::try_from(number(operation, "rc-code")).unwrap_or(-1))
}

fn changes(operation: &Element) -> bool {
    matches!(operation.attr("operation"), Some("start" | "stop"))
}

fn is_probe(operation: &Element) -> bool {
    operation.attr("operation") == Some("monitor") && number(operation, "interval") == 0
}

fn has_leftovers(resource: &Element) -> bool {
    let call = |operation: &Element| number(operation, "call-id");
    let operations = || resource.elements_named("lrm_rsc_op");
    let failed = operations().filter(|operation| is_doubtful(operation)).map(call).max();
    // After that it runs, or not, as everybody knows.
    let is_settled = |operation: &&Element| {
        changes(operation) && rc_of(operation) == OcfCode::OK
            || is_probe(operation) && TELLING.contains(&rc_of(operation))
    };
    let settled = operations().filter(is_settled).map(call).max();
    failed > settled
}

pub(super) fn can_be_asked(state: &Element) -> bool {
    state.attr("join") == Some("member") && state.attr("crmd").is_some_and(|crmd| online_since(crmd) > 0)
}

pub(super) fn forgets_failures(cib: &Element) -> bool {
    let configuration = cib.child("configuration");
    let mut pairs = configuration.into_iter().flat_map(Element::descendants);
    pairs.any(|pair| pair.attr("name") == Some("failure-timeout"))
}

pub(super) fn state_mut<'a>(cib: &'a mut Element, node: &str) -> Option<&'a mut Element> {
    cib.child_mut("status")?.child_with_id_mut("node_state", node)
}

pub(super) fn history_mut<'a>(state: &'a mut Element, resource: &str) -> Option<&'a mut Element> {
    state.child_mut("lrm")?.child_mut("lrm_resources")?.child_with_id_mut("lrm_resource", resource)
}

/// Gives them the date of now.
pub(super) fn remind_of_leftovers(cib: &mut Element, now: WallTime) {
    let states = cib.child("status").map(|status| status.elements_named("node_state")).into_iter().flatten();
    let resources = |state: &Element| state.descend(&["lrm", "lrm_resources"]).cloned();
    let mut found = Vec::new();
    for state in states.filter(|state| !can_be_asked(state)) {
        let resources = resources(state);
        let resources = resources.iter().flat_map(|resources| resources.elements_named("lrm_resource"));
        let leaving = resources.filter(|resource| has_leftovers(resource));
        found
            .extend(leaving.filter_map(|resource| Some((state.id()?.to_owned(), resource.id()?.to_owned()))));
    }
    if found.is_empty() || !forgets_failures(cib) {
        return;
    }
    for (node, resource) in found {
        let Some(state) = state_mut(cib, &node) else { continue };
        renew_last_failures(state, &resource, now);
        let Some(resource) = history_mut(state, &resource) else { continue };
        for operation in resource.elements_mut().filter(|operation| is_doubtful(operation)) {
            operation.set_attr("last-rc-change", now.secs);
        }
    }
}

/// A stop or a demotion that is under way is recorded in the place of what it is to end, and tells the scheduler nothing. If the
/// node's controller goes after it has asked for leave, the node would pass for clean. So it is shown as beginning what it has not
/// been seen to end.
pub(super) fn remind_of_unfinished(cib: &mut Element) {
    let undoes = |operation: &Element| match (operation.attr("op-status")?, operation.attr("operation")?) {
        ("-1", "stop") => Some("start"),
        ("-1", "demote") => Some("promote"),
        _ => None,
    };
    for state in cib.child_mut("status").into_iter().flat_map(Element::elements_mut) {
        let is_gone = state.attr("crmd").is_some_and(|crmd| online_since(crmd) == 0);
        if !is_gone || state.descendants().all(|element| undoes(element).is_none()) {
            continue;
        }
        let resources = state.child_mut("lrm").and_then(|lrm| lrm.child_mut("lrm_resources"));
        for operation in resources.into_iter().flat_map(Element::elements_mut).flat_map(Element::elements_mut)
        {
            operation.set_attr_opt("operation", undoes(operation));
        }
    }
}

/// Fail counts that are over would be cleared, and the failure's record with them.
fn renew_last_failures(state: &mut Element, resource: &str, now: WallTime) {
    let prefix = format!("last-failure-{resource}");
    let sets = state.child_mut("transient_attributes").into_iter().flat_map(Element::elements_mut);
    for pair in sets.flat_map(Element::elements_mut) {
        if pair.attr("name").and_then(|name| name.split('#').next()) == Some(&*prefix) {
            pair.set_attr("value", now.secs);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn dates(operations: &str) -> Vec<String> {
        let text = format!(
            "<cib><configuration><nvpair name='failure-timeout'/></configuration><status><node_state id='1'><lrm id='1'>\
             <lrm_resources><lrm_resource id='db'>{operations}</lrm_resource></lrm_resources></lrm></node_state></status></cib>"
        );
        let mut cib = xml::parse(&text).unwrap();
        // Where no failure is forgotten, all keep their dates.
        let mut other = cib.clone();
        other.child_mut("configuration").unwrap().pop();
        let unchanged = other.clone();
        remind_of_leftovers(&mut other, WallTime::from_secs(900));
        assert_eq!(other, unchanged);
        // So do those of a node that can be asked.
        let mut there = cib.clone();
        let state = there.child_mut("status").and_then(|status| status.child_with_id_mut("node_state", "1"));
        let state = state.unwrap();
        state.set_attr("join", "member");
        state.set_attr("crmd", "online");
        let unchanged = there.clone();
        remind_of_leftovers(&mut there, WallTime::from_secs(900));
        assert_eq!(there, unchanged);
        remind_of_leftovers(&mut cib, WallTime::from_secs(900));
        let operations = cib.descendants().filter(|element| element.name() == "lrm_rsc_op");
        operations.map(|operation| operation.attr("last-rc-change").unwrap().to_owned()).collect()
    }

    fn operation(action: &str, call: i32, rc: i32) -> String {
        format!(
            "<lrm_rsc_op id='{action}{call}' operation='{action}' call-id='{call}' rc-code='{rc}' op-status='0' \
             last-rc-change='100'/>"
        )
    }

    #[test]
    fn its_fail_count_is_not_over_either() {
        let text = format!(
            "<cib><configuration><nvpair name='failure-timeout'/></configuration><status><node_state id='1'><transient_attributes id='1'><instance_attributes id='s'>\
             <nvpair id='a' name='last-failure-db#start_0' value='100'/><nvpair id='b' name='last-failure-web#start_0' value='100'/>\
             </instance_attributes></transient_attributes><lrm id='1'><lrm_resources><lrm_resource id='db'>{}</lrm_resource>\
             </lrm_resources></lrm></node_state></status></cib>",
            operation("start", 5, 1)
        );
        let mut cib = xml::parse(&text).unwrap();
        remind_of_leftovers(&mut cib, WallTime::from_secs(900));
        let pairs = cib.descendants().filter(|element| element.name() == "nvpair");
        assert_eq!(pairs.filter_map(|pair| pair.attr("value")).collect::<Vec<_>>(), ["900", "100"]);
    }

    #[test]
    fn a_failure_is_fresh_until_the_resource_was_started_or_stopped() {
        let (probe, failed) = (operation("monitor", 3, 7), operation("start", 5, 1));
        assert_eq!(dates(&format!("{failed}{probe}")), ["900", "100"]);
        assert_eq!(dates(&format!("{failed}{}", operation("stop", 6, 0))), ["100", "100"]);
        assert_eq!(dates(&format!("{}{failed}", operation("stop", 4, 0))), ["100", "900"]);
        assert_eq!(dates(&format!("{failed}{}", operation("stop", 6, 1))), ["900", "900"]);
        assert_eq!(dates(&format!("{failed}{}", operation("start", 6, 0))), ["100", "100"]);
        // A probe that was answered by nobody says nothing; one that was answered says all.
        let probe = |call, rc| operation("monitor", call, rc).replace("op-status", "interval='0' op-status");
        assert_eq!(dates(&format!("{}{}", probe(3, 7), probe(6, 1))), ["100", "900"]);
        assert_eq!(dates(&format!("{}{failed}", probe(6, 7))), ["100", "100"]);
        // It runs, or there is nothing that could.
        assert_eq!(dates(&operation("start", 5, 0)), ["100"]);
        assert_eq!(dates(&operation("start", 5, 5)), ["100"]);
    }

    #[test]
    fn what_a_node_was_ending_when_its_controller_went_is_still_there() {
        for (crmd, action, status, shown) in [
            ("0", "stop", -1, "start"),
            ("offline", "demote", -1, "promote"),
            ("0", "stop", 0, "stop"),
            ("online", "stop", -1, "stop"),
        ] {
            let cib = |action: &str| {
                let text = format!(
                    "<cib><status><node_state crmd='{crmd}'><lrm><lrm_resources><lrm_resource id='db'><lrm_rsc_op \
                     operation='{action}' op-status='{status}'/></lrm_resource></lrm_resources></lrm></node_state></status></cib>"
                );
                xml::parse(&text).unwrap()
            };
            let mut given = cib(action);
            remind_of_unfinished(&mut given);
            assert_eq!(given, cib(shown));
        }
    }
}
