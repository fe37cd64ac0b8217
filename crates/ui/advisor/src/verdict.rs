// SPDX-License-Identifier: GPL-2.0-or-later
//! Command line of `systole status`. The report itself is in [`reports::verdict`].

use super::observe;
use ::advice::verdict::{Kind, Level};
use clap::Parser;
use diagnostics::Failure;
use diagnostics::names::unknown;
use model::ExitCode;
use output::command_line::{self, CommonOptions, Tool};
use output::{Output, style};
use reports::verdict::Status;
use std::ffi::OsString;
use std::io;
use std::path::PathBuf;

/// Say whether the cluster is healthy, and what runs where
///
/// Prints one line with the verdict and the cluster's name, the nodes of each service, and then each concern. Besides resources that do not run,
/// these are the conditions that would hinder the next recovery: maintenance, standby, bans by failure, unhealthy nodes,
/// replicas that cannot be promoted, dead Corosync links of this node, and failed fence devices.
///
/// With the NAME of a service or a node, it leaves out the others.
///
/// The input is the live CIB, CIB_file, CIB_shadow or a file. Nothing is modified.
///
/// Exit codes: 0 for ok; 1 for a warning; 2 if critical; 3 if the state is unknown, because the cluster is not
/// reachable, ACLs hide a part of it, or the command line is wrong.
#[derive(Clone, Debug, Parser)]
#[command(after_help = "Examples:

Is all well?

\tsystole status

One line for monitoring, where some resources are disabled on purpose:

\tsystole status --quiet --ignore disabled")]
struct Options {
    #[command(flatten)]
    common: CommonOptions,
    /// Ignore a kind of concern, such as standby or disabled (repeatable, or comma-separated)
    #[arg(short = 'i', long, value_name = "KIND", value_delimiter = ',')]
    ignore: Vec<String>,
    /// Read the CIB from this file, plain or compressed, or from a report ("-" for stdin)
    #[arg(short = 'x', long, value_name = "FILE")]
    xml_file: Option<PathBuf>,
    /// Print only the first line
    #[arg(short = 'q', long)]
    quiet: bool,
    /// A service or a node
    #[arg(value_name = "NAME")]
    name: Option<String>,
}

impl Tool for Options {
    const NAME: &'static str = "status";
    const CALL: &'static str = "systole status";
    const USAGE: &'static str = "[OPTION...] [NAME]";
    output::shared_options!(common, quiet);
}

/// Runs the program; the first argument is its name.
pub fn main(args: Vec<OsString>) -> ExitCode {
    // A monitoring system knows no higher code.
    ExitCode::new(command_line::main(&args, work).value().min(Level::Unknown.code()))
}

output::entry_points!();

pub(crate) fn kind(name: &str) -> Result<Kind, Failure> {
    Kind::ALL.iter().copied().find(|kind| kind.as_str() == name).ok_or_else(|| {
        let known: Vec<&str> = Kind::ALL.iter().map(|kind| kind.as_str()).collect();
        Failure::usage(unknown("kind", name, &known, known.join(", ")))
    })
}

fn work(options: &Options, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let ignored = options.ignore.iter().map(|name| kind(name)).collect::<Result<Vec<Kind>, Failure>>()?;
    let style = style(out, options.common.is_to_file());
    let status = match observe(options.xml_file.as_deref(), &mut io::stdin(), out) {
        Ok((cib, sight, observation)) => Status::of(&cib, sight, &observation, &ignored, style),
        Err(failure) => Status::unreachable(failure.text.unwrap_or_else(|| failure.code.to_string()), style),
    };
    let status = match &options.name {
        Some(name) => status.about(name)?,
        None => status,
    };
    out.emit(&status)?;
    Ok(ExitCode::new(status.level().code()))
}
