// SPDX-License-Identifier: GPL-2.0-or-later
//! The events of the status section that a restricted user sees. The CIB manager's tests cover the configuration.

use crate::access::Access;

#[test]
fn events_about_hidden_nodes_and_resources_are_left_out() {
    let cib = |more: &str, n1: &str, n2: &str| {
        let text = format!(
            "<cib><configuration><resources><primitive id='web' type='t'/>{more}</resources></configuration>\
             <status><node_state id='1' uname='n1'>{n1}</node_state>{n2}</status></cib>"
        );
        xml::parse(&text).unwrap()
    };
    let whole = cib(
        "<primitive id='vault' type='t'/>",
        "<transient_attributes id='1'/>",
        "<node_state id='2' uname='n2'/>",
    );
    let view = cib("", "", "");
    let access = Access::new(&whole, &view, "alice");
    for (body, visible) in [
        ("op|n1|web:0|start|0|0|0|0|0|0", Some("op|n1|web:0|start|0|0|0|0|0|0")),
        ("op|n1|vault|start|0|0|0|0|0|0", None),
        ("op|n1|deleted|start|0|0|0|0|0|0", None),
        ("op|n2|web|start|0|0|0|0|0|0", None),
        ("attribute|n1|ping=0", None),
        ("node|n2|online", None),
        ("loss|n1|1|0|n2", None),
        (
            "fencing|n1|off|requested|crmd|n1||vault failed there|",
            Some("fencing|n1|off|requested|crmd|n1|||"),
        ),
        ("future|x", None),
    ] {
        let line = |body: &str| format!("1|0000000000000001|{body}").replace('|', "\t");
        assert_eq!(access.filter(&line(body)).map(String::from), visible.map(line), "{body}");
    }
}
