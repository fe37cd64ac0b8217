// SPDX-License-Identifier: GPL-2.0-or-later
//! Diagnostics of client programs: fatal errors with their exit codes, log lines in Pacemaker's format, and
//! "did you mean" suggestions. This crate builds the text; callers print it.

mod failure;
pub mod log;
pub mod names;

pub use failure::{Failure, os_error_text};
