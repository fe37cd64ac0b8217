// SPDX-License-Identifier: GPL-2.0-or-later
//! `systole demo`: starts a three-node cluster, powers off the active node, and shows the failover.
//!
//! Only the machines are simulated. The timeline comes from outside the daemons: from a client, the power switch, the
//! agents' traces and the command-line tools.

use crate::cluster::{Cluster, Options, wait_for};
use crate::layout::Layout;
use crate::panel;
use crate::scenario::{self, Shop};
use crate::trace::{Trace, now_us};
use anyhow::{Context, Result, bail, ensure};
use clap::{CommandFactory, FromArgMatches, Parser};
use model::ExitCode;
use std::collections::BTreeSet;
use std::ffi::OsString;
use std::io::{self, Write};
use std::path::PathBuf;
use std::time::Duration;

/// Ends the demo without an error message.
#[derive(Debug, thiserror::Error)]
#[error("standard output is closed")]
struct StdoutClosed;

/// The shell's exit status for a process killed by SIGPIPE.
const ENDED_BY_PIPE: ExitCode = ExitCode::new(128 + 13);

/// Prints a line, or returns early if stdout is closed.
macro_rules! outln {
    ($($words:tt)*) => { writeln!(io::stdout(), $($words)*).map_err(|_| StdoutClosed)? };
}

#[derive(Parser)]
#[command(name = "systole demo", about = "Demonstrate fencing and failover in a local three-node cluster")]
struct Arguments {
    /// Exit after the failover; exit 0 only if the service recovered after confirmed fencing
    #[arg(long)]
    once: bool,
    /// Keep the directory with all logs and traces on exit
    #[arg(long)]
    keep: bool,
    /// Create the cluster in this empty directory (default: a temporary one)
    #[arg(long)]
    folder: Option<PathBuf>,
}

/// Returns the clap definition, for the man page and completion.
pub fn command() -> clap::Command {
    Arguments::command().name("demo").override_usage("systole demo [OPTION...]")
}

pub fn main(arguments: Vec<OsString>) -> ExitCode {
    let understood =
        command().try_get_matches_from(arguments).and_then(|matches| Arguments::from_arg_matches(&matches));
    let arguments = match understood {
        Ok(arguments) => arguments,
        Err(error) => {
            let _ = error.print();
            return if error.use_stderr() { ExitCode::USAGE } else { ExitCode::OK };
        }
    };
    match run(&arguments) {
        Ok(()) => ExitCode::OK,
        Err(error) if error.is::<StdoutClosed>() => ENDED_BY_PIPE,
        Err(error) => {
            eprintln!("demo: {error:#}");
            ExitCode::ERROR
        }
    }
}

fn run(arguments: &Arguments) -> Result<()> {
    let root = match &arguments.folder {
        Some(folder) => {
            std::fs::create_dir_all(folder)?;
            ensure!(std::fs::read_dir(folder)?.next().is_none(), "{} is not empty", folder.display());
            folder.canonicalize()?
        }
        None => tempfile::Builder::new().prefix("systole-").tempdir()?.keep(),
    };
    outln!("Systole demo: a three-node cluster in {}", root.display());
    outln!("Membership and quorum come from the 'local' engine; real clusters use Corosync.\n");
    let (layout, nodes) = (Layout::new(&root), scenario::nodes(3));
    let shop = Shop::new(&layout, "shop")?;
    let cluster = Cluster::new(Options {
        binary: std::env::current_exe()?,
        root: root.clone(),
        cib: scenario::cib(&layout, &nodes, &[&shop], ""),
        nodes,
        autostart: true,
        remove: !arguments.keep,
    })?;
    let page = panel::serve(&cluster, &shop).context("cannot start the web UI")?;
    outln!("Web UI: {page}\n");
    let tour = tour(&cluster, &shop);
    if let Err(error) = &tour
        && !error.is::<StdoutClosed>()
    {
        eprintln!("\nThe demo failed: {error:#}");
        eprintln!("{}", log_tails(&cluster));
    }
    if !arguments.once && tour.is_ok() {
        outln!("\nThe cluster stays up until you press ctrl-C. Meanwhile, from another terminal:");
        outln!("  {} n2 crm_mon -1        (any tool, on any node)", cluster.layout().on().display());
        outln!("  curl http://{}/         (the service itself)", shop.address());
        outln!("Web UI, with power and network controls: {page}");
        wait_for_interrupt()?;
        outln!("\nShutting down.");
    }
    drop(cluster);
    if arguments.keep {
        outln!("Logs and traces are kept in {}", root.display());
    }
    tour
}

