// SPDX-License-Identifier: GPL-2.0-or-later
//! CPU time and memory of the cluster daemons.

use anyhow::{Context, Result};
use lab::request::Request;
use lab::tour::testbed::Testbed;
use std::time::Duration;

/// Prints the PIDs of the daemons. Corosync is excluded, as both stacks use the same.
const DAEMONS: &str = "pidof pacemakerd pacemaker-based pacemaker-fenced pacemaker-execd pacemaker-attrd \
                       pacemaker-schedulerd pacemaker-controld";
/// Clock ticks per second (`USER_HZ`).
const TICKS_S: f64 = 100.0;

/// Returns the CPU seconds that the daemons of all nodes use in an idle period.
pub fn idle(testbed: &Testbed, period: Duration) -> Result<f64> {
    let used = || -> Result<f64> {
        let script = format!("for process in $({DAEMONS}); do cat /proc/$process/stat; done");
        let of = |node: &String| Ok(testbed.run(node, &script)?.lines().filter_map(ticks).sum::<u64>());
        Ok(testbed.members().iter().map(of).sum::<Result<u64>>()? as f64 / TICKS_S)
    };
    let before = used()?;
    std::thread::sleep(period);
    Ok(used()? - before)
}

/// Returns user plus system ticks from /proc/PID/stat, excluding children.
fn ticks(stat: &str) -> Option<u64> {
    // The name, in parentheses, may have spaces.
    let (_, fields) = stat.rsplit_once(") ")?;
    let fields: Vec<&str> = fields.split(' ').collect();
    Some(fields.get(11)?.parse::<u64>().ok()? + fields.get(12)?.parse::<u64>().ok()?)
}

/// Returns the total PSS of one node's daemons, in megabytes. Powers the other nodes off first and leaves them off:
/// unlike real machines, they share mapped files with this one.
pub fn memory(testbed: &Testbed) -> Result<f64> {
    let (node, others) = testbed.members().split_first().context("the cluster has no nodes")?;
    for other in others {
        testbed.ask(&Request::Crash(other.clone()))?;
    }
    let script = format!("for process in $({DAEMONS}); do grep '^Pss:' /proc/$process/smaps_rollup; done");
    let kilobytes: f64 = testbed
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
