// SPDX-License-Identifier: GPL-2.0-or-later
//! Waiting for a condition, and the one definition of a settled cluster.

use crate::tour::testbed::Testbed;
use anyhow::{Context, Result, ensure};
use std::time::{Duration, Instant};

/// The interval of conditions that are read on the host, or that are expected soon.
pub const POLL_INTERVAL: Duration = Duration::from_millis(100);
const BUSY: &str = "agents are still being called";

/// Repeats an attempt until it succeeds. After `limit`, returns its last error.
pub fn retry<T>(limit: Duration, interval: Duration, mut attempt: impl FnMut() -> Result<T>) -> Result<T> {
    let end = Instant::now() + limit;
    loop {
        match attempt() {
            Err(_) if Instant::now() < end => std::thread::sleep(interval),
            result => return result.with_context(|| format!("gave up after {} s", limit.as_secs())),
        }
    }
}

/// Waits until `has_happened`, whose errors end the wait at once. `what` describes the condition.
pub fn until(what: &str, limit: Duration, mut has_happened: impl FnMut() -> Result<bool>) -> Result<()> {
    retry(limit, POLL_INTERVAL, || match has_happened() {
        Ok(false) => anyhow::bail!("waiting for: {what}"),
        result => Ok(result.map(drop)),
    })?
}

/// Whether a line of the trace shows work of the cluster. Successful monitors and the client go on in a settled one.
pub(crate) fn is_activity(line: &str) -> bool {
    !(line.ends_with(" monitor 0") || line.ends_with(" monitor 8") || line.contains(" client served"))
}

impl Testbed {
    /// Waits until the cluster has settled: `condition` holds and the DC is idle, both before and after a time `quiet` without
    /// activity in the trace. Pending work may not be visible before that. Returns the last value of `condition`.
    ///
    /// The machines run nothing for this while the condition fails, or during the quiet time.
    pub fn settle_when<T>(
        &mut self,
        quiet: Duration,
        limit: Duration,
        mut condition: impl FnMut(&mut Testbed) -> Result<T>,
    ) -> Result<T> {
        let mut check = |testbed: &mut Testbed| {
            testbed.read_trace()?;
            let value = condition(testbed)?;
            testbed.check_idle().map(|()| value)
        };
        // Each query starts tools in a machine, which costs CPU time that other labs need.
        let interval = (quiet / 2).clamp(Duration::from_millis(250), Duration::from_secs(1));
        let settled = retry(limit, interval, || {
            check(self)?;
            let (before, end) = (self.activity()?, Instant::now() + quiet);
            while Instant::now() < end && self.activity()? == before {
                std::thread::sleep(POLL_INTERVAL);
            }
            ensure!(self.activity()? == before, BUSY);
            let value = check(self)?;
            ensure!(self.activity()? == before, BUSY);
            Ok(value)
        });
        settled.context("the cluster has not settled")
    }

    /// Waits until the cluster has settled, whatever it runs.
    pub fn rest(&mut self, quiet: Duration, limit: Duration) -> Result<()> {
        self.settle_when(quiet, limit, |_| Ok(()))
    }

    /// Like [`Testbed::rest`], with the time in which a change reaches the DC.
    pub fn until_idle(&mut self, limit: Duration) -> Result<()> {
        self.rest(Duration::from_millis(500), limit)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use anyhow::{anyhow, bail};

    #[test]
    fn a_retry_returns_the_first_success_or_the_last_error() {
        let mut results = [Err(anyhow!("early")), Ok(2), Ok(3)].into_iter();
        assert_eq!(retry(Duration::from_secs(600), Duration::ZERO, || results.next().unwrap()).unwrap(), 2);
        let error = retry::<()>(Duration::ZERO, Duration::ZERO, || bail!("no DC")).unwrap_err();
        assert_eq!(format!("{error:#}"), "gave up after 0 s: no DC");
    }

    #[test]
    fn an_error_ends_a_wait_at_once() {
        let mut results = [Ok(false), Err(anyhow!("reset")), Ok(true)].into_iter();
        let error = until("a start", Duration::from_secs(600), || results.next().unwrap()).unwrap_err();
        assert_eq!(error.to_string(), "reset");
        let error = until("a start", Duration::ZERO, || Ok(false)).unwrap_err();
        assert_eq!(format!("{error:#}"), "gave up after 0 s: waiting for: a start");
    }

    #[test]
    fn only_successful_monitors_and_the_client_are_no_activity() {
        for line in ["1 node1 agent db monitor 0", "1 node1 agent db monitor 8", "1 client served node2"] {
            assert!(!is_activity(line), "{line}");
        }
        for line in ["1 node1 agent db monitor 7", "1 node1 agent db start", "1 node1 power off fenced"] {
            assert!(is_activity(line), "{line}");
        }
    }
}
