// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs a cell, and records what the agents and the client have seen.

use super::cell::{Cell, Condition, Fault};
use super::cluster::{Answers, Cluster, Roles, STEP_TIMEOUT};
use super::command::{Command, MISTAKE, Promise};
use crate::drill::forecast::Forecast;
use crate::tour::FENCING_TIMEOUT;
use crate::tour::event::{self, Entry, Event};
use crate::trace;
use anyhow::{Context, Result, anyhow, ensure};
use serde_json::Value;
use std::ops::Range;
use std::time::Duration;
use xml::Element;

/// The exit code of a command that has refused before any change.
pub(super) const REFUSED: i32 = 113;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Method {
    Systole,
    ByHand,
}

/// A command that has ended.
pub(super) struct Invocation {
    pub code: i32,
    pub output: Value,
    pub ended_at: Duration,
    pub promise: Promise,
}

/// All times are on the trace's clock.
pub(super) struct Course {
    pub cell: Cell,
    pub roles: Roles,
    /// From the cell's event until the cluster is at rest.
    pub period: Range<Duration>,
    pub invocation: Option<Invocation>,
    pub forecast: Option<Forecast>,
    pub fault_at: Option<Duration>,
    pub trace: Vec<Entry>,
    /// The breaches of a recipe's constraints.
    pub breaches: Vec<String>,
    /// The times of the acknowledgements in the period.
    pub writes: Vec<Duration>,
    /// The configuration before and after the period.
    pub configurations: [Element; 2],
    pub is_serving: bool,
    pub is_replicating: bool,
    pub lost: usize,
}

impl Course {
    /// Returns the times between acknowledgements.
    pub fn pauses(&self) -> impl Iterator<Item = Range<Duration>> {
        let starts = [&self.period.start].into_iter().chain(&self.writes);
        starts.zip(self.writes.iter().chain([&self.period.end])).map(|(start, end)| *start..*end)
    }

    /// Returns the command's result, the client's longest pause, and any loss.
    pub fn summary(&self) -> String {
        let result = match self.invocation.as_ref().map(|it| it.code) {
            None => "",
            Some(0) => "done, ",
            Some(REFUSED) => "refused, ",
            Some(_) => "gave up, ",
        };
        let longest =
            self.pauses().map(|pause| pause.end.saturating_sub(pause.start)).max().unwrap_or_default();
        let pause = if self.is_serving { format!("{} s", longest.as_secs()) } else { "down".to_owned() };
        let loss = if self.lost > 0 { format!(", {} lost", self.lost) } else { String::new() };
        format!("{result}{pause}{loss}")
    }
}

/// A run by hand has no answers.
pub(super) fn run(cluster: &mut Cluster, cell: Cell, method: Method) -> Result<(Course, Answers)> {
    let roles = prepare(cluster, cell)?;
    let configuration = |cluster: &Cluster| -> Result<Element> {
        Ok(xml::parse(&cluster.testbed.run(&roles.successor, "cibadmin --query --scope configuration")?)?)
    };
    let before = configuration(cluster)?;
    let running = cluster.testbed.read_trace()?.runs("db").into_iter().map(str::to_owned).collect();
    let forecast = forecast(cluster, cell, &roles).filter(|_| method == Method::Systole).transpose()?;
    let began_at = trace::now();
    cluster.testbed.note(&["step", &cell.to_string()]);
    cluster.testbed.note(&[&roles.successor, "change"]);
    let (invocation, fault_at) = std::thread::scope(|scope| -> Result<_> {
        let (cluster, roles) = (&*cluster, &roles);
        let command = cell.command.map(|command| {
            let script = match method {
                Method::Systole => command.line(cell.database, roles),
                Method::ByHand => command.by_hand(cell.database, roles),
            };
            scope.spawn(move || invoke(cluster, roles, &script, command.promise(roles, running)))
        });
        let is_running = || command.as_ref().is_some_and(|command| !command.is_finished());
        let fault_at =
            cell.fault.map(|fault| interrupt(cluster, roles, fault, began_at, is_running)).transpose()?;
        let invocation = command.map(|command| command.join().map_err(|_| anyhow!("a thread panicked"))?);
        Ok((invocation.transpose()?, fault_at))
    })?;
    if cell.fault.is_some_and(Fault::loses_node) {
        cluster.testbed.until("the primary is fenced", FENCING_TIMEOUT, |checker| {
            [&roles.successor, &roles.spare].iter().any(|by| checker.switched(by, &roles.primary) > 0)
        })?;
    }
    cluster.rest()?;
    // An agent may need several monitors to choose a replica.
    if !cluster.is_serving() {
        cluster.rest()?;
    }
    let is_serving = cluster.is_serving();
    let period = began_at..trace::now();
    let history = cluster.testbed.history()?;
    let is_judged = cell.database.is_recipe() && method == Method::Systole;
    let course = Course {
        breaches: if is_judged { crate::constraints::judge_recipe(&before, &history)? } else { Vec::new() },
        writes: cluster
            .client
            .acknowledged()
            .iter()
            .map(|it| it.at)
            .filter(|at| period.contains(at))
            .collect(),
        trace: history.lines().filter_map(event::parse).collect(),
        configurations: [before, configuration(cluster)?],
        is_replicating: is_serving && cluster.is_replicating(),
        lost: 0,
        forecast,
        cell,
        roles,
        period,
        invocation,
        fault_at,
        is_serving,
    };
    // The count comes last, because it may have to repair the cluster.
    let answers = if method == Method::Systole { cluster.answers()? } else { Answers::default() };
    let lost = cluster.lost_rows(&course.roles).with_context(|| course.summary())?;
    Ok((Course { lost, ..course }, answers))
}

