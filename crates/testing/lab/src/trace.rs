// SPDX-License-Identifier: GPL-2.0-or-later
//! The event trace of a lab, which is independent of the cluster's logs. The machines and the host append to one file.
//! They share a kernel, so the order of lines is the order of events, regardless of timestamps.

use anyhow::{Context, Result};
use std::fs::File;
use std::io::Write as _;
use std::path::Path;
use std::time::Duration;

/// Returns the timestamp for a line: the time since the host booted, which machines read from /proc/uptime.
pub fn now() -> Duration {
    nix::time::clock_gettime(nix::time::ClockId::CLOCK_BOOTTIME).map_or(Duration::ZERO, Duration::from)
}

pub struct Trace(File);

impl Trace {
    pub fn open(path: &Path) -> Result<Trace> {
        let file = File::options().create(true).append(true).open(path);
        Ok(Trace(file.with_context(|| format!("cannot write {}", path.display()))?))
    }

    /// Appends a line. Write errors are ignored, so that they cannot prevent the traced action.
    pub fn line(&self, words: &[&str]) {
        self.line_at(now(), words);
    }

    /// Like [`Trace::line`], for an event that became known late. Only the client's lines are out of order in this way.
    pub fn line_at(&self, at: Duration, words: &[&str]) {
        let text = format!("{:.3} {}\n", at.as_secs_f64(), words.join(" "));
        let _ = (&self.0).write_all(text.as_bytes());
    }
}
