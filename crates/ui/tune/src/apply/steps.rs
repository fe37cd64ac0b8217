// SPDX-License-Identifier: GPL-2.0-or-later
//! The order in which a running ring gets new timeouts. Pure.

use crate::Recommendation;
use crate::recommend::{Change, Setting};
use crate::sample::Configuration;
use lifecycle::{TotemKey as Key, TotemSettings as Settings};

/// Returns the reason against applying a recommendation now. SBD's waits must cover the detection time (rule F9), so they rise
/// before it does. A shorter detection is safe with any.
pub fn obstacle(recommendation: &Recommendation) -> Option<String> {
    if !recommendation.doubts.is_empty() {
        return Some("The sample is in doubt (see the report)".to_owned());
    }
    let is_slower = recommendation.outage.detection_ms > recommendation.current_detection_ms;
    let low = recommendation.minimums.iter().find(|it| is_slower && it.current_ms < Some(it.ms))?;
    let (name, ms) = (low.name, low.ms);
    Some(match low.current_ms {
        Some(_) => format!("Detection would take longer, so first raise {name} to {ms} ms on all nodes"),
        None => format!(
            "Cannot tell whether {name} is at least {ms} ms: check that, and edit corosync.conf by hand"
        ),
    })
}

/// Returns the settings of each reload. A reload does not restart Corosync's timers, so what was timed by the old values must be
/// in time by the new ones: the token changes at most twofold, and a link's timeout falls only after its ping interval.
pub fn between(current: &Configuration, change: &Change) -> Vec<Settings> {
    let (from_ms, to_ms) = (current.value("token").max(1), change.token_ms);
    let next = |&ms: &u64| (ms != to_ms).then(|| to_ms.clamp(ms.div_ceil(2), ms.saturating_mul(2)));
    let value = |setting: &Setting, token_ms: u64| {
        let (old, new) = (setting.current.unwrap_or(setting.value), setting.value);
        let (done, left) = (u128::from(from_ms.abs_diff(token_ms)), u128::from(to_ms.abs_diff(token_ms)));
        match setting.name {
            "knet_ping_interval" => old.min(new),
            "knet_ping_timeout" => old.max(new),
            // The effective token includes it.
            "token_coefficient" => new,
            _ if left == 0 => new,
            // Corosync's limits are linear, so they hold between two valid configurations.
            _ => u64::try_from((u128::from(old) * left + u128::from(new) * done).div_ceil(left + done))
                .unwrap_or(new),
        }
    };
    let step =
        |token_ms| change.settings().map(|(link, it)| (Key(link, it.name), value(it, token_ms))).collect();
    let mut steps: Vec<Settings> = std::iter::successors(Some(from_ms), next).map(step).collect();
    steps.push(change.settings().map(|(link, it)| (Key(link, it.name), it.value)).collect());
    steps.dedup();
    steps
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::recommend::tests::quiet;
    use crate::{Context, Policy, recommend};

    #[test]
    fn the_token_halves_and_the_links_timeout_falls_last() {
        let mut sample = quiet();
        let timeout = Key(Some(0), "knet_ping_timeout");
        sample.configuration.effective.insert(timeout.to_string(), 1825);
        let change = recommend(&sample, &Context::default(), Policy::default()).change.unwrap();
        let row =
            |step: &Settings| [step[&Key(None, "token")], step[&Key(None, "consensus")], step[&timeout]];
        assert_eq!(
            Vec::from_iter(between(&sample.configuration, &change).iter().map(row)),
            [
                [3650, 4380, 1825],
                [1825, 2190, 1825],
                [913, 1096, 1825],
                [457, 549, 1825],
                [270, 324, 1825],
                [270, 324, 800]
            ]
        );
    }

    #[test]
    fn detection_gets_slower_only_if_sbd_is_known_to_wait_for_it() {
        for (known_pause_ms, watchdog_ms, msgwait_ms, is_allowed) in [
            (0, None, None, true),
            (5000, None, None, false),
            (5000, Some(30_000), Some(40_000), false),
            (5000, Some(30_000), Some(60_000), true),
        ] {
            let context = Context { has_sbd: true, watchdog_ms, msgwait_ms, ..Context::default() };
            let found = obstacle(&recommend(&quiet(), &context, Policy { margin: 3, known_pause_ms }));
            assert_eq!(found.is_none(), is_allowed, "{context:?}: {found:?}");
        }
    }
}
