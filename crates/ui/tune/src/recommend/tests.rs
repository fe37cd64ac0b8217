// SPDX-License-Identifier: GPL-2.0-or-later
//! Examples of recommendations, and properties that hold for every sample.

use super::*;
use crate::sample::{Configuration, Link, QuorumDevice};
use proptest::prelude::*;

/// A minute of three idle nodes on a LAN, with Corosync's defaults.
pub fn quiet() -> Sample {
    let effective = [("token", 3650), ("consensus", 4380), ("hold", 685)];
    let link = |node| Link { node, number: 0, was_up: true, mean_latency_us: 300, peak_latency_us: 900 };
    Sample {
        duration_ms: 60_000,
        configuration: Configuration {
            nodes: 3,
            knet_links: [0].into(),
            effective: effective.map(|(name, ms)| (name.to_owned(), ms)).into(),
            ..Configuration::default()
        },
        members: 3,
        links: vec![link(2), link(3)],
        own_pause_ms: 4,
        response_ms: 3,
        token_gap_ms: 694,
        ..Sample::default()
    }
}

#[test]
fn a_cloud_gets_its_vendors_timeouts_unless_its_pauses_are_known() {
    let platform = model::platform::Platform { cloud: Some(model::platform::Cloud::Azure), is_virtual: true };
    let context = Context { has_sbd: true, platform, ..Context::default() };
    let mut sample = quiet();
    sample.configuration.written.insert("token".into(), 30_000);
    let advised = recommend(&sample, &context, Policy::default());
    assert_eq!((advised.change.unwrap().token_ms, advised.doubts.len()), (30_000, 0));
    let known = recommend(&sample, &context, Policy { known_pause_ms: 2000, ..Policy::default() });
    assert!(known.change.unwrap().token_ms < 5000);
    assert_eq!(known.minimums[0].ms, 60_000);
}

#[test]
fn the_watchdog_timeout_is_one_that_works_with_the_driver() {
    let advised = |identity: &str, timeout_s: u32, pretimeout_s, max_s| {
        let driver = model::watchdog_driver::Driver {
            identity: identity.into(),
            timeout_s: Some(timeout_s),
            min_s: None,
            max_s,
            pretimeout_s,
        };
        let watchdog_ms = Some(u64::from(timeout_s) * 1000);
        let context = Context { has_sbd: true, driver: Some(driver), watchdog_ms, ..Context::default() };
        recommend(&quiet(), &context, Policy::default()).minimums.swap_remove(0)
    };
    assert_eq!(advised("i6300ESB timer", 5, None, None).ms, 5000);
    assert_eq!(advised("z Watchdog", 30, None, None).ms, 15_000);
    assert_eq!(advised("HPE iLO2+ HW Watchdog Timer", 12, Some(9), None).ms, 14_000);
    assert!(
        advised("small", 2, None, Some(4)).reason.ends_with("accepts at most 4 s, so use another watchdog")
    );
}

fn advice(sample: &Sample) -> Recommendation {
    recommend(sample, &Context::default(), Policy::default())
}

fn token_ms(sample: &Sample) -> Option<u64> {
    advice(sample).change.map(|change| change.token_ms)
}

fn values(settings: &[Setting]) -> Vec<(&str, u64)> {
    settings.iter().map(|setting| (setting.name, setting.value)).collect()
}

#[test]
fn a_quiet_lan_detects_a_failure_in_under_a_second() {
    let Recommendation { change, current_detection_ms, outage, minimums, .. } = advice(&quiet());
    let change = change.unwrap();
    assert_eq!(values(&change.totem), [("token", 270), ("token_coefficient", 0), ("consensus", 324)]);
    assert_eq!(values(&change.interfaces[0].1), [("knet_ping_interval", 200), ("knet_ping_timeout", 800)]);
    assert_eq!((current_detection_ms, outage.total_ms(), minimums.len()), (8080, 644, 0));
}

#[test]
fn every_kind_of_delay_counts() {
    let slow_link = Link { peak_latency_us: 399_000, ..quiet().links[0] };
    for sample in [
        Sample { own_pause_ms: 399, ..quiet() },
        Sample { response_ms: 399, ..quiet() },
        Sample { token_gap_ms: 685 + 399, ..quiet() },
        Sample { recorded_pause_ms: 399, ..quiet() },
        Sample { links: vec![slow_link], ..quiet() },
    ] {
        assert_eq!(token_ms(&sample), Some(2100), "{sample:?}");
    }
    assert_eq!(token_ms(&Sample { retransmits: 1, ..quiet() }), Some(450));
}

