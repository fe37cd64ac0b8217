// SPDX-License-Identifier: GPL-2.0-or-later
//! The cells that run vendors' agents under both stacks, with only the application mocked. See docs/internals/twin-agents.md.
//!
//! This file has the vendors and the faults. A `cluster` takes their steps, and returns a `record` of all that the agents have seen.

mod cluster;
mod record;

use super::twins::Twins;
use crate::runner::{Cell, Runner, Slot, verdict};
use anyhow::{Context, Result};
use cluster::{Cluster, Step};

struct Vendor {
    /// The application's mock is `NAME.sh`, which also takes the commands `serving`, `replica` and `kill`. The first two print a node.
    name: &'static str,
    configuration: &'static str,
    /// The options of `crm_resource` that select what is moved.
    movable: &'static str,
}

const SAP: Vendor =
    Vendor { name: "sap", configuration: include_str!("vendors/sap.xml"), movable: "--resource ascs-group" };
const DB2: Vendor = Vendor {
    name: "db2",
    configuration: include_str!("vendors/db2.xml"),
    movable: "--resource db2-clone --promoted",
};

/// No constraint connects the two in the last cluster, so Systole recovers them in transitions that overlap.
const CLUSTERS: [(&str, &[Vendor]); 3] = [("sap", &[SAP]), ("db2", &[DB2]), ("both", &[SAP, DB2])];

const FAULTS: [(&str, &[Step]); 3] = [
    ("lost-node", &[Step::Crash, Step::Boot]),
    ("move", &[Step::Move, Step::Clear]),
    ("kill", &[Step::Kill, Step::CleanUp]),
];

pub fn cells(runner: &Runner) -> Vec<Cell<'_>> {
    let mut cells = Vec::new();
    for (cluster, vendors) in CLUSTERS {
        for (fault, steps) in FAULTS {
            let name = format!("vendor/{cluster}/{fault}");
            let cell = Cell::new(name, move |slot| run(runner, slot, vendors, steps));
            cells.push(cell.sharing(format!("vendor/{cluster}")));
        }
    }
    cells
}

fn run(runner: &Runner, slot: &mut Slot, vendors: &'static [Vendor], steps: &[Step]) -> Result<String> {
    let twins = slot.cluster(
        |paths| Twins::boot(paths, &runner.stack, |paths, stack| Cluster::boot(paths, stack, vendors)),
        |twins| twins.both(Cluster::start).map(drop),
    )?;
    let (mut calls, mut answers, mut problems) = (0, 0, Vec::new());
    // On a new cluster, the first step compares the start.
    for step in [Step::Wait].iter().chain(steps) {
        let (ours, mut theirs) = twins.both(|cluster| cluster.take(*step)).context(step.name())?;
        // Pacemaker begins to start what it has forgotten, until its probe returns. See docs/internals/differences.md.
        if matches!(step, Step::CleanUp) {
            theirs.drop_unfounded_notifications();
        }
        calls += ours.calls();
        answers += ours.answers();
        problems.extend(ours.differences(&theirs).iter().map(|text| format!("{}: {text}", step.name())));
    }
    verdict(format!("{calls} calls, {answers} answers"), problems)
}
