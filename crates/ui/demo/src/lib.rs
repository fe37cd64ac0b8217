// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs a cluster of real daemons and agents on one machine without privileges, for `systole demo` and end-to-end
//! tests.
//!
//! A node is the set of processes with its marker variable in their environment; powering it off kills them all. Each
//! node has its own state directory and IPC names, and reaches the others through the hub of the `local` engine.

pub mod cluster;
pub mod demo;
pub mod journal;
pub mod layout;
pub mod machine;
mod panel;
pub mod scenario;
pub mod service;
pub mod switch;
pub mod trace;