#[test]
fn a_doubtful_sample_lowers_nothing_but_may_raise() {
    for sample in [
        Sample { duration_ms: 9000, ..quiet() },
        Sample { members: 2, ..quiet() },
        Sample { was_reconfigured: true, ..quiet() },
        Sample { links: vec![Link::default()], ..quiet() },
        // The gap is the detection of a real failure.
        Sample { ring_changes: 1, token_gap_ms: 8080, ..quiet() },
    ] {
        let advice = advice(&sample);
        assert_eq!((advice.change, advice.doubts.len(), advice.outage.detection_ms), (None, 1, 8080));
        assert!(token_ms(&Sample { own_pause_ms: 4000, ..sample }) > Some(12_000));
    }
}

#[test]
fn settings_for_a_longer_token_are_reset() {
    let mut sample = quiet();
    let written = [("token_retransmits_before_loss_const", 10), ("hold", 180), ("join", 50)];
    sample.configuration.written = written.map(|(name, value)| (name.to_owned(), value)).into();
    let totem = advice(&sample).change.unwrap().totem;
    assert_eq!(values(&totem[3..]), [("token_retransmits_before_loss_const", 4), ("hold", 41)]);
}

#[test]
fn redundant_links_need_time_to_fail_over() {
    let mut sample = quiet();
    sample.configuration.knet_links.insert(1);
    let change = advice(&sample).change.unwrap();
    assert_eq!((change.token_ms, change.interfaces.len(), change.interfaces[1].1[1].value), (1050, 2, 550));
}

#[test]
fn sbd_follows_corosync_and_the_quorum_device() {
    let minimums = |sample: &Sample, context: &Context| {
        let advice = recommend(sample, context, Policy::default());
        let minimums: Vec<_> = advice.minimums.iter().map(|minimum| (minimum.name, minimum.ms)).collect();
        (minimums, advice.outage.total_ms())
    };
    let disks = Context { has_sbd: true, slowest_start: Some(("site".into(), 300)), ..Context::default() };
    assert_eq!(
        minimums(&quiet(), &disks),
        (vec![("SBD_WATCHDOG_TIMEOUT", 5000), ("msgwait", 11_000)], 11_944)
    );
    let diskless = Context { watchdog_ms: Some(30_000), watchdog_fencing_ms: Some(-1), ..disks.clone() };
    assert_eq!(minimums(&quiet(), &diskless).0[1], ("fencing-watchdog-timeout", 60_000));

    let mut sample = quiet();
    sample.configuration.quorum_device = Some(QuorumDevice { timeout_ms: 2000, sync_timeout_ms: 6000 });
    let expected = vec![
        ("quorum.device.timeout", 1250),
        ("quorum.device.sync_timeout", 3044),
        ("SBD_WATCHDOG_TIMEOUT", 8000),
        ("msgwait", 20_000),
    ];
    assert_eq!(minimums(&sample, &disks), (expected, 2400 + 20_000 + 300));
}

#[test]
fn a_token_that_was_raised_on_purpose_stays_until_the_pause_is_known() {
    let mut sample = quiet();
    sample.configuration.written.insert("token".into(), 30_000);
    assert_eq!(token_ms(&sample), None);
    let policy = Policy { known_pause_ms: 1000, ..Policy::default() };
    assert!(recommend(&sample, &Context::default(), policy).change.is_some());
}

/// Mostly plausible values, and some that no clock would give.
fn time() -> impl Strategy<Value = u64> {
    prop_oneof![4 => 0..100u64, 4 => 0..20_000u64, 1 => any::<u64>()]
}

