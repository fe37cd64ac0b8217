// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs tests in parallel, and prints their progress.

use super::catalog::{CLUSTER_LOAD, Test};
use super::report::{Outcome, Report};
use anyhow::{Context, Result};
use std::collections::{BTreeMap, VecDeque};
use std::fs::File;
use std::io::{Read as _, Seek as _};
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

/// A test that runs for this long is taken to hang. The slowest need a few minutes on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(1_000);
/// After this long without a line of progress, the running tests are named.
const SILENCE: Duration = Duration::from_secs(30);
/// A test that takes this long gets a line of its own.
const SLOW: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(4);
/// The [`Test::load`] of the waiting tests that run at once, beside one other test per processor. More clusters would starve each other:
/// their monitors and polls cost the same however slowly they get on.
const WAITING_LOAD: usize = 150;
/// The modules whose tests wait longest. They start first, so that the processors are busy with others meanwhile.
const LONGEST: [&str; 3] = [" admin::operations::", " watching::", " sbd"];

/// A test's process.
struct Running<'a> {
    test: &'a Test,
    child: Child,
    /// Not a pipe, which a process that the test leaves behind would keep open.
    log: File,
    began: Instant,
}

impl<'a> Running<'a> {
    fn start(test: &'a Test) -> Result<Running<'a>> {
        let log = tempfile::tempfile().context("cannot create a temporary file")?;
        let mut command = test.command();
        command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log.try_clone()?);
        let child = command.spawn().with_context(|| format!("cannot run {command:?}"))?;
        Ok(Running { test, child, log, began: Instant::now() })
    }

    /// Returns the outcome if the test has ended, or has now been killed.
    fn poll(&mut self) -> Result<Option<Outcome>> {
        let failure = match self.child.try_wait()? {
            Some(status) => (!status.success()).then(|| status.to_string()),
            None if self.began.elapsed() < TIMEOUT => return Ok(None),
            None => {
                self.child.kill()?;
                self.child.wait()?;
                Some(format!("killed after {} s", TIMEOUT.as_secs()))
            }
        };
        let mut bytes = Vec::new();
        self.log.rewind()?;
        self.log.read_to_end(&mut bytes)?;
        Ok(Some(Outcome::read(failure, &String::from_utf8_lossy(&bytes))))
    }
}

/// The results so far, and when to print them.
struct Progress {
    report: Report,
    /// The number of tests that have not ended, by group.
    open: BTreeMap<String, usize>,
    total: usize,
    last_line: Instant,
}

impl Progress {
    fn print(&mut self, text: &str) {
        let ended = self.total - self.open.values().sum::<usize>();
        println!("[{:>3}%] {text}", ended * 100 / self.total);
        self.last_line = Instant::now();
    }

    fn record(&mut self, test: &Test, outcome: Outcome, took: Duration) {
        let group = test.group();
        let open = self.open.entry(group.clone()).or_default();
        *open -= 1;
        let is_last = *open == 0;
        if let Outcome::Failed(output) = &outcome {
            self.print(&format!("FAILED: {test}\n{output}"));
        } else if took >= SLOW {
            self.print(&format!("{test} took {} s", took.as_secs()));
        }
        self.report.add(&group, test.to_string(), outcome);
        if is_last {
            self.print(&format!("{group}: {}", self.report.of_group(&group)));
        }
    }
}

pub fn run(tests: &[Test]) -> Report {
    let mut progress = Progress {
        report: Report::default(),
        open: BTreeMap::new(),
        total: tests.len(),
        last_line: Instant::now(),
    };
    tests.iter().for_each(|test| *progress.open.entry(test.group()).or_default() += 1);
    let (mut waiting, working): (VecDeque<&Test>, VecDeque<&Test>) =
        tests.iter().partition(|test| test.mostly_waits());
    waiting
        .make_contiguous()
        .sort_by_cached_key(|test| !LONGEST.iter().any(|module| test.to_string().contains(module)));
    let processors = std::thread::available_parallelism().map_or(1, usize::from);
    let mut lanes = [(waiting, Vec::new()), (working, Vec::new())];
    while lanes.iter().any(|(queue, running)| !queue.is_empty() || !running.is_empty()) {
        let [(waiting, clusters), (working, others)] = &mut lanes;
        advance(waiting, WAITING_LOAD, clusters, &mut progress);
        // Some of the others wait too, so they take the places that become free.
        advance(working, processors * CLUSTER_LOAD + WAITING_LOAD - load_of(clusters), others, &mut progress);
        if progress.last_line.elapsed() >= SILENCE {
            let running = lanes.iter().flat_map(|(_, running)| running);
            let names: Vec<String> = running.map(|running| running.test.to_string()).collect();
            progress.print(&format!("still running: {}", names.join(", ")));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    progress.report
}

fn load_of(running: &[Running<'_>]) -> usize {
    running.iter().map(|running| running.test.load()).sum()
}

/// Records the tests that have ended, and starts others while they fit into `load`.
fn advance<'a>(
    queue: &mut VecDeque<&'a Test>,
    load: usize,
    running: &mut Vec<Running<'a>>,
    progress: &mut Progress,
) {
    let failed = |error: anyhow::Error| Outcome::Failed(format!("{error:#}"));
    running.retain_mut(|process| {
        let Some(outcome) = process.poll().transpose() else { return true };
        progress.record(process.test, outcome.unwrap_or_else(failed), process.began.elapsed());
        false
    });
    while let Some(test) = queue.pop_front_if(|test| load_of(running) + test.load() <= load) {
        match Running::start(test) {
            Ok(process) => running.push(process),
            Err(error) => progress.record(test, failed(error), Duration::ZERO),
        }
    }
}
