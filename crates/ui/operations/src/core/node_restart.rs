// SPDX-License-Identifier: GPL-2.0-or-later
//! Drains one node after the other and runs the administrator's command. From then on, the node stays drained unless the
//! command is seen to succeed (rule O6).

use super::departure::{Departure, departure};
use super::environment::{CommandEnd, Event, Guard, Interruption};
use super::runner::Runner;
use super::snapshot::Snapshot;
use super::vigil::is_member;
use super::wait::{self, POLL_INTERVAL, Wait};
use super::{drain, rolling, standby};
use diagnostics::Failure;
use merge::hold::HELD;
use model::ExitCode;
use model::flaw::{self, Flaw};
use scheduler::NodeKind;
use std::time::Duration;
use xml::Element;

/// Default limit on a node's command and its return, which covers an OS update and a server's boot.
const NODE_TIMEOUT: Duration = Duration::from_secs(30 * 60);
/// Limit on the time from the end of the command until the node begins to leave. `shutdown -r` waits a minute.
const DEPARTURE_TIMEOUT: Duration = Duration::from_secs(120);
/// The exit code of ssh when it loses its connection (ssh(1), "EXIT STATUS"), as in a reboot.
const SSH_DISCONNECTED: i32 = 255;
/// The time for which the services have to run elsewhere before the command begins. Until then they can still return.
const PROBATION: Duration = Duration::from_secs(10);

/// Returns the named nodes. The default is all cluster nodes: the DC late, so that it changes once, and this node last.
pub(crate) fn steps(
    snapshot: &Snapshot,
    named: &[String],
    local: Option<&str>,
) -> Result<Vec<String>, Failure> {
    if !named.is_empty() {
        return named.iter().map(|node| snapshot.node_name(node)).collect();
    }
    let mut nodes: Vec<_> =
        snapshot.cluster.nodes.iter().filter(|node| node.kind == NodeKind::Cluster).collect();
    nodes.sort_by_key(|node| (local == Some(&node.name), node.state.is_dc));
    Ok(nodes.into_iter().map(|node| node.name.to_string()).collect())
}

pub(crate) fn run(
    runner: &mut Runner<'_>,
    named: &[String],
    command: &str,
    force: bool,
) -> Result<(), Failure> {
    let first = wait::known_state(runner)?;
    let (nodes, roots) = (steps(&first, named, runner.environment.local_node().as_deref())?, first.roots());
    rolling::check_ready(&first, &roots)?;
    rolling::roll(runner, &first, &nodes, |runner, before, node| {
        rolling::check_ready(before, &roots)?;
        let vacated = drain::vacate(runner, before, node, force)?;
        wait::fit_again(runner, before, &vacated.drained.roots())?;
        let probation = if vacated.drained.absent.is_empty() { Duration::ZERO } else { PROBATION };
        let wait = Wait::new("keep running", before).silent().steady_for(probation);
        let drained = wait.until(runner, |snapshot| Ok(vacated.unmet(snapshot)))?;
        update_in_standby(runner, &drained, node, command)?;
        if standby::is_in_standby(&rolling::healthy(runner)?, node) {
            runner.note(format!(
                "{node} keeps a standby that this command has not set; 'systole node undrain {node}' ends it"
            ));
        }
        wait::fit_again(runner, before, &roots)
    })
}

/// Runs the command under a standby that outlasts the worker. One that somebody else has set, before or meanwhile, stays.
fn update_in_standby(
    runner: &mut Runner<'_>,
    drained: &Snapshot,
    node: &str,
    command: &str,
) -> Result<(), Failure> {
    let is_on = |cib: &Element| standby::value(cib, node).and_then(model::parse_bool) == Some(true);
    let lasting =
        |cib: &Element| if is_on(cib) { cib.clone() } else { standby::with_value(cib, node, Some(HELD)) };
    runner.hold_and_change(Vec::new(), Guard::Configuration, lasting)?;
    let result = update(runner, drained, node, command);
    let is_released = result.is_ok() || flaw::has(Flaw::FailedUpdateUndrains);
    let value = if is_released { standby::value(&drained.raw, node) } else { Some(standby::ON) };
    let restored = runner.change(Guard::Configuration, |cib| match standby::value(cib, node) {
        Some(HELD) => standby::with_value(cib, node, value),
        _ => cib.clone(),
    });
    result.and(restored).map_err(|failure| {
        failure.with_detail(format_args!(
            "The standby of {node} was not ended; when the node is sound, run 'systole node undrain {node}'"
        ))
    })
}

