// SPDX-License-Identifier: GPL-2.0-or-later
//! The commands that change a running cluster: `systole config`, `restart`, `move` and `node`.
//!
//! Each shows the plan of its change first, and asks before it interrupts a service that the user has not named. The
//! crate `merge` computes changes of the configuration, and `operations` carries out the rest.

pub mod config;
mod confirm;
pub mod node;
mod operate;
pub mod relocate;
pub mod restart;

pub use operations::{WORKER, worker};
