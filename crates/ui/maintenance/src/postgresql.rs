// SPDX-License-Identifier: GPL-2.0-or-later
//! Command line of `systole postgresql`.

use crate::operate::{OperationOptions, operate};
use clap::Parser;
use diagnostics::Failure;
use model::ExitCode;
use operations::{Equipment, Operation, Promotion};
use output::Output;
use output::command_line::Tool;

/// Restore a PostgreSQL database, or promote a member that cannot be elected
///
/// 'restore RESOURCE NODE' makes a restored backup the database of all members. Stop RESOURCE, and let your backup tool restore
/// into the data folder of NODE, with a target such as a point in time. This command then starts RESOURCE. NODE recovers up to the
/// target without clients, and becomes the primary. The other members set their data aside, and are copied from it. If the recovery
/// fails, RESOURCE is stopped again, and their data is unchanged. The restore goes on if the command is interrupted.
///
/// 'promote RESOURCE NODE --accept-loss' promotes a member without the votes of a majority. Any of the others may have commits that
/// it lacks, so use it only if those are lost for good. For a planned switchover, use 'systole move'. With the parameter
/// restore_command, NODE first replays all that the archive has beyond its own WAL. The command says how far that is before it
/// asks, and ctrl-C withdraws the consent.
///
/// After either, NODE is the only member, so its commits have no second copy until another has joined. A member that returns joins by
/// itself. If it has commits that NODE lacks, its data is set aside and replaced by a copy.
///
/// Exit codes: 0 if NODE is promoted; 1 if the recovery or the replay has failed; 102 if the cluster is not running on this node;
/// 105 for an unknown name; 107 if it was not confirmed; 113 if it was refused before any change; 124 if the cluster has not promoted it.
#[derive(Clone, Debug, Parser)]
#[command(after_help = "Examples:

After 'pgbackrest restore' on node1:

\tsystole postgresql restore db-clone node1

Which members would a forced promotion leave out?

\tsystole postgresql promote db-clone node2 --accept-loss --dry-run")]
struct Options {
    #[command(flatten)]
    operation: OperationOptions,
    /// Accept that the commits which NODE lacks are lost (with promote)
    #[arg(long)]
    accept_loss: bool,
    /// Promote NODE with its own data, whatever the archive has (with promote)
    #[arg(long)]
    ignore_archive: bool,
    /// The subcommand
    #[arg(value_name = "SUBCOMMAND", value_parser = ["promote", "restore"])]
    subcommand: Option<String>,
    /// The resource's ID
    #[arg(value_name = "RESOURCE")]
    resource: Option<String>,
    /// The new primary
    #[arg(value_name = "NODE")]
    node: Option<String>,
}

impl Tool for Options {
    const NAME: &'static str = "postgresql";
    const CALL: &'static str = "systole postgresql";
    const USAGE: &'static str = "[OPTION...] promote|restore RESOURCE NODE";
    output::shared_options!(operation.common);
}

output::entry_points!(work);

fn work(options: &Options, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let Options { accept_loss: accepts_loss, ignore_archive: ignores_archive, .. } = *options;
    let operation = match (options.subcommand.as_deref(), options.resource.clone(), options.node.clone()) {
        (Some("promote"), Some(resource), Some(node)) => {
            if accepts_loss && !options.operation.consent.dry_run {
                let withdrawal =
                    Operation::WithdrawConsent { resource: resource.clone(), node: node.clone() };
                operations::perform(withdrawal.into(), &mut Equipment::default())?
                    .into_iter()
                    .filter_map(operations::Event::line)
                    .try_for_each(|line| out.info(line))?;
            }
            Operation::Promote(Promotion { resource, node, accepts_loss, ignores_archive, consent: None })
        }
        (Some("restore"), Some(resource), Some(node)) if !accepts_loss && !ignores_archive => {
            Operation::Restore { resource, node }
        }
        _ => {
            return Err(Failure::usage(
                "expected 'restore RESOURCE NODE' or 'promote RESOURCE NODE --accept-loss'",
            ));
        }
    };
    operate(operation, &options.operation, out)
}
