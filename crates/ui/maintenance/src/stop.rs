// SPDX-License-Identifier: GPL-2.0-or-later
//! Command line of `systole stop`.

use crate::operate::{OperationOptions, operate};
use clap::Parser;
use diagnostics::Failure;
use model::ExitCode;
use operations::Operation;
use output::Output;
use output::command_line::Tool;

/// Stop services until they are started again
///
/// Sets the target-role of each RESOURCE and of its members to Stopped, and waits until they have stopped. Shows the plan, and
/// asks if it stops other resources too.
///
/// To stop the cluster itself, use 'systole cluster stop'.
///
/// Exit codes: 0 if it is done; 105 for an unknown name; 107 if it was not confirmed; 113 if it was refused before any
/// change; 124 if it timed out; 1 if it failed or was cancelled.
#[derive(Clone, Debug, Parser)]
#[command(after_help = "Examples:

What else would stop with the database?

\tsystole stop db --dry-run")]
struct Options {
    #[command(flatten)]
    operation: OperationOptions,
    /// The resources' IDs
    #[arg(value_name = "RESOURCE")]
    resources: Vec<String>,
}

impl Tool for Options {
    const NAME: &'static str = "stop";
    const CALL: &'static str = "systole stop";
    const USAGE: &'static str = "[OPTION...] RESOURCE...";
    output::shared_options!(operation.common);
}

output::entry_points!(work);

fn work(options: &Options, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    if options.resources.is_empty() {
        return Err(Failure::usage(
            "a resource is needed; for the whole cluster, use 'systole cluster stop'",
        ));
    }
    operate(Operation::Stop { resources: options.resources.clone() }, &options.operation, out)
}