/// Brings the cluster into the cell's condition. The agents record a broken replica after the administrator's mistake, so a
/// command that goes back in time could erase that record.
fn prepare(cluster: &mut Cluster, cell: Cell) -> Result<Roles> {
    let (is_new, is_degraded) = (cluster.roles.is_none(), cell.condition == Condition::Degraded);
    let kept = cluster.roles.take().filter(|_| is_degraded);
    let roles = kept.map_or_else(|| cluster.read_roles(cell.condition), Ok)?;
    if cell.command.is_some_and(Command::reverts) {
        cluster.testbed.run(&roles.successor, MISTAKE)?;
        cluster.testbed.until_idle(STEP_TIMEOUT)?;
        ensure!(cluster.is_serving(), "the client cannot write after the address has restarted");
    }
    if is_new && is_degraded {
        cluster.break_replication(&roles.spare)?;
        cluster.rest()?;
    }
    Ok(cluster.roles.insert(roles).clone())
}

/// Asks the drill about a cell that is only a fault of the primary.
fn forecast(cluster: &Cluster, cell: Cell, roles: &Roles) -> Option<Result<Forecast>> {
    let (kind, name) = match cell.fault.filter(|_| cell.command.is_none())? {
        Fault::Kill => ("resource", "db"),
        Fault::PowerCut | Fault::CableCut => ("node", &*roles.primary),
        Fault::BrokenReplication => return None,
    };
    Some(Forecast::ask(&cluster.testbed, &roles.successor, kind, name, &roles.primary))
}

fn invoke(cluster: &Cluster, roles: &Roles, script: &str, promise: Promise) -> Result<Invocation> {
    let (code, output) = cluster.attempt(&roles.successor, script)?;
    let ended_at = trace::now();
    cluster.testbed.note(&["step", "exit code", &code.to_string()]);
    let output = if output.is_empty() { Value::Null } else { serde_json::from_str(&output)? };
    Ok(Invocation { code, output, ended_at, promise })
}

/// Injects a fault as soon as an agent begins an action, or no command is running. Returns that time.
fn interrupt(
    cluster: &Cluster,
    roles: &Roles,
    fault: Fault,
    since: Duration,
    is_running: impl Fn() -> bool,
) -> Result<Duration> {
    let is_action = |entry: Entry| entry.at >= since && matches!(entry.event, Event::Asked { .. });
    while is_running() && !cluster.testbed.history()?.lines().filter_map(event::parse).any(is_action) {
        std::thread::sleep(Duration::from_millis(50));
    }
    let at = trace::now();
    cluster.testbed.note(&["step", "fault"]);
    cluster.inject(fault, roles).map(|()| at)
}
