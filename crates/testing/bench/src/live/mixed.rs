// SPDX-License-Identifier: GPL-2.0-or-later
//! Measures starting, moving and stopping resources of mixed classes. Running resources are counted by the files that
//! agents and services create, not by the cluster's status.

use super::samples::{Recorder, Unit};
use anyhow::{Context, Result, ensure};
use lab::paths::LabPaths;
use lab::tour::testbed::Testbed;
use std::fmt::Write as _;
use std::time::{Duration, Instant};

/// The timeout of each step.
const TIMEOUT: Duration = Duration::from_secs(1200);
const PAUSE: Duration = Duration::from_millis(250);

/// The agent attributes of each kind of resource. `#` is replaced by a number.
const KINDS: [&str; 5] = [
    r#"class="ocf" provider="pacemaker" type="Dummy""#,
    r#"class="ocf" provider="heartbeat" type="Dummy""#,
    r#"class="systemd" type="mixed@unit#""#,
    r#"class="lsb" type="mixed#""#,
    r#"class="service" type="mixed@service#""#,
];

/// The number of running resources on each node.
type Running = Vec<usize>;

/// Runs the benchmark with `count` resources on three nodes.
pub fn measure(paths: &LabPaths, image: &str, count: usize, recorder: &mut Recorder<'_>) -> Result<()> {
    let testbed = lab::web_cluster::boot(paths, image, 3, None)?;
    testbed.until_online()?;
    let first = testbed.members().first().context("the cluster has no nodes")?;
    for node in testbed.members() {
        testbed.run(node, &format!("COUNT={}\n{}", count.div_ceil(KINDS.len()), include_str!("mixed.sh")))?;
    }
    // No node fails in this benchmark, so it needs no fencing.
    testbed.run(first, "crm_attribute --name stonith-enabled --update false")?;
    std::fs::write(testbed.shared.join("mixed.xml"), resources(count))?;
    let all = |running: &Running| running.iter().sum::<usize>() == count;
    let start = time(&testbed, "cibadmin --replace --scope resources --xml-file /lab/mixed.xml", all)?;
    let moved = |running: &Running| all(running) && running.first() == Some(&0);
    let standby = time(&testbed, &format!("crm_standby --node {first} --update on"), moved)?;
    // Rebalance, so that all three nodes have resources to stop.
    time(&testbed, &format!("crm_standby --node {first} --delete"), |running| {
        all(running) && running.iter().all(|running| *running >= count / 4)
    })?;
    let none = |running: &Running| running.iter().all(|running| *running == 0);
    let stop = time(&testbed, "crm_attribute --name stop-all-resources --update true", none)?;
    let group = format!("{count} resources of all classes");
    [("all started", start), ("moved off one node", standby), ("all stopped", stop)]
        .into_iter()
        .try_for_each(|(figure, time)| recorder.record(&group, figure, Unit::Seconds, [time]))
}

/// Runs a command, and returns the seconds until `reached` is true.
fn time(testbed: &Testbed, command: &str, reached: impl Fn(&Running) -> bool) -> Result<f64> {
    let first = testbed.members().first().context("the cluster has no nodes")?;
    let begin = Instant::now();
    testbed.run(first, command)?;
    loop {
        let running = |node: &String| -> Result<usize> {
            let files = testbed.run(node, "ls /run/mixed | wc -l")?;
            Ok(files.trim().parse()?)
        };
        let running: Running = testbed.members().iter().map(running).collect::<Result<_>>()?;
        if reached(&running) {
            let took = begin.elapsed().as_secs_f64();
            println!("  {took:.1} s: {running:?} after {command}");
            return Ok(took);
        }
        ensure!(
            begin.elapsed() < TIMEOUT,
            "{command}: {running:?} resources run on the nodes after {} s",
            TIMEOUT.as_secs()
        );
        std::thread::sleep(PAUSE);
    }
}

/// Returns the `resources` section. Each resource has a monitor, as in real clusters.
fn resources(count: usize) -> String {
    let mut text = "<resources>\n".to_owned();
    for (number, kind) in (0..count).zip(KINDS.iter().cycle()) {
        let id = format!("r{number}");
        let state = format!(
            r#"<instance_attributes id="{id}-a"><nvpair id="{id}-s" name="state" value="/run/mixed/{id}"/></instance_attributes>"#
        );
        let state = if kind.contains("ocf") { &state } else { "" };
        let agent = kind.replace('#', &(number / KINDS.len() + 1).to_string());
        let _ = writeln!(
            text,
            r#"<primitive id="{id}" {agent}>{state}<operations><op id="{id}-m" name="monitor" interval="60s" timeout="60s"/></operations></primitive>"#
        );
    }
    text + "</resources>\n"
}

#[cfg(test)]
mod tests {
    #[test]
    fn every_resource_has_an_agent_or_a_service_of_its_own() {
        let text = super::resources(12);
        let services = |class: &str| text.matches(&format!("class=\"{class}\"")).count();
        assert_eq!(
            [services("ocf"), services("systemd"), services("lsb"), services("service")],
            [6, 2, 2, 2]
        );
        for one in ["mixed@unit1\"", "mixed@unit2\"", "mixed1\"", "mixed@service2\"", "/run/mixed/r10\""] {
            assert_eq!(text.matches(one).count(), 1, "{one}");
        }
    }
}
