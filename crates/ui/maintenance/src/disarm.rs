// SPDX-License-Identifier: GPL-2.0-or-later
//! Command line of `systole disarm`.

use crate::operate::{Operating, OperationOptions, cluster};
use clap::Parser;
use diagnostics::Failure;
use model::disarming::Stage;
use model::{ExitCode, Interval};
use operations::Operation;
use output::command_line::{CommonOptions, Tool};
use output::confirm::Consent;
use output::course::End;
use output::{Entry, Message, Output};
use scheduler::disarming::Progress;
use scheduler::{Cluster, Node, NodeKind};

const DURATIONS_S: std::ops::RangeInclusive<u32> = 60..=24 * 3600;

/// Suspend watchdogs, fencing and recovery for a time
///
/// For work on the cluster's network. While the cluster is disarmed, its services keep running where they are, and no
/// node is fenced or reset, even without quorum. Nothing is monitored or recovered.
///
/// Begin the work only when this command has succeeded: every node has confirmed then. If one does not, the command
/// arms the cluster again. Run it again to change the time.
///
/// When the time is over, the nodes that have quorum arm themselves, and fence those that are missing.
///
/// Exit codes: 0 on success; 4 without the right to change cluster options; 64 for a usage error; 102 if the cluster
/// is not running on this node; 107 if a node or quorum is missing; 124 if a node has not confirmed.
#[derive(Clone, Debug, Parser)]
#[command(group = clap::ArgGroup::new("action").required(true), after_help = "Examples:

Disarm the cluster for half an hour:

\tsystole disarm --for 30min

Arm it before the time is over:

\tsystole disarm --end")]
struct Options {
    #[command(flatten)]
    common: CommonOptions,
    /// Disarm the cluster for this time, from 1min to 24h
    #[arg(long = "for", value_name = "TIME", group = "action")]
    duration: Option<Interval>,
    /// Arm the cluster now
    #[arg(long, group = "action")]
    end: bool,
    #[command(flatten)]
    consent: Consent,
    /// Print nothing on success
    #[arg(short = 'q', long)]
    quiet: bool,
}

impl Tool for Options {
    const NAME: &'static str = "disarm";
    const CALL: &'static str = "systole disarm";
    const USAGE: &'static str = "--for TIME | --end [OPTION...]";
    output::shared_options!(common, quiet);
}

output::entry_points!(work);

fn work(options: &Options, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let operation = options.duration.map_or(Ok(Operation::Arm), disarming)?;
    let lost = names(cluster(out)?.nodes.iter().filter(|node| node.state.unclean));
    let end = Operating::new(operation, &OperationOptions::new(options.common.clone(), options.consent))
        .silent()
        .run(out)?;
    let outcome = match (end, options.duration) {
        (End::DryRun, _) => return Ok(ExitCode::OK),
        (End::Unchanged, _) => Outcome::NotDisarmed,
        (_, Some(duration)) => Outcome::disarmed(&cluster(out)?, duration),
        (_, None) => Outcome::Armed { lost },
    };
    out.emit(&outcome)?;
    Ok(ExitCode::OK)
}

fn disarming(duration: Interval) -> Result<Operation, Failure> {
    match u32::try_from(duration.as_ms() / 1000) {
        Ok(duration_s) if DURATIONS_S.contains(&duration_s) => Ok(Operation::Disarm { duration_s }),
        _ => Err(Failure::usage(format_args!("--for is {}, expected 1min to 24h", duration.readable()))),
    }
}

fn names<'a>(nodes: impl Iterator<Item = &'a Node>) -> String {
    Vec::from_iter(nodes.map(|node| &*node.name)).join(", ")
}

/// Lists of nodes are separated by commas, and may be empty.
enum Outcome {
    Disarmed {
        duration: Interval,
        watchdogs: String,
        /// Remote nodes that do not say whether they run SBD, in a cluster that uses it.
        unknown: String,
    },
    Armed {
        lost: String,
    },
    NotDisarmed,
}

impl Outcome {
    fn disarmed(cluster: &Cluster, duration: Interval) -> Outcome {
        let progress = Progress::of(cluster);
        let is_unknown = |node: &&Node| {
            cluster.options.have_watchdog
                && node.kind == NodeKind::Remote
                && node.state.online
                && !progress.at(Stage::Disarmed).any(|disarmed| disarmed.name == node.name)
        };
        let unknown = names(cluster.nodes.iter().filter(is_unknown));
        Outcome::Disarmed { duration, watchdogs: names(progress.at(Stage::Disarmed)), unknown }
    }
}

impl Message for Outcome {
    fn text(&self, quiet: bool) -> String {
        let line = |lead: &str, nodes: &str| {
            if nodes.is_empty() { String::new() } else { format!("{lead}: {nodes}\n") }
        };
        match self {
            _ if quiet => String::new(),
            Outcome::Disarmed { duration, watchdogs, unknown } => format!(
                "Fencing and recovery are suspended on all nodes for {}\n{}{}To end this sooner, run: systole disarm --end\n",
                duration.readable(),
                line("Disarmed watchdogs", watchdogs),
                line("These remote nodes report no SBD, and one that runs there is still armed", unknown)
            ),
            Outcome::Armed { lost } => {
                format!("The cluster is armed\n{}", line("Still disarmed until they return", lost))
            }
            Outcome::NotDisarmed => "The cluster is not disarmed\n".to_owned(),
        }
    }

    fn entry(&self) -> Option<Entry> {
        let entry = Entry::new("disarming").attr("disarmed", matches!(self, Outcome::Disarmed { .. }));
        Some(match self {
            Outcome::Disarmed { watchdogs, unknown, .. } => {
                entry.attr("watchdogs", watchdogs).attr("unknown", unknown)
            }
            Outcome::Armed { lost } => entry.attr("watchdogs", lost),
            Outcome::NotDisarmed => entry,
        })
    }
}
