// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests of the event sources, with real processes, addresses and mounts, and a mock systemd.
#![allow(clippy::unwrap_used, clippy::panic)] // helpers of tests count as tests

mod kernel;
#[allow(dead_code)] // the tests of `agents` use the rest
#[path = "../../../agents/tests/common/systemd.rs"]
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
fn is_isolated(test: &str) -> bool {
    if std::env::var_os("TRIGGERS_TEST_ISOLATED").is_some() {
        return true;
    }
    let unshare = || {
        let mut command = std::process::Command::new("unshare");
        command.args(["--net", "--mount", "--propagation=private"]);
        command
    };
    if !unshare().args(["ip", "link"]).output().is_ok_and(|output| output.status.success()) {
        dev_support::not_run(test, "needs root, unshare and ip");
        return false;
    }
    let mut command = unshare();
    command.arg(std::env::current_exe().unwrap()).args(["--exact", test]).env("TRIGGERS_TEST_ISOLATED", "1");
    let output = String::from_utf8(command.output().unwrap().stdout).unwrap();
    assert!(output.contains("ok. 1 passed"), "{output}");
    false
}
