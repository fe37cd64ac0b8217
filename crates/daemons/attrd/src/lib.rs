// SPDX-License-Identifier: GPL-2.0-or-later
//! The attribute manager: replicates transient node attributes, such as fail counts and values that agents report, and
//! elects one node to write them to the CIB.
//!
//! [`core`] is the state machine; the other modules do its I/O.

pub mod core;
mod journal_file;
mod shell;

pub use shell::main;
