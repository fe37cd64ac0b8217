// SPDX-License-Identifier: GPL-2.0-or-later
//! Pacemakerd: starts, supervises, respawns and stops the other daemons of a node.
//!
//! [`core`] is the state machine. The other modules check, spawn and signal processes.

pub mod core;
mod membership;
mod preflight;
mod processes;
mod shell;

pub use shell::main;
