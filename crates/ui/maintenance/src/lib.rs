// SPDX-License-Identifier: GPL-2.0-or-later
//! The commands that intervene in a running cluster, such as `systole stop`, `move` and `node`.
//!
//! Each only turns its words into an operation. `operate` shows the plan, asks, and follows the progress; the crate `operations` decides.

pub mod cleanup;
pub mod disarm;
pub mod mode;
pub mod node;
mod operate;
pub mod postgresql;
pub mod relocate;
pub mod restart;
pub mod start;
pub mod stop;

pub use operate::{Operating, OperationOptions, drill};
pub use operations::{WORKER, worker};
