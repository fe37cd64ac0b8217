// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests of the event sources, with real processes, addresses and mounts, and a mock systemd.
#![allow(clippy::unwrap_used, clippy::panic)] // helpers of tests count as tests

mod kernel;
#[allow(dead_code)] // the tests of `agents` use the rest
#[path = "../../../agents/tests/mock.rs"]
mod mock;
mod processes;
mod units;

use agents::systemd::Units;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;
use triggers::{Sources, Subscription};

/// A grace period that no test outlasts.
const ENDLESS: Duration = Duration::from_secs(3600);

fn sources(restart_grace: Duration) -> Arc<Sources> {
    Sources::new(Units::default(), "/nonexistent".into(), restart_grace)
}

async fn event(subscription: Subscription) -> String {
    timeout(Duration::from_secs(30), subscription).await.unwrap().unwrap().text
}

async fn assert_quiet(subscription: &mut Subscription) {
    let outcome = timeout(Duration::from_millis(400), subscription).await;
    assert!(outcome.is_err(), "{outcome:?}");
}

/// Runs a test again in a process with its own network and mount namespaces. Returns true in that process.
fn is_isolated() -> bool {
    if !dev_support::is_rerun()
        && let Some(namespaces) =
            dev_support::Namespaces::as_anyone(&["--net", "--mount", "--propagation=private"])
    {
        namespaces.rerun(&[]);
    }
    dev_support::is_rerun()
}
