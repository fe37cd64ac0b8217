// SPDX-License-Identifier: GPL-2.0-or-later
//! Writes a journal of any size, to measure `systole history --report FOLDER`: `generate FOLDER EVENTS`.
//!
//! 100 resources fail in turn, one a minute. Every 200th incident is the loss of a node instead.

use history::line::{self, Line};
use history::{Fact, Fencing, FencingStage, Loss, NodeChange, Operation};
use model::{ExecStatus, OcfCode};
use std::collections::BTreeMap;
use std::error::Error;
use std::path::Path;

const NODES: [&str; 3] = ["n1", "n2", "n3"];
const RESOURCES: usize = 100;
/// 2023-11-14, in microseconds since the epoch.
const START_US: i64 = 1_700_000_000_000_000;

fn operation<'a>(node: &'a str, resource: &'a str, action: &'a str) -> Fact<'a> {
    let has_failed = action == "monitor";
    Fact::Operation(Operation {
        node,
        resource,
        action,
        interval_ms: if has_failed { 10_000 } else { 0 },
        rc: if has_failed { OcfCode::NOT_RUNNING } else { OcfCode::OK },
        expected_rc: OcfCode::OK,
        status: ExecStatus::Done,
        began_s: START_US / 1_000_000,
        exec_ms: 40,
        triggered_ms: None,
        container: "",
        exit_reason: "",
    })
}

fn incident(number: usize, names: &[String]) -> Vec<Fact<'_>> {
    let placed = || names.iter().zip(NODES.iter().cycle());
    let online = |name| Fact::Node { name, change: NodeChange::Online };
    let fencing = |stage| {
        let (client, reason) = ("pacemaker-controld", "it left the cluster without shutting down");
        Fact::Fencing(Fencing {
            target: "n1",
            action: "reboot",
            stage,
            client,
            origin: "n2",
            delegate: "n2",
            reason,
            error: "",
            evidence: None,
        })
    };
    if number == 0 {
        NODES.map(online).into_iter().chain(placed().map(|(id, node)| operation(node, id, "start"))).collect()
    } else if number.is_multiple_of(200) {
        let loss = Fact::Loss(Loss { observer: "n2", is_quorate: true, detection_ms: 3500, nodes: "n1" });
        let lost = || placed().filter(|(_, node)| **node == "n1");
        let back = lost().flat_map(|(id, _)| [operation("n2", id, "stop"), operation("n1", id, "start")]);
        let recovery = lost().map(|(id, _)| operation("n2", id, "start")).chain([online("n1")]).chain(back);
        [loss, fencing(FencingStage::Requested), fencing(FencingStage::Succeeded)]
            .into_iter()
            .chain(recovery)
            .collect()
    } else {
        let index = number % names.len();
        ["monitor", "stop", "start"]
            .map(|action| operation(NODES[index % NODES.len()], &names[index], action))
            .into()
    }
}

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [folder, count] = &arguments[..] else { return Err("usage: generate FOLDER EVENTS".into()) };
    let names: Vec<String> = (0..RESOURCES).map(|number| format!("service-{number}")).collect();
    let events = (0_usize..).zip((START_US..).step_by(60_000_000)).flat_map(|(number, start_us)| {
        incident(number, &names).into_iter().zip((start_us..).step_by(100_000))
    });
    let mut hours: BTreeMap<i64, String> = BTreeMap::new();
    for (fact, at_us) in events.take(count.parse()?) {
        let text = line::write(at_us, at_us.unsigned_abs(), &fact);
        hours.entry(Line::parse(&text).ok_or("invalid line")?.hour()).or_default().extend([&text, "\n"]);
    }
    std::fs::create_dir_all(folder)?;
    for (hour, text) in hours {
        std::fs::write(Path::new(folder).join(line::file_name(hour)), text)?;
    }
    Ok(())
}
