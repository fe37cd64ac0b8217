// SPDX-License-Identifier: GPL-2.0-or-later
//! Writes to standard output and handles write errors.

use std::fmt::Display;
use std::io::{ErrorKind, Write as _, stdout};
use std::process::exit;

/// The exit status that a shell reports for SIGPIPE.
const ENDED_BY_PIPE: i32 = 128 + 13;

/// Prints text. Exits the process on a broken pipe or another write error.
pub(crate) fn print(text: impl Display) {
    let mut out = stdout().lock();
    match write!(out, "{text}").and_then(|()| out.flush()) {
        Ok(()) => {}
        Err(error) if error.kind() == ErrorKind::BrokenPipe => exit(ENDED_BY_PIPE),
        Err(error) => {
            eprintln!("Cannot write the output: {error}");
            exit(1);
        }
    }
}
