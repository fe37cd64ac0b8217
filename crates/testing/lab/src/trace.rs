// SPDX-License-Identifier: GPL-2.0-or-later
//! What happened in a lab, by those who saw it and not by the cluster: a file to which all append a line each, machines and
//! host alike. They share a kernel, so the order of the lines is the order of events, whatever clocks say.

use anyhow::{Context, Result};
use std::fs::File;
use std::io::Write as _;
use std::path::Path;
use std::time::Duration;

/// A line's begin: the time since the host has booted, which machines read in /proc/uptime.
pub fn now() -> Duration {
    nix::time::clock_gettime(nix::time::ClockId::CLOCK_BOOTTIME).map_or(Duration::ZERO, Duration::from)
}

pub struct Trace(File);

impl Trace {
    pub fn open(path: &Path) -> Result<Trace> {
        let file = File::options().create(true).append(true).open(path);
        Ok(Trace(file.with_context(|| format!("cannot write {}", path.display()))?))
    }

    /// Appends a line. That it cannot be written must not keep what it says from happening.
    pub fn line(&self, words: &[&str]) {
        let text = format!("{:.3} {}\n", now().as_secs_f64(), words.join(" "));
        let _ = (&self.0).write_all(text.as_bytes());
    }
}
