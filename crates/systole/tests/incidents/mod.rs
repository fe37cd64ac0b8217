// SPDX-License-Identifier: GPL-2.0-or-later
//! `systole history` on real daemons: it names each injected cause, on every node, and a bad disk holds nothing up.

use crate::common::Town;
use anyhow::{Context, Result, ensure};
use demo::cluster::wait_for;
use demo::layout::write_executable;
use demo::trace::now_us;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(60);
/// Two and a half intervals of a shop's monitor.
const REWATCHED: Duration = Duration::from_secs(5);

/// An agent whose resource is a file, so that only polling finds its failure. The file `FILE.stuck` fails one stop.
const AGENT: &str = r#"#!/bin/sh
state=$OCF_RESKEY_file.$OCF_RESKEY_CRM_meta_on_node
case $1 in
    meta-data) echo '<resource-agent name="file"><version>1.1</version><parameters/><actions/></resource-agent>' ;;
    start) touch "$state" ;;
    stop) rm -f "$state"; ! rm "$OCF_RESKEY_file.stuck" 2>/dev/null ;;
    monitor) [ -e "$state" ] || { echo "ocf-exit-reason:no login with $OCF_RESKEY_password" >&2; exit 7; } ;;
esac
"#;
const SECRET: &str = "open-sesame";

fn history(town: &Town, node: &str, options: &[&str]) -> Result<Value> {
    let json =
        town.cluster.tool_stdout(node, "systole", &[&["history", "--output-as=json"], options].concat())?;
    Ok(serde_json::from_str::<Value>(&json)?["history"].take())
}

fn list<'a>(parent: &'a Value, name: &str) -> &'a [Value] {
    parent[name].as_array().map_or(&[], Vec::as_slice)
}

/// Waits for an incident that began after a time, is over, and has at least this many outages.
fn incident(town: &Town, node: &str, cause: &str, since_us: u64, outages: usize) -> Result<Value> {
    let is_it = |it: &&Value| {
        let is_new = it["id"].as_str().and_then(|id| id.parse().ok()) >= Some(since_us);
        it["cause"] == cause && is_new && it["ongoing"] == false && list(it, "outage").len() >= outages
    };
    let found = wait_for(cause, TIMEOUT, || {
        Ok(list(&history(town, node, &[])?, "incident").iter().find(is_it).cloned())
    });
    found.with_context(|| town.cluster.tool_stdout(node, "systole", &["history"]).unwrap_or_default())
}

fn journal(town: &Town, node: &str) -> PathBuf {
    town.cluster.layout().node(node).join("var/lib/pacemaker/history")
}

/// Waits until all nodes give one answer, and returns that.
fn agreed(town: &Town) -> Result<Value> {
    let until = format!("@{}", now_us() / 1_000_000);
    wait_for("one history on all nodes", TIMEOUT, || {
        let answers = town.cluster.nodes().iter().map(|node| history(town, node, &["--until", &until]));
        let mut answers = answers.collect::<Result<Vec<_>>>()?;
        answers.dedup();
        Ok(answers.pop().filter(|_| answers.is_empty()))
    })
}

fn files(folder: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    paths.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}

fn causes(history: &Value) -> Vec<&str> {
    list(history, "incident").iter().filter_map(|it| it["cause"].as_str()).collect()
}

/// Boots the nodes that are off, and waits until all is as before.
fn restore(town: &Town) -> Result<()> {
    let mut off = town.cluster.nodes().iter().filter(|node| !town.cluster.is_up(node));
    off.try_for_each(|node| town.cluster.boot(node))?;
    town.whole()
}

fn lose_the_dc(town: &Town) -> Result<()> {
    let dc = town.cluster.dc().context("no DC")?;
    let other = town.cluster.nodes().iter().find(|node| **node != dc).context("no other node")?;
    let shop = town.shops.iter().find(|shop| shop.name().ends_with(&dc)).context("no shop")?;
    let before_us = now_us();
    town.cluster.crash(&dc)?;
    let lost = incident(town, other, "node-lost", before_us, 2)?;
    ensure!(lost["node"] == dc && lost["fencing"][0]["succeeded"] == true, "{lost}");
    ensure!(lost["fencing"][0]["reason"] == "it left the cluster without shutting down", "{lost}");
    // By the agents' own trace, the outage spans the fencing and the beginning of the start.
    let seen = shop.verify_failover(&dc, before_us)?;
    let outage =
        list(&lost, "outage").iter().find(|it| it["resource"] == shop.resources()[1]).context("no outage")?;
    let [start_ms, end_ms] = ["start_ms", "end_ms"].map(|name| outage[name].as_u64().unwrap_or(0));
    ensure!(
        (before_us / 1000..=seen.off_us / 1000).contains(&start_ms) && end_ms >= seen.first_start_us / 1000,
        "{outage}"
    );
    restore(town)?;
    ensure!(causes(&agreed(town)?).contains(&"node-lost"));
    Ok(())
}

