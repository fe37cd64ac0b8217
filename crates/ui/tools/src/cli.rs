// SPDX-License-Identifier: GPL-2.0-or-later
//! The command-line framework (shared options, help, output formats), for commands that live in other crates.

pub use crate::command_line::{CommonOptions, Tool, documentation, main, run};
pub use diagnostics::{Failure, os_error_text};
pub use output::{Entry, Message, Output};
pub use output::{Style, style};
