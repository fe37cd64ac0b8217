// SPDX-License-Identifier: GPL-2.0-or-later
//! Prints what was asked for.

use std::fmt::Display;
use std::io::{ErrorKind, Write as _, stdout};
use std::process::exit;

/// What a shell reports of a program that a closed pipe ended (128 and SIGPIPE's number).
const ENDED_BY_PIPE: i32 = 128 + 13;

/// Prints a text; ends the program if nobody reads it, as when `head` has had enough, or if it cannot be written.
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