/// Kills a service's process, and returns whether an event revealed that.
fn kill_a_service(town: &Town) -> Result<bool> {
    let is_pid_file = |path: &PathBuf| path.to_string_lossy().ends_with("shop-n2-web.pid");
    let pid_file =
        files(&town.cluster.layout().node("n2")).into_iter().find(is_pid_file).context("no pid file")?;
    let pid = fs::read_to_string(pid_file)?.split_whitespace().next().context("no pid")?.parse()?;
    let before_us = now_us();
    kill(Pid::from_raw(pid), Signal::SIGKILL)?;
    let killed = incident(town, "n1", "resource-failure", before_us, 1)?;
    ensure!(killed["resource"] == "shop-n2-web", "{killed}");
    town.whole()?;
    let is_event = killed["detection"]["by"] == "event";
    if !is_event {
        // A resource that has failed is watched again only after a whole interval of its monitor.
        std::thread::sleep(REWATCHED);
    }
    Ok(is_event)
}

fn fail_resources(town: &Town) -> Result<()> {
    let run = |tool, arguments: &[&str]| town.cluster.tool_stdout("n1", tool, arguments);
    // A regular monitor that is already running can find the failure first.
    ensure!(kill_a_service(town)? || kill_a_service(town)? || kill_a_service(town)?, "no event was first");

    write_executable(&town.cluster.layout().ocf().join("resource.d/test/file"), AGENT)?;
    let file = town.cluster.layout().shared("flag").display().to_string();
    let resource = format!(
        "<primitive id='flag' class='ocf' provider='test' type='file'><instance_attributes id='a'>\
         <nvpair id='b' name='file' value='{file}'/><nvpair id='c' name='password' value='{SECRET}'/></instance_attributes>\
         <operations><op id='d' name='monitor' interval='1s'/></operations></primitive>"
    );
    let before_us = now_us();
    run("cibadmin", &["--create", "--scope", "resources", "--xml-text", &resource])?;
    let added = incident(town, "n3", "configuration", before_us, 0)?;
    ensure!(added["client"] == "cibadmin" && added["event"][0]["change"][2]["new"] == "****", "{added}");
    let host = || {
        let node = town.cluster.nodes().iter().find(|node| Path::new(&format!("{file}.{node}")).exists());
        Ok(node.cloned().filter(|_| town.cluster.settle(TIMEOUT).is_ok()))
    };
    let node = wait_for("flag", TIMEOUT, host)?;
    fs::remove_file(format!("{file}.{node}"))?;
    let polled = incident(town, "n1", "resource-failure", before_us, 1)?;
    ensure!(
        polled["detection"]["by"] == "polling" && polled["outage"][0]["uncertainty_ms"] == 1000,
        "{polled}"
    );

    let (node, before_us) = (wait_for("flag", TIMEOUT, host)?, now_us());
    let other = town.cluster.nodes().iter().find(|other| **other != node).context("no other node")?;
    fs::write(format!("{file}.stuck"), "")?;
    town.cluster.tool_stdout(other, "crm_resource", &["--move", "--resource", "flag", "--node", other])?;
    let stuck = incident(town, other, "stop-failure", before_us, 3)?;
    ensure!(stuck["fencing"][0]["reason"] == "flag failed there" && stuck["node"] == node, "{stuck}");
    restore(town)
}

fn administer(town: &Town) -> Result<()> {
    for (cause, tool, arguments) in [
        ("standby", "crm_standby", "--node n3 --update on"),
        ("unstandby", "crm_standby", "--node n3 --update off"),
        ("move", "crm_resource", "--move --resource shop-n3 --node n2"),
        ("move", "crm_resource", "--clear --resource shop-n3"),
        ("fencing-request", "stonith_admin", "--reboot n3"),
    ] {
        let before_us = now_us();
        town.cluster.tool_stdout("n1", tool, &arguments.split(' ').collect::<Vec<_>>())?;
        let found = incident(town, "n2", cause, before_us, 2)?;
        ensure!(
            found["planned"] == true && list(&found, "fencing").len() == usize::from(tool == "stonith_admin"),
            "{found}"
        );
        town.cluster.settle(TIMEOUT)?;
    }
    restore(town)
}

