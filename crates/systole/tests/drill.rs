// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests `systole drill` on three nodes, with an agent whose `validate-all` leaves a trace.

use crate::common::Town;
use demo::layout::write_executable;
use std::time::Duration;

const AGENT: &str = r#"#!/bin/sh
case $1 in
meta-data) [ ! -e "$0.hangs" ] || sleep 8
    echo '<resource-agent name="Fussy"><actions><action name="validate-all"/></actions></resource-agent>' ;;
validate-all) touch "$0.validated" ;;
start) touch "$0.$OCF_RESKEY_CRM_meta_on_node" ;;
stop) rm -f "$0.$OCF_RESKEY_CRM_meta_on_node" ;;
*) [ -e "$0.$OCF_RESKEY_CRM_meta_on_node" ] || exit 7 ;;
esac
"#;

const RESOURCE: &str = "<primitive id='fussy' class='ocf' provider='test' type='Fussy'>\
    <operations><op id='m' name='monitor' interval='1h'/></operations></primitive>";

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
    let drill = |arguments: &[&str]| {
        let output = cluster.tool("n2", "systole", &[&["drill"], arguments].concat()).unwrap();
        (output.status.code(), String::from_utf8_lossy(&output.stdout).into_owned())
    };

    let (code, report) = drill(&["--timeout", "120"]);
    assert!(!agent.with_extension("validated").exists(), "validate-all has run");
    assert!(code == Some(3) && report.contains(" 0 not ready, "), "{report}");
    assert!(report.contains("shop-n1-web moves to n"), "{report}");
    let mut doubts = report.lines().filter(|line| line.starts_with("  unknown: "));
    assert!(doubts.all(|line| line.contains("no start was tested on n")), "{report}");

    let (code, report) = drill(&["--timeout", "120", "fussy"]);
    assert!(code == Some(0) && report.contains("fussy restarts on n"), "{report}");

    std::fs::write(agent.with_extension("hangs"), "").unwrap();
    let (code, report) = drill(&["--timeout", "3", "fussy"]);
    assert!(code == Some(3) && report.contains("did not end within"), "{report}");

    std::fs::remove_file(&agent).unwrap();
    let (code, report) = drill(&["--timeout", "120", "fussy"]);
    assert!(code == Some(2) && report.contains("the agent Fussy is not installed"), "{report}");
    assert!(!cib().contains("inspect") && !cib().contains("fail-count"));
}
