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

/// An element of what `crm_mon --output-as=json` has, by its section and its name, which may come twice.
pub type Piece = ((String, String), Value);

/// How a cluster is.
pub struct Status {
    /// In pieces, so that what has changed can be told alone.
    pub pieces: Vec<Piece>,
    /// As the scheduler knows it.
    pub cluster: Cluster,
}

/// The status that `crm_mon` would show of a CIB; if it cannot be used, why.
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
    // What was run on nodes is as long as all the rest together, and is asked for by resource.
    let sections = Sections { operations: false, ..Sections::ALL };
    let show = Show { inactive: true, pending: true, descriptions: true, ..Show::default() };
    let view = View { daemons: &daemons, fencing: fencing.as_ref(), ..View::new(&cluster, sections, show) };
    let mut pieces = Vec::new();
    for section in view.entries() {
        let named = |entry: &Entry| Some((place(section.name(), entry)?, value(entry)));
        pieces.extend(section.entries().filter_map(named));
    }
    Ok(Status { pieces, cluster })
}

/// What resources have gone through on each node, with fail counts and thresholds, as `crm_mon` has it in `node_history`.
pub fn histories(cluster: &Cluster) -> Option<Value> {
    let sections = Sections { operations: true, ..Sections::default() };
    let entries = View::new(cluster, sections, Show::default()).entries();
    entries.iter().find(|entry| entry.name() == "node_history").map(value)
}

/// By which section and name an element of a report is known.
fn place(section: &str, entry: &Entry) -> Option<(String, String)> {
    let named = |section: &str, name: &str| Some((section.to_owned(), entry.value(name)));
    match section {
        // When it was taken is no news of the cluster.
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

