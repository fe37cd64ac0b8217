// SPDX-License-Identifier: GPL-2.0-or-later
//! Measures the start of many new resources at once. Running resources are counted by their agents' state files.

use anyhow::{Context, Result, ensure};
use lab::paths::LabPaths;
use lab::tour::testbed::Testbed;
use std::fmt::Write as _;
use std::time::{Duration, Instant};

/// The timeout for all resources to start.
const TIMEOUT: Duration = Duration::from_secs(1200);

/// Returns the seconds that three nodes take to start `count` resources.
pub fn start(paths: &LabPaths, image: &str, count: usize) -> Result<f64> {
    let testbed = Testbed::up(paths, image, 3)?;
    let members = testbed.members();
    let first = members.first().context("the cluster has no nodes")?;
    testbed.until_online()?;
    // No node fails in this benchmark, so it needs no fencing.
    testbed.run(first, "crm_attribute --name stonith-enabled --update false")?;
    std::fs::write(testbed.shared.join("resources.xml"), resources(count))?;
    let begin = Instant::now();
    testbed.run(first, "cibadmin --replace --scope resources --xml-file /lab/resources.xml")?;
    loop {
        let started = |node: &String| -> Result<usize> {
            let files = testbed.run(node, "find /run -name 'Dummy-*.state' | wc -l")?;
            Ok(files.trim().parse()?)
        };
        let running: usize = members.iter().map(started).sum::<Result<_>>()?;
        if running == count {
            return Ok(begin.elapsed().as_secs_f64());
        }
        ensure!(
            begin.elapsed() < TIMEOUT,
            "only {running} of {count} resources run after {} s",
            TIMEOUT.as_secs()
        );
        std::thread::sleep(Duration::from_millis(250));
    }
}

fn resources(count: usize) -> String {
    let mut text = "<resources>\n".to_owned();
    for number in 1..=count {
        let _ =
            writeln!(text, r#"<primitive id="r{number}" class="ocf" provider="pacemaker" type="Dummy"/>"#);
    }
    text + "</resources>\n"
}
