// SPDX-License-Identifier: GPL-2.0-or-later
//! `systole rehearse`: tests whether nodes can be fenced. `advice::rehearse` selects the tests and evaluates their
//! results.

mod real;
mod report;
mod stage;

use ::advice::drill::FenceTests;
use ::advice::lint::{self, Agents, Severity};
use ::advice::rehearse::{self, Device, Outcome, TargetPlan, Trial, WATCHDOG};
use cib_client::live;
use clap::Parser;
use diagnostics::Failure;
use maintenance::{Operating, OperationOptions};
use model::{ExitCode, NodeName, WallTime};
use operations::{Event, Operation};
use output::command_line::{CommonOptions, Tool};
use output::confirm::Consent;
use output::style;
use output::{Message, Output};
use real::Passed;
use report::Report;
use reports::now;
use stage::Stage;
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// Exit code if fencing would work but there are warnings.
const WARNINGS: ExitCode = ExitCode::new(1);
/// Exit code if any node could not be fenced.
const DANGERS: ExitCode = ExitCode::new(2);

/// The default time for a device to answer.
pub(crate) const TIMEOUT_S: u32 = 20;

/// Cluster-wide fencing lint rules. The device tests cover the other fencing rules.
const RULES: [&str; 7] = ["SL001", "SL002", "SL005", "SL007", "SL008", "SL009", "SL019"];

/// Test whether nodes can be fenced
///
/// Every node that may need a fence device queries it for the target's status, at each topology level. This finds wrong
/// addresses, passwords and plugs, devices that only their own target can reach, and timeouts that are too short. No
/// node is fenced.
///
/// With --for-real, one node is fenced. It must be in standby with no active resources. The other nodes verify that it
/// is off, and it is then powered on again. The result is recorded in the node's CIB entry. 'systole status' reports
/// a failure until a test passes, and 'systole lint' a test that is too old.
///
/// With --for-real --watchdog, the node's SBD stops feeding the watchdog instead, and the time until the reset is measured
/// and recorded. That needs SBD without a disk. It is the default with fencing-watchdog-lease if the node has no fence device.
///
/// Exit codes: 0 if there are no problems; 1 if fencing would work, with warnings; 2 if a node could not be fenced; 64
/// for a usage error; 102 if the cluster is not running on this node.
#[derive(Clone, Debug, Parser)]
#[command(after_help = "Examples:

Test the fence devices of all nodes:

\tsystole rehearse

Fence node3 as a test:

\tsystole node drain node3
\tsystole rehearse --for-real node3
\tsystole node undrain node3")]
struct Options {
    #[command(flatten)]
    common: CommonOptions,
    /// Fence the node, which must be in standby, and verify that it is off
    #[arg(long)]
    for_real: bool,
    /// With --for-real, let the node's watchdog fire
    #[arg(long, requires = "for_real")]
    watchdog: bool,
    /// With --for-real, check whether the test may run, and change nothing
    #[arg(short = 'n', long, requires = "for_real")]
    dry_run: bool,
    /// Timeout for each device test, in seconds
    #[arg(short = 't', long, value_name = "S", default_value_t = TIMEOUT_S)]
    timeout: u32,
    /// Print only problems
    #[arg(short = 'q', long)]
    quiet: bool,
    /// Test only this node
    #[arg(value_name = "NODE")]
    node: Option<NodeName>,
}

impl Tool for Options {
    const NAME: &'static str = "rehearse";
    const CALL: &'static str = "systole rehearse";
    const USAGE: &'static str = "[OPTION...] [NODE]";
    output::shared_options!(common, quiet);
}

output::entry_points!(work);

fn work(options: &Options, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    if options.for_real {
        let node = options.node.as_ref().ok_or_else(|| Failure::usage("--for-real requires NODE"))?;
        let operation = Operation::Prove { node: node.clone(), by_watchdog: options.watchdog };
        let course =
            OperationOptions::new(options.common.clone(), Consent { dry_run: options.dry_run, yes: false });
        let mut test = Operating::new(operation, &course).with(real::equipment(options.timeout)).silent();
        test.run(out)?;
        return test.proof.iter().try_for_each(|proof| out.emit(&Passed(node, proof))).map(|()| ExitCode::OK);
    }
    let report = query(options.node.as_ref(), options.timeout, style(out, options.common.is_to_file()))?;
    out.emit(&report)?;
    Ok(match report.worst() {
        Some(Severity::Danger) => DANGERS,
        Some(Severity::Warning) => WARNINGS,
        Some(Severity::Notice) | None => ExitCode::OK,
    })
}

fn plans(node: Option<&NodeName>, now: WallTime) -> Result<(Element, Vec<TargetPlan>), Failure> {
    let cib = live::query_cib().map_err(|error| Failure::new(error.exit_code(), error))?;
    match (node, rehearse::target_plans(&cib, now, node.map(|node| &**node))) {
        (Some(node), parts) if parts.is_empty() => {
            Err(Failure::new(ExitCode::NOSUCH, format_args!("unknown node {node}")))
        }
        (_, parts) => Ok((cib, parts)),
    }
}

