// SPDX-License-Identifier: GPL-2.0-or-later
//! Command line of `systole explain`. The report itself is in [`reports::explain`].

use super::read_cib;
use reports::explain::{self, Query};
use crate::command_line::{self, CommonOptions, Tool};
use clap::Parser;
use diagnostics::Failure;
use model::ExitCode;
use output::{Output, style};
use std::ffi::OsString;
use std::io::{self, Read};
use std::path::PathBuf;

/// Explain why a resource is where it is, and what would move it
///
/// Tells where a resource is and where it will be; for every node what its score is made of, with the constraint,
/// attribute or failure that gave each term (the terms add up to the very score that 'crm_simulate -s' shows), and what
/// keeps the resource off it; what is going to be done with the resource, why, and what each action waits for; and the
/// smallest single changes that would move it. These are found by running the scheduler on the changed configuration: what
/// is told does move it, with all that would move along, and one point less would not.
///
/// Without a resource: which resources do not run or are not going to stay as they are, and why.
///
/// Every command that is told was tried on a copy, as it is printed: it does just what is said of it.
///
/// The configuration is that of the cluster, or what CIB_file or CIB_shadow name, or a file, which may be an input of
/// the scheduler (pe-input-*.bz2). Nothing is changed anywhere.
///
/// Exit codes: 0 if it was explained, 105 if there is no such resource, node or action, 78 if the configuration cannot be used.
#[derive(Clone, Debug, Parser)]
#[command(after_help = "Examples:

What does not run, or is going to move, and why?

\tsystole explain

Why is 'web' where it is?

\tsystole explain web

Why is it not on node3, as of an old decision?

\tsystole explain web --on node3 -x /var/lib/pacemaker/pengine/pe-input-7.bz2

Why is it going to be stopped?

\tsystole explain web --action stop")]
struct Options {
    #[command(flatten)]
    common: CommonOptions,
    /// Explain only this node
    #[arg(long, value_name = "NODE")]
    on: Option<String>,
    /// Explain only actions of this kind (start, stop, promote, monitor, probe, ...)
    #[arg(long, value_name = "ACTION")]
    action: Option<String>,
    /// Take the configuration from this file (decompressed if its name ends in .bz2; "-" for stdin)
    #[arg(short = 'x', long, value_name = "FILE")]
    xml_file: Option<PathBuf>,
    /// Run the scheduler at most so often to find what would move the resource (0: do not seek)
    #[arg(long, value_name = "RUNS", default_value_t = 80)]
    tries: usize,
    /// Say only where it is, where it will be, and why
    #[arg(short = 'q', long)]
    quiet: bool,
    /// The resource, or one of its instances; without it: an overview
    #[arg(value_name = "RESOURCE")]
    resource: Option<String>,
}

impl Tool for Options {
    const NAME: &'static str = "explain";
    const CALL: &'static str = "systole explain";
    const USAGE: &'static str = "[OPTION...] [RESOURCE]";

    fn common(&self) -> &CommonOptions {
        &self.common
    }

    fn is_quiet(&self) -> bool {
        self.quiet
    }
}

/// The program.
pub fn main(args: Vec<OsString>) -> ExitCode {
    command_line::main(&args, |options, out| work(options, &mut io::stdin(), out))
}

/// Its definition, for the man page and completion.
pub fn command() -> clap::Command {
    command_line::documentation::<Options>()
}

fn work(options: &Options, stdin: &mut dyn Read, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let cib = read_cib(options.xml_file.as_deref(), stdin, out)?;
let query = Query { resource: options.resource.as_deref(), node: options.on.as_deref(), action: options.action.as_deref(), tries: options.tries };
    let style = style(out, options.common.is_to_file());
explain::report(&cib, &query, style, out)
}

