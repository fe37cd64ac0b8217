// SPDX-License-Identifier: GPL-2.0-or-later
//! Command line of `systole node`.

use crate::operate::{OperationOptions, cluster, operate};
use clap::Parser;
use diagnostics::Failure;
use model::ExitCode;
use operations::Operation;
use output::Output;
use output::command_line::Tool;
use reports::places::Nodes;

/// List the nodes, drain or restart them, or confirm that one is off
///
/// 'list' shows each node's state and services.
///
/// 'drain NODE' moves all resources away, and leaves the node in standby once they run elsewhere. It is refused if a
/// resource has nowhere to go. 'undrain NODE' ends the standby.
///
/// 'restart --exec COMMAND [NODE...]' drains each node, runs COMMAND here with the node's name as $1, and waits until the
/// node has left and rejoined (by default for 30 minutes). It goes on to the next node only if the whole cluster is
/// healthy and nothing has failed. Without names it takes all cluster nodes, this one last. Ctrl-C takes effect once
/// the current node is back. If COMMAND is only a program's name or path, that program gets the node as its argument.
/// Once COMMAND has begun, the node stays in standby unless COMMAND is seen to succeed.
///
/// 'confirm-off NODE' tells the cluster that a lost node is off, where fencing cannot, and waits until its services run
/// elsewhere. Switch the machine off first: if it still runs them, shared data can be destroyed.
///
/// The operation goes on if the terminal is lost or the command is killed; ctrl-C cancels it. Either way, and after a
/// timeout, its temporary settings are removed. If this node is lost, they expire.
///
/// Exit codes: 0 if it is done; 105 for an unknown name; 107 if it was not confirmed; 113 if it was refused before any
/// change; 124 if it timed out; 1 if it failed or was cancelled.
#[derive(Clone, Debug, Parser)]
#[command(after_help = "Examples:

Reboot two nodes, one after the other:

\tsystole node restart node2 node3 --exec 'ssh \"$1\" reboot'")]
struct Options {
    #[command(flatten)]
    operation: OperationOptions,
    /// The shell command that restarts the node $1 (with restart)
    #[arg(long, value_name = "COMMAND")]
    exec: Option<String>,
    /// Drain a node even if resources would stop or stay on it
    #[arg(short = 'f', long)]
    force: bool,
    /// The subcommand
    #[arg(value_name = "SUBCOMMAND", value_parser = ["list", "drain", "undrain", "restart", "confirm-off"])]
    subcommand: Option<String>,
    /// The nodes' names
    #[arg(value_name = "NODE")]
    nodes: Vec<String>,
}

impl Tool for Options {
    const NAME: &'static str = "node";
    const CALL: &'static str = "systole node";
    const USAGE: &'static str = "[OPTION...] list|drain|undrain|restart|confirm-off [NODE...]";
    output::shared_options!(operation.common);
}

output::entry_points!(work);

fn work(options: &Options, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let force = options.force;
    let operation = match (options.subcommand.as_deref(), options.nodes.as_slice(), options.exec.clone()) {
        (Some("list"), [], None) => {
            let nodes = Nodes::of(&cluster(out)?);
            return out.emit(&nodes).map(|()| ExitCode::OK);
        }
        (Some("confirm-off"), [node], None) => Operation::ConfirmOff { node: node.clone() },
        (Some("drain"), [node], None) => Operation::Drain { node: node.clone(), force },
        (Some("undrain"), [node], None) => Operation::Undrain { node: node.clone() },
        (Some("restart"), nodes, Some(command)) => {
            Operation::RestartNodes { nodes: nodes.to_vec(), command, force }
        }
        _ => {
            return Err(Failure::usage(
                "expected 'list', 'drain NODE', 'undrain NODE', 'confirm-off NODE' or 'restart --exec COMMAND [NODE...]'",
            ));
        }
    };
    operate(operation, &options.operation, out)
}
