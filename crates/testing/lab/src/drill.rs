// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab drill`: asks `systole drill` about a fault, then causes it, and compares the answer with the agents' trace.

mod cases;
mod cluster;
pub(crate) mod forecast;

use crate::runner::{Cell, Results, Runner, Slot};
use crate::stack::Stack;
use anyhow::{Context, Result, anyhow, ensure};
use cases::Case;
use forecast::Forecast;

/// Limits the cases for which the drill may have no answer.
const UNKNOWN_MAX: usize = 5;
const UNKNOWN: &str = "unknown";

pub fn run(runner: &Runner) -> Result<Results> {
    let mut results = runner.run(cases::all().map(|(case, is_sound)| {
        let cell = Cell::new(case.name, move |slot| run_case(slot, &runner.stack, case, is_sound));
        cell.about(if is_sound { "sound" } else { "defective" })
    }))?;
    let unknown = results.entries().filter(|entry| *entry == UNKNOWN).count();
    if unknown > UNKNOWN_MAX {
        results.require(Err(anyhow!(
            "the drill has no answer in {unknown} cases, expected at most {UNKNOWN_MAX}"
        )));
    }
    Ok(results)
}

fn image(stack: &Stack) -> Result<String> {
    let items = ["crmsh", "nginx-light", "curl", "e2fsprogs", "corosync-qdevice", "corosync-qnetd"];
    stack.image("drill", &items, concat!(include_str!("tour/agents.sh"), include_str!("drill/image.sh")))
}

fn run_case(slot: &mut Slot, stack: &Stack, case: &Case, is_sound: bool) -> Result<String> {
    let testbed = slot
        .cluster(|paths| cluster::boot(paths, &image(stack)?, case.shape), |it| cluster::prepare(it, case))?;
    let (kind, name) = case.fault.subject();
    let forecast = Forecast::ask(testbed, "node2", kind, name, "node1")?;
    let outcome = cluster::suffer(testbed, case.fault)?;
    ensure!(outcome.has_survived == is_sound, "the case is mislabelled: {outcome:?}\n{forecast}");
    let times = forecast.check(&outcome).with_context(|| forecast.to_string())?;
    let answer = forecast.is_ready().map_or(UNKNOWN, |is_ready| if is_ready { "ready" } else { "not ready" });
    Ok(format!("{answer}{times}\n{forecast}"))
}
