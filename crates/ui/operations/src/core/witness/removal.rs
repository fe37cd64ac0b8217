// SPDX-License-Identifier: GPL-2.0-or-later
//! `remove`: the cluster does without a witness.

use super::{Change, Standing, delete_record, patience, read, refusal, set_options, shown_url, wait};
use crate::core::Preview;
use crate::core::runner::Runner;
use diagnostics::Failure;
use model::ExitCode;

pub(super) fn preview(runner: &mut Runner<'_>) -> Result<Preview, Failure> {
    let standing = read(runner)?;
    let witness = runner.environment.witness()?;
    if standing.place.is_some() && witness.has_diskless_sbd() && witness.ring()?.obstacle().is_none() {
        return Err(refusal(
            "SBD runs without a disk, and without a witness it resets a server that loses the other. Replace the witness, or \
             first turn SBD off",
        ));
    }
    let is_removed = standing.place.is_none() && have_all_left(&standing);
    Ok(if is_removed { Preview::default() } else { Change::Remove.previewed(None) })
}

fn have_all_left(standing: &Standing) -> bool {
    standing.nodes.iter().all(|node| node.report.is_none())
}

pub(super) fn run(runner: &mut Runner<'_>) -> Result<(), Failure> {
    let old = read(runner)?.place;
    runner.check_cancelled()?;
    set_options(runner, None)?;
    let now = wait(runner, patience(runner), have_all_left)?.map_err(|last| {
        let text = format_args!(
            "The options are deleted, but a node still uses the witness. Keep it running until both have left it.\n{}",
            last.conditions()
        );
        Failure::new(ExitCode::TIMEOUT, text)
    })?;
    // An offline node has no attributes, and still knows the witness.
    match (old, now.nodes.iter().find(|node| !node.is_online)) {
        (None, _) => {}
        (Some(old), None) => delete_record(runner, &old),
        (Some(old), Some(absent)) => {
            runner.note(format!(
                "The record {} is kept, because {} is offline",
                shown_url(&old),
                absent.name
            ));
        }
    }
    Ok(())
}
