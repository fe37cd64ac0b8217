// SPDX-License-Identifier: GPL-2.0-or-later
//! A table of benchmark results: Systole's, the C implementation's, and the target.

use std::fmt::Write as _;
use std::time::Duration;

/// The target of a measurement.
#[derive(Clone, Copy)]
pub enum Target {
    /// The minimum speed-up over the C implementation.
    Speedup(f64),
    /// The maximum time.
    Within(Duration),
    /// No target.
    Nothing,
}

#[derive(Default)]
pub struct Table {
    missed: Vec<String>,
}

impl Table {
    pub fn new() -> Table {
        println!("{:<34} {:>12} {:>12} {:>9}  target", "", "systole", "C", "ratio");
        Table::default()
    }

    /// Prints a group heading.
    pub fn group(&self, title: &str) {
        println!("{title}");
    }

    /// Prints a time, with the C implementation's if there is one.
    pub fn time(&mut self, what: &str, ours: Duration, theirs: Option<Duration>, wanted: Target) {
        let ratio = theirs.map(|theirs| theirs.as_secs_f64() / ours.as_secs_f64());
        let (target_text, met) = match wanted {
            // Without a reference, the target counts as met.
            Target::Speedup(times) => (format!(">= {times}x"), ratio.is_none_or(|ratio| ratio >= times)),
            Target::Within(limit) => (format!("< {}", shown(limit)), ours < limit),
            Target::Nothing => (String::new(), true),
        };
        let theirs = theirs.map_or_else(|| "-".to_owned(), shown);
        let ratio = ratio.map_or_else(String::new, |ratio| format!("{ratio:.1}x"));
        self.line(what, &shown(ours), &theirs, &ratio, &target_text, met);
    }

    /// Prints two results, for which lower is better.
    pub fn beside(&mut self, what: &str, ours: f64, theirs: f64, shown: impl Fn(f64) -> String) {
        self.line(what, &shown(ours), &shown(theirs), &format!("{:.1}x", theirs / ours), "", true);
    }

    /// Prints the medians and ranges of repeated timings, in seconds.
    pub fn spread(&mut self, what: &str, ours: &[f64], theirs: &[f64]) {
        let (ours, theirs) = (Spread::of(ours), Spread::of(theirs));
        let between = format!("{} | {}", ours.between(), theirs.between());
        let ratio = format!("{:.1}x", theirs.median / ours.median);
        self.line(what, &seconds(ours.median), &seconds(theirs.median), &ratio, &between, true);
    }

    /// Prints a preformatted result.
    pub fn other(&mut self, what: &str, ours: &str, ratio: &str, target_text: &str, met: bool) {
        self.line(what, ours, "-", ratio, target_text, met);
    }

    fn line(&mut self, what: &str, ours: &str, theirs: &str, ratio: &str, target_text: &str, met: bool) {
        let mut line = format!("  {what:<32} {ours:>12} {theirs:>12} {ratio:>9}  {target_text}");
        if !met {
            let _ = write!(line, "  MISSED");
            self.missed.push(what.to_owned());
        }
        println!("{}", line.trim_end());
    }

    /// Fails if any target was missed.
    pub fn finish(self) -> anyhow::Result<()> {
        anyhow::ensure!(
            self.missed.is_empty(),
            "missed: {} (host load can cause this; run again to confirm)",
            self.missed.join(", ")
        );
        Ok(())
    }
}

struct Spread {
    least: f64,
    median: f64,
    most: f64,
}

impl Spread {
    fn of(times: &[f64]) -> Spread {
        let mut times = times.to_vec();
        times.sort_by(f64::total_cmp);
        let at = |place: usize| times.get(place).copied().unwrap_or(f64::NAN);
        Spread { least: at(0), median: at(times.len() / 2), most: at(times.len().saturating_sub(1)) }
    }

    fn between(&self) -> String {
        format!("{:.2} to {:.2}", self.least, self.most)
    }
}

pub fn seconds(time: f64) -> String {
    format!("{time:.2} s")
}

fn shown(time: Duration) -> String {
    let ns = time.as_nanos();
    match ns {
        0..1_000 => format!("{ns} ns"),
        1_000..1_000_000 => format!("{:.1} us", ns as f64 / 1e3),
        1_000_000..1_000_000_000 => format!("{:.2} ms", ns as f64 / 1e6),
        _ => format!("{:.2} s", ns as f64 / 1e9),
    }
}
