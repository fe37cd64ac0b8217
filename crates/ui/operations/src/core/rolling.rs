// SPDX-License-Identifier: GPL-2.0-or-later
//! Rolling restarts of a resource's instances and of nodes. Each step begins only while the whole cluster is healthy.

use crate::request::Restart;
use crate::runner::{Runner, Until};
use crate::snapshot::{Snapshot, now};
use crate::{drain, listed, refusal, restart};
use diagnostics::{Failure, os_error_text};
use model::ExitCode;
use scheduler::NodeKind;
use std::collections::BTreeSet;
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

/// Default limit on a node's command and its return, which covers an OS update and a server's boot.
const NODE_TIMEOUT: Duration = Duration::from_secs(30 * 60);
/// Limit on the time from the end of the command until the node begins to leave. `shutdown -r` waits a minute.
const DEPARTURE_TIMEOUT: Duration = Duration::from_secs(120);
/// The exit code of ssh when it loses its connection (ssh(1), "EXIT STATUS"), as in a reboot.
const SSH_DISCONNECTED: i32 = 255;
/// Limit on the command's output that is passed on at one time, in bytes.
const OUTPUT_CHUNK: usize = 64 << 10;

fn problems(snapshot: &Snapshot) -> Vec<String> {
    advice::health::health(&snapshot.cluster, &[]).problems.iter().map(ToString::to_string).collect()
}

/// Refuses to begin in a cluster that is not healthy.
pub(crate) fn check_healthy(snapshot: &Snapshot) -> Result<(), Failure> {
    match problems(snapshot) {
        problems if problems.is_empty() => Ok(()),
        problems => Err(refusal(format_args!("the cluster is not healthy: {}", problems.join("; ")))),
    }
}

/// Returns a description of each recorded failure that is distinct for each occurrence.
fn failures(snapshot: &Snapshot) -> BTreeSet<(String, Option<String>)> {
    let described = snapshot.cluster.failed.iter().map(|failed| {
        let time = failed.operation.attr("last-rc-change").map(str::to_owned);
        (format!("{} has failed on {}", failed.resource, failed.node), time)
    });
    described.collect()
}

