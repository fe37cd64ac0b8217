// SPDX-License-Identifier: GPL-2.0-or-later
//! systemd units.

use crate::mock::Systemd;
use crate::{assert_quiet, event};
use std::time::Duration;
use triggers::{Sources, Subscription, Target};

const UNIT: &str = "good.service";

async fn watched_unit() -> Option<(Systemd, Subscription)> {
    let systemd = Systemd::new().await?;
    let sources = Sources::new(systemd.units(), systemd.settings(), Duration::ZERO);
    let inactive = sources.clone().subscribe(Target::Unit("good".into())).await.err().unwrap();
    assert_eq!(inactive.0, "systemd unit good is not active");
    systemd.change(UNIT, "active", "running", false).await;
    let mut subscription = sources.subscribe(Target::Unit("good".into())).await.unwrap();
    assert_quiet(&mut subscription).await;
    Some((systemd, subscription))
}

#[tokio::test]
async fn restarts_are_no_events_but_a_failure_is() {
    let Some((systemd, mut subscription)) = watched_unit().await else { return };
    for (active, sub, has_job) in [
        ("reloading", "reload", true),
        ("deactivating", "stop", true),
        ("inactive", "dead", true),
        ("failed", "failed", true),
        ("failed", "failed-before-auto-restart", false),
        ("activating", "auto-restart", false),
        ("active", "running", false),
    ] {
        systemd.change(UNIT, active, sub, has_job).await;
        assert_quiet(&mut subscription).await;
    }
    systemd.change(UNIT, "failed", "failed", false).await;
    assert_eq!(event(subscription).await, "systemd unit good has failed");
}

#[tokio::test]
async fn a_clean_stop_is_no_event_but_a_later_failure_is() {
    let Some((systemd, mut subscription)) = watched_unit().await else { return };
    for (active, sub) in [("inactive", "dead"), ("active", "running")] {
        systemd.change(UNIT, active, sub, false).await;
        assert_quiet(&mut subscription).await;
    }
    systemd.change(UNIT, "failed", "failed", false).await;
    assert_eq!(event(subscription).await, "systemd unit good has failed");
}

#[tokio::test]
async fn a_failure_during_reexecution_is_found() {
    let Some((systemd, mut subscription)) = watched_unit().await else { return };
    systemd.vanish(Duration::from_millis(50)).await;
    assert_quiet(&mut subscription).await;
    systemd.drop_signals();
    systemd.change(UNIT, "failed", "failed", false).await;
    systemd.vanish(Duration::from_millis(50)).await;
    assert_eq!(event(subscription).await, "systemd unit good has failed");
}

#[tokio::test]
async fn a_lost_bus_ends_the_subscription_without_an_event() {
    let Some((mut systemd, subscription)) = watched_unit().await else { return };
    systemd.stop_bus();
    let lost = tokio::time::timeout(Duration::from_secs(30), subscription).await.unwrap().unwrap_err();
    assert!(lost.0.starts_with("no systemd unit can be watched: "), "{lost:?}");
}
