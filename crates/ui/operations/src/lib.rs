// SPDX-License-Identifier: GPL-2.0-or-later
//! Operations that take several steps, and either finish or leave no trace: restart, move, drain and rolling restarts.
//!
//! An operation changes the configuration only by *holds*: constraints and node attributes with a date rule. A detached
//! worker places them, renews their rules, watches the CIB and removes them, so the command that started it may die. If
//! the worker dies too, the rules expire, and any DC ends their effect. The next operation deletes what has expired.
//! The exception is a restart by `target-role`, which survives the command but cannot expire.
//!
//! [`preview()`] simulates an operation, and [`run`] carries it out.

mod connection;
mod drain;
mod expectation;
mod hold;
mod marks;
mod preview;
mod relocate;
mod request;
mod restart;
mod rolling;
mod runner;
mod snapshot;
mod worker;

pub use connection::{Connection, Guard};
pub use marks::STOPPED;
pub use merge::HOLD_PREFIX;
pub use preview::{Preview, preview};
pub use request::{Job, Operation, Restart};
pub use runner::{Event, START, STOP};
pub use worker::{Follow, WORKER, run, worker};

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
