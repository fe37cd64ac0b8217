// SPDX-License-Identifier: GPL-2.0-or-later
//! `--restart`: Pacemaker's messages and exit codes around [`operations`], which does the restart.

use super::site::Site;
use super::wait::whole_seconds;
use diagnostics::Failure;
use model::ExitCode;
use operations::{Event, Follow, Job, Operation, Restart, STOP};
use output::Output;
use scheduler::Variant;
use std::time::Duration;

pub(super) fn restart(site: &mut Site<'_>, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let (id, _) = site.resource()?;
    let (cluster, name) = (&site.cluster, site.requested());
    let is_collective = cluster.is_of_bundle(id)
        || matches!(cluster.resource(cluster.outermost(id)).variant, Variant::Clone | Variant::Bundle);
    if is_collective && site.node.is_some() {
        // Pacemaker prints no progress here.
        out.set_quiet();
    }
    let restart = Restart {
        resource: name.to_owned(),
        node: site.node.map(|node| site.node_name(node).to_owned()),
        is_demotion: site.options.promoted_only(),
        awaits_promotion: false,
    };
    let timeout_s = whole_seconds(site.options.timeout_ms());
    let timeout = (timeout_s > 0).then(|| Duration::from_secs(timeout_s));
    let job = Job { operation: Operation::Restart(restart), timeout };
    // The restart goes on if the output fails.
    let result = operations::run(&job, Follow::ToEnd, &mut |event| drop(report(&event, name, out)));
    result.map(|()| ExitCode::OK).map_err(|failure| {
        failure.details.iter().chain(&failure.text).for_each(|line| out.error(line));
        Failure::bare(failure.code)
    })
}

fn report(event: &Event, resource: &str, out: &mut Output<'_>) -> Result<(), Failure> {
    let names = match event {
        Event::Waiting { goal, names } => {
            out.info(format_args!("Waiting for {} resources to {goal}:", names.len()))?;
            names
        }
        Event::GaveUp { goal, names } => {
            let step = if goal == STOP { "shutdown" } else { "restart" };
            out.error(format_args!(
                "Could not complete {step} of {resource}, {} resources remaining",
                names.len()
            ));
            names
        }
        Event::Begun | Event::Note(_) => return Ok(()),
    };
    names.iter().try_for_each(|name| out.info(format_args!(" * {name}")))?;
    out.flush()
}
