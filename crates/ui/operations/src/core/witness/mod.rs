// SPDX-License-Identifier: GPL-2.0-or-later
//! Adds, replaces, removes and overrides the witness of two nodes.
//!
//! The arbiters keep the order that makes a change safe, so an operation may end at any moment. A record is deleted only when every node
//! is known to have left it.

mod adoption;
mod overrule;
mod removal;
mod ring;
mod standing;

pub use adoption::Intent;
pub use ring::Ring;
pub use standing::{Node, Standing, shown_url};

use super::environment::{Event, Guard};
use super::runner::Runner;
use super::wait::{self, Seen};
use super::{Operation, Preview, pairs};
use diagnostics::Failure;
use model::options::cluster::{WITNESS, WITNESS_CERTIFICATE, WITNESS_SECRET};
use model::witness::Place;
use serde::{Deserialize, Serialize};
use std::fmt::Display;
use std::time::Duration;

/// The cluster options that make a [`Place`].
pub const OPTIONS: [&str; 3] = [WITNESS.name(), WITNESS_SECRET.name(), WITNESS_CERTIFICATE.name()];
/// The default time for the nodes to follow a change.
const PATIENCE: Duration = Duration::from_secs(60);

/// The witnesses, and what this node knows beside the CIB.
pub trait WitnessAccess {
    fn ring(&mut self) -> Result<Ring, Failure>;
    fn has_diskless_sbd(&self) -> bool;
    /// Returns the place of a new record in `folder`, with the administrator's key.
    fn new_place(&mut self, folder: &str, cluster_name: &str) -> Result<Place, Failure>;
    /// Fails unless the witness answers, and refuses stale writes.
    fn prove(&mut self, place: &Place) -> Result<(), Failure>;
    fn delete(&mut self, place: &Place) -> Result<(), Failure>;
}

/// The commands ask for the first three. A preview binds those to what it has seen.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    Adopt {
        intent: Intent,
        folder: String,
    },
    Override,
    Remove,
    Switch {
        intent: Intent,
        old: Option<Place>,
        new: Place,
    },
    /// Ends an adoption that was interrupted.
    Await(Place),
    /// The consent holds for this ring, so it means nothing if the peer has come and gone since.
    OverrideIn {
        ring: u64,
    },
}

impl Change {
    fn previewed(self, risk: Option<String>) -> Preview {
        Preview::of(Operation::Witness(self), risk)
    }
}

pub(super) fn preview(runner: &mut Runner<'_>, change: &Change) -> Result<Preview, Failure> {
    match change {
        Change::Adopt { intent, folder } => adoption::preview(runner, *intent, folder),
        Change::Override => overrule::preview(runner),
        Change::Remove => removal::preview(runner),
        bound => Ok(bound.clone().previewed(None)),
    }
}

pub(super) fn run(runner: &mut Runner<'_>, change: &Change) -> Result<(), Failure> {
    match change {
        Change::Switch { intent, old, new } => adoption::switch(runner, *intent, old.as_ref(), new),
        Change::Await(place) => adoption::resume(runner, place),
        Change::Remove => removal::run(runner),
        Change::OverrideIn { ring } => overrule::run(runner, *ring),
        Change::Adopt { .. } | Change::Override => Err(refusal("this change needs a plan first")),
    }
}

pub fn refusal(reason: impl Display) -> Failure {
    super::refusal(format_args!("{reason}; nothing was changed"))
}

fn read(runner: &mut Runner<'_>) -> Result<Standing, Failure> {
    Ok(Standing::of(&runner.snapshot()?.cluster))
}

fn patience(runner: &Runner<'_>) -> Duration {
    runner.timeout.unwrap_or(PATIENCE)
}

/// Returns the first state that is as wanted, or else the last one in time as the error.
fn wait(
    runner: &mut Runner<'_>,
    patience: Duration,
    is_done: impl Fn(&Standing) -> bool,
) -> Result<Result<Standing, Standing>, Failure> {
    let last =
        wait::poll(runner, patience, |_, now| Ok(Seen::reached_if(is_done(&Standing::of(&now.cluster)))))?;
    Ok(last.map(|it| Standing::of(&it.cluster)).map_err(|it| Standing::of(&it.cluster)))
}

/// Replaces all three options in one change.
fn set_options(runner: &mut Runner<'_>, place: Option<&Place>) -> Result<(), Failure> {
    let values = place.map(|Place { url, secret, certificate }| [url, secret, certificate]);
    runner.change(Guard::Configuration, |cib| {
        let mut cib = cib.clone();
        pairs::delete_all(cib.child_or_insert("configuration").child_or_insert("crm_config"), &OPTIONS);
        let set =
            OPTIONS.into_iter().zip(values.into_iter().flatten()).filter(|(_, value)| !value.is_empty());
        set.fold(cib, |cib, (name, value)| pairs::with_option(&cib, name, Some(value)))
    })?;
    runner.report(Event::Begun);
    Ok(())
}

/// A failure is only reported, since a dead witness is the usual reason to replace it.
fn delete_record(runner: &mut Runner<'_>, place: &Place) {
    if let Err(failure) = runner.environment.witness().and_then(|witness| witness.delete(place)) {
        let (url, why) = (shown_url(place), failure.text.unwrap_or_default());
        runner.note(format!("The record {url} is no longer used, but could not be deleted: {why}"));
    }
}
