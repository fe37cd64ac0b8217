// SPDX-License-Identifier: GPL-2.0-or-later
//! Command line of `systole start`.

use crate::operate::{OperationOptions, operate};
use clap::Parser;
use diagnostics::Failure;
use model::ExitCode;
use operations::Operation;
use output::Output;
use output::command_line::Tool;

/// Start stopped services, and wait until they run
///
/// Sets the target-role of each RESOURCE and of its members to Started. It is done when their first monitors and their
/// checks have passed, and a promotable clone has its promoted instance. If a resource does not start, it stays enabled.
///
/// Exit codes: 0 if it is done; 105 for an unknown name; 107 if it was not confirmed; 113 if it was refused before any
/// change; 124 if it timed out; 1 if it failed or was cancelled.
#[derive(Clone, Debug, Parser)]
#[command(after_help = "Examples:

Start a group:

\tsystole start shop")]
struct Options {
    #[command(flatten)]
    operation: OperationOptions,
    /// The resources' IDs
    #[arg(value_name = "RESOURCE")]
    resources: Vec<String>,
}

impl Tool for Options {
    const NAME: &'static str = "start";
    const CALL: &'static str = "systole start";
    const USAGE: &'static str = "[OPTION...] RESOURCE...";
    output::shared_options!(operation.common);
}

output::entry_points!(work);

fn work(options: &Options, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    if options.resources.is_empty() {
        return Err(Failure::usage(
            "a resource is needed; for the whole cluster, use 'systole cluster start'",
        ));
    }
    operate(Operation::Start { resources: options.resources.clone() }, &options.operation, out)
}
