// SPDX-License-Identifier: GPL-2.0-or-later
//! `add` and `replace`: both nodes move to a new record, or else back to where they were.

use super::{
    Change, Node, Ring, Standing, delete_record, patience, read, refusal, set_options, shown_url, wait,
};
use crate::core::Preview;
use crate::core::runner::Runner;
use diagnostics::Failure;
use model::ExitCode;
use model::witness::{Condition, Place};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// How long a failed change waits for the nodes to leave its record.
const RETREAT_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Intent {
    Add,
    Replace,
}

pub(super) fn preview(runner: &mut Runner<'_>, intent: Intent, folder: &str) -> Result<Preview, Failure> {
    let standing = read(runner)?;
    let is_in_folder =
        |place: &&Place| place.url.rsplit_once('/').is_some_and(|(it, _)| it == folder.trim_end_matches('/'));
    if let Some(place) = standing.place.as_ref().filter(is_in_folder).filter(|_| intent == Intent::Add) {
        let witness = runner.environment.witness()?;
        if (Place { url: place.url.clone(), ..witness.new_place(folder, "")? }) == *place {
            return Ok(match is_adopted(&witness.ring()?, &standing, place) {
                true => Preview::default(),
                false => Change::Await(place.clone()).previewed(None),
            });
        }
    }
    let ring = check(runner, intent, &standing)?;
    let witness = runner.environment.witness()?;
    let new = witness.new_place(folder, &ring.cluster_name)?;
    witness.prove(&new)?;
    let mut preview = Change::Switch { intent, old: standing.place, new }.previewed(None);
    preview.findings.push("The witness refuses stale writes".to_owned());
    Ok(preview)
}

pub(super) fn switch(
    runner: &mut Runner<'_>,
    intent: Intent,
    old: Option<&Place>,
    new: &Place,
) -> Result<(), Failure> {
    // Typing the key and the proof take time.
    let standing = read(runner)?;
    let ring = check(runner, intent, &standing)?;
    if standing.place.as_ref() != old {
        return Err(refusal("another command has changed the witness meanwhile"));
    }
    runner.check_cancelled()?;
    set_options(runner, Some(new))?;
    let left =
        old.map(|old| format!(", and the record {} is not deleted", shown_url(old))).unwrap_or_default();
    let interrupted =
        |failure: Failure| failure.with_detail(format!("The change of the options is not taken back{left}"));
    let Err(last) = until_adopted(runner, &ring, new).map_err(interrupted)? else {
        old.into_iter().for_each(|old| delete_record(runner, old));
        return Ok(());
    };
    set_options(runner, old)?;
    let has_left = |now: &Standing| now.nodes.iter().all(|node| node.is_online && !node.uses(new));
    if wait(runner, RETREAT_TIMEOUT.min(patience(runner)), has_left)?.is_ok() {
        delete_record(runner, new);
    }
    Err(not_ready(runner, ", so the earlier settings are restored", &last))
}

/// The cluster may have relied on this witness for long, so a failure leaves it in place.
pub(super) fn resume(runner: &mut Runner<'_>, place: &Place) -> Result<(), Failure> {
    let ring = runner.environment.witness()?.ring()?;
    until_adopted(runner, &ring, place)?.map_err(|last| not_ready(runner, "", &last))
}

fn is_adopted(ring: &Ring, standing: &Standing, place: &Place) -> bool {
    let is_ready = |node: &Node| node.uses(place) && node.condition() == Some(Condition::Ready);
    ring.membership.nodes.iter().all(|it| standing.node(&it.node.name).is_some_and(is_ready))
}

/// The inner error is the last state in time.
fn until_adopted(
    runner: &mut Runner<'_>,
    ring: &Ring,
    place: &Place,
) -> Result<Result<(), Standing>, Failure> {
    runner.note("Waiting for both nodes".to_owned());
    let is_overtaken = |now: &Standing| now.place.as_ref() != Some(place);
    match wait(runner, patience(runner), |now| is_adopted(ring, now, place) || is_overtaken(now))? {
        Ok(now) if is_overtaken(&now) => {
            Err(Failure::new(ExitCode::ERROR, "another command has changed the witness"))
        }
        last => Ok(last.map(drop)),
    }
}

fn not_ready(runner: &Runner<'_>, consequence: &str, last: &Standing) -> Failure {
    let (seconds, conditions) = (patience(runner).as_secs(), last.conditions());
    let text = format_args!("The nodes were not both ready within {seconds} s{consequence}.\n{conditions}");
    Failure::new(ExitCode::TIMEOUT, text)
}

/// Fails unless the cluster can take a new witness.
fn check(runner: &mut Runner<'_>, intent: Intent, standing: &Standing) -> Result<Ring, Failure> {
    match (intent, &standing.place) {
        (Intent::Add, Some(_)) => {
            return Err(refusal("the cluster has a witness already, so use replace in place of add"));
        }
        (Intent::Replace, None) => {
            return Err(refusal("the cluster has no witness, so use add in place of replace"));
        }
        _ => {}
    }
    let ring = runner.environment.witness()?.ring()?;
    if let Some(obstacle) = ring.obstacle() {
        return Err(refusal(obstacle));
    }
    // A witness that is replaced may be dead, and the new one makes nothing worse.
    if let Some(node) = standing.nodes.iter().find(|node| node.has_foreign_sbd)
        && standing.fences_by_watchdog
        && intent == Intent::Add
    {
        return Err(refusal(format_args!(
            "{} runs the distribution's sbd without a disk, which knows no witness, and resets the node that should go on. Use \
             systole-sbd.service in its place",
            node.name
        )));
    }
    let is_online = |name| standing.node(name).is_some_and(|node| node.is_online);
    match ring.membership.nodes.iter().find(|member| !member.is_member() || !is_online(&member.node.name)) {
        Some(absent) => {
            Err(refusal(format_args!("both nodes must be online, but {} is not", absent.node.name)))
        }
        None => Ok(ring),
    }
}
