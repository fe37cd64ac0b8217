// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests that the tools reflect changes of a running cluster in bounded time.

use crate::common::Town;
use anyhow::{Context, Result, ensure};
use demo::cluster::wait_for;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

/// How long anything may take to be seen.
const PATIENCE: Duration = Duration::from_secs(60);

/// A `crm_mon` that goes on, on a node; it ends with this.
struct Watcher {
    child: Child,
    file: PathBuf,
}

impl Watcher {
    fn new(town: &Town, node: &str, form: &str, further: &[&str]) -> Result<Watcher> {
        let file = town.root().join(format!("status.{form}"));
        let mut command = Command::new(town.cluster.layout().on());
        command.args([node, "crm_mon", "--interval=1s", "--output-as", form, "--output-to"]).arg(&file);
        let child = command.args(further).stdin(Stdio::null()).stderr(Stdio::null()).spawn()?;
        Ok(Watcher { child, file })
    }

    /// Waits until it shows something; returns all it shows then.
    fn shows(&self, words: &str) -> Result<String> {
        let what = format!("'{words}' in {}", self.file.display());
        wait_for(&what, PATIENCE, || Ok(read(&self.file).filter(|text| text.contains(words))))
    }

    fn no_longer_shows(&self, words: &str) -> Result<String> {
        let what = format!("no '{words}' in {}", self.file.display());
        let gone = |text: &String| text.contains("Node List") && !text.contains(words);
        wait_for(&what, PATIENCE, || Ok(read(&self.file).filter(gone)))
    }
}

