// SPDX-License-Identifier: GPL-2.0-or-later
//! What a cluster's daemons cost its machines.

use anyhow::{Context, Result};
use lab::request::Request;
use lab::tour::stage::Stage;
use std::time::Duration;

/// The daemons that run on a machine, Corosync excepted: it is the same for both.
const DAEMONS: &str = "pidof pacemakerd pacemaker-based pacemaker-fenced pacemaker-execd pacemaker-attrd \
                       pacemaker-schedulerd pacemaker-controld";
/// What the kernel counts processor time in.
const TICKS_S: f64 = 100.0;

/// Seconds of processor time that the daemons of all machines take while nothing happens.
pub fn idle(stage: &Stage, period: Duration) -> Result<f64> {
    let used = || -> Result<f64> {
        let script = format!("for process in $({DAEMONS}); do cat /proc/$process/stat; done");
        let of = |node: &String| Ok(stage.run(node, &script)?.lines().filter_map(ticks).sum::<u64>());
        Ok(stage.members().iter().map(of).sum::<Result<u64>>()? as f64 / TICKS_S)
    };
    let before = used()?;
    std::thread::sleep(period);
    Ok(used()? - before)
}

/// What a process has used itself, by its line in /proc/PID/stat.
fn ticks(stat: &str) -> Option<u64> {
    // The name, in parentheses, may have spaces.
    let (_, fields) = stat.rsplit_once(") ")?;
    let fields: Vec<&str> = fields.split(' ').collect();
    Some(fields.get(11)?.parse::<u64>().ok()? + fields.get(12)?.parse::<u64>().ok()?)
}

/// Megabytes that the daemons of one machine need; what they share counts once. Afterwards, only that machine has power: others
/// run the same files from the same memory, as no other machine of a real cluster does.
pub fn memory(stage: &Stage) -> Result<f64> {
    let (node, others) = stage.members().split_first().context("a cluster of none")?;
    for other in others {
        stage.ask(&Request::Crash(other.clone()))?;
    }
    let script = format!("for process in $({DAEMONS}); do grep '^Pss:' /proc/$process/smaps_rollup; done");
    let kilobytes: f64 = stage
        .run(node, &script)?
        .lines()
        .filter_map(|line| line.split_whitespace().nth(1)?.parse::<f64>().ok())
        .sum();
    Ok(kilobytes / 1024.0)
}

#[cfg(test)]
mod tests {
    #[test]
    fn processor_time_is_user_and_system() {
        let stat = "12 (a b) c) S 1 12 12 0 -1 4194560 100 0 0 0 70 30 5 5 20 0 1 0 100";
        assert_eq!(super::ticks(stat), Some(100));
        assert_eq!(super::ticks("nonsense"), None);
    }
}
