// SPDX-License-Identifier: GPL-2.0-or-later
//! The CIB manager: serves queries and changes of the CIB, and replicates it to all nodes.
//!
//! [`core`] routes requests and notifies clients, the `cib` crate executes operations, and the other modules do the
//! I/O.

pub mod core;
mod listeners;
mod pacing;
mod recorder;
mod shell;

pub use shell::main;
