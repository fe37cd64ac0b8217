// SPDX-License-Identifier: GPL-2.0-or-later
//! The scheduler daemon: receives a CIB from the controller, and returns the transition graph.
//!
//! Inputs are saved for later analysis. [`core`] handles the requests, and the `scheduler` crate computes the
//! transitions.

mod compress;
pub mod core;
mod save;
mod shell;
mod writer;

pub use shell::main;
