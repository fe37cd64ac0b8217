// SPDX-License-Identifier: GPL-2.0-or-later
//! `systole tune`: recommends Corosync's timeouts from its statistics, and changes nothing.
//!
//! `observe` takes a [`Sample`] and finds the [`Context`], the pure [`recommend()`] turns them into a [`Recommendation`],
//! and `report` prints it.

mod command;
mod context;
mod observe;
mod recommend;
mod report;
mod sample;
#[cfg(test)]
mod tests;

pub use command::{command, main};
pub use context::Context;
pub use observe::observe;
pub use recommend::{Policy, Recommendation, recommend};
pub use report::Report;
pub use sample::Sample;
