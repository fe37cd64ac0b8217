// SPDX-License-Identifier: GPL-2.0-or-later
//! The fencer: manages fence devices, and coordinates fencing with the fencers of other nodes.
//!
//! [`core`] chooses nodes and devices from the CIB's devices and topology, and reports results to clients, mainly the
//! controller. The scheduler decides which nodes to fence, and the `agents` crate runs the processes.

pub mod core;
mod redaction;
mod shell;
mod watchdog_file;

pub use shell::main;
