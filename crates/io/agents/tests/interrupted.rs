// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests probes after an agent was killed in an action that systemd or a container engine may still complete.

use agents::run::Ledger;
use agents::{AgentEnvironment, Call, Finder, Standard, Verdict};
use model::{ExecStatus, OcfCode};
use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::time::Duration;
use tempfile::TempDir;

/// Each action runs the file of its name.
const AGENT: &str = "#!/bin/sh\n. \"$0.$1\"\n";
const HANG: &str = "touch \"$0.began\"; exec sleep 600";

struct Node {
    folder: TempDir,
    finder: Finder,
    surroundings: AgentEnvironment,
}

impl Node {
    fn new() -> Node {
        let folder = tempfile::tempdir().unwrap();
        let finder = Finder { ocf_root: folder.path().join("ocf"), ..Finder::default() };
        let mut node = Node { folder, finder, surroundings: AgentEnvironment::with(Vec::new()) };
        std::fs::create_dir_all(node.agent().parent().unwrap()).unwrap();
        std::fs::write(node.agent(), AGENT).unwrap();
        std::fs::set_permissions(node.agent(), std::fs::Permissions::from_mode(0o755)).unwrap();
        node.surroundings = AgentEnvironment::with(Vec::new()).with_ledger(node.ledger());
        node
    }

    fn agent(&self) -> PathBuf {
        self.finder.ocf_agent("test", "Engine").unwrap()
    }

    /// A child of another test may hold the lock between its fork and its exec.
    fn ledger(&self) -> Ledger {
        let open = |_| {
            let ledger = Ledger::open(self.folder.path().join("ledger"));
            ledger.inspect_err(|_| std::thread::sleep(Duration::from_millis(10))).ok()
        };
        (0..3000).find_map(open).unwrap()
    }

    async fn run(&self, call: (&str, &str, &str), script: &str, timeout_ms: u64) -> Verdict {
        let (resource, action, interval) = call;
        std::fs::write(self.agent().with_extension(action), script).unwrap();
        let parameters = BTreeMap::from([("CRM_meta_interval".to_owned(), interval.to_owned())]);
        let call =
            Call { provider: "test", agent: "Engine", resource, action, parameters: &parameters, timeout_ms };
        Standard::Ocf.run(&self.finder, &self.surroundings, &call, std::future::pending()).await.verdict
    }

    async fn act(&self, action: &str, script: &str) -> OcfCode {
        self.run(("db", action, "0"), script, 0).await.rc
    }

    async fn time_out(&self, action: &str) {
        assert_eq!(self.run(("db", action, "0"), HANG, 50).await.status, ExecStatus::Timeout);
    }

    /// Replaces the executor during an action.
    async fn respawn_during(&mut self, action: &str, script: &str) {
        let began = self.agent().with_extension("began");
        let has_begun = async {
            while std::fs::remove_file(&began).is_err() {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        };
        tokio::select! {
            rc = self.act(action, script) => panic!("the agent has ended with {rc:?}"),
            () = has_begun => {}
        }
        self.surroundings = AgentEnvironment::with(Vec::new());
        let ledger = self.ledger();
        for mut orphan in ledger.kill_orphans() {
            orphan.remains.wait().await;
        }
        self.surroundings = AgentEnvironment::with(Vec::new()).with_ledger(ledger);
    }
}

#[tokio::test]
async fn after_an_executor_died_in_a_start_only_a_stop_shows_that_nothing_runs() {
    let mut node = Node::new();
    node.respawn_during("start", HANG).await;
    let probe = node.run(("db", "monitor", "0"), "exit 7", 0).await;
    assert_eq!((probe.rc, probe.status), (OcfCode::UNKNOWN_ERROR, ExecStatus::Done));
    assert!(probe.reason.unwrap().contains("start was interrupted"));
    assert_eq!(node.run(("other", "monitor", "0"), "exit 7", 0).await.rc, OcfCode::NOT_RUNNING);
    assert_eq!(node.run(("db", "monitor", "5000"), "exit 7", 0).await.rc, OcfCode::NOT_RUNNING);
    node.respawn_during("stop", HANG).await;
    assert_eq!(node.act("monitor", "exit 7").await, OcfCode::UNKNOWN_ERROR);
    assert_eq!(node.act("stop", "exit 0").await, OcfCode::OK);
    assert_eq!(node.act("monitor", "exit 7").await, OcfCode::NOT_RUNNING);
}

#[tokio::test]
async fn a_timeout_or_a_signal_interrupts_a_start_but_a_failure_does_not() {
    let node = Node::new();
    node.act("start", "exit 1").await;
    assert_eq!(node.act("monitor", "exit 7").await, OcfCode::NOT_RUNNING);
    node.act("start", "kill -KILL $$").await;
    assert_eq!(node.act("monitor", "exit 7").await, OcfCode::UNKNOWN_ERROR);
    node.act("stop", "exit 0").await;
    node.time_out("migrate_from").await;
    assert_eq!(node.act("monitor", "exit 7").await, OcfCode::UNKNOWN_ERROR);
}

#[tokio::test]
async fn a_start_that_has_taken_effect_needs_no_stop() {
    let node = Node::new();
    for action in ["monitor", "start"] {
        node.time_out("start").await;
        assert_eq!(node.act(action, "exit 0").await, OcfCode::OK);
        assert_eq!(node.act("monitor", "exit 7").await, OcfCode::NOT_RUNNING, "{action}");
    }
}

/// A failed stop gets the node fenced, or blocks the resource until an administrator vouches for it by a clean-up.
#[tokio::test]
async fn a_clean_up_after_a_failed_stop_is_believed() {
    let node = Node::new();
    node.time_out("start").await;
    node.time_out("stop").await;
    assert_eq!(node.act("monitor", "exit 7").await, OcfCode::NOT_RUNNING);
}

#[tokio::test]
async fn an_interrupted_promotion_counts_until_a_demotion() {
    let mut node = Node::new();
    node.respawn_during("promote", HANG).await;
    assert_eq!(node.act("monitor", "exit 0").await, OcfCode::FAILED_PROMOTED);
    node.act("demote", "exit 0").await;
    assert_eq!(node.act("monitor", "exit 0").await, OcfCode::OK);
}