fn query(node: Option<&NodeName>, timeout_s: u32, style: output::Style) -> Result<Report, Failure> {
    let now = now();
    let (cib, parts) = plans(node, now)?;
    let trials = try_all(&mut Stage::open(timeout_s)?, &parts, &rehearse::hosts(&cib, now))?;
    Ok(judged(&cib, now, parts, trials, style))
}

/// Queries a node's fence devices, for `systole cluster`. Returns the warnings, and fails if it could not be fenced.
pub fn query_devices(node: &NodeName) -> Result<String, Failure> {
    let report = query(Some(node), TIMEOUT_S, output::Style::default())?;
    match report.worst() {
        Some(Severity::Danger) => Err(Failure::new(DANGERS, report.text(true).trim_end())),
        Some(Severity::Warning) => Ok(report.text(true)),
        Some(Severity::Notice) | None => Ok(String::new()),
    }
}

/// Resets a node in standby, for `systole cluster`, and returns what that has shown.
pub fn prove(node: &NodeName, by_watchdog: bool) -> Result<String, Failure> {
    let operation = Operation::Prove { node: node.clone(), by_watchdog };
    let events = operations::perform(operation.into(), &mut real::equipment(TIMEOUT_S))?;
    let text = |event: &Event| {
        if let Event::Proved(proof) = event { Passed(node, proof).text(true) } else { String::new() }
    };
    Ok(events.iter().map(text).collect())
}

/// Tests the devices of all nodes for a drill. A node that is `silent` would cost a timeout for each of its tests.
pub(super) fn tests(cib: &Element, timeout_s: u32, silent: Vec<String>) -> Result<FenceTests, Failure> {
    let (parts, mut hosts) = (rehearse::target_plans(cib, now(), None), rehearse::hosts(cib, now()));
    hosts.retain(|host| !silent.contains(host));
    let trials = try_all(&mut Stage::open(timeout_s)?, &parts, &hosts)?;
    Ok(FenceTests { trials, addresses: addresses(&parts), silent })
}

fn judged(
    cib: &Element,
    now: WallTime,
    parts: Vec<TargetPlan>,
    trials: Vec<Trial>,
    style: output::Style,
) -> Report {
    let remarks = rehearse::evaluate(cib, now, &parts, &trials, &addresses(&parts));
    let findings = lint::lint(cib, now, &Agents::default(), &BTreeSet::new());
    let findings = findings.into_iter().filter(|finding| RULES.contains(&finding.rule.id)).collect();
    Report { parts, trials, remarks, findings, style }
}

/// Tests each device from every node that might use it. Tests from the target itself only if no other node can use the
/// device, or it is the watchdog.
fn try_all(stage: &mut Stage, parts: &[TargetPlan], hosts: &[String]) -> Result<Vec<Trial>, Failure> {
    let mut trials = Vec::new();
    for part in parts {
        let (own, others): (Vec<&String>, Vec<&String>) =
            hosts.iter().partition(|host| NodeName::same(host, &part.target));
        let mut tried = BTreeSet::new();
        for device in part.steps.iter().flat_map(|step| &step.devices) {
            if !tried.insert(&device.id) {
                continue;
            }
            let mut can = false;
            let asked: &[&String] = if device.id == WATCHDOG { &own } else { &others };
            for host in asked {
                let trial = one(stage, &part.target, device, host)?;
                can |= trial.outcome == Outcome::Works;
                trials.push(trial);
            }
            if !can && device.id != WATCHDOG {
                for host in &own {
                    trials.push(one(stage, &part.target, device, host)?);
                }
            }
        }
    }
    Ok(trials)
}

fn one(stage: &mut Stage, target: &str, device: &Device, host: &str) -> Result<Trial, Failure> {
    let (outcome, took_ms) = stage.try_device(host, device, target)?;
    let (target, device, host) = (target.to_owned(), device.id.clone(), host.to_owned());
    Ok(Trial { target, device, host, took_ms, outcome })
}

/// Returns each node's names and addresses from `/etc/hosts`, without DNS lookups.
fn addresses(parts: &[TargetPlan]) -> BTreeMap<String, BTreeSet<String>> {
    let hosts = std::fs::read_to_string("/etc/hosts").unwrap_or_default();
    let lines: Vec<Vec<String>> = hosts
        .lines()
        .map(|line| line.split('#').next().unwrap_or_default().to_lowercase())
        .map(|line| line.split_whitespace().map(str::to_owned).collect())
        .collect();
    let known = |node: &str| {
        let name = node.to_lowercase();
        let of_node = lines.iter().filter(|line| line.iter().skip(1).any(|word| *word == name));
        let loopback = |word: &&String| word.starts_with("127.") || *word == "::1" || *word == "localhost";
        let all = of_node.flatten().filter(|word| !loopback(word)).cloned();
        all.chain(std::iter::once(name.clone())).collect()
    };
    parts.iter().map(|part| (part.target.clone(), known(&part.target))).collect()
}
