// SPDX-License-Identifier: GPL-2.0-or-later
//! Command line of `systole drill`. `advice::drill` predicts, from the evidence that is gathered here.

pub(crate) mod evidence;
mod past;

use ::advice::drill::{Evidence, Fault};
use ::advice::verdict::Sight;
use cib_client::CibLocation;
use clap::Parser;
use diagnostics::{Failure, names};
use messages::inspection::TIMEOUT_MAX_S;
use model::ExitCode;
use output::command_line::{CommonOptions, Tool};
use output::{Output, style};
use reports::drill::Report;
use scheduler::Cluster;
use std::io::{self, IsTerminal, Write};
use std::path::PathBuf;

/// Say whether the cluster would survive each single fault
///
/// Simulates the failure of each node, resource, fence device, Corosync link and quorum device. On a running cluster, it also
/// counts the votes, queries the fence devices, and compares each node with the one that runs a service. Agents run in
/// isolation, and nothing is stopped, fenced or reconfigured.
///
/// With --for-real, it instead moves each service that has a check to each standby in turn, has it checked there from another
/// node, and moves it back. That interrupts the service, so it shows the expected interruption and asks.
///
/// Exit codes: 0 if no obstacle was found; 2 if the cluster is not ready for a fault; 3 if a result is unknown, as it is for
/// a file; 64 for a usage error; 102 if the cluster is not running on this node; 105 for an unknown name.
#[derive(Clone, Debug, Parser)]
#[command(after_help = "Examples:

Show the problems:

\tsystole drill

What happens if node2 loses power?

\tsystole drill node2")]
struct Options {
    #[command(flatten)]
    common: CommonOptions,
    /// Read the CIB from this file, plain or compressed, or from a report ("-" for stdin)
    #[arg(short = 'x', long, value_name = "FILE")]
    xml_file: Option<PathBuf>,
    /// Leave out a kind of fault (repeatable, or comma-separated)
    #[arg(long, value_name = "KIND", value_delimiter = ',', value_parser = Fault::KINDS)]
    skip: Vec<String>,
    /// Add the loss of each pair of nodes
    #[arg(long)]
    pairs: bool,
    /// Add the loss of each site: of the nodes that share a value of this node attribute
    #[arg(long, value_name = "ATTRIBUTE")]
    sites: Option<String>,
    /// Timeout for each of the two rounds of the nodes' checks, and for each test of a fence device, in seconds
    #[arg(short = 't', long, value_name = "S", default_value_t = 20, value_parser = clap::value_parser!(u32).range(1..=TIMEOUT_MAX_S.cast_signed()))]
    timeout: u32,
    /// Show the course of each fault, as for a NAME, and not only the problems
    #[arg(short = 'a', long)]
    all: bool,
    /// Leave out the notes, and the faults without an obstacle
    #[arg(short = 'q', long)]
    quiet: bool,
    /// Really move the services to their standbys, check them there, and move them back
    #[arg(long, conflicts_with_all = ["xml_file", "skip", "pairs", "sites", "timeout", "all"])]
    for_real: bool,
    /// With --for-real: show the plan, and change nothing
    #[arg(short = 'n', long, requires = "for_real")]
    dry_run: bool,
    /// With --for-real: do not ask for confirmation
    #[arg(short = 'y', long, requires = "for_real")]
    yes: bool,
    /// Drill only the faults of these nodes, resources, fence devices or sites; with --for-real, only these services and standbys
    #[arg(value_name = "NAME")]
    names: Vec<String>,
}

impl Tool for Options {
    const NAME: &'static str = "drill";
    const CALL: &'static str = "systole drill";
    const USAGE: &'static str = "[OPTION...] [NAME...]";
    output::shared_options!(common, quiet);
}

output::entry_points!(work);

fn work(options: &Options, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    if options.for_real {
        let consent = output::confirm::Consent { dry_run: options.dry_run, yes: options.yes };
        return maintenance::drill(options.names.clone(), options.common.clone(), consent, out);
    }
    let style = style(out, options.common.is_to_file());
    let (cib, sight) = super::baseline(options.xml_file.as_deref(), &mut io::stdin())?;
    let report = if sight == Sight::Filtered {
        Report::impossible(inspect::HIDDEN.to_owned(), style)
    } else {
        let cib = reports::usable(&cib, out)?;
        let cluster = scheduler::unpack(&cib, reports::effective_time(&cib)).0;
        let evidence =
            match options.xml_file.is_none() && CibLocation::from_environment() == Ok(CibLocation::Live) {
                true => evidence::gather(&cluster, options.timeout),
                false => Evidence::missing("that needs a node of the running cluster"),
            };
        show_progress("");
        let faults = select(options, &cluster, &evidence)?;
        Report::of(&cluster, &evidence, faults, style, |done, all| {
            show_progress(&format!("{done} of {all} faults"))
        })
        .detailed(options.all || !options.names.is_empty())
    };
    show_progress("");
    out.emit(&report)?;
    Ok(ExitCode::new(report.readiness().level().code()))
}

/// Drills the running cluster, for `systole cluster`. Returns the report, as a failure if it has found an obstacle.
pub fn live(skips_links: bool) -> Result<String, Failure> {
    let mut options: Options = output::command_line::parsed(&["drill".into()]).map_err(Failure::usage)?;
    options.skip.extend(skips_links.then(|| "link".to_owned()));
    let (mut text, mut errors) = (Vec::new(), io::sink());
    let code =
        work(&options, &mut Output::new("drill", "", output::Format::Text, false, &mut text, &mut errors))?;
    let text = String::from_utf8_lossy(&text).into_owned();
    if code == ExitCode::OK { Ok(text) } else { Err(Failure::new(code, text.trim_end())) }
}

fn select(options: &Options, cluster: &Cluster, evidence: &Evidence) -> Result<Vec<Fault>, Failure> {
    let mut faults = Fault::singles(cluster, evidence);
    if options.pairs {
        faults.extend(Fault::pairs(cluster));
    }
    if let Some(attribute) = &options.sites {
        let sites = Fault::sites(cluster, attribute);
        if sites.is_empty() {
            return Err(Failure::new(
                ExitCode::NOSUCH,
                format_args!("no online node has the attribute '{attribute}'"),
            ));
        }
        faults.extend(sites);
    }
    let known: Vec<String> = faults.iter().flat_map(|fault| fault.names(cluster)).collect();
    if let Some(name) = options.names.iter().find(|name| !known.contains(name)) {
        let hint = names::suggestion(name, &Vec::from_iter(known.iter().map(String::as_str)));
        let hint =
            hint.filter(|_| cluster.node_named(name).is_none() && cluster.resource_named(name).is_none());
        let hint = hint.map(|hint| format!(": {hint}")).unwrap_or_default();
        return Err(Failure::new(
            ExitCode::NOSUCH,
            format_args!("'{name}' is no online node, running resource, fence device or site{hint}"),
        ));
    }
    faults.retain(|fault| {
        options.names.is_empty() || fault.names(cluster).iter().any(|name| options.names.contains(name))
    });
    faults.retain(|fault| !options.skip.iter().any(|kind| kind == fault.kind()));
    Ok(faults)
}

/// Replaces the last line of a terminal.
fn show_progress(text: &str) {
    if io::stderr().is_terminal() {
        // The result does not depend on it.
        let _ = write!(io::stderr(), "\r{text:32}\r");
    }
}
