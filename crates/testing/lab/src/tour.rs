// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab tour`: injects a series of faults into a realistic cluster.
//!
//! After each case, the cluster must settle with all resources running. The `checker` reports any resource that was
//! active twice, or was recovered before its node was fenced.

mod actions;
mod cases;
pub mod checker;
pub mod event;
pub mod steady_state;
pub mod testbed;
pub mod workload;

use crate::runner::{Cell, Results, Runner, Slot, verdict};
use crate::stack::Stack;
use anyhow::Result;
use cases::Case;
pub use cases::FENCING_TIMEOUT;
pub use cases::sbd::Disk;
use checker::Violation;
use std::time::Duration;
use testbed::Testbed;
use workload::Workload;

#[derive(clap::Args)]
pub struct Options {
    /// Run only a few representative cases
    #[arg(long)]
    short: bool,
    /// Run the cases with databases, containers, guest nodes and remote nodes, which need a larger image
    #[arg(long, conflicts_with = "short")]
    services: bool,
}

pub fn run(runner: &Runner, options: &Options) -> Result<Results> {
    let offers_all =
        runner.arguments.has_patterns() || runner.arguments.list && !options.short && !options.services;
    let cases = offered((!offers_all).then_some(options), runner.stack.is_debian());
    runner.run(cases.iter().map(|case| {
        let cluster = format!("{} {}", case.workload.name, case.remotes);
        Cell::new(&case.name, |slot| take(slot, &runner.stack, case)).about(&case.about).sharing(cluster)
    }))
}

fn offered(options: Option<&Options>, is_debian: bool) -> Vec<Case> {
    let mut cases = cases::all();
    cases.retain(|case| {
        options.is_none_or(|it| case.workload.is_large == it.services && (case.short || !it.short))
    });
    cases.retain(|case| !(is_debian && case.needs_systole));
    cases
}

/// Boots the machines for a workload: `members` cluster nodes, and `others` without Corosync.
pub(crate) fn boot(
    paths: &crate::paths::LabPaths,
    stack: &Stack,
    workload: &'static Workload,
    members: usize,
    others: usize,
) -> Result<Testbed> {
    let mut items = vec!["crmsh", "curl", "faketime", "fence-agents", "sbd"];
    let mut script = include_str!("tour/agents.sh").to_owned();
    if workload.is_large {
        items.extend(["postgresql", "podman"]);
        script.push_str(include_str!("tour/scenes/services.sh"));
        script.extend(stack.is_debian().then_some(include_str!("tour/scenes/debian.sh")));
    }
    let image = stack.image(if workload.is_large { "services" } else { "tour" }, &items, &script)?;
    Testbed::up(paths, &image, workload, members, others)
}

fn take(slot: &mut Slot, stack: &Stack, case: &Case) -> Result<String> {
    let testbed =
        slot.cluster(|paths| boot(paths, stack, case.workload, 3, case.remotes), Testbed::configure)?;
    let ran = (case.run)(testbed).and_then(|()| testbed.settle());
    let checker = testbed.read_trace()?;
    let describe = |Violation { at, what }| format!("at {:.3}: {what}", at.as_secs_f64());
    let violations = checker.take_violations().into_iter().map(describe);
    verdict(shown(checker.take_outage()), violations.chain(ran.err().map(|error| format!("{error:#}"))))
}

fn shown(outage: Duration) -> String {
    if outage.is_zero() {
        "served all the time".to_owned()
    } else {
        format!("not served for {:.1} s", outage.as_secs_f64())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn debian_is_spared_the_cases_that_need_systole() {
        let count = |short, is_debian| {
            let cases = offered(Some(&Options { short, services: false }), is_debian);
            cases.iter().filter(|case| case.needs_systole).count()
        };
        assert_eq!([count(false, false), count(true, false), count(false, true)], [5, 1, 0]);
    }
}
