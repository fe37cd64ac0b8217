// SPDX-License-Identifier: GPL-2.0-or-later
//! The shared parts of the OCF agents in `systole`: parameters, exit reasons and the entry point.

mod error;
mod parameters;

pub use error::{Error, Result, tolerate, warn};
pub use parameters::Parameters;

use model::{ExitCode, OcfCode};
use std::ffi::OsString;
use std::io::{self, Write as _};

/// Runs the agent `name`. The first argument is the program's; `run` gets the action and the remaining ones.
pub fn main(name: &str, arguments: Vec<OsString>, run: fn(&str, &[String]) -> Result<OcfCode>) -> ExitCode {
    let arguments: Vec<_> =
        arguments.iter().skip(1).map(|word| word.to_string_lossy().into_owned()).collect();
    let result = match arguments.split_first() {
        Some((action, rest)) => run(action, rest),
        None => Err(Error::new(OcfCode::INVALID_PARAM, format!("No action given (see '{name} help')"))),
    };
    let code = result.unwrap_or_else(|error| {
        let prefix = std::env::var("OCF_EXIT_REASON_PREFIX");
        // If stderr is closed, the exit code still reports the error.
        let _ = writeln!(io::stderr(), "{}{}", prefix.as_deref().unwrap_or("ocf-exit-reason:"), error.reason);
        error.code
    });
    ExitCode::new(code.value())
}

pub fn unsupported(name: &str, action: &str) -> Error {
    Error::new(
        OcfCode::UNIMPLEMENT_FEATURE,
        format!("Action {action:?} is not supported (see '{name} help')"),
    )
}

/// Whether `validate-all` should check the node. In OCF 1.1, level 0 checks only what does not depend on it.
pub fn validates_node() -> bool {
    std::env::var_os("OCF_CHECK_LEVEL").is_none_or(|level| level != "0")
}

pub fn print(text: &str) -> Result<()> {
    io::stdout().write_all(text.as_bytes()).map_err(Error::during("write to standard output"))
}
