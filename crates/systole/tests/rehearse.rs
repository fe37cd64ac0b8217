// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests `systole rehearse` on three nodes: a working fence device, a failing one, and a trial fencing.

use crate::common::Town;
use demo::cluster::wait_for;
use std::os::unix::fs::PermissionsExt;
use std::time::Duration;

#[test]
fn fencing_is_rehearsed() {
    let town = Town::new("").expect("a whole cluster");
    let cluster = &town.cluster;
    let rehearse = |arguments: &[&str]| {
        let line: Vec<&str> = std::iter::once("rehearse").chain(arguments.iter().copied()).collect();
        let output = cluster.tool("n1", "systole", &line).unwrap();
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        (output.status.code(), text(&output.stdout), text(&output.stderr))
    };
    let (code, said, _) = rehearse(&[]);
    assert!(said.ends_with("fencing would work for 3 of 3 nodes\n"), "{said}");
    assert_eq!(code, Some(0), "{said}");
    assert!(said.contains("n3\n  power: n1 0.") && said.contains(", n2 0."), "{said}");

    let (code, _, error) = rehearse(&["--for-real", "n3"]);
    assert!(code != Some(0) && error.contains("n3 is not in standby"), "{error}");
    assert!(cluster.is_up("n3"));
    cluster.tool_stdout("n1", "crm_standby", &["--node", "n3", "--update", "on"]).unwrap();
    cluster.settle(Duration::from_secs(30)).unwrap();
    let (code, said, _) = rehearse(&["--for-real", "--dry-run", "n3"]);
    assert!(code == Some(0) && said.contains("would switch n3 off") && cluster.is_up("n3"), "{said}");
    let (code, said, error) = rehearse(&["--for-real", "n3"]);
    assert_eq!(code, Some(0), "{said}{error}\n{}", town.logs());
    assert!(
        said.starts_with("n3 was off after ") && said.contains("confirmed by power (queried from n"),
        "{said}"
    );
    let proof =
        cluster.tool_stdout("n1", "crm_attribute", &["-N", "n3", "-n", "fencing-proof", "-G", "-q"]).unwrap();
    assert!(proof.trim().parse::<u64>().unwrap() > 1_700_000_000);
    let record =
        cluster.tool_stdout("n1", "crm_attribute", &["-N", "n3", "-n", "fencing-proof-record", "-Gq"]);
    let record = record.unwrap();
    assert!(record.starts_with("passed ") && !record.contains("settings=-"), "{record}");

    cluster.tool_stdout("n1", "crm_resource", &["-r", "power", "-p", "switch", "-v", "/nowhere"]).unwrap();
    let broken = wait_for("the fencers know", Duration::from_secs(20), || {
        let (code, said, _) = rehearse(&["n2"]);
        Ok((code == Some(2)).then_some(said))
    });
    let said = broken.unwrap();
    assert!(
        said.contains("danger n2: power failed when tested from n1") && said.contains("not for n2"),
        "{said}"
    );
}

#[test]
fn a_device_that_is_slower_than_the_cluster_layer_passes() {
    let town = Town::new("").expect("a whole cluster");
    let cluster = &town.cluster;
    // It confirms `off` only when the DC has requested a reboot, after which the power is on.
    let script = r#"#!/bin/sh
options=$(cat) bin=${0%/*}
case $options in *action=status*) [ -e "$0.on" ] && exit 0;; *action=reboot*) touch "$0.on";; esac
echo "$options" | "$bin/systole" fence_lab "$@" || exit
case $options in *action=off*)
    until "$bin/stonith_admin" --history n3 --verbose | grep -q reboot; do sleep 1; done; sleep 2;;
esac
"#;
    prepare_n3(&town, script);
    let report = cluster.tool_stdout("n1", "systole", &["rehearse", "--for-real", "n3"]).unwrap();
    assert!(report.starts_with("n3 was off after "), "{report}");
}

#[test]
fn a_device_that_switches_another_machine_fails_and_switches_it_on_again() {
    let town = Town::new("").expect("a whole cluster");
    let cluster = &town.cluster;
    let script = r#"#!/bin/sh
options=$(cat) bin=${0%/*}
case $options in
*action=off*) touch "$0.off";;
*action=on*) rm -f "$0.off";;
*action=status*) [ ! -e "$0.off" ] || exit 2;;
*) echo "$options" | "$bin/systole" fence_lab "$@";;
esac
"#;
    prepare_n3(&town, script);
    cluster
        .tool_stdout("n1", "crm_attribute", &["-N", "n3", "-n", "fencing-proof", "-v", "1700000000"])
        .unwrap();
    let output = cluster.tool("n1", "systole", &["rehearse", "--for-real", "n3"]).unwrap();
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(error.contains("it is still in the cluster"), "{error}\n{}", town.logs());
    assert!(!cluster.layout().bin().join("fence_lab.off").exists());
    assert!(cluster.tool_stdout("n3", "crm_attribute", &["-N", "n3", "-n", "standby", "-G"]).is_ok());
    let proof = cluster.tool_stdout("n1", "crm_attribute", &["-N", "n3", "-n", "fencing-proof", "-Gq"]);
    assert_eq!(proof.unwrap().trim(), "0");
    let status = String::from_utf8(cluster.tool("n1", "systole", &["status"]).unwrap().stdout).unwrap();
    assert!(status.contains("the fencing of n3 has failed its last test"), "{status}");
}

/// Replaces the fence agent, and puts n3 in standby.
fn prepare_n3(town: &Town, script: &str) {
    let cluster = &town.cluster;
    let (agent, new) = (cluster.layout().bin().join("fence_lab"), town.root().join("agent"));
    std::fs::write(&new, script).unwrap();
    std::fs::set_permissions(&new, std::fs::Permissions::from_mode(0o755)).unwrap();
    std::fs::rename(new, agent).unwrap();
    cluster.tool_stdout("n1", "crm_standby", &["--node", "n3", "--update", "on"]).unwrap();
    cluster.settle(Duration::from_secs(60)).unwrap();
}
