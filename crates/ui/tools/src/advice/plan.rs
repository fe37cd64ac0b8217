// SPDX-License-Identifier: GPL-2.0-or-later
//! Command line of `systole plan`. The report itself is in [`reports::plan`].

use super::document;
use crate::command_line::{self, CommonOptions, Tool};
use clap::Parser;
use diagnostics::Failure;
use model::ExitCode;
use output::{Output, style};
use std::ffi::OsString;
use std::io::{self, Read};
use std::path::PathBuf;

/// Tell what applying a change of the configuration would do
///
/// Takes the CIB as it is (with its status) and as it would be, and carries out in simulation everything that the cluster
/// would then do, until nothing is left to do. Tells for each resource whether it is untouched, reloaded, restarted, moved
/// (or migrated live), started, stopped, promoted or demoted, which nodes would be fenced, in which order all that is done,
/// and which difference it comes from: that is found by taking each difference back, it alone.
///
/// What the cluster is going to do anyway, without the change, is told apart, and counts for nothing in the exit code.
///
/// NEW is a CIB, or only its configuration, or a patchset (as 'crm_diff' and 'cibadmin --patch' know it). If it has no
/// status, that of OLD is used. OLD may be "live": the CIB of the cluster, or what CIB_file or CIB_shadow name. Nothing is
/// changed anywhere.
///
/// Exit codes, of the change alone: 0 if it interrupts no service; 1 if it does (one is stopped, restarted, moved or demoted);
/// 2 if a node would be fenced; 3 if the cluster would not come to rest; of several, the highest. 64 for wrong usage, 65 if a file cannot be
/// read, 78 if a configuration cannot be used.
#[derive(Clone, Debug, Parser)]
#[command(after_help = "Examples:

What would loading new.xml do to the cluster?

\tsystole plan live new.xml

Is it safe at daytime?

\tsystole plan --quiet live new.xml && cibadmin --replace --xml-file new.xml")]
struct Options {
    #[command(flatten)]
    common: CommonOptions,
    /// Say only what becomes of resources and nodes, not each step
    #[arg(short = 'q', long)]
    quiet: bool,
    /// The CIB as it is: a file (decompressed if its name ends in .bz2), or "live"
    #[arg(value_name = "OLD")]
    old: Option<PathBuf>,
    /// The CIB, the configuration, or the patchset to apply ("-" for stdin)
    #[arg(value_name = "NEW")]
    new: Option<PathBuf>,
}

impl Tool for Options {
    const NAME: &'static str = "plan";
    const CALL: &'static str = "systole plan";
    const USAGE: &'static str = "[OPTION...] OLD NEW";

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
    let (Some(old), Some(new)) = (&options.old, &options.new) else {
        return Err(Failure::usage("two CIBs are needed; expected OLD NEW"));
    };
    let old = document(Some(old.as_path()).filter(|path| path.as_os_str() != "live"), stdin)?.tree;
    let new = super::tree(new, stdin)?;
    let style = style(out, options.common.is_to_file());
reports::plan::report(&old, new, style, out)
}

