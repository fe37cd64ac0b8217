// SPDX-License-Identifier: GPL-2.0-or-later
//! The log of the worker and of the server.

use crate::resource::Resource;
use std::fmt::Display;
use std::io::{self, Write as _};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::process::Stdio;

const JOURNAL: &str = "/run/systemd/journal/stdout";

/// Returns a stream to the journal, or without one to the file `log` beside the record.
pub fn stream(resource: &Resource, identifier: &str) -> Stdio {
    let journal = || {
        let mut stream = UnixStream::connect(JOURNAL)?;
        // The header of `sd_journal_stream_fd`: identifier, unit, priority, and four switches for prefixes and forwarding.
        write!(stream, "{identifier}\n\n6\n0\n0\n0\n0\n")?;
        io::Result::Ok(OwnedFd::from(stream))
    };
    let file = |_| sys::files::append(&resource.state_folder().join("log"), 0o600).map(OwnedFd::from);
    journal().or_else(file).map_or_else(|_| Stdio::null(), Stdio::from)
}

/// Writes a line to the worker's log.
pub fn log(text: impl Display) {
    // The worker must outlive its log.
    let _ =
        io::stderr().write_all(format!("{}\n", model::printable::printable(&text.to_string())).as_bytes());
}
