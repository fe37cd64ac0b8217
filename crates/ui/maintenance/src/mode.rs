// SPDX-License-Identifier: GPL-2.0-or-later
//! Command line of `systole maintenance`.

use crate::operate::{OperationOptions, operate};
use clap::Parser;
use diagnostics::Failure;
use model::ExitCode;
use operations::Operation;
use output::Output;
use output::command_line::Tool;

/// Have the cluster leave services alone, or manage them again
///
/// 'on' keeps the services of the cluster, or of the node or resource NAME, where they are. Nothing of them is monitored or
/// recovered, so you can work on them by hand. Begin that work only when the command is done: an action may still be running.
///
/// 'off' shows what the cluster will do next, asks if that interrupts a service, and waits for the first monitors.
///
/// Watchdogs stay armed. For work on the cluster's network, use 'systole disarm' instead.
///
/// Exit codes: 0 if it is done; 105 for an unknown name; 107 if it was not confirmed; 113 if it was refused before any
/// change; 124 if it timed out; 1 if it failed or was cancelled.
#[derive(Clone, Debug, Parser)]
#[command(after_help = "Examples:

Upgrade an application in place:

\tsystole maintenance on shop
\tsystole maintenance off shop")]
struct Options {
    #[command(flatten)]
    operation: OperationOptions,
    /// The subcommand
    #[arg(value_name = "SUBCOMMAND", value_parser = ["on", "off"])]
    subcommand: Option<String>,
    /// A node or a resource (default: the whole cluster)
    #[arg(value_name = "NAME")]
    name: Option<String>,
}

impl Tool for Options {
    const NAME: &'static str = "maintenance";
    const CALL: &'static str = "systole maintenance";
    const USAGE: &'static str = "[OPTION...] on|off [NAME]";
    output::shared_options!(operation.common);
}

output::entry_points!(work);

fn work(options: &Options, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let subcommand = options.subcommand.as_deref().ok_or_else(|| Failure::usage("expected on or off"))?;
    let operation = Operation::Maintenance { name: options.name.clone(), is_on: subcommand == "on" };
    operate(operation, &options.operation, out)
}
