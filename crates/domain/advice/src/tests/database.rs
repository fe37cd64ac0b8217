// SPDX-License-Identifier: GPL-2.0-or-later
//! A running cluster of n1 to n3 with the fence device `power`, and the clone `c` of `db`, which is promoted on n1.

use model::WallTime;
use xml::Element;

pub const NOW: WallTime = WallTime::from_secs(1_700_000_000);

/// Builds a set from words `NAME=VALUE`.
fn set(id: &str, words: &str) -> String {
    let pairs = words.split(' ').filter_map(|word| word.split_once('=')).enumerate();
    let pair = |(index, (name, value))| format!("<nvpair id='{id}-{index}' name='{name}' value='{value}'/>");
    format!("<instance_attributes id='{id}'>{}</instance_attributes>", pairs.map(pair).collect::<String>())
}

fn history(id: &str, agent: &str, task: &str) -> String {
    let key = "1:1:0:00000000-0000-0000-0000-000000000000";
    format!(
        "<lrm_resource id='{id}' {agent}><lrm_rsc_op id='{id}_last_0' operation_key='{id}_{task}_0' operation='{task}' \
         transition-key='{key}' transition-magic='0:0;{key}' call-id='2' rc-code='0' op-status='0' interval='0'/></lrm_resource>"
    )
}

/// `agent` is a name with parameters, and `attributes` are each node's transient ones.
pub fn database(agent: &str, attributes: [&str; 3]) -> Element {
    let (parameters, device) = (set("p", agent), "class='stonith' type='fence_x'");
    let agent = format!("class='ocf' provider='heartbeat' type='{}'", agent.split(' ').next().unwrap());
    let state = |(id, attributes): (usize, &str)| {
        let (of_db, of_power) = if id == 1 { ("promote", "start") } else { ("start", "stop") };
        format!(
            "<node_state id='{id}' uname='n{id}' in_ccm='true' crmd='online' join='member' expected='member'>\
             <transient_attributes id='{id}'>{}</transient_attributes>\
             <lrm id='{id}'><lrm_resources>{}{}</lrm_resources></lrm></node_state>",
            set(&format!("status-{id}"), attributes),
            history("db", &agent, of_db),
            history("power", device, of_power),
        )
    };
    let status: String = (1..).zip(attributes).map(state).collect();
    let text = format!(
        "<cib have-quorum='1' dc-uuid='1'><configuration><crm_config/><nodes><node id='1' uname='n1'/>\
         <node id='2' uname='n2'/><node id='3' uname='n3'/></nodes><resources><primitive id='power' {device}/>\
         <clone id='c'><meta_attributes id='m'><nvpair id='m-p' name='promotable' value='true'/></meta_attributes>\
         <primitive id='db' {agent}>{parameters}</primitive></clone></resources><constraints/></configuration>\
         <status>{status}</status></cib>"
    );
    xml::parse(&text).unwrap()
}