/// Runs the command, and waits until it has succeeded, and the node has left, rejoined and been probed. Neither ctrl-C nor
/// a failure elsewhere ends the wait: the cluster needs the node back.
fn update(runner: &mut Runner<'_>, drained: &Snapshot, node: &str, command: &str) -> Result<(), Failure> {
    let is_local = runner.environment.local_node().is_some_and(|local| local == node);
    let (since, timeout) = (runner.now(), runner.timeout.unwrap_or(NODE_TIMEOUT));
    // A partition without quorum accepts the standby too, but the cluster does not get it.
    let written = runner.snapshot()?;
    runner.check_unplanned(&written)?;
    runner.environment.start_command(command, node)?;
    runner.report(Event::Waiting { goal: "restart".to_owned(), names: vec![node.to_owned()] });
    let (mut progress, mut ended_at) = (Departure::NotYet, None);
    loop {
        let (began, (output, end)) = (runner.now(), runner.environment.poll_command()?);
        output.lines().for_each(|line| runner.note(format!("{node}: {line}")));
        let snapshot = runner.snapshot().ok();
        progress = progress.max(match &snapshot {
            // A node that starts knows nothing of itself at first.
            Some(snapshot) if is_local => departure(drained, snapshot, node).min(Departure::Left),
            Some(snapshot) => departure(drained, snapshot, node),
            None if is_local => Departure::Left,
            None => Departure::NotYet,
        });
        if let Some(end) = end {
            check_end(node, end, progress, began.since(*ended_at.get_or_insert(began)))?;
            if let Some(back) = snapshot.filter(|it| progress != Departure::NotYet && is_back(it, node)) {
                // A command may restart its node by fencing it.
                if progress == Departure::Lost {
                    runner.note(format!("warning: {node} has left without a shutdown"));
                }
                return runner.vigil().map_or(Ok(()), |vigil| vigil.check_resources(&back, Some(node)));
            }
        }
        let state = if end.is_some() { "its command has ended" } else { "its command is still running" };
        if runner.environment.interruption() == Some(Interruption::Terminate) {
            return Err(Failure::new(ExitCode::ERROR, format_args!("cancelled at {node}; {state}")));
        }
        if began.since(since) > timeout {
            let text = format!(
                "gave up waiting for {node} to restart: no progress for {} s; {state}",
                timeout.as_secs()
            );
            return Err(Failure::new(ExitCode::TIMEOUT, text));
        }
        let pause = runner.now().since(began).clamp(POLL_INTERVAL, POLL_INTERVAL * 10);
        runner.environment.sleep(pause);
    }
}

fn is_back(snapshot: &Snapshot, node: &str) -> bool {
    let cluster = &snapshot.cluster;
    cluster.node_named(node).is_some_and(|node| is_member(cluster.node(node)))
        && snapshot.work().unknown.is_empty()
}

/// Fails unless the end of the command, `age` ago, may be that of a successful update.
fn check_end(node: &str, end: CommandEnd, departure: Departure, age: Duration) -> Result<(), Failure> {
    let problem = match (end, departure) {
        (CommandEnd::Exit(SSH_DISCONNECTED), Departure::Lost) => ", and the node has left without a shutdown",
        (CommandEnd::Exit(0 | SSH_DISCONNECTED), Departure::NotYet) if age > DEPARTURE_TIMEOUT => {
            ", but the node has not left the cluster"
        }
        (CommandEnd::Exit(0 | SSH_DISCONNECTED), _) => return Ok(()),
        _ => "",
    };
    Err(Failure::new(ExitCode::ERROR, format_args!("the command for {node} ended with {end}{problem}")))
}
