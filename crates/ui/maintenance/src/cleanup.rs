// SPDX-License-Identifier: GPL-2.0-or-later
//! Command line of `systole cleanup`.

use crate::operate::{OperationOptions, operate};
use clap::Parser;
use diagnostics::Failure;
use model::ExitCode;
use operations::{CleanUp, Operation};
use output::Output;
use output::command_line::Tool;

/// Forget failures whose cause is fixed, and wait for the result
///
/// The nodes on which RESOURCE has failed forget that, and probe it again. That lifts the bans which its failures have caused, so
/// it may start, or move back. The command shows that plan, and asks if it interrupts a service. Without RESOURCE, it cleans up all.
///
/// Exit codes: 0 if it is done; 105 for an unknown name; 107 if it was not confirmed; 113 if it was refused before any
/// change; 124 if it timed out; 1 if it failed or was cancelled.
#[derive(Clone, Debug, Parser)]
#[command(after_help = "Examples:

Let a service return to a node that has been repaired:

\tsystole cleanup shop --node node2

Tell the cluster of a move by hand, before the maintenance ends:

\tsystole cleanup shop --refresh")]
struct Options {
    #[command(flatten)]
    operation: OperationOptions,
    /// Clean up only on this node
    #[arg(short = 'N', long, value_name = "NODE")]
    node: Option<String>,
    /// Probe RESOURCE also where it has not failed
    #[arg(long)]
    refresh: bool,
    /// The resource's ID
    #[arg(value_name = "RESOURCE")]
    resource: Option<String>,
}

impl Tool for Options {
    const NAME: &'static str = "cleanup";
    const CALL: &'static str = "systole cleanup";
    const USAGE: &'static str = "[OPTION...] [RESOURCE]";
    output::shared_options!(operation.common);
}

output::entry_points!(work);

fn work(options: &Options, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let Options { resource, node, refresh: is_refresh, .. } = options.clone();
    if is_refresh && resource.is_none() {
        return Err(Failure::usage("--refresh needs a resource"));
    }
    operate(Operation::CleanUp(CleanUp { resource, node, is_refresh }), &options.operation, out)
}
