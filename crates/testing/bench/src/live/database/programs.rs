// SPDX-License-Identifier: GPL-2.0-or-later
//! Divides the agents' time among the programs that they call. The kernel traces the processes (Documentation/trace/ftrace.rst),
//! because a wrapper would cost as much as a tool.

use anyhow::{Context, Result};
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

const INSTANCES: &str = "/sys/kernel/tracing/instances";

/// A trace buffer of its own, which is removed with this value.
pub struct Tracer(PathBuf);

impl Tracer {
    pub fn start() -> Result<Tracer> {
        let folder = PathBuf::from(format!("{INSTANCES}/systole-bench-{}", std::process::id()));
        let fix = "mount -t tracefs tracefs /sys/kernel/tracing";
        std::fs::create_dir(&folder)
            .with_context(|| format!("cannot create {}; try `{fix}`", folder.display()))?;
        let tracer = Tracer(folder);
        std::fs::write(tracer.0.join("trace_clock"), "boot")?;
        std::fs::write(tracer.0.join("buffer_size_kb"), "8192")?;
        std::fs::write(
            tracer.0.join("set_event"),
            "sched_process_fork sched_process_exec sched_process_exit\n",
        )?;
        Ok(tracer)
    }

    pub fn finish(self) -> Result<Vec<Run>> {
        std::fs::write(self.0.join("tracing_on"), "0")?;
        Ok(runs(&String::from_utf8_lossy(&std::fs::read(self.0.join("trace"))?)))
    }
}

impl Drop for Tracer {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir(&self.0);
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Tool,
    Database,
}

impl Kind {
    fn of(file: &str) -> Option<Kind> {
        let name = file.rsplit('/').next()?;
        if name.starts_with("crm") || ["attrd_updater", "cibadmin", "pacemakerd"].contains(&name) {
            return Some(Kind::Tool);
        }
        file.starts_with("/opt/pg/").then_some(Kind::Database)
    }
}

/// One execution of an agent.
#[derive(Debug, Default)]
pub struct Run {
    time: Range<Duration>,
    calls: Vec<(Kind, Range<Duration>)>,
}

/// A process, with the index of its run.
#[derive(Clone, Copy)]
enum Role {
    Agent(usize),
    Descendant(usize),
    /// A program that an agent has called, with the program's children.
    Call(usize, Kind, Duration),
}

fn runs(trace: &str) -> Vec<Run> {
    let (mut runs, mut roles) = (Vec::<Run>::new(), BTreeMap::<u32, Role>::new());
    let mut read = |line: &str| {
        let (head, rest) = line.split_once(": sched_process_")?;
        let at = Duration::try_from_secs_f64(head.rsplit(' ').next()?.parse().ok()?).ok()?;
        let field = |name: &str| rest.split(' ').find_map(|word| word.strip_prefix(name));
        let pid = field("pid=")?.parse().ok()?;
        match (rest.split(':').next()?, roles.get(&pid).copied()) {
            ("fork", Some(Role::Agent(run) | Role::Descendant(run))) => {
                roles.insert(field("child_pid=")?.parse().ok()?, Role::Descendant(run))
            }
            ("exec", Some(Role::Descendant(run))) => {
                roles.insert(pid, Role::Call(run, Kind::of(field("filename=")?)?, at))
            }
            ("exec", None) if field("filename=")?.contains("/resource.d/") => {
                runs.push(Run { time: at..at, calls: Vec::new() });
                roles.insert(pid, Role::Agent(runs.len() - 1))
            }
            ("exit", Some(role)) => {
                match role {
                    Role::Agent(run) => runs[run].time.end = at,
                    Role::Call(run, kind, since) => runs[run].calls.push((kind, since..at)),
                    Role::Descendant(_) => {}
                }
                roles.remove(&pid)
            }
            _ => None,
        }
    };
    for line in trace.lines() {
        read(line);
    }
    runs
}

/// Returns the seconds of an outage in the cluster's tools and in the database. Of parallel operations, the one that ends last
/// counts. The time after all of them is the database's: it waits for a standby.
pub fn shares(runs: &[Run], operations: &[(Duration, Duration)], outage: Range<Duration>) -> [f64; 2] {
    let mut operations = operations.to_vec();
    operations.sort_by_key(|&(_, result)| std::cmp::Reverse(result));
    let mut cursor = operations.first().map_or(outage.end, |&(_, result)| result.min(outage.end));
    let mut shares = [Duration::ZERO, outage.end - cursor];
    for (request, result) in operations {
        let run =
            runs.iter().min_by_key(|run| run.time.start.abs_diff(request) + run.time.end.abs_diff(result));
        for (kind, time) in run.into_iter().flat_map(|run| &run.calls) {
            shares[*kind as usize] += time.end.min(cursor).saturating_sub(time.start.max(outage.start));
        }
        cursor = cursor.min(request);
    }
    shares.map(|share| share.as_secs_f64())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_calls_of_the_slowest_agent_count() {
        let events = [
            (10, "exec: filename=/usr/lib/ocf/resource.d/heartbeat/pgsqlms pid=1"),
            (10, "exec: filename=/usr/lib/ocf/resource.d/heartbeat/pgsqlms pid=2"),
            (11, "fork: comm=sh pid=1 child_comm=sh child_pid=3"),
            (11, "fork: comm=sh pid=2 child_comm=sh child_pid=4"),
            (11, "exec: filename=/opt/pg/psql pid=3"),
            (11, "exec: filename=/usr/sbin/crm_master pid=4"),
            (12, "fork: comm=sh pid=4 child_comm=sh child_pid=5"),
            (12, "exec: filename=/usr/sbin/crm_attribute pid=5"),
            (13, "exit: pid=5"),
            (13, "exit: pid=3"),
            (14, "exit: pid=4"),
            (14, "exit: pid=1"),
            (16, "exit: pid=2"),
        ];
        let trace = events
            .map(|(at, event)| format!("  sh-1 [000] ..... {at}.000000: sched_process_{event}\n"))
            .concat();
        let at = Duration::from_secs;
        assert_eq!(shares(&runs(&trace), &[(at(10), at(14)), (at(10), at(16))], at(9)..at(21)), [3.0, 5.0]);
    }
}