fn tour(cluster: &Cluster, shop: &Shop) -> Result<()> {
    let start = now_us();
    cluster.boot_all()?;
    outln!("Three nodes are powered on. They elect a DC and start the service ...");
    let victim = wait_for("the service", Duration::from_secs(60), || Ok(shop.served_by()))?;
    outln!("The service is available after {}.\n", seconds(now_us() - start));
    cluster.settle(Duration::from_secs(30))?;
    outln!("{}", cluster.tool_stdout("n1", "crm_mon", &["-1"])?);

    outln!("Simulating a power failure of {victim}, which runs the service.\n");
    let failure = now_us();
    cluster.crash(&victim)?;
    let back = narrate(cluster, shop, &victim, failure)?;
    outln!("\nThe scheduler's decision (crm_simulate on the saved input):\n");
    outln!("{}", reasons(cluster, failure)?);

    let proof = shop.verify_failover(&victim, failure)?;
    outln!("Seen from outside the cluster:");
    outln!("  {} was confirmed off {} after the failure", victim, seconds(proof.off_us - failure));
    outln!(
        "  recovery waited for fencing; the first start came {} later",
        seconds(proof.first_start_us - proof.off_us)
    );
    outln!(
        "  the shared data never had two writers ({} processes wrote it, one after the other)",
        proof.writers
    );
    outln!("  the outage for clients lasted {}\n", seconds(back - failure));

    outln!("Fencing has rebooted {victim}; waiting for it to rejoin ...");
    wait_for("the node's return", Duration::from_secs(60), || cluster.joined(&victim))?;
    cluster.settle(Duration::from_secs(30))?;
    outln!("{}", cluster.tool_stdout("n1", "crm_mon", &["-1"])?);
    Ok(())
}

/// Prints failover events as they occur. Returns the time of recovery, in microseconds since the epoch.
fn narrate(cluster: &Cluster, shop: &Shop, victim: &str, failure: u64) -> Result<u64> {
    let mut printed = BTreeSet::new();
    let mut dc = None;
    outln!("    0.000 s  {victim} loses power: all its processes are killed");
    wait_for("the service elsewhere", Duration::from_secs(60), || {
        let asked = now_us();
        let mut facts = Vec::new();
        if let Some(now) = cluster.dc().filter(|now| dc.as_ref() != Some(now)) {
            facts.push((asked, format!("the DC is {now}")));
            dc = Some(now);
        }
        for entry in Trace::new(cluster.layout().shared("switch.trace")).entries()? {
            let text = format!("{} is fenced: the power switch confirmed power-off", entry.node);
            facts.push((entry.at_us, text));
        }
        for (resource, trace) in shop.traces() {
            let starts =
                trace.entries()?.into_iter().filter(|entry| entry.action == "start" && entry.rc == 0);
            facts.extend(starts.map(|entry| (entry.at_us, format!("{} started {resource}", entry.node))));
        }
        facts.sort();
        for (at, text) in facts.into_iter().filter(|(at, _)| *at >= failure) {
            if printed.insert((at, text.clone())) {
                outln!("  {}  {text}", stamp(at, failure));
            }
        }
        let Some(node) = shop.served_by() else { return Ok(None) };
        outln!("  {}  the service is available again on {node}", stamp(now_us(), failure));
        Ok(Some(now_us()))
    })
}

fn stamp(at_us: u64, failure: u64) -> String {
    format!("{:>7.3} s", at_us.saturating_sub(failure) as f64 / 1e6)
}

fn seconds(us: u64) -> String {
    model::Interval::from_ms(us / 1000).in_seconds(3)
}

/// The transition summary of the first scheduler input that was saved after the failure and asked for fencing.
fn reasons(cluster: &Cluster, failure: u64) -> Result<String> {
    let mut inputs = Vec::new();
    for node in cluster.nodes() {
        let folder = cluster.layout().node(node).join("var/lib/pacemaker/pengine");
        for entry in std::fs::read_dir(&folder).into_iter().flatten().flatten() {
            let modified = entry.metadata()?.modified()?.duration_since(std::time::UNIX_EPOCH)?;
            let is_input = entry.path().extension().is_some_and(|extension| extension == "bz2");
            if is_input && u64::try_from(modified.as_micros())? >= failure {
                inputs.push((modified, node.clone(), entry.path()));
            }
        }
    }
    inputs.sort();
    for (_, node, path) in inputs {
        let path = path.to_str().context("the path is not valid UTF-8")?;
        let text = cluster.tool_stdout(&node, "crm_simulate", &["--simulate", "--xml-file", path])?;
        let summary = text.split("Transition Summary:").nth(1).and_then(|rest| rest.split("\n\n").next());
        if let Some(summary) = summary.filter(|summary| summary.contains("Fence")) {
            return Ok(format!("  {}\n", summary.trim_matches('\n').replace('\n', "\n  ")));
        }
    }
    bail!("no saved scheduler input schedules fencing")
}

fn wait_for_interrupt() -> Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let mut terminate = tokio::signal::unix::signal(tokio::signal::unix::SignalKind::terminate())?;
        tokio::select! {
            interrupted = tokio::signal::ctrl_c() => interrupted,
            _ = terminate.recv() => Ok(()),
        }
    })?;
    Ok(())
}

/// Returns the last 25 lines of each node's log.
fn log_tails(cluster: &Cluster) -> String {
    let mut text = String::new();
    for node in cluster.nodes() {
        let log = std::fs::read_to_string(cluster.layout().log(node)).unwrap_or_default();
        let lines: Vec<&str> = log.lines().collect();
        let tail = lines[lines.len().saturating_sub(25)..].join("\n");
        text.push_str(&format!("--- the end of {}:\n{tail}\n", cluster.layout().log(node).display()));
    }
    text
}
