// SPDX-License-Identifier: GPL-2.0-or-later
//! Times the everyday commands beside those of pcs and crmsh, all on one cluster that runs Systole.

use super::Bench;
use super::crowd::{self, TIMEOUT};
use super::samples::{Recorder, Stack, Unit};
use anyhow::Result;
use lab::runner::{Cell, Slot};
use lab::tour::testbed::Testbed;
use lab::web_cluster;

const NODE: &str = "node1";
pub const PEERS: [&str; 2] = ["pcs", "crmsh"];
/// Each verb's name, then its command with Systole and with each of the [`PEERS`]. A change waits wherever the tool can, and
/// the next verb takes it back. `status` has a verdict as its exit code, and this cluster has no fencing.
pub const VERBS: [(&str, [&str; 3]); 8] = [
    ("status", ["systole status || [ $? -le 2 ]", "pcs status", "crm status"]),
    ("node list", ["systole node list", "pcs status nodes", "crm node show"]),
    ("config show", ["systole config show", "pcs config", "crm configure show"]),
    ("stop", ["systole stop r1", "pcs resource disable r1 --wait", "crm --wait resource stop r1"]),
    ("start", ["systole start r1", "pcs resource enable r1 --wait", "crm --wait resource start r1"]),
    ("cleanup", ["systole cleanup r1", "pcs resource cleanup r1", "crm --wait resource cleanup r1"]),
    (
        "maintenance on",
        [
            "systole maintenance on",
            "pcs property set maintenance-mode=true",
            "crm --wait configure property maintenance-mode=true",
        ],
    ),
    (
        "maintenance off",
        [
            "systole maintenance off",
            "pcs property set maintenance-mode=false",
            "crm --wait configure property maintenance-mode=false",
        ],
    ),
];
/// The numbers of resources.
pub const SIZES: [usize; 2] = [3, 3000];

pub fn group(size: usize) -> String {
    format!("commands among {size} resources")
}

pub fn peer_figure(verb: &str, peer: &str) -> String {
    format!("  {verb} with {peer}")
}

pub fn cells<'a>(bench: &'a Bench<'_>) -> Vec<Cell<'a>> {
    let cell = |stack| bench.cell("verbs".to_owned(), stack, |slot, recorder| measure(bench, slot, recorder));
    let stacks = bench.options.stacks(&[Stack::Systole]).into_iter();
    stacks.map(|stack| cell(stack).about("everyday commands, beside pcs and crmsh")).collect()
}

fn measure(bench: &Bench<'_>, slot: &mut Slot, recorder: &mut Recorder<'_>) -> Result<()> {
    slot.discard();
    let testbed = slot.cluster(
        |paths| web_cluster::boot_image(paths, &bench.systole.image("verbs", &PEERS, "")?, 3, 0, None),
        |testbed| {
            testbed.until_online()?;
            let script =
                format!("crm_attribute --name stonith-enabled --update false; {}", crowd::IGNORE_LOAD);
            testbed.run(NODE, &script).map(drop)
        },
    )?;
    for size in SIZES {
        crowd::start_all(testbed, size)?;
        let mut times = VERBS.map(|_| [const { Vec::new() }; 3]);
        for tool in (0..bench.options.large_rounds).flat_map(|_| 0..3) {
            for ((_, commands), times) in VERBS.iter().zip(&mut times) {
                testbed.until_idle(TIMEOUT)?;
                times[tool].push(seconds(testbed, commands[tool])?);
            }
        }
        for ((verb, _), [own, of_peers @ ..]) in VERBS.iter().zip(times) {
            recorder.record(&group(size), verb, Unit::Seconds, own)?;
            for (peer, times) in PEERS.into_iter().zip(of_peers) {
                recorder.record(&group(size), &peer_figure(verb, peer), Unit::Seconds, times)?;
            }
        }
    }
    slot.discard();
    Ok(())
}

/// Leaves out the time to enter the machine.
fn seconds(testbed: &Testbed, command: &str) -> Result<f64> {
    let script =
        format!("begin=$(date +%s%N); {{ {command}; }} > /dev/null; echo $(($(date +%s%N) - begin))");
    Ok(testbed.run(NODE, &script)?.lines().last().unwrap_or_default().parse::<f64>()? / 1e9)
}