prop_compose! {
    fn inputs()(
        times in prop::array::uniform12(time()),
        nodes in 1..=32u64,
        links in 0..=3u8,
        flags in any::<[bool; 4]>(),
        margin in 1..=20u32,
    ) -> (Sample, Context, Policy) {
        let [own_pause_ms, response_ms, token_gap_ms, recorded_pause_ms, mean_latency_us, token, consensus, ..] = times;
        let [.., send_join, timeout_ms, sync_timeout_ms, watchdog_ms, known_pause_ms] = times;
        let effective = [("token", token), ("consensus", consensus), ("send_join", send_join)];
        let configuration = Configuration {
            nodes,
            knet_links: (0..links).collect(),
            effective: effective.map(|(name, ms)| (name.to_owned(), ms)).into(),
            written: Default::default(),
            quorum_device: flags[0].then_some(QuorumDevice { timeout_ms, sync_timeout_ms }),
        };
        let sample = Sample {
            configuration, members: nodes, own_pause_ms, response_ms, token_gap_ms, recorded_pause_ms,
            links: vec![Link { mean_latency_us, ..quiet().links[0] }],
            retransmits: flags[1].into(),
            ring_changes: flags[2].into(),
            ..quiet()
        };
        let context = Context { has_sbd: true, watchdog_ms: flags[3].then_some(watchdog_ms), ..Context::default() };
        (sample, context, Policy { margin, known_pause_ms })
    }
}

proptest! {
    /// Repeats `totem_volatile_config_read` and `_validate` in Corosync's own floating point.
    #[test]
    fn corosync_accepts_the_settings_and_they_cover_the_delay((sample, _, policy) in inputs()) {
        let delay = evidence::longest_delay(&sample);
        let change = totem::smallest(&sample, delay, policy, None);
        let retransmit_ms = (change.token_ms as f64 / 4.2) as u64;
        let hold_ms = (retransmit_ms as f64 * 0.8 - 10.0) as u64;
        prop_assert!(retransmit_ms >= 30 && hold_ms >= 14 && change.consensus_ms * 10 >= change.token_ms * 12);
        prop_assert!(change.consensus_ms <= i32::MAX as u64);

        let wanted_ms = (delay.ms.max(totem::DELAY_MIN_MS) * u64::from(policy.margin)).max(policy.known_pause_ms.min(TIME_MAX_MS));
        prop_assert!(hold_ms + (1 + sample.retransmits) * retransmit_ms + wanted_ms <= change.token_ms);
        prop_assert!(change.tolerated_pause_ms >= delay.ms * u64::from(policy.margin));
        for (_, settings) in &change.interfaces {
            let timeout_ms = settings[1].value;
            prop_assert!(timeout_ms >= 2 * totem::KNET_TICK_MS + wanted_ms);
            prop_assert!(change.interfaces.len() == 1 || timeout_ms + totem::KNET_TICK_MS <= 3 * (retransmit_ms + 1));
        }
    }

    #[test]
    fn worse_observations_never_shorten_the_token((sample, _, policy) in inputs(), more in time()) {
        let token_ms = |sample: &Sample| totem::smallest(sample, evidence::longest_delay(sample), policy, None).token_ms;
        let paused = Sample { own_pause_ms: sample.own_pause_ms.saturating_add(more), ..sample.clone() };
        let lossy = Sample { retransmits: 1, ..sample.clone() };
        prop_assert!(token_ms(&paused) >= token_ms(&sample) && token_ms(&lossy) >= token_ms(&sample));
    }

    #[test]
    fn doubts_never_shorten_detection((sample, context, policy) in inputs()) {
        let advice = recommend(&sample, &context, policy);
        prop_assert!(advice.doubts.is_empty() || advice.outage.detection_ms >= advice.current_detection_ms);
    }

    #[test]
    fn sbd_keeps_the_fault_model((sample, context, policy) in inputs()) {
        let advice = recommend(&sample, &context, policy);
        prop_assume!(advice.outage.detection_ms <= u32::MAX.into());
        let [.., watchdog, wait] = advice.minimums.as_slice() else { panic!("no SBD timeouts") };
        let sync_ms = sample.configuration.quorum_device.map_or(0, |device| device.sync_timeout_ms.min(TIME_MAX_MS));
        let watchdog_ms = watchdog.ms.max(context.watchdog_ms.unwrap_or(0).min(TIME_MAX_MS));
        prop_assert!(watchdog.ms > sync_ms && wait.ms >= 2 * watchdog_ms);
        prop_assert!(wait.ms - watchdog_ms - 5000 >= advice.outage.detection_ms + sync_ms);
    }
}
