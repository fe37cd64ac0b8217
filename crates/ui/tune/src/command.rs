// SPDX-License-Identifier: GPL-2.0-or-later
//! The command line.

use crate::report::Report;
use crate::{Context, Policy, apply, observe, recommend};
use clap::Parser;
use diagnostics::Failure;
use model::{ExitCode, Interval, lenient};
use output::Output;
use output::command_line::{CommonOptions, Tool};
use output::confirm::Consent;
use std::ops::RangeInclusive;

/// Recommend Corosync timeouts from measurements
///
/// A node failure is detected after Corosync's token and consensus timeouts. This command observes the local Corosync
/// and this node's scheduling pauses, and prints the smallest settings that leave a margin over the longest delay. It
/// also estimates the outage, and gives the lowest timeouts for SBD and a quorum device.
///
/// Run it as root on every node, under the heaviest load that you expect, and use --apply on the one with the largest
/// result. Without that option nothing is modified. No statistics are cleared.
///
/// Exit codes: 0 if settings are recommended; 1 if they could not be applied; 64 for a usage error; 102 if Corosync
/// cannot be read; 107 if applying them is unsafe or was not confirmed; 112 if the sample does not support a change.
#[derive(Clone, Debug, Parser)]
#[command(after_help = "Examples:

Observe the cluster during a backup:

\tsystole tune --duration 1h

Allow for snapshots that freeze a virtual machine for 2 seconds:

\tsystole tune --tolerate 2s

Preview the result, and apply it to all nodes:

\tsystole tune --apply")]
struct Options {
    #[command(flatten)]
    common: CommonOptions,
    /// Observe for this long, from 1s to 168h (default 60s)
    #[arg(short = 'd', long, value_name = "TIME", default_value = "60s", value_parser = duration)]
    duration: Interval,
    /// Tolerate this multiple of the longest delay, from 1 to 20 (default 3)
    #[arg(short = 'm', long, value_name = "FACTOR", default_value_t = Policy::default().margin,
          value_parser = clap::value_parser!(u32).range(1..=20))]
    margin: u32,
    /// Also tolerate a known pause of this length, up to 10min
    #[arg(short = 't', long, value_name = "TIME", value_parser = pause)]
    tolerate: Option<Interval>,
    /// Print only the settings, in the syntax of corosync.conf
    #[arg(short = 'q', long)]
    quiet: bool,
    /// Apply the settings to all nodes, over ssh; a TOOL such as pcs or crm is ignored
    #[arg(long, value_name = "TOOL", num_args = 0..=1, default_missing_value = "ssh",
          value_parser = ["ssh", "pcs", "crm", "crmsh"], hide_possible_values = true)]
    apply: Option<String>,
    #[command(flatten)]
    consent: Consent,
}

fn duration(text: &str) -> Result<Interval, String> {
    interval(text, Interval::from_secs(1)..=Interval::from_secs(7 * 86_400))
}

fn pause(text: &str) -> Result<Interval, String> {
    interval(text, Interval::ZERO..=Interval::from_secs(600))
}

fn interval(text: &str, range: RangeInclusive<Interval>) -> Result<Interval, String> {
    let invalid = || format!("'{text}' is not a time, or is out of range");
    lenient::exact_interval(text).filter(|interval| range.contains(interval)).ok_or_else(invalid)
}

impl Tool for Options {
    const NAME: &'static str = "tune";
    const CALL: &'static str = "systole tune";
    const REFUSES_STRAY_WORDS: bool = true;
    output::shared_options!(common, quiet);
}

output::entry_points!(work);

fn work(options: &Options, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    out.info(format_args!("Observing Corosync for {} ...", options.duration.readable()))?;
    out.flush()?;
    let sample =
        observe(options.duration.into()).map_err(|error| Failure::new(ExitCode::DISCONNECT, error))?;
    let known_pause_ms = options.tolerate.map_or(0, Interval::as_ms);
    let policy = Policy { margin: options.margin, known_pause_ms };
    let recommendation = recommend(&sample, &Context::of_this_node(), policy);
    Report { sample: &sample, recommendation: &recommendation }.emit(out)?;
    if let Some(change) = recommendation.change.as_ref().filter(|_| options.apply.is_some()) {
        apply::run(&sample.configuration, &recommendation, change, options.consent, out)?;
    }
    Ok(if recommendation.change.is_some() { ExitCode::OK } else { ExitCode::INDETERMINATE })
}
