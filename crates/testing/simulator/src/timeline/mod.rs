// SPDX-License-Identifier: GPL-2.0-or-later
//! Renders a run as a self-contained HTML page with resources, faults, recovery, violations and logs. This module
//! computes the data; `page/` draws it, and knows only the item kinds (`page/kinds.js`).

mod controllers;
mod faults;
mod fencing;
mod journal;
mod lane;
mod log;
mod machines;
mod plans;
mod resources;
mod sightings;
mod talk;
mod violations;

pub(crate) use journal::Order;
pub use journal::{Entry, Event, Journal, Message, Work};

use crate::workload::Workload;
use crate::{Outcome, Scenario};
use lane::{Item, Lane, Row, Run};
use serde_json::{Value, json};

/// The page template.
const PAGE: &str = include_str!("page/page.html");
const STYLE: &str = include_str!("page/page.css");
/// Scripts in dependency order.
const SCRIPTS: [&str; 7] = [
    include_str!("page/kinds.js"),
    include_str!("page/view.js"),
    include_str!("page/draw.js"),
    include_str!("page/log.js"),
    include_str!("page/story.js"),
    include_str!("page/select.js"),
    include_str!("page/start.js"),
];

/// Renders a run as HTML. The page is mostly empty if the run has no journal.
pub fn page(scenario: &Scenario, outcome: &Outcome) -> String {
    // Escape `<` so that data cannot close the script element or open a tag.
    let data = data(scenario, outcome).to_string().replace('<', "\\u003c");
    let mut page = PAGE.replace("/*STYLE*/", STYLE).replace("/*SCRIPT*/", &SCRIPTS.concat());
    if let Some(place) = page.find("/*DATA*/") {
        page.replace_range(place..place + "/*DATA*/".len(), &data);
    }
    page
}

fn data(scenario: &Scenario, outcome: &Outcome) -> Value {
    let mut names = scenario.names();
    names.extend(scenario.topology.remote_nodes().into_iter().map(str::to_owned));
    let nothing = Journal::default();
    let journal = outcome.journal.as_ref().unwrap_or(&nothing);
    let run = Run { names: &names, end: outcome.lasted, journal, facts: &outcome.facts };
    let allowed = Workload::of(scenario).wanted;
    let found = violations::find(&run, &outcome.violations, &allowed);
    let (moments, violations): (Vec<_>, Vec<_>) = found.into_iter().unzip();
    json!({
        "title": scenario.guards,
        "plan": scenario.to_string(),
        "faults": scenario.faults.len(),
        "end": lane::micros(run.end),
        "violations": violations,
        "nodes": names,
        "lanes": lanes(&run, scenario).iter().map(Lane::to_json).collect::<Vec<_>>(),
        "log": log::to_json(&run, &moments),
    })
}

/// The cluster first, then each node.
fn lanes(run: &Run<'_>, scenario: &Scenario) -> Vec<Lane> {
    let row = |name: &str, lines, items: Vec<Item>| Row { name: name.to_owned(), lines, items };
    let stays = controllers::stays(run);
    let mut members = sightings::items(run);
    members.extend(controllers::elections(run, &stays));
    members.sort_by_key(|item| item.from);
    let cluster = vec![
        row("faults", 3, faults::items(run, scenario)),
        row("members", 3, members),
        row("fencing", 2, fencing::requests(run)),
        row("switch", 2, fencing::switching(run)),
        row("DC's plans", 2, plans::items(run)),
    ];
    let mut lanes = vec![Lane { name: "Cluster".to_owned(), rows: cluster }];
    for ((node, name), machine) in run.nodes().zip(run.names).zip(machines::rows(run)) {
        let mut rows = vec![row("machine", 1, machine), row("DC", 1, controllers::leads(run, &stays, node))];
        rows.push(row("messages", 1, talk::items(run, node)));
        rows.extend(resources::rows(run, node));
        lanes.push(Lane { name: name.clone(), rows });
    }
    lanes
}