fn cut_a_cable(town: &Town) -> Result<()> {
    // The hub reports a split at once, so a failed attempt stands in for a real device's delay.
    town.cluster.switch().fail_next("n2", 1);
    let before_us = now_us();
    town.cluster.control("cut n2|n1,n3")?;
    incident(town, "n1", "node-lost", before_us, 2)?;
    town.cluster.control("heal")?;
    restore(town)?;
    let isolated = incident(town, "n1", "node-isolated", before_us, 2)?;
    ensure!(isolated["node"] == "n2", "{isolated}");
    Ok(())
}

/// Reads the nodes' files as a report: with the journals, and then as Pacemaker would have left them.
fn read_offline(town: &Town, live: &Value) -> Result<()> {
    let report = tempfile::tempdir()?;
    let (mut journals, option) = (Vec::new(), ["-x", report.path().to_str().context("path")?]);
    for file in
        town.cluster.nodes().iter().flat_map(|node| files(&town.cluster.layout().node(node).join("var")))
    {
        let copy = report.path().join(file.strip_prefix(town.root())?);
        fs::create_dir_all(copy.parent().context("no folder")?)?;
        if fs::copy(&file, &copy).is_ok() && file.parent().is_some_and(|folder| folder.ends_with("history")) {
            ensure!(!fs::read_to_string(&copy)?.contains(SECRET), "{} has the secret", file.display());
            journals.push(copy);
        }
    }
    ensure!(causes(&history(town, "n1", &option)?).starts_with(&causes(live)));
    journals.iter().try_for_each(fs::remove_file)?;
    let reconstructed = history(town, "n1", &option)?;
    println!(
        "{}",
        town.cluster.tool_stdout("n1", "systole", &[&["history", "--quiet"], &option[..]].concat())?
    );
    ensure!(!reconstructed.to_string().contains(SECRET));
    for cause in [
        "node-lost",
        "resource-failure",
        "configuration",
        "stop-failure",
        "standby",
        "move",
        "fencing-request",
    ] {
        ensure!(causes(&reconstructed).contains(&cause), "no {cause} in {:?}", causes(&reconstructed));
    }
    Ok(())
}

#[test]
fn every_node_names_each_cause() -> Result<()> {
    let town = Town::new("")?;
    for step in [lose_the_dc, fail_resources, administer, cut_a_cable] {
        step(&town)?;
    }
    let live = agreed(&town)?;
    println!("{}", town.cluster.tool_stdout("n2", "systole", &["history"])?);
    let own = history(&town, "n1", &["flag"])?;
    ensure!(causes(&own).starts_with(&["configuration", "resource-failure", "stop-failure"]), "{own}");
    ensure!(town.cluster.tool("n1", "systole", &["history", "nothing"])?.status.code() == Some(105));
    read_offline(&town, &live)
}

#[test]
fn a_full_or_hung_disk_does_not_hold_up_a_failover() -> Result<()> {
    let town = Town::new("")?;
    let hour = now_us() / 3_600_000_000 * 3600;
    for name in [hour, hour + 3600].map(|hour| format!("events-{hour}.v1")) {
        let [full, hung, new] =
            [journal(&town, "n2").join(&name), journal(&town, "n3").join(&name), town.root().join("new")];
        std::os::unix::fs::symlink("/dev/full", &new)?;
        fs::rename(&new, full)?;
        // Opening a FIFO blocks, as any access to a hung disk does.
        nix::unistd::mkfifo(&new, nix::sys::stat::Mode::S_IRWXU)?;
        fs::rename(&new, hung)?;
    }
    let before_us = now_us();
    town.cluster.crash("n1")?;
    wait_for("the service elsewhere", TIMEOUT, || Ok(town.shops[0].served_by().filter(|node| node != "n1")))?;
    town.shops[0].verify_failover("n1", before_us)?;
    let notes = history(&town, "n2", &[])?["note"].to_string();
    ensure!(notes.contains("No space left on device"), "{notes}");

    // The power loss has torn the journal of n1.
    let torn = files(&journal(&town, "n1")).pop().context("no journal")?;
    let bytes = fs::read(&torn)?;
    fs::write(torn, [&bytes[..bytes.len() - 9], &[0; 100]].concat())?;
    restore(&town)?;
    let answer = history(&town, "n1", &[])?;
    ensure!(causes(&answer).contains(&"cluster-start"), "{answer}");
    Ok(())
}
