// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs seeds in parallel and reports progress.

use crate::output::print;
use crate::{Options, Verdict, needs_pacemaker_peers, report};
use simulator::Coverage;
use std::ops::Range;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant, SystemTime};

/// The interval between progress messages.
const EVERY: Duration = Duration::from_secs(10);

/// Totals of the completed runs.
struct Tally {
    began: Instant,
    told: Instant,
    seeds: Range<u64>,
    runs: u64,
    wrong: u64,
    /// The runs that fail, but pass without Pacemaker nodes. They are not among `wrong`.
    mixed: u64,
    worst: Verdict,
    lasted: Duration,
    coverage: Coverage,
}

impl Tally {
    fn tell(&self, jobs: usize) {
        let spent = self.began.elapsed().as_secs_f64().max(0.001) * jobs as f64;
        let speed = self.lasted.as_secs_f64() / spent;
        let hours = self.lasted.as_secs_f64() / 3600.0;
        let each = if jobs > 1 { " on each processor" } else { "" };
        eprintln!(
            "{} runs, {} failed, {} more only beside Pacemaker nodes, {hours:.1} virtual hours, {speed:.0} times real time{each}",
            self.runs, self.wrong, self.mixed
        );
    }
}

/// Returns a range of fresh seeds.
pub(crate) fn new_seeds() -> Range<u64> {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    since.as_secs() * 1_000..u64::MAX
}

/// Runs the seeds until they are exhausted or the time limit expires.
pub(crate) fn many(seeds: Range<u64>, options: &Options) -> Verdict {
    let now = Instant::now();
    let (worst, coverage, lasted) = (Verdict::Well, Coverage::default(), Duration::ZERO);
    let tally = Tally { began: now, told: now, seeds, runs: 0, wrong: 0, mixed: 0, worst, lasted, coverage };
    let (tally, jobs) = (Mutex::new(tally), options.jobs.max(1));
    // Poisoning is harmless: the lock only guards counters.
    let lock = || tally.lock().unwrap_or_else(PoisonError::into_inner);
    let work = || {
        loop {
            let next =
                lock().seeds.next().filter(|_| options.hours.is_none_or(|limit| now.elapsed() < limit));
            let Some(seed) = next else { return };
            for scenario in options.scenarios_of(seed) {
                let mut coverage = Coverage::default();
                let (verdict, span) = report(&scenario, options, &mut coverage);
                let is_mixed =
                    !matches!(verdict, Verdict::Well | Verdict::Crashed) && needs_pacemaker_peers(&scenario);
                if is_mixed {
                    print(format_args!("Seed {seed} passes if all nodes run Systole.\n"));
                }
                let verdict = if is_mixed { Verdict::Well } else { verdict };
                let mut tally = lock();
                tally.runs += 1;
                tally.wrong += u64::from(verdict != Verdict::Well);
                tally.mixed += u64::from(is_mixed);
                tally.worst = tally.worst.max(verdict);
                tally.lasted += span;
                tally.coverage.merge(&coverage);
                if tally.told.elapsed() > EVERY {
                    tally.told = Instant::now();
                    tally.tell(jobs);
                }
            }
        }
    };
    std::thread::scope(|scope| (0..jobs).for_each(|_| drop(scope.spawn(work))));
    let tally = lock();
    tally.tell(jobs);
    if options.coverage {
        print(&tally.coverage);
    }
    tally.worst
}
