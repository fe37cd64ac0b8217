// SPDX-License-Identifier: GPL-2.0-or-later
//! Measures the tour's cluster, with its shared disk and promotable clone: start-up, failover and idle cost.

use super::options::Options;
use super::samples::{Recorder, Unit};
use super::{cost, failover};
use anyhow::Result;
use lab::paths::LabPaths;
use lab::request::Request;
use lab::tour::testbed::Testbed;
use std::time::{Duration, Instant};

/// The number of measured cluster starts.
const STARTS: usize = 3;

pub fn measure(options: &Options, paths: &LabPaths, image: &str, recorder: &mut Recorder<'_>) -> Result<()> {
    let mut testbed = Testbed::up(paths, image, 3)?;
    testbed.configure()?;
    let group = "web site on a shared disk";
    println!("  starting");
    let starts: Vec<f64> = (0..STARTS).map(|_| start(&mut testbed)).collect::<Result<_>>()?;
    recorder.record(group, "from power to all nodes online", Unit::Seconds, starts)?;
    println!("  failover");
    let cuts: Vec<_> = (0..options.cuts).map(|_| failover::measure(&mut testbed)).collect::<Result<_>>()?;
    for (figure, part) in failover::PHASES {
        recorder.record(group, figure, Unit::Seconds, cuts.iter().map(part))?;
    }
    println!("  idle");
    let idle = cost::idle(&testbed, Duration::from_secs(u64::from(options.idle) * 60))?;
    recorder.record(group, &format!("CPU time, {} min idle", options.idle), Unit::Seconds, [idle])?;
    recorder.record(
        group,
        "memory of a node's daemons (PSS)",
        Unit::Megabytes,
        [cost::memory(&testbed, "node1")?],
    )
}

/// Power-cycles all machines, and returns the seconds from power-on until all nodes are online.
fn start(testbed: &mut Testbed) -> Result<f64> {
    let members = testbed.members().to_vec();
    for node in &members {
        testbed.ask(&Request::Crash(node.clone()))?;
    }
    let begin = Instant::now();
    for node in &members {
        testbed.ask(&Request::Boot(node.clone()))?;
    }
    testbed.until_online()?;
    let took = begin.elapsed().as_secs_f64();
    testbed.settle()?;
    Ok(took)
}
