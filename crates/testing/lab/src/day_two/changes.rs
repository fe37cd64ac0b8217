// SPDX-License-Identifier: GPL-2.0-or-later
//! Random configuration changes. The agents must run the stops and starts of the plan, and no others.

use super::Round;
use crate::tour::event::{Event, parse};
use crate::tour::testbed::{SETTLE_TIMEOUT, Testbed};
use crate::web_cluster::until_idle;
use anyhow::{Context, Result};
use rng::Rng;
use serde_json::Value;

/// Commands that edit a copy of the CIB. `NODE` stands for a random node, and `DIGIT` for 1, 2 or 3.
const EDITS: [&str; 12] = [
    "crm_resource -r web --meta -p target-role -v Stopped",
    "crm_resource -r address --meta -p target-role -v Stopped",
    "for id in web address; do crm_resource -r $id --meta -d target-role || :; done",
    "crm_attribute --node NODE --name standby --update on",
    "for node in node1 node2 node3; do crm_attribute --node $node --name standby --delete; done",
    "crm_resource -r site --ban --node NODE",
    "crm_resource -r site --clear; crm_resource -r site --move --node NODE --force || :",
    "crm_resource -r address -p arp_count -v DIGIT",
    "crm_resource -r stores --meta -p clone-max -v DIGIT",
    "cibadmin --modify --xml-text '<op id=\"web-monitor-3s\" timeout=\"3DIGITs\"/>'",
    "cibadmin --modify --allow-create --scope resources --xml-text \
     '<primitive id=\"extraDIGIT\" class=\"ocf\" provider=\"pacemaker\" type=\"Stateful\"/>'",
    "cibadmin --delete --xml-text '<primitive id=\"extraDIGIT\"/>'",
];

const BACKUP: &str = "/lab/backup.xml";

pub fn back_up(testbed: &Testbed) -> Result<()> {
    testbed.run("node1", &format!("systole config backup {BACKUP}")).map(drop)
}

pub fn restore(testbed: &mut Testbed) -> Result<Round> {
    compare(testbed, "node1", &format!("systole config restore {BACKUP}"))
}

/// Edits a copy of the CIB until it differs, and applies it.
pub fn apply_random(testbed: &mut Testbed, rng: &mut Rng) -> Result<Round> {
    let members = testbed.members().to_vec();
    loop {
        let edit = rng.one_of(&EDITS).replace("NODE", rng.one_of::<String>(&members));
        let edit = edit.replace("DIGIT", &(1 + rng.below(3)).to_string());
        let node = rng.one_of(&members);
        let script = format!(
            "cibadmin --query > /lab/new.xml
             export CIB_file=/lab/new.xml
             configuration() {{ cibadmin --query --scope configuration; }}
             old=$(configuration)
             ({edit}) >&2
             [ \"$old\" = \"$(configuration)\" ] || echo changed"
        );
        if !testbed.run(node, &script)?.is_empty() {
            let round = compare(testbed, node, "systole config apply /lab/new.xml")?;
            return Ok(Round { summary: format!("{}: {edit}", round.summary), ..round });
        }
    }
}

/// Runs a command that prints its plan and changes the configuration, and compares the plan with the trace.
fn compare(testbed: &mut Testbed, node: &str, command: &str) -> Result<Round> {
    let mark = testbed.history()?.len();
    let output = testbed.run(node, &format!("{command} --yes --output-as=json"))?;
    let planned = planned(&serde_json::from_str(&output).with_context(|| format!("{command}: {output}"))?);
    until_idle(testbed, SETTLE_TIMEOUT)?;
    let traced = traced(testbed.history()?.get(mark..).unwrap_or_default());
    let error = (planned != traced).then(|| format!("planned {planned:?}, but ran {traced:?}"));
    Ok(Round { summary: format!("{} stops and starts", traced.len()), errors: error.into_iter().collect() })
}

/// Returns an operation in the form that is compared; `None` unless it is a stop or start of a traced agent.
fn operation(action: &str, resource: &str, node: &str) -> Option<String> {
    let resource = resource.split(':').next()?;
    (matches!(action, "stop" | "start") && resource != "power").then(|| format!("{action} {resource} {node}"))
}

fn planned(output: &Value) -> Vec<String> {
    let steps = output["plan"]["step"].as_array().into_iter().flatten().filter_map(Value::as_str);
    sorted(steps.filter_map(|step| match step.split(' ').collect::<Vec<_>>()[..] {
        [action, "of", resource, "on", node] => operation(action, resource, node),
        _ => None,
    }))
}

fn traced(trace: &str) -> Vec<String> {
    sorted(trace.lines().filter_map(parse).filter_map(|entry| match entry.event {
        Event::Asked { node, resource, action } => operation(&action, &resource, &node),
        _ => None,
    }))
}

fn sorted(operations: impl Iterator<Item = String>) -> Vec<String> {
    let mut operations: Vec<String> = operations.collect();
    operations.sort();
    operations
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plan_and_trace_have_the_same_form() {
        let steps = ["stop of store:1 on node2", "monitor of web on node1", "start of web on node1"];
        let trace = "1 node1 agent web start\n2 node1 agent web start 0\n3 node2 agent store stop";
        assert_eq!(planned(&serde_json::json!({"plan": {"step": steps}})), traced(trace));
        assert_eq!(traced(trace), ["start web node1", "stop store node2"]);
    }
}
