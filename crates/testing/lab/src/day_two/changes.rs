// SPDX-License-Identifier: GPL-2.0-or-later
//! Random configuration changes. The agents must run the stops and starts of the plan, and no others.

use super::Round;
use crate::plan::{self, Step};
use crate::tour::event::parse;
use crate::tour::testbed::{SETTLE_TIMEOUT, Testbed};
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

/// Applies random changes, and then restores the first configuration.
pub fn apply_and_restore(testbed: &mut Testbed, count: u32, rng: &mut Rng) -> Result<Round> {
    testbed.run("node1", &format!("systole config backup {BACKUP}"))?;
    let mut all = Round { summary: format!("{count} changes and a restore"), errors: Vec::new() };
    for number in 1..=count + 1 {
        let (name, round) = match number <= count {
            true => (format!("change {number}"), apply_random(testbed, rng)),
            false => {
                // A plain restore leaves a node in standby.
                let restore = format!("systole config restore --include all {BACKUP}");
                ("restore".to_owned(), compare(testbed, "node1", &restore))
            }
        };
        let round = round.with_context(|| {
            format!("{}\n{name}", [&[all.summary.clone()], &all.errors[..]].concat().join("\n"))
        })?;
        all.summary += &format!("\n{name}: {}", round.summary);
        all.errors.extend(round.errors.iter().map(|error| format!("{name}: {error}")));
    }
    testbed.settle().map(|()| all)
}

/// Edits a copy of the CIB until it differs, and applies it.
fn apply_random(testbed: &mut Testbed, rng: &mut Rng) -> Result<Round> {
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
    testbed.until_idle(SETTLE_TIMEOUT)?;
    let traced = traced(testbed.history()?.get(mark..).unwrap_or_default());
    let error = (planned != traced).then(|| format!("planned {planned:?}, but ran {traced:?}"));
    Ok(Round { summary: format!("{} stops and starts", traced.len()), errors: error.into_iter().collect() })
}

fn planned(output: &Value) -> Vec<String> {
    stops_and_starts(plan::planned(output))
}

fn traced(trace: &str) -> Vec<String> {
    stops_and_starts(plan::traced(&trace.lines().filter_map(parse).collect::<Vec<_>>()))
}

/// Returns those of the traced agents, sorted.
fn stops_and_starts(mut steps: Vec<Step>) -> Vec<String> {
    steps.retain(|step| matches!(step.action.as_str(), "stop" | "start") && step.resource != "power");
    steps.sort();
    steps.iter().map(Step::to_string).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plan_and_trace_have_the_same_form() {
        let steps = ["stop of store:1 on node2", "monitor of web on node1", "start of web on node1"];
        let trace = "1 node1 agent web start\n2 node1 agent web start 0\n3 node2 agent store stop";
        assert_eq!(planned(&serde_json::json!({"plan": {"step": steps}})), traced(trace));
        assert_eq!(traced(trace), ["start of web on node1", "stop of store on node2"]);
    }
}
