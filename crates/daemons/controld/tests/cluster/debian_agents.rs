// SPDX-License-Identifier: GPL-2.0-or-later
//! The meta-data of every resource and fence agent that Debian ships is accepted, and gives the parameter lists and digests
//! that Pacemaker records (`pacemaker.tsv`). Needs `resource-agents`, `pacemaker-resource-agents` and `fence-agents`.

#[path = "../../src/core/executor/digests.rs"]
mod digests;

use agents::{Catalogue, Description, Finder, Standard};
use messages::execd::{OpResult, ParameterLists, Parameters};
use model::{ExecStatus, FeatureSet, Interval, OcfCode, WallTime};
use std::collections::BTreeMap;
use xml::Element;

/// The feature set of the Pacemaker that made the records.
const FEATURE_SET: FeatureSet = FeatureSet::new(3, 16, 1);

/// Programs named `fence_*` that have no meta-data of their own: an interactive command, and a wrapper for other agents.
const NOT_AGENTS: [&str; 2] = ["fence_ack_manual", "fence_legacy"];

/// Returns the history entry of a successful operation that had a value for every parameter.
fn history_entry(agent: &Description, action: &str, interval_ms: u64) -> Element {
    let values = agent
        .parameters
        .iter()
        .map(|parameter| (parameter.name.clone(), format!("{}-value", parameter.name)));
    let mut parameters: Parameters = values.collect();
    parameters.insert("CRM_meta_interval".into(), interval_ms.to_string());
    parameters.insert("CRM_meta_timeout".into(), "60000".into());
    let result = OpResult {
        call_id: 1,
        resource: "r".into(),
        action: action.into(),
        interval: Interval::from_ms(interval_ms),
        timeout_ms: 60_000,
        start_delay_ms: 0,
        user_data: None,
        rc: OcfCode::OK,
        status: ExecStatus::Done,
        exit_reason: None,
        output: None,
        resource_deleted: false,
        run_time: WallTime::default(),
        rc_change_time: WallTime::default(),
        exec_time_ms: 0,
        queue_time_ms: 0,
        parameters,
        lists: ParameterLists::new(agent.restarting(), &agent.secrets()),
    };
    let mut entry = Element::new("lrm_rsc_op");
    digests::write(&mut entry, &result, FEATURE_SET);
    entry
}

/// Returns an agent's row of `pacemaker.tsv`, without the name.
fn row(agent: &Description) -> String {
    let (start, monitor) = (history_entry(agent, "start", 0), history_entry(agent, "monitor", 3_600_000));
    let digest = |entry: &Element, name| entry.attr(name).unwrap_or("-").to_owned();
    let list = |name| start.attr(name).map_or("-".to_owned(), |list| format!("\"{list}\""));
    [
        digest(&start, "op-digest"),
        digest(&start, "op-restart-digest"),
        digest(&start, "op-secure-digest"),
        digest(&monitor, "op-secure-digest"),
        list("op-force-restart"),
        list("op-secure-params"),
    ]
    .join("\t")
}

/// Checks the installed agents of a standard and provider, whose rows start with `prefix`.
async fn check(standard: Standard, provider: &str, prefix: &str, package: &str) {
    let rows =
        include_str!("pacemaker.tsv").lines().filter_map(|line| line.strip_prefix(prefix)?.split_once('\t'));
    let mut expected: BTreeMap<&str, &str> = rows.collect();
    assert!(!expected.is_empty(), "no records for {prefix}");
    let finder = Finder::default();
    let installed = standard.agents(&finder, Some(provider)).await;
    if expected.keys().any(|name| !installed.iter().any(|agent| agent == *name)) {
        return dev_support::skip(&dev_support::Need::package(package));
    }
    let catalogue = Catalogue::new(finder);
    let mut faults = Vec::new();
    for name in installed.iter().filter(|name| !NOT_AGENTS.contains(&name.as_str())) {
        match (
            catalogue.agent(standard, provider, name).await.map(|agent| row(&agent)),
            expected.remove(&**name),
        ) {
            (Err(error), _) => faults.push(error.to_string()),
            (Ok(ours), Some(theirs)) if ours != theirs => {
                faults.push(format!("{prefix}{name}\n  ours:      {ours}\n  Pacemaker: {theirs}"));
            }
            (Ok(_), _) => {}
        }
    }
    assert!(faults.is_empty(), "{} of {} agents:\n{}", faults.len(), installed.len(), faults.join("\n"));
}

#[tokio::test]
async fn heartbeat_agents() {
    check(Standard::Ocf, "heartbeat", "ocf:heartbeat:", "resource-agents").await;
}

/// These follow OCF 1.1, with `reloadable` and `reload-agent`.
#[tokio::test]
async fn pacemaker_agents() {
    check(Standard::Ocf, "pacemaker", "ocf:pacemaker:", "pacemaker-resource-agents").await;
}

#[tokio::test]
async fn fence_agents() {
    check(Standard::Stonith, "", "stonith:", "fence-agents").await;
}
