// SPDX-License-Identifier: GPL-2.0-or-later
//! The failed attempts to fence each node. Every controller counts them, so that the next DC goes on where the last one was
//! (rule F6).

use crate::core::options::Options;
use crate::core::timer::{FENCING_ALERT_INTERVAL, FENCING_FAILURES_RESET};
use model::{Instant, NodeName};
use std::collections::BTreeMap;

/// The failures to fence one node since the last success.
#[derive(Clone, Debug)]
pub(in crate::core) struct FailureSeries {
    pub count: u32,
    pub last_error: String,
    pub failed_at: Instant,
}

#[derive(Clone, Debug, Default)]
pub(in crate::core) struct FencingFailures {
    series: BTreeMap<NodeName, FailureSeries>,
    /// The number of alerts about the DCs' failures, and the time of the last. Unlike `series`, it includes unfencing on followers.
    alerts: BTreeMap<NodeName, (u32, Instant)>,
}

impl FencingFailures {
    pub fn count(&mut self, target: &str, last_error: String, now: Instant, options: &Options) {
        // Pacemaker's count never lapses. With retries, a long silence shows that the fencing was no longer needed.
        let is_current = |series: &&FailureSeries| {
            let lapse =
                options.fencing_retry_interval.map(|pause| pause.saturating_add(FENCING_FAILURES_RESET));
            lapse.is_none_or(|lapse| now.since(series.failed_at) < lapse)
        };
        let count = self.of(target).filter(is_current).map_or(0, |series| series.count).saturating_add(1);
        self.series.insert(target.into(), FailureSeries { count, last_error, failed_at: now });
    }

    pub fn forget(&mut self, target: &str) {
        self.series.remove(&target.into());
        self.alerts.remove(&target.into());
    }

    pub fn of(&self, target: &str) -> Option<&FailureSeries> {
        self.series.get(&target.into())
    }

    /// Returns the target, or with `None` any target, whose failures have reached the limit, and their number.
    pub fn exhausted(&self, target: Option<&str>, limit: u32) -> Option<(&str, u32)> {
        let matches = |name: &str| target.is_none_or(|target| NodeName::same(target, name));
        let mut counts = self.series.iter().map(|(name, series)| (name.as_str(), series.count));
        counts.find(|(name, count)| *count >= limit && matches(name))
    }

    /// Returns whether to alert of a DC's failed attempt, and counts the alert. Retries cause no more alerts than Pacemaker's
    /// rechecks do by default.
    pub fn admit_alert(&mut self, target: &str, now: Instant, options: &Options) -> bool {
        let (count, last) = self.alerts.entry(target.into()).or_insert((0, now));
        if now.since(*last) >= FENCING_FAILURES_RESET {
            *count = 0;
        }
        let is_retry = options.fencing_retry_interval.is_some() && *count >= options.fencing_max_attempts;
        if is_retry && now.since(*last) < FENCING_ALERT_INTERVAL {
            return false;
        }
        (*count, *last) = (count.saturating_add(1), now);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    fn minute(number: u64) -> Instant {
        Instant::since_origin(Duration::from_secs(number * 60))
    }

    #[test]
    fn retries_are_alerted_four_times_an_hour() {
        let (mut failures, options) = (FencingFailures::default(), Options::default());
        assert!((0..10).all(|_| failures.admit_alert("n1", minute(0), &options)));
        let alerted: Vec<u64> =
            (1..=60).filter(|&at| failures.admit_alert("N1", minute(at), &options)).collect();
        assert_eq!(alerted, [15, 30, 45, 60]);
        assert!(failures.admit_alert("n2", minute(60), &options));
        failures.forget("n1");
        assert!(failures.admit_alert("n1", minute(61), &options));
    }

    #[test]
    fn the_count_lapses_only_with_retries() {
        let without = Options { fencing_retry_interval: None, ..Options::default() };
        for (options, expected) in [(Options::default(), 1), (without, 3)] {
            let mut failures = FencingFailures::default();
            for at in [0, 1, 200] {
                failures.count("n1", "Error".into(), minute(at), &options);
            }
            assert_eq!(failures.of("n1").unwrap().count, expected);
        }
    }
}
