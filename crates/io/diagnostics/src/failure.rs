// SPDX-License-Identifier: GPL-2.0-or-later
//! Fatal errors of client programs.

use ipc::{ConnectError, RequestError};
use model::{ExitCode, LegacyRc};
use std::fmt;

/// A fatal error: an exit code and an optional message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    pub code: ExitCode,
    /// The message; `None` uses the exit code's description.
    pub text: Option<String>,
    /// Extra lines, printed before the Pacemaker-compatible message.
    pub details: Vec<String>,
}

impl Failure {
    /// Creates a failure with a message.
    pub fn new(code: ExitCode, text: impl fmt::Display) -> Failure {
        Failure { code, text: Some(text.to_string()), details: Vec::new() }
    }

    /// Adds a line of detail.
    pub fn with_detail(mut self, detail: impl fmt::Display) -> Failure {
        self.details.push(detail.to_string());
        self
    }

    /// Creates a usage error.
    pub fn usage(text: impl fmt::Display) -> Failure {
        Failure::new(ExitCode::USAGE, text)
    }

    /// Creates a failure without a message.
    pub const fn bare(code: ExitCode) -> Failure {
        Failure { code, text: None, details: Vec::new() }
    }

    /// Output could not be written.
    pub fn unwritable(error: std::io::Error) -> Failure {
        Failure::new(ExitCode::IOERR, format_args!("cannot write output: {}", os_error_text(&error)))
    }

    /// A daemon could not be reached.
    pub fn connection_failed(what: &str, error: &ConnectError) -> Failure {
        Failure::new(ExitCode::DISCONNECT, format_args!("Could not connect to {what}: {error}"))
    }

    /// A daemon disconnected, timed out or sent a malformed reply.
    pub fn request_failed(what: &str, error: &RequestError) -> Failure {
        let code = match error {
            RequestError::Timeout { .. } => ExitCode::TIMEOUT,
            RequestError::Frame(_) => ExitCode::PROTOCOL,
            RequestError::Disconnected(_) | RequestError::Io { .. } => ExitCode::DISCONNECT,
        };
        Failure::new(code, format_args!("Request to {what} failed: {error}"))
    }

    /// A daemon rejected the request.
    pub fn refused(rc: LegacyRc) -> Failure {
        Failure::bare(rc.exit_code())
    }

    /// Formats the final error line, without the details.
    pub fn error_line(&self, program: &str) -> String {
        match &self.text {
            Some(text) => format!("{program}: {text}"),
            None => format!("{program}: {}", self.code),
        }
    }
}

/// Returns the text of an I/O error without Rust's "(os error N)" suffix.
pub fn os_error_text(error: &std::io::Error) -> String {
    let text = error.to_string();
    text.split(" (os error").next().unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_without_words_has_those_of_its_code() {
        assert_eq!(Failure::usage("no node").error_line("crm_x"), "crm_x: no node");
        assert_eq!(Failure::refused(LegacyRc::EACCES).error_line("crm_x"), "crm_x: Insufficient privileges");
    }
}
