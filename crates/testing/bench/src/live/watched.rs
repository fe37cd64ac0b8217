// SPDX-License-Identifier: GPL-2.0-or-later
//! Measures what event-triggered monitors cost an idle node: many resources with a process each, with events and
//! with polling alone.

use super::cost;
use super::crowd::{TIMEOUT, start_all};
use super::samples::{Recorder, Unit};
use anyhow::{Result, ensure};
use lab::paths::LabPaths;
use lab::web_cluster;
use std::fmt::Write as _;
use std::time::Duration;

/// The monitors' interval, and so the length of a sample: each has every monitor once.
const INTERVAL: Duration = Duration::from_secs(10);
/// The meta-attributes that turn events on or off, and name a pid file (docs/events.md).
const EVENTS: &str = "monitor-events";
const PID_FILE: &str = "monitor-pid-file";

/// Runs `count` resources on one node, and takes `rounds` samples each without and with events.
pub fn measure(
    paths: &LabPaths,
    image: &str,
    count: usize,
    rounds: u32,
    recorder: &mut Recorder<'_>,
) -> Result<()> {
    let group = format!("an idle node with {count} processes, monitored every {} s", INTERVAL.as_secs());
    for (has_events, mode) in [(false, "polling alone"), (true, "with events")] {
        let mut testbed = web_cluster::boot(paths, image, 1, None)?;
        testbed.until_online()?;
        std::fs::write(testbed.shared.join("process"), include_str!("watched.sh"))?;
        testbed.run("node1", "install -D /lab/process /usr/lib/ocf/resource.d/lab/process")?;
        testbed.run("node1", "crm_attribute --name stonith-enabled --update false")?;
        start_all(&testbed, &resources(count, has_events), count, |name| name.starts_with("watched-"))?;
        testbed.until_idle(TIMEOUT)?;
        // The start leaves files to write.
        std::thread::sleep(INTERVAL);
        let samples: Vec<f64> = (0..rounds).map(|_| cost::idle(&testbed, INTERVAL)).collect::<Result<_>>()?;
        recorder.record(
            &group,
            &format!("daemons' CPU time per interval, {mode}"),
            Unit::Seconds,
            samples,
        )?;
        // Equal costs would prove nothing if both runs watched the same. Running agents have pidfds too.
        let pidfds = cost::pidfds(&testbed, "node1")?;
        recorder.record(&group, &format!("  the executor's pidfds, {mode}"), Unit::Count, [pidfds as f64])?;
        ensure!(
            (pidfds >= count) == has_events,
            "{mode}: the executor has {pidfds} pidfds for {count} processes"
        );
    }
    Ok(())
}

fn resources(count: usize, has_events: bool) -> String {
    let interval_s = INTERVAL.as_secs();
    let mut text = "<resources>\n".to_owned();
    for id in (1..=count).map(|number| format!("r{number}")) {
        let _ = writeln!(
            text,
            r#"<primitive id="{id}" class="ocf" provider="lab" type="process">
  <meta_attributes id="{id}-meta">
    <nvpair id="{id}-events" name="{EVENTS}" value="{has_events}"/>
    <nvpair id="{id}-pid-file" name="{PID_FILE}" value="/run/watched-{id}.pid"/>
  </meta_attributes>
  <operations><op id="{id}-monitor" name="monitor" interval="{interval_s}s" timeout="60s"/></operations>
</primitive>"#
        );
    }
    text + "</resources>\n"
}
