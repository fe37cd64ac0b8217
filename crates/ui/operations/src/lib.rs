// SPDX-License-Identifier: GPL-2.0-or-later
//! The changes of a running cluster: start, stop, restart, move, drain, maintenance, clean-up, and the decisions on fencing and databases.
//!
//! The [`core`] decides, and has no I/O. A detached worker runs it on the real cluster, so the command that started it may
//! die. [`preview()`] simulates an operation, and [`run`] carries it out.

mod cleanup;
mod connection;
pub mod controller;
pub mod core;
mod fencer;
mod node_command;
mod purge;
mod system;
mod trial;
mod worker;

pub use crate::core::{
    Care, CleanUp, Event, Guard, Job, Operation, Preview, Promotion, Restart, START, STOP, STOPPED, listed,
};
pub use cleanup::controller_refusal;
pub use connection::{Connection, patch_versions};
pub use merge::HOLD_PREFIX;
pub use purge::Forgotten;
pub use system::{Equipment, is_live, perform, preview};
pub use worker::{Follow, WORKER, WORKER_COMMAND, run, worker};
