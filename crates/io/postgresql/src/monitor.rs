// SPDX-License-Identifier: GPL-2.0-or-later
//! The action `monitor`. The worker proves that the disks take writes, and withdraws the score of a primary that cannot commit
//! (rule D15). The monitor fails only if the server is gone or does not answer, or if the member holds the other one of a pair up.

use crate::actions::{Action, GLANCE, SILENCE_MAX, unless_absent};
use crate::attributes::Attributes;
use crate::channel::{Note, Status};
use crate::orders::Orders;
use crate::parting::Parting;
use crate::server::{self, Answer};
use agents::native::{Error, Parameters, Result, tolerate};
use model::OcfCode;
use replication::{Attribute, Goal, State};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

/// A worker has reported a server that hangs by then.
const REPORT_TIME: Duration = Duration::from_secs(6);
/// The time for which a waiver may fail to reach the disk.
const WAIVER_TIME: Duration = Duration::from_secs(3);

pub fn monitor(parameters: &Parameters) -> Result<OcfCode> {
    let action = unless_absent(parameters, Action::new(parameters))?;
    action.map_or(Ok(OcfCode::NOT_RUNNING), |action| monitor_with(&action))
}

pub fn monitor_with(action: &Action<'_>) -> Result<OcfCode> {
    let channel = &action.channel;
    let goal = channel.orders().map(|orders| orders.goal);
    // The scheduler does not reload an instance whose last action was a demotion, but it does restart its monitor.
    if let Some(goal) = goal.filter(|&goal| channel.orders() != Some(Orders::new(goal, action.parameters))) {
        tolerate(action.order(goal));
    }
    // The stop that follows fails too, and the fencing then frees the other member (rule D20).
    if goal.is_some() && channel.age(Note::CannotWaive).is_some_and(|age| age > WAIVER_TIME) {
        let file = action.resource.mandate_file();
        return Err(Error::failed(format!(
            "The other member cannot go on, because {} cannot be written",
            file.display()
        )));
    }
    let answer = ask_role(action)?;
    channel.note(Note::Hangs, matches!(answer, Answer::Silent));
    match answer {
        Answer::Role { is_primary } => {
            // A server that was found running is taken over. One that has changed its role behind the worker's back is not.
            if goal.is_none() {
                action.order(if is_primary { Goal::Primary } else { Goal::Standby })?;
            }
            // A database that serves has not failed, even without a worker. The next monitor tries again.
            tolerate(check_worker(action).inspect_err(|_| withdraw_summary(action)));
            Ok(if is_primary { OcfCode::RUNNING_PROMOTED } else { OcfCode::OK })
        }
        Answer::Silent => {
            let code =
                if goal == Some(Goal::Primary) { OcfCode::FAILED_PROMOTED } else { OcfCode::UNKNOWN_ERROR };
            let ailment = Attributes::new(&action.resource).own_report().ailment;
            let cause = ailment.map(|ailment| format!("; {ailment}")).unwrap_or_default();
            Err(Error::new(code, format!("PostgreSQL does not answer{cause}")))
        }
        Answer::Absent => without_server(action, goal),
    }
}

fn without_server(action: &Action<'_>, goal: Option<Goal>) -> Result<OcfCode> {
    let mut cause = server::full_disk(&action.resource);
    match goal {
        None if server::has_processes(&action.resource) => {
            return Err(Error::failed("PostgreSQL has left processes behind"));
        }
        None => {
            tolerate(Parting::answer_summons(&action.resource));
            return Ok(OcfCode::NOT_RUNNING);
        }
        // A standby has no server while it is empty, or is being rewound or replaced.
        Some(Goal::Standby) if action.channel.has_worker() => match action.status(SILENCE_MAX)? {
            Some(Status { report, .. }) if report.state == State::Crashed => cause = cause.or(report.error),
            _ => return Ok(OcfCode::OK),
        },
        Some(_) => {}
    }
    // The scheduler must not promote it again by a score from before the failure.
    action.stop()?;
    let cause = cause.unwrap_or_else(|| "see the journal".to_owned());
    Err(Error::new(OcfCode::NOT_RUNNING, format!("PostgreSQL or the agent's worker has exited; {cause}")))
}

/// A server that is only busy gets the whole timeout. One that is known to be unable to work does not.
fn ask_role(action: &Action<'_>) -> Result<Answer> {
    let (deadline, begun) = (action.deadline, Instant::now());
    let (sender, answer) = mpsc::channel();
    let ask = |database: &'static str| {
        let (resource, sender) = (action.resource.clone(), sender.clone());
        let ask = move || sender.send(server::ask_role(&resource, database, deadline)).is_ok();
        std::thread::Builder::new().spawn(ask).map(drop).map_err(Error::during("start a thread"))
    };
    ask(server::sql::DATABASE)?;
    // A lock on a catalog holds up the logins to one database only.
    let mut other_database = Some("template1");
    let (patience, mut attributes) =
        (REPORT_TIME.min(deadline.saturating_duration_since(begun) / 4), Attributes::new(&action.resource));
    loop {
        match answer.recv_timeout(GLANCE) {
            Ok(answer) => return Ok(answer),
            Err(RecvTimeoutError::Timeout) if Instant::now() < deadline => {}
            Err(_) => return Ok(Answer::Silent),
        }
        other_database.take_if(|_| begun.elapsed() >= patience).map_or(Ok(()), &ask)?;
        if begun.elapsed() >= patience && !action.channel.has_worker() {
            withdraw_summary(action);
        }
        if attributes.own_report().ailment.is_some_and(|it| it.hinders_connections()) {
            return Ok(Answer::Silent);
        }
    }
}

/// Also replaces the worker of an earlier release, once that is idle.
fn check_worker(action: &Action<'_>) -> Result<()> {
    let Status { report, is_outdated, .. } = action.status(SILENCE_MAX)?.unwrap_or_default();
    if is_outdated && matches!(report.state, State::Primary(_) | State::Streaming) {
        action.channel.kill_worker(action.deadline)?;
        action.watch()?;
    }
    Ok(())
}

/// `systole status` would otherwise show a lost worker's last report as the present state.
fn withdraw_summary(action: &Action<'_>) {
    tolerate(Attributes::new(&action.resource).set(Attribute::Summary, None));
}
