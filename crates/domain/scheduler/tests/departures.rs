// SPDX-License-Identifier: GPL-2.0-or-later
//! The probes that come before a shutdown, the fencing of a guest, and a live migration (rule L9); the end of a second copy.

use crate::invariants::shape;
use scheduler::{Cluster, Options};
use std::collections::BTreeSet;

const AGENT: &str = "class='ocf' provider='heartbeat' type='VirtualDomain'";

/// Two nodes, with the given content of each one's status entry, and further entries.
fn cluster(resources: &str, constraints: &str, [first, second, others]: [&str; 3]) -> Cluster {
    let member = "in_ccm='true' crmd='online' join='member' expected='member'";
    let text = format!(
        "<cib have-quorum='1' dc-uuid='2'><configuration><crm_config/><nodes><node id='1' uname='n1'/><node id='2' uname='n2'/>\
         </nodes><resources><primitive id='power' class='stonith' type='fence_lab'/>{resources}</resources>\
         <constraints>{constraints}</constraints></configuration><status><node_state id='1' uname='n1' {member}>{first}</node_state>\
         <node_state id='2' uname='n2' {member}>{second}</node_state>{others}</status></cib>"
    );
    scheduler::unpack(&xml::parse(&text).unwrap(), model::WallTime::from_secs(1_700_000_000)).0
}

fn vm(setting: &str) -> String {
    format!(
        "<primitive id='vm' {AGENT}><meta_attributes id='m'><nvpair id='n' {setting}/></meta_attributes></primitive>"
    )
}

fn history(id: &str, operation: &str, code: u32) -> String {
    format!(
        "<lrm><lrm_resources><lrm_resource id='{id}' {AGENT}><lrm_rsc_op id='{id}_last_0' operation='{operation}' call-id='1' \
         interval='0' rc-code='{code}' op-status='0' transition-key='1:1:{code}:x' op-digest='f2317cad3d54cec5d7d7aa7d0bf35cf8'/>\
         </lrm_resource></lrm_resources></lrm>"
    )
}

/// Returns the inputs that only the DC's plan gives to an action, and the corrections.
fn added_inputs(cluster: &Cluster, action: &str) -> (Vec<String>, Vec<String>) {
    let inputs =
        |graph| -> BTreeSet<String> { shape(graph).into_iter().find(|it| it.0 == action).unwrap().1 };
    let (plan, uncorrected) = (
        scheduler::plan(cluster, &Options::default()),
        scheduler::plan_as_pacemaker(cluster, &Options::default()),
    );
    let corrections = plan.corrections.iter().map(|it| it.text(cluster, &plan.actions)).collect();
    (Vec::from_iter(&inputs(&plan.graph) - &inputs(uncorrected.graph())), corrections)
}

#[test]
fn a_node_leaves_when_it_is_known_what_it_runs() {
    let leaving = "<transient_attributes><instance_attributes id='a'><nvpair id='s' name='shutdown' value='1'/>\
                   </instance_attributes></transient_attributes>";
    let (inputs, corrections) = added_inputs(&cluster("", "", [leaving, "", ""]), "do_shutdown-n1 n1");
    assert_eq!(inputs, ["power_monitor_0 n1"]);
    assert_eq!(corrections, ["power_monitor_0 on n1 precedes do_shutdown-n1 on n1 to find what still runs"]);
}

#[test]
fn the_target_of_a_migration_is_probed_first() {
    let ban = "<rsc_location id='ban' rsc='vm' node='n1' score='-INFINITY'/>";
    let histories = [&*history("vm", "start", 0), &history("vm", "monitor", 7), ""];
    let cluster = cluster(&vm("name='allow-migrate' value='true'"), ban, histories);
    let (inputs, corrections) = added_inputs(&cluster, "vm_migrate_to_0 n1");
    assert_eq!(inputs, ["vm_monitor_0 n2"]);
    assert_eq!(corrections, ["vm_monitor_0 on n2 checks the target of a migration"]);
}

#[test]
fn a_guest_counts_as_fenced_after_the_probes_of_its_container() {
    let resources = vm("name='remote-node' value='guest'") + &format!("<primitive id='data' {AGENT}/>");
    let guest = format!(
        "<node_state id='guest' uname='guest' remote_node='true' in_ccm='true'>{}</node_state>",
        history("data", "start", 0)
    );
    let (inputs, _) = added_inputs(&cluster(&resources, "", ["", "", &guest]), "stonith-guest-reboot guest");
    assert_eq!(inputs, ["vm_monitor_0 n1", "vm_monitor_0 n2"]);
}

/// The start would otherwise count as lost, and its node could be fenced (rule T21).
#[test]
fn a_start_may_wait_for_the_end_of_a_second_copy() {
    let report = "<transient_attributes><instance_attributes id='a'><nvpair id='s' name='#second-copies' value='vm'/>\
                  </instance_attributes></transient_attributes>";
    let ban = "<rsc_location id='ban' rsc='vm' node='n1' score='-INFINITY'/>";
    for (attributes, expected) in [(report, Some("20000")), ("", None)] {
        let histories = [&*history("vm", "start", 0), &(history("vm", "monitor", 7) + attributes), ""];
        let plan = scheduler::plan(&cluster(&vm("name='a' value='b'"), ban, histories), &Options::default());
        let mut actions = plan.graph.synapses.iter().flat_map(|synapse| &synapse.actions);
        let start = actions.find(|it| {
            it.identity.operation == "start" && it.resource.as_ref().is_some_and(|it| &*it.id == "vm")
        });
        assert_eq!(start.unwrap().meta(graph::QUEUED_META), expected);
    }
}
