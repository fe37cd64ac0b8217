// SPDX-License-Identifier: GPL-2.0-or-later
//! Random faults. On every node, the history must name the cause and the downtime that the client saw.

use super::Round;
use crate::request::Request;
use crate::tour::FENCING_TIMEOUT;
use crate::tour::testbed::Testbed;
use crate::web_cluster::{KILL_NGINX, REMOVE_ADDRESS};
use anyhow::{Context, Result};
use serde_json::Value;
use std::time::{Duration, SystemTime};

/// The allowed difference between the history's downtime and the client's.
const TOLERANCE: Duration = Duration::from_secs(1);
/// The interval of nginx's monitor in `site.crm`.
const MONITOR_INTERVAL: Duration = Duration::from_secs(3);
/// The resources that the client needs.
const SITE: [&str; 2] = ["address", "web"];

/// Each affects the node that serves the client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    PowerLoss,
    CutCable,
    FencingRequest,
    KilledService,
    /// With `monitor-events=false`.
    KilledPolledService,
    RemovedAddress,
    Standby,
    Move,
}

impl Fault {
    pub const ALL: [Fault; 8] = [
        Fault::PowerLoss,
        Fault::CutCable,
        Fault::FencingRequest,
        Fault::KilledService,
        Fault::KilledPolledService,
        Fault::RemovedAddress,
        Fault::Standby,
        Fault::Move,
    ];

    /// Whether an incident names this fault of `node` as its cause.
    fn is_named_by(self, incident: &Value, node: &str) -> bool {
        let is = |cause: &str, member: &str, subject: &str| {
            incident["cause"] == cause && incident[member] == subject
        };
        let is_polled = incident["detection"]["by"] == "polling";
        match self {
            Fault::PowerLoss => is("node-lost", "node", node),
            // The others cannot tell a cut cable from a power loss, unless the node has recorded its isolation in time.
            Fault::CutCable => is("node-isolated", "node", node) || is("node-lost", "node", node),
            Fault::FencingRequest => is("fencing-request", "node", node),
            Fault::KilledService => is("resource-failure", "resource", "web"),
            Fault::KilledPolledService => is("resource-failure", "resource", "web") && is_polled,
            Fault::RemovedAddress => is("resource-failure", "resource", "address"),
            Fault::Standby => is("standby", "node", node),
            Fault::Move => is("move", "resource", "site"),
        }
    }

    /// Injects the fault, and waits until the client is served again.
    fn inject(self, testbed: &mut Testbed, node: &str) -> Result<()> {
        let other = testbed.other(&[node])?;
        let starts = testbed.read_trace()?.starts("web");
        match self {
            Fault::PowerLoss => testbed.ask(&Request::Crash(node.to_owned())),
            Fault::CutCable => testbed.ask(&Request::Cut(node.to_owned())),
            Fault::FencingRequest => testbed.run(&other, &format!("stonith_admin --reboot {node}")),
            Fault::KilledService | Fault::KilledPolledService => testbed.run(node, KILL_NGINX),
            Fault::RemovedAddress => testbed.run(node, REMOVE_ADDRESS),
            Fault::Standby => testbed.run(&other, &format!("crm node standby {node}")),
            Fault::Move => testbed.run(node, &format!("crm_resource -r site --move --node {other}")),
        }?;
        testbed.until("the site is recovered", FENCING_TIMEOUT, |checker| {
            checker.starts("web") > starts && checker.served().is_some() && !checker.runs("web").is_empty()
        })
    }

    /// Removes what is left of the fault.
    fn repair(self, testbed: &Testbed, node: &str) -> Result<()> {
        match self {
            Fault::CutCable => testbed.ask(&Request::Heal).map(drop),
            Fault::Standby => testbed.run(node, &format!("crm node online {node}")).map(drop),
            Fault::Move => testbed.run(node, "crm_resource -r site --clear").map(drop),
            _ => Ok(()),
        }
    }
}

/// Injects a fault, and compares the history with what the client has seen.
pub fn compare(testbed: &mut Testbed, fault: Fault) -> Result<Round> {
    let node = testbed.owner()?;
    let has_events = fault != Fault::KilledPolledService;
    testbed.run(&node, &format!("crm_resource -r web --meta -p monitor-events -v {has_events}"))?;
    // This takes longer than the second to which `--since` is rounded.
    testbed.settle()?;
    testbed.read_trace()?.take_outage();
    let since_s = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH)?.as_secs();
    fault.inject(testbed, &node)?;
    fault.repair(testbed, &node)?;
    testbed.settle()?;
    let seen = testbed.read_trace()?.take_outage();

    let incidents: Vec<Value> = testbed
        .members()
        .iter()
        .map(|node| outage_incident(testbed, node, since_s))
        .collect::<Result<_>>()?;
    let incident = &incidents[0];
    let told = downtime(incident).unwrap_or_default();
    let mut errors = Vec::new();
    if !fault.is_named_by(incident, &node) {
        errors.push(format!("the cause is {}: {incident}", incident["cause"]));
    }
    let is_polled = incident["detection"]["by"] == "polling";
    if told.abs_diff(seen) > if is_polled { MONITOR_INTERVAL + TOLERANCE } else { TOLERANCE } {
        errors.push(format!("the downtime differs: {incident}"));
    }
    let essence =
        |incident: &Value| ["id", "cause", "summary", "outage"].map(|member| incident[member].clone());
    if let Some(other) = incidents.iter().find(|other| essence(other) != essence(incident)) {
        errors.push(format!("the nodes disagree: {incident} and {other}"));
    }
    let (seen_s, told_s) = (seen.as_secs_f64(), told.as_secs_f64());
    let summary =
        format!("{fault:?} on {node}: client {seen_s:.1} s, history {told_s:.1} s: {}", incident["summary"]);
    Ok(Round { summary, errors })
}

/// Returns a node's first incident since then in which the site was down; null if there is none.
fn outage_incident(testbed: &Testbed, node: &str, since_s: u64) -> Result<Value> {
    let output = testbed.run(node, &format!("systole history --since @{since_s} --output-as=json"))?;
    let output: Value =
        serde_json::from_str(&output).with_context(|| format!("systole history: {output}"))?;
    let mut incidents = output["history"]["incident"].as_array().into_iter().flatten();
    Ok(incidents.find(|incident| downtime(incident).is_some()).cloned().unwrap_or_default())
}

/// Returns the time from the first outage of the site's resources until the end of the last.
fn downtime(incident: &Value) -> Option<Duration> {
    let outages = incident["outage"].as_array()?;
    let times = |member: &'static str| {
        let of_site = outages.iter().filter(|outage| SITE.iter().any(|id| outage["resource"] == *id));
        of_site.filter_map(move |outage| outage[member].as_u64())
    };
    Some(Duration::from_millis(times("end_ms").max()?.saturating_sub(times("start_ms").min()?)))
}
