// SPDX-License-Identifier: GPL-2.0-or-later
//! The operations' decisions (rules O1 to O6 of `docs/internals/protocol.md`). All that they know and do passes through an
//! [`Environment`], so the same code runs in the worker and in the simulator.
//!
//! An operation changes the configuration by *holds*: constraints and node attributes that it has to renew, or the DC
//! deletes them. Only what the administrator has asked for lasts without it, such as a stop or the standby of a drained node.

mod confirm_off;
mod departure;
mod disarm;
mod drain;
mod drill;
mod environment;
mod expectation;
mod forget;
mod handover;
mod hold;
mod loose;
mod maintenance;
mod marks;
mod node_restart;
pub mod pairs;
mod postgresql;
mod preview;
pub mod proof;
mod relocate;
mod replicas;
mod replication;
mod request;
mod restart;
mod rolling;
mod runner;
mod settle;
mod snapshot;
mod stage;
mod standby;
mod switch;
#[cfg(test)]
mod tests;
mod vigil;
mod wait;
pub mod witness;
mod work;

pub use environment::{CommandEnd, Environment, Event, Guard, Interruption, Reading, START, STOP};
pub use forget::CleanUp;
pub use marks::STOPPED;
pub use postgresql::promote::Promotion;
pub use preview::{Preview, preview};
pub use request::{Care, Job, Operation, Restart};
pub use runner::execute;

use diagnostics::Failure;
use model::ExitCode;
use std::fmt::Display;

/// Creates the error for an operation that is refused before it changes anything.
fn refusal(text: impl Display) -> Failure {
    Failure::new(ExitCode::UNSATISFIED, text)
}

/// Joins names, and abbreviates a long list.
pub fn listed<T: AsRef<str>>(names: impl IntoIterator<Item = T>) -> String {
    const SHOWN: usize = 8;
    let names: Vec<T> = names.into_iter().collect();
    let shown = names.iter().take(SHOWN).map(T::as_ref).collect::<Vec<_>>().join(", ");
    match names.len().saturating_sub(SHOWN) {
        0 => shown,
        more => format!("{shown} and {more} more"),
    }
}
