// SPDX-License-Identifier: GPL-2.0-or-later
//! The status as JSON, split into keyed elements so that a client can be sent only those that changed.

use crate::{Daemons, FencingHistory, Sections, Show, View};
use cib_client::upgrade::acceptable;
use messages::fencer::HistoryEntry;
use model::WallTime;
use output::{Entry, value};
use scheduler::Cluster;
use serde_json::Value;
use xml::Element;

/// An element of `crm_mon --output-as=json`, keyed by section and name. Keys may repeat.
pub type StatusItem = ((String, String), Value);

/// The status elements, and the unpacked cluster that they describe.
pub struct Status {
    pub items: Vec<StatusItem>,
    pub cluster: Cluster,
}

/// Computes the status that `crm_mon` would show. Fails if the CIB cannot be upgraded.
pub fn status(
    cib: &Element,
    now: WallTime,
    node: Option<&str>,
    fencing: Option<Vec<HistoryEntry>>,
) -> Result<Status, String> {
    let cib = acceptable(cib, |_| {}).map_err(|refusal| refusal.to_string())?;
    let cluster = scheduler::unpack(&cib, now).0.with_lost_tickets();
    let daemons = Daemons { node_name: node.map(str::to_owned), ..Daemons::default() };
    let fencing = fencing.map(|history| FencingHistory::new(Ok(history)));
    // The operation history would double the size; clients request it per resource.
    let sections = Sections { operations: false, ..Sections::ALL };
    let show = Show { inactive: true, pending: true, descriptions: true, ..Show::default() };
    let view = View { daemons: &daemons, fencing: fencing.as_ref(), ..View::new(&cluster, sections, show) };
    let mut items = Vec::new();
    for section in view.entries() {
        let named = |entry: &Entry| Some((place(section.name(), entry)?, value(entry)));
        items.extend(section.entries().filter_map(named));
    }
    Ok(Status { items, cluster })
}

/// Returns `crm_mon`'s `node_history` section (operations, fail counts, migration thresholds), or `None` if it is
/// empty.
pub fn histories(cluster: &Cluster) -> Option<Value> {
    let sections = Sections { operations: true, ..Sections::default() };
    let entries = View::new(cluster, sections, Show::default()).entries();
    entries.iter().find(|entry| entry.name() == "node_history").map(value)
}

/// Returns the key of a status element.
fn place(section: &str, entry: &Entry) -> Option<(String, String)> {
    let named = |section: &str, name: &str| Some((section.to_owned(), entry.value(name)));
    match section {
        // The timestamp changes even when the cluster does not.
        "summary" if entry.name() == "last_update" => None,
        "summary" => Some((section.to_owned(), entry.name().to_owned())),
        "nodes" => named("node", "name"),
        "node_attributes" => named("attributes", "name"),
        "node_history" => named("fail_counts", "name"),
        "failures" => {
            let key = format!("{}{} on {}", entry.value("op_key"), entry.value("id"), entry.value("node"));
            Some(("failure".to_owned(), key))
        }
        "fence_history" => {
            let key = ["completed", "action", "target", "origin", "client"].map(|name| entry.value(name));
            Some(("fencing".to_owned(), key.join(" ").trim_start().to_owned()))
        }
        _ => named(entry.name(), "id"),
    }
}
