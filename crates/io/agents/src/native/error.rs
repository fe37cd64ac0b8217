// SPDX-License-Identifier: GPL-2.0-or-later
//! Failures of an action, and warnings.

use model::OcfCode;
use std::fmt::Display;
use std::io::{self, Write as _};

pub type Result<T> = std::result::Result<T, Error>;

/// An OCF code with its exit reason.
#[derive(Debug, PartialEq, Eq)]
pub struct Error {
    pub code: OcfCode,
    pub reason: String,
}

impl Error {
    pub fn new(code: OcfCode, reason: impl Into<String>) -> Error {
        Error { code, reason: reason.into() }
    }

    /// A configuration that no node can run.
    pub fn configuration(reason: impl Into<String>) -> Error {
        Error::new(OcfCode::NOT_CONFIGURED, reason)
    }

    /// A configuration that this node cannot run, although another might.
    pub fn unsuitable_node(reason: impl Into<String>) -> Error {
        Error::new(OcfCode::NOT_INSTALLED, reason)
    }

    /// A failure that may not recur.
    pub fn failed(reason: impl Into<String>) -> Error {
        Error::new(OcfCode::UNKNOWN_ERROR, reason)
    }

    /// Returns the conversion of a system call's error. `task` continues "Could not".
    pub fn during(task: impl Display) -> impl FnOnce(io::Error) -> Error {
        move |error| match error.raw_os_error() {
            Some(nix::libc::EPERM) => Error::new(
                OcfCode::INSUFFICIENT_PRIV,
                format!("Could not {task}: {error}; run the agent as root"),
            ),
            _ => Error::failed(format!("Could not {task}: {error}")),
        }
    }
}

/// Writes to standard error, which the executor logs.
pub fn warn(text: impl Display) {
    // A closed stderr must not fail the action.
    let _ = writeln!(io::stderr(), "WARNING: {text}");
}

/// Reports the failure of a step without which the action still succeeds.
pub fn tolerate(result: Result<()>) {
    if let Err(error) = result {
        warn(error.reason);
    }
}
