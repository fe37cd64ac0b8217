// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests `systole drill` on three nodes, with an agent whose `validate-all` succeeds, refuses or hangs.

use crate::common::Town;
use demo::layout::write_executable;
use std::time::Duration;

const AGENT: &str = r#"#!/bin/sh
case $1 in
meta-data) echo '<resource-agent name="Fussy"><actions><action name="validate-all"/></actions></resource-agent>' ;;
validate-all) . "$0.validate" ;;
start) touch "$0.$OCF_RESKEY_CRM_meta_on_node" ;;
stop) rm -f "$0.$OCF_RESKEY_CRM_meta_on_node" ;;
*) [ -e "$0.$OCF_RESKEY_CRM_meta_on_node" ] || exit 7 ;;
esac
"#;

const RESOURCE: &str = "<primitive id='fussy' class='ocf' provider='test' type='Fussy'>\
    <instance_attributes id='i'><nvpair id='p' name='password' value='sesame'/></instance_attributes>\
    <operations><op id='m' name='monitor' interval='60s'/></operations></primitive>";

#[test]
fn each_node_checks_what_it_may_have_to_start() {
    let town = Town::new("").expect("a whole cluster");
    let (cluster, agent) = (&town.cluster, town.root().join("ocf/resource.d/test/Fussy"));
    write_executable(&agent, AGENT).unwrap();
    cluster
        .tool_stdout("n1", "cibadmin", &["--create", "--scope", "resources", "--xml-text", RESOURCE])
        .unwrap();
    cluster.tool_stdout("n1", "crm_resource", &["--wait"]).unwrap();
    cluster.settle(Duration::from_secs(30)).unwrap();
    let cib = || cluster.tool_stdout("n1", "cibadmin", &["--query"]).unwrap();
    let drill = |validation: &str, timeout_s: &str| {
        std::fs::write(agent.with_extension("validate"), validation).unwrap();
        let output = cluster.tool("n2", "systole", &["drill", "--timeout", timeout_s]).unwrap();
        (output.status.code(), String::from_utf8_lossy(&output.stdout).into_owned())
    };

    let (code, report) = drill("exit 0", "120");
    assert!(code == Some(0) && report.ends_with("11 ready, 0 not ready, 0 unknown\n"), "{report}");
    assert!(report.contains("shop-n1-web moves to n"), "{report}");

    let (code, report) = drill(
        "\"$0\" monitor && exit; echo ocf-exit-reason:$OCF_RESKEY_password is wrong >&2; exit 5",
        "120",
    );
    assert!(
        code == Some(2) && report.contains("fussy stays down") && report.contains(": **** is wrong"),
        "{report}"
    );

    let (code, report) = drill("exit 6", "120");
    assert!(code == Some(3) && report.contains("also refuses it where it runs"), "{report}");

    let (code, report) = drill("sleep 600", "10");
    assert!(code == Some(3) && report.contains("did not end within"), "{report}");
    assert!(!cib().contains("inspect") && !cib().contains("fail-count"));
}