/// Runs `step` for each node. After each, waits until the cluster is healthy and idle, so that the first monitors have
/// run. Any new failure ends the series, even if the cluster recovers from it.
fn roll(
    runner: &mut Runner<'_>,
    nodes: &[String],
    mut step: impl FnMut(&mut Runner<'_>, &str) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let first = runner.snapshot()?;
    check_healthy(&first)?;
    let known = failures(&first);
    for (index, node) in nodes.iter().enumerate() {
        runner.note(format!("[{}/{}] {node}", index + 1, nodes.len()));
        let done = step(runner, node).and_then(|()| {
            let from = runner.snapshot()?;
            runner.wait("be healthy", &from, Until::Idle, None, |_, snapshot| {
                let Some(snapshot) = snapshot else { return Ok(None) };
                if let Some((failure, _)) = failures(snapshot).difference(&known).next() {
                    return Err(Failure::new(ExitCode::ERROR, failure));
                }
                let is_done = problems(snapshot).is_empty() && snapshot.is_idle();
                Ok(Some(if is_done { Vec::new() } else { vec!["the cluster".to_owned()] }))
            })
        });
        if let Err(mut failure) = done {
            failure.details.extend(runner.snapshot().iter().flat_map(problems));
            let rest = nodes.get(index + 1..).filter(|rest| !rest.is_empty());
            let rest = rest.map(|rest| format!("; not restarted: {}", listed(rest))).unwrap_or_default();
            return Err(failure.with_detail(format_args!("The rolling restart ended at {node}{rest}")));
        }
    }
    Ok(())
}

/// Returns the restart of a resource on each of its nodes, with the promoted instances last, so that they move once.
pub(crate) fn instance_steps(snapshot: &Snapshot, resource: &str) -> Result<Vec<Restart>, Failure> {
    let root = &snapshot.cluster.resource(snapshot.root_of(snapshot.resource(resource)?)).id;
    let promoted = snapshot.hosts(root, true);
    let mut nodes: Vec<Option<String>> = snapshot.hosts(root, false).into_iter().map(Some).collect();
    nodes.sort_by_key(|node| node.as_ref().is_some_and(|node| promoted.contains(node)));
    if nodes.is_empty() {
        // The restart reports that the resource is not running.
        nodes.push(None);
    }
    let restart =
        |node| Restart { resource: resource.to_owned(), node, awaits_promotion: true, ..Restart::default() };
    Ok(nodes.into_iter().map(restart).collect())
}

pub(crate) fn restart_instances(runner: &mut Runner<'_>, resource: &str) -> Result<(), Failure> {
    let steps = instance_steps(&runner.snapshot()?, resource)?;
    let nodes: Vec<String> = steps.iter().map(|step| step.node.clone().unwrap_or_default()).collect();
    let mut steps = steps.iter();
    roll(runner, &nodes, |runner, _| steps.next().map_or(Ok(()), |step| restart::run(runner, step)))
}

/// Returns the named nodes. The default is all cluster nodes: the DC late, so that it changes once, and this node last.
pub(crate) fn node_steps(snapshot: &Snapshot, named: &[String]) -> Result<Vec<String>, Failure> {
    if !named.is_empty() {
        return named.iter().map(|node| snapshot.node_name(node)).collect();
    }
    let local = cib_client::live::query_daemons(now()).node_name;
    let mut nodes: Vec<_> =
        snapshot.cluster.nodes.iter().filter(|node| node.kind == NodeKind::Cluster).collect();
    nodes.sort_by_key(|node| (local.as_deref() == Some(&node.name), node.state.is_dc));
    Ok(nodes.into_iter().map(|node| node.name.to_string()).collect())
}

pub(crate) fn restart_nodes(
    runner: &mut Runner<'_>,
    named: &[String],
    command: &str,
    force: bool,
) -> Result<(), Failure> {
    let nodes = node_steps(&runner.snapshot()?, named)?;
    roll(runner, &nodes, |runner, node| {
        drain::vacate(runner, node, force)?;
        runner.check_cancelled(Until::Idle)?;
        restart_node(runner, node, command)?;
        runner.hold(Vec::new())
    })
}

/// Returns when a node joined, as far as the CIB records it; `None` unless it is a member that stays.
fn membership(snapshot: &Snapshot, name: &str) -> Option<Option<String>> {
    let state = &snapshot.cluster.node(snapshot.cluster.node_named(name)?).state;
    let entry = snapshot.raw.child("status")?.elements().find(|entry| entry.attr("uname") == Some(name))?;
    let is_member = state.online && !state.shutdown && !state.unclean && !state.pending;
    is_member.then(|| entry.attr("crmd").map(str::to_owned))
}

/// Runs the command, and waits until it has ended and the node has left and rejoined.
fn restart_node(runner: &mut Runner<'_>, node: &str, command: &str) -> Result<(), Failure> {
    let before = runner.snapshot()?;
    let joined = membership(&before, node);
    let is_local = cib_client::live::query_daemons(now()).node_name.is_some_and(|local| local == node);
    let mut child = NodeCommand::start(command, node)?;
    let (mut has_left, mut ended) = (false, None);
    runner.wait("restart", &before, Until::Terminated, Some(NODE_TIMEOUT), |runner, snapshot| {
        let status = child.process.try_wait().map_err(cannot_run)?;
        child.output().lines().for_each(|line| runner.note(format!("{node}: {line}")));
        let member = snapshot.and_then(|snapshot| membership(snapshot, node));
        has_left |= member != joined && (snapshot.is_some() || is_local);
        if let Some(status) = status {
            let is_overdue =
                !has_left && ended.get_or_insert_with(Instant::now).elapsed() > DEPARTURE_TIMEOUT;
            if is_overdue || !matches!(status.code(), Some(0 | SSH_DISCONNECTED)) {
                let problem = if is_overdue { ", but the node has not left the cluster" } else { "" };
                return Err(Failure::new(
                    ExitCode::ERROR,
                    format_args!("the command for {node} ended with {status}{problem}"),
                ));
            }
        }
        let is_back = status.is_some() && has_left && member.is_some();
        Ok(Some(if is_back { Vec::new() } else { vec![node.to_owned()] }))
    })?;
    Ok(())
}

/// The administrator's command. It is never killed, and writes to a file, not a pipe, so that it can outlive the worker:
/// half an OS update is worse than a late one.
struct NodeCommand {
    process: Child,
    output: File,
    /// The number of bytes that were passed on.
    offset: u64,
}

impl NodeCommand {
    fn start(command: &str, node: &str) -> Result<NodeCommand, Failure> {
        let start = || {
            let output = tempfile::tempfile()?;
            let mut shell = Command::new("/bin/sh");
            shell.args(["-c", &shell_script(command), "sh", node]).process_group(0).stdin(Stdio::null());
            let process = shell.stdout(output.try_clone()?).stderr(output.try_clone()?).spawn()?;
            Ok(NodeCommand { process, output, offset: 0 })
        };
        start().map_err(cannot_run)
    }

    /// Returns the output since the last call.
    fn output(&mut self) -> String {
        let mut bytes = vec![0; OUTPUT_CHUNK];
        let count = self.output.read_at(&mut bytes, self.offset).unwrap_or(0);
        bytes.truncate(count);
        self.offset += count as u64;
        String::from_utf8_lossy(&bytes).replace(|c: char| c.is_control() && c != '\n', " ")
    }
}

/// Returns the script for `sh -c`. A program does not see that shell's `$1`, so one that stands alone is passed the node.
fn shell_script(command: &str) -> String {
    let is_program =
        !command.is_empty() && command.chars().all(|c| c.is_alphanumeric() || "/._-+~".contains(c));
    if is_program { format!("{command} \"$1\"") } else { command.to_owned() }
}

fn cannot_run(error: std::io::Error) -> Failure {
    Failure::new(ExitCode::OSERR, format_args!("cannot run the command: {}", os_error_text(&error)))
}
