// SPDX-License-Identifier: GPL-2.0-or-later
//! `systole restore`: makes a restored backup the database of all members (rule D16).

use crate::database::{POLL_INTERVAL, is_promoted, node_name, read, refusal, send, until_joined};
use advice::replicated::postgresql::{Database, Placement};
use clap::Parser;
use diagnostics::Failure;
use messages::attrd::Update;
use model::{ExitCode, NodeName};
use operations::{Connection, Guard};
use output::Output;
use output::command_line::{CommonOptions, Tool};
use output::confirm::{Consent, confirm};
use replication::{Attribute, Obstacle, State, describe};
use scheduler::Cluster;
use std::time::{Duration, Instant};
use xml::Element;

/// The longest wait for the cluster. The recovery itself may take any time.
const PATIENCE: Duration = Duration::from_secs(120);

/// Make a restored backup the PostgreSQL database of all members
///
/// Stop RESOURCE, and let your backup tool restore into the data folder of NODE, with a target such as a point in time. This
/// command then starts RESOURCE. NODE recovers up to the target without clients, and becomes the primary. The other members
/// set their data aside, and are copied from it. If the recovery fails, RESOURCE is stopped again, and their data is unchanged.
///
/// The restore goes on if this command is interrupted.
///
/// Exit codes: 0 if NODE is promoted; 1 if the recovery has failed; 102 if the cluster is not running on this node; 105 for an
/// unknown name; 107 if it was not confirmed; 113 if it was refused before any change; 124 if the cluster has not promoted it.
#[derive(Clone, Debug, Parser)]
#[command(after_help = "Examples:

After 'pgbackrest restore' on node1:

\tsystole restore db-clone node1")]
struct Options {
    #[command(flatten)]
    common: CommonOptions,
    #[command(flatten)]
    consent: Consent,
    /// The resource's ID
    #[arg(value_name = "RESOURCE")]
    resource: Option<String>,
    /// The member that has the restored backup
    #[arg(value_name = "NODE")]
    node: Option<NodeName>,
}

impl Tool for Options {
    const NAME: &'static str = "restore";
    const CALL: &'static str = "systole restore";
    const USAGE: &'static str = "[OPTION...] RESOURCE NODE";
    output::shared_options!(common);
}

output::entry_points!(work);

fn work(options: &Options, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let (Some(resource), Some(node)) = (&options.resource, &options.node) else {
        return Err(Failure::usage("a resource and a node are needed"));
    };
    let (cluster, database) = read(resource)?;
    let (node, root) = (&node_name(&cluster, node)?, &database.root);
    check(&cluster, &database, node)?;
    let effect = format!("the backup on {node} replaces the data of {root} on all members");
    if options.consent.dry_run {
        out.info(format_args!("With this command, {effect}."))?;
        return Ok(ExitCode::OK);
    }
    if !options.consent.yes {
        confirm(&effect, out)?;
    }
    let name = Attribute::Restore.name(&database.primitive);
    send(node, Update::set(&name, "1"))?;
    let started = until_all_know(root, node, &name).and_then(|()| change_role(root, "Stopped", "Started"));
    if let Err(failure) = started {
        return send(node, Update::unset(&name)).and(Err(failure));
    }
    out.info(format_args!("Recovering the backup on {node}."))?;
    if let Some(reason) = until_promoted(root, node)? {
        change_role(root, "Started", "Stopped")?;
        return Err(Failure::new(
            ExitCode::ERROR,
            format_args!("{node} is not restored, and {root} is stopped again: {reason}"),
        ));
    }
    out.info(format_args!("{root} is restored, and promoted on {node}. {}", until_joined(&database)))?;
    Ok(ExitCode::OK)
}

fn check(cluster: &Cluster, database: &Database, node: &NodeName) -> Result<(), Failure> {
    let root = &database.root;
    let is_disabled = with_role(&cluster.cib, root, "Stopped", "Started") != cluster.cib;
    if !is_disabled || !Placement::of(cluster, root).running.is_empty() {
        return Err(refusal(format_args!(
            "{root} must be stopped before a backup is restored: crm --wait resource stop {root}"
        )));
    }
    if !database.wanted.contains(node) {
        return Err(refusal(format_args!("{node} is not among the members of {root}")));
    }
    match cluster.node_named(node).map(|id| &cluster.node(id).state) {
        Some(state) if state.online && !state.standby && !state.maintenance => Ok(()),
        _ => Err(refusal(format_args!("{node} is offline, in standby or in maintenance"))),
    }
}

/// Returns the CIB with each `target-role` at or below the resource changed from `old` to `new`.
fn with_role(cib: &Element, root: &str, old: &str, new: &str) -> Element {
    // Recursion is bounded by the depth of the CIB.
    fn change(element: &mut Element, root: Option<&str>, old: &str, new: &str) {
        let root = root.filter(|root| element.attr("id") != Some(root) || element.name() == "node");
        let is_old = element.attr("value").is_some_and(|value| value.eq_ignore_ascii_case(old));
        if root.is_none() && element.attr("name") == Some("target-role") && is_old {
            element.set_attr("value", new);
        }
        element.elements_mut().for_each(|child| change(child, root, old, new));
    }
    let mut cib = cib.clone();
    change(&mut cib, Some(root), old, new);
    cib
}

fn change_role(root: &str, old: &str, new: &str) -> Result<(), Failure> {
    let mut connection = Connection::new("systole");
    let cib = connection.read()?;
    connection.write(&cib, &with_role(&cib, root, old, new), Guard::Nothing).map(drop)
}

/// A member that starts without the request could join an election of the old database. Its value reaches the CIB only after
/// Corosync has ordered it before any later message.
fn until_all_know(root: &str, node: &NodeName, name: &str) -> Result<(), Failure> {
    let begun = Instant::now();
    while begun.elapsed() < PATIENCE {
        let (cluster, _) = read(root)?;
        if cluster.node_named(node).is_some_and(|id| cluster.node(id).attributes.contains_key(name)) {
            return Ok(());
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    Err(Failure::new(
        ExitCode::TIMEOUT,
        format_args!("the attribute {name} has not reached the CIB; nothing has changed"),
    ))
}

/// Returns the reason if the recovery has failed.
fn until_promoted(root: &str, node: &NodeName) -> Result<Option<String>, Failure> {
    let mut since = Instant::now();
    while since.elapsed() < PATIENCE {
        let (cluster, database) = read(root)?;
        if is_promoted(&cluster, &database, node) {
            return Ok(None);
        }
        match database.reports.get(node).map(|report| (&report.state, report)) {
            Some((State::Recovering, report)) if report.error.is_some() => return Ok(report.error.clone()),
            Some((State::Blocked(Obstacle::NoBackup), report)) => return Ok(Some(describe(report))),
            Some((State::Recovering | State::Candidate, _)) => since = Instant::now(),
            _ => {}
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    Err(Failure::new(
        ExitCode::TIMEOUT,
        format_args!("the cluster has not promoted {node}; 'systole status' shows why"),
    ))
}
