// SPDX-License-Identifier: GPL-2.0-or-later
//! Logs the standard output and standard error of agents.

use super::{Event, Executor};
use agents::OUTPUT_LIMIT;
use messages::core::Level;

/// Limit on the lines logged for each stream, so that a noisy monitor cannot fill the log.
const LINES: usize = 50;

impl Executor {
    /// `subject` is the operation key or the alert ID.
    pub(super) fn log_output(&mut self, subject: &str, event: &Event) {
        let Event::Exited { pid, stdout, stderr, .. } = event else { return };
        let pid = pid.unwrap_or_default();
        for (level, kind, text) in [(Level::Info, "error output", stderr), (Level::Debug, "output", stdout)] {
            let mut lines = text.lines().filter(|line| !line.trim().is_empty());
            for line in lines.by_ref().take(LINES) {
                self.log(level, format!("{subject}[{pid}] {kind} [ {line} ]"));
            }
            let more = lines.count();
            if more > 0 {
                // Truncated output has an unknown number of further lines.
                let least = if text.len() < OUTPUT_LIMIT { "" } else { "at least " };
                self.log(level, format!("{subject}[{pid}] {kind} has {least}{more} lines more"));
            }
        }
    }
}
