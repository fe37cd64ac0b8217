// SPDX-License-Identifier: GPL-2.0-or-later
//! The compatibility level with real daemons: a new cluster takes its distribution's, and only a command raises it.

use anyhow::{Result, ensure};
use demo::cluster::{Cluster, Options, wait_for};
use std::fs;
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(60);

/// Gives a node an empty disk with this release of Debian.
fn reinstall(cluster: &Cluster, node: &str, debian: u32) -> Result<()> {
    let (root, cib) = (cluster.layout().node(node), cluster.layout().cib(node));
    for file in cib.parent().into_iter().flat_map(fs::read_dir).flatten() {
        fs::remove_file(file?.path())?;
    }
    fs::create_dir_all(root.join("etc"))?;
    Ok(fs::write(root.join("etc/os-release"), format!("ID=debian\nVERSION_ID=\"{debian}\"\n"))?)
}

/// Waits until these nodes are members at a level, with its feature set and its form of `in_ccm`.
fn wait_for_level(cluster: &Cluster, nodes: &[&str], feature_set: &str, has_timestamps: bool) -> Result<()> {
    wait_for(&format!("{nodes:?} at feature set {feature_set}"), TIMEOUT, || {
        let Ok(cib) = cluster.cib(nodes[0]) else { return Ok(None) };
        let is_there = |node: &&str| {
            let state = cib
                .descendants()
                .find(|state| state.name() == "node_state" && state.attr("uname") == Some(node));
            state.is_some_and(|state| {
                let own = state.descendants().find(|pair| pair.attr("name") == Some("#feature-set"));
                state.attr("join") == Some("member")
                    && own.and_then(|pair| pair.attr("value")) == Some(feature_set)
                    && (state.attr("in_ccm") != Some("true")) == has_timestamps
            })
        };
        Ok((cib.attr("crm_feature_set") == Some(feature_set) && nodes.iter().all(is_there)).then_some(()))
    })?;
    cluster.settle(TIMEOUT)
}

#[test]
fn the_level_stays_until_it_is_raised_and_every_node_follows_it() -> Result<()> {
    let folder = tempfile::Builder::new().prefix("lab-").tempdir()?;
    let all = ["n1", "n2", "n3"];
    let cluster = Cluster::new(Options {
        binary: env!("CARGO_BIN_EXE_systole").into(),
        root: folder.path().to_owned(),
        nodes: all.map(str::to_owned).into(),
        cib: String::new(),
        autostart: false,
        remove: false,
    })?;
    for node in all {
        reinstall(&cluster, node, 12)?;
    }
    cluster.boot_all()?;
    wait_for_level(&cluster, &all, "3.16.1", false)?;

    let saved = "<cib crm_feature_set='3.20.5' validate-with='pacemaker-4.0' admin_epoch='1' epoch='1' num_updates='0'>\
         <configuration><crm_config><cluster_property_set id='o'><nvpair id='f' name='fencing-enabled' value='false'/>\
         </cluster_property_set></crm_config><nodes/><resources>\
         <primitive id='d' class='ocf' provider='pacemaker' type='Dummy'/></resources><constraints/></configuration>\
         <status/></cib>";
    cluster.tool_stdout("n1", "cibadmin", &["--replace", "--xml-text", saved])?;
    wait_for("the resource", TIMEOUT, || {
        Ok(cluster.tool_stdout("n2", "crm_mon", &["-1"])?.contains("Started").then_some(()))
    })?;
    cluster.tool_stdout("n2", "cibadmin", &["--upgrade", "--force"])?;
    wait_for_level(&cluster, &all, "3.16.1", false)?;
    ensure!(cluster.cib("n3")?.attr("validate-with") == Some("pacemaker-3.9"));

    // A new node of a newer distribution comes down to the cluster's level.
    cluster.stop("n3")?;
    reinstall(&cluster, "n3", 13)?;
    cluster.boot("n3")?;
    wait_for_level(&cluster, &all, "3.16.1", false)?;

    cluster.stop("n3")?;
    wait_for_level(&cluster, &all[..2], "3.16.1", false)?;
    let refused = cluster.tool("n1", "systole", &["compat-level", "--raise", "3.0.2"])?;
    ensure!(refused.status.code() == Some(107), "{refused:?}");
    ensure!(String::from_utf8_lossy(&refused.stderr).contains("Node n3 was not checked"), "{refused:?}");
    cluster.tool_stdout("n1", "systole", &["compat-level", "--raise", "3.0.2", "--force"])?;
    wait_for_level(&cluster, &all[..2], "3.20.5", true)?;

    // A node that missed the raise follows when it returns.
    cluster.boot("n3")?;
    wait_for_level(&cluster, &all, "3.20.5", true)?;
    cluster.tool_stdout("n3", "cibadmin", &["--upgrade", "--force"])?;
    ensure!(cluster.cib("n3")?.attr("validate-with") == Some("pacemaker-4.0"));
    ensure!(cluster.tool_stdout("n3", "systole", &["compat-level", "--quiet"])? == "3.0.2\n");
    Ok(())
}
