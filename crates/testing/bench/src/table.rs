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

fn shown(time: Duration) -> String {
    let ns = time.as_nanos();
    match ns {
        0..1_000 => format!("{ns} ns"),
        1_000..1_000_000 => format!("{:.1} us", ns as f64 / 1e3),
        1_000_000..1_000_000_000 => format!("{:.2} ms", ns as f64 / 1e6),
        _ => format!("{:.2} s", ns as f64 / 1e9),
    }
}