impl Drop for Watcher {
    fn drop(&mut self) {
        // It may have ended by itself, which a test has noticed then.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn read(path: &Path) -> Option<String> {
    std::fs::read_to_string(path).ok()
}

#[test]
fn what_happens_is_shown_and_can_be_mended() {
    let town = Town::new("").expect("a whole cluster");
    for step in [
        failures_are_shown_until_cleaned_up,
        a_restart_ends_with_the_service_back,
        a_slow_action_is_named_first,
        a_misspelt_agent_is_corrected_as_suggested,
        failed_fencing_is_named_first,
        watchers_outlive_the_cluster,
    ] {
        step(&town).unwrap_or_else(|error| panic!("{error:#}\n{}", town.logs()));
    }
}

/// A script that keeps what `crm_mon` tells it.
fn agent(town: &Town) -> Result<(PathBuf, PathBuf)> {
    let (script, told) = (town.root().join("agent"), town.root().join("told"));
    let text = format!(
        "#!/bin/sh\necho \"$CRM_notify_node $CRM_notify_rsc $CRM_notify_task $CRM_notify_rc $CRM_notify_recipient\" >> '{}'\n",
        told.display()
    );
    demo::layout::write_executable(&script, &text)?;
    Ok((script, told))
}

fn failures_are_shown_until_cleaned_up(town: &Town) -> Result<()> {
    let node = &town.cluster.nodes()[0];
    let resource = format!("{}-web", town.shops[0].name());
    let (script, told) = agent(town)?;
    let script = script.to_string_lossy();
    let page =
        Watcher::new(town, node, "html", &["--external-agent", &script, "--external-recipient", "you"])?;
    page.shows("Node List")?;
    let answer = town.cluster.tool_stdout(
        node,
        "crm_resource",
        &["--fail", "--resource", &resource, "--node", node],
    )?;
    ensure!(answer.contains("got reply (done)"), "{answer}");
    page.shows("Failed Resource Actions")?;
    let line = format!("{node} {resource} asyncmon 1 you");
    wait_for(&format!("'{line}' told to the agent"), PATIENCE, || {
        Ok(read(&told).filter(|text| text.lines().any(|told| told == line)))
    })?;
    let answer = town.cluster.tool_stdout(node, "crm_resource", &["--cleanup", "--resource", &resource])?;
    ensure!(answer.contains(&format!("Cleaned up {resource} on {node}")), "{answer}");
    page.no_longer_shows("Failed Resource Actions")?;
    town.whole()
}

fn a_restart_ends_with_the_service_back(town: &Town) -> Result<()> {
    let (node, shop) = (&town.cluster.nodes()[1], &town.shops[1]);
    let answer = town.cluster.tool_stdout(
        node,
        "crm_resource",
        &["--restart", "--resource", shop.name(), "-T", "60s"],
    )?;
    ensure!(answer.contains("resources to start again"), "{answer}");
    ensure!(shop.served_by().as_deref() == Some(node), "{} is not served by {node}", shop.name());
    town.cluster.tool_stdout(node, "crm_resource", &["--wait", "--timeout", "60s"])?;
    let answer = town.cluster.tool_stdout(node, "crm_resource", &["--refresh", "--resource", shop.name()])?;
    ensure!(answer.contains("got reply (done)"), "{answer}");
    town.whole()
}

/// Runs `systole explain` on a node until it prints `words`.
fn explains(town: &Town, node: &str, words: &str) -> Result<String> {
    let mut last = String::new();
    let found = wait_for(&format!("'{words}' from explain"), PATIENCE, || {
        last = town.cluster.tool_stdout(node, "systole", &["explain", "--tries=0"])?;
        Ok(last.contains(words).then(|| last.clone()))
    });
    found.with_context(|| format!("it prints:\n{last}"))
}

/// Follows a node as `systole web` and `top` do, until the first problem's text has `words`. Returns that problem.
fn first_trouble(town: &Town, node: &str, words: &str) -> Result<serde_json::Value> {
    let mut sources = watch::Sources::local()?;
    let prefix = town.cluster.tool_stdout(node, "/usr/bin/printenv", &["SYSTOLE_IPC_PREFIX"])?;
    sources.places[0].ipc.name_prefix = prefix.trim().to_owned();
    let gate = watch::Gate::of_process(watch::Watch::start(sources)?);
    wait_for(&format!("'{words}' in the state"), PATIENCE, || {
        let first = gate.snapshot().items().get(&("trouble".into(), "0".into())).cloned();
        Ok(first
            .filter(|trouble| trouble.contains(words))
            .map(|trouble| serde_json::from_str(&trouble))
            .transpose()?)
    })
}

/// Returns a node that is not the DC, so that requests are relayed.
fn follower(town: &Town) -> Result<&String> {
    let dc = town.cluster.dc().context("no DC")?;
    town.cluster.nodes().iter().find(|node| **node != dc).context("no node but the DC")
}

fn edit_resources(town: &Town, command: &str, xml: &str) -> Result<String> {
    town.cluster.tool_stdout("n1", "cibadmin", &[command, "--scope=resources", "--xml-text", xml])
}

fn a_slow_action_is_named_first(town: &Town) -> Result<()> {
    let (node, gate) = (follower(town)?, town.root().join("gate"));
    let state = town.root().join("slow-$SYSTOLE_NODE");
    let agent = format!(
        "#!/bin/sh\ncase $1 in\nstart) until [ -e '{}' ]; do sleep 0.1; done; touch \"{1}\";;\n\
         stop) rm -f \"{1}\";;\nmonitor) [ -e \"{1}\" ] || exit 7;;\n*) exit 3;;\nesac\n",
        gate.display(),
        state.display()
    );
    demo::layout::write_executable(&town.cluster.layout().ocf().join("resource.d/systole/slow"), &agent)?;
    let group = "<group id='g'><primitive id='slow' class='ocf' provider='systole' type='slow'><operations>\
        <op id='slow-start' name='start' interval='0' timeout='2min'/></operations></primitive></group>";
    edit_resources(town, "--create", group)?;
    let text = explains(town, node, "Waiting for start of slow on n")?;
    let first = text.lines().next().unwrap_or_default();
    ensure!(first.contains(": running for ") && first.ends_with("timeout 2m"), "{text}");
    ensure!(!text.contains("will ") && !text.contains("no problems") && !text.contains("alone"), "{text}");
    let trouble = first_trouble(town, node, "running for")?;
    ensure!(
        trouble["kind"] == "action" && trouble["resource"] == "slow" && trouble["timeout_s"] == 120,
        "{trouble}"
    );
    std::fs::write(gate, "")?;
    explains(town, node, "no problems")?;
    edit_resources(town, "--delete", "<group id='g'/>")?;
    town.whole()
}

fn a_misspelt_agent_is_corrected_as_suggested(town: &Town) -> Result<()> {
    edit_resources(town, "--create", "<primitive id='typo' class='ocf' provider='pacemaker' type='dumy'/>")?;
    town.cluster.settle(PATIENCE)?;
    let text = explains(town, "n1", "the agent ocf:pacemaker:dumy of typo is not installed on any node")?;
    ensure!(text.contains("did you mean ocf:pacemaker:Dummy?") && !text.contains("Not running"), "{text}");
    let (_, command) = text.lines().find_map(|line| line.split_once("run: ")).context("no command")?;
    town.cluster.tool_stdout("n1", "/bin/sh", &["-c", command])?;
    explains(town, "n1", "no problems")?;
    edit_resources(town, "--delete", "<primitive id='typo'/>")?;
    town.whole()
}

fn failed_fencing_is_named_first(town: &Town) -> Result<()> {
    let victim = follower(town)?;
    let dc = town.cluster.dc().context("no DC")?;
    let node =
        town.cluster.nodes().iter().find(|node| **node != dc && *node != victim).context("no third node")?;
    let parameter = |arguments: &[&str]| {
        town.cluster.tool_stdout(node, "crm_resource", &[&["--resource", "power"], arguments].concat())
    };
    let switch = parameter(&["--get-parameter", "switch"])?;
    parameter(&["--set-parameter", "switch", "--parameter-value", "/nowhere"])?;
    town.cluster.settle(PATIENCE)?;
    town.cluster.crash(victim)?;
    let text = explains(town, node, "next try in ")?;
    ensure!(text.starts_with(&format!("Waiting for fencing of {victim}: ")), "{text}");
    ensure!(
        text.contains("last error: ") && text.contains("is waiting to move") && !text.contains("will "),
        "{text}"
    );
    let trouble = first_trouble(town, node, "next try in ")?;
    ensure!(
        trouble["kind"] == "fencing" && trouble["node"] == **victim && trouble["tone"] == "bad",
        "{trouble}"
    );
    parameter(&["--set-parameter", "switch", "--parameter-value", switch.trim()])?;
    explains(town, node, &format!("node {victim}: it is offline"))?;
    town.cluster.boot(victim)?;
    town.whole()
}

/// Whoever watches sees that nobody answers, and goes on once somebody does again.
fn watchers_outlive_the_cluster(town: &Town) -> Result<()> {
    let node = &town.cluster.nodes()[2];
    let text = Watcher::new(town, node, "text", &[])?;
    let report = Watcher::new(town, node, "xml", &[])?;
    text.shows("Online")?;
    report.shows("<nodes>")?;
    town.cluster.stop(node)?;
    let shown = text.shows("Not connected to CIB: ")?;
    ensure!(!shown.contains("Online"), "{shown}");
    report.shows("<crm-mon-disconnected description=")?;
    let once = town.cluster.tool(node, "crm_mon", &["-1"])?;
    ensure!(once.status.code() == Some(102), "crm_mon -1 without a cluster ends with {}", once.status);
    town.cluster.boot(node).context("the node's second life")?;
    text.shows("Online")?;
    report.shows("<nodes>")?;
    town.whole()
}
