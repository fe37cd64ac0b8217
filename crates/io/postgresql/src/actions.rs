// SPDX-License-Identifier: GPL-2.0-or-later
//! The OCF actions.

use crate::account::{Account, as_root};
use crate::attributes::Attributes;
use crate::channel::{Channel, Note, Orders, Status, Watch};
use crate::resource::{Resource, deadline};
use crate::server::{self, Answer, Postmaster};
use crate::{journal, worker};
use agents::native::{Error, Parameters, Result, tolerate};
use model::OcfCode;
use replication::{Attribute, Goal, Hosts, Stage, State, describe};
use std::os::unix::process::CommandExt as _;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

/// A worker that says nothing for this long is replaced. Its longest step is a question to the primary.
const SILENCE_MAX: Duration = Duration::from_secs(15);
/// A promotion fails when nothing has moved for this long, so that another member can be tried.
const STANDSTILL_MAX: Duration = Duration::from_secs(5);
/// A worker has reported a server that hangs by then.
const REPORT_TIME: Duration = Duration::from_secs(6);

/// An action that runs as the system user.
struct Action<'p> {
    parameters: &'p Parameters,
    resource: Resource,
    account: Account,
    channel: Channel,
    deadline: Instant,
}

impl Action<'_> {
    fn new(parameters: &Parameters) -> Result<Action<'_>> {
        Action::on(Resource::new(parameters)?, parameters)
    }

    fn on(resource: Resource, parameters: &Parameters) -> Result<Action<'_>> {
        let (deadline, account) = (deadline(parameters), Account::assume(&resource)?);
        Ok(Action { parameters, channel: Channel::of(&resource), resource, account, deadline })
    }

    fn order(&self, goal: Goal) -> Result<()> {
        self.account.create_folder(&self.resource.runtime_folder())?;
        self.channel.order(&Orders::new(goal, self.parameters))
    }

    /// Starts a worker if none runs, and wakes it.
    fn watch(&self) -> Result<Watch> {
        if !self.channel.has_worker() {
            self.account.create_folder(&self.resource.state_folder())?;
            let mut worker = Command::new("/proc/self/exe");
            // None of its streams is the executor's pipe, which would otherwise wait for more output.
            worker
                .arg0(crate::NAME)
                .args([worker::ACTION, &self.resource.id])
                .current_dir("/")
                .process_group(0);
            worker.env_remove("OCF_RESKEY_password").stdin(Stdio::null()).stdout(Stdio::null());
            worker.stderr(journal::stream(&self.resource, &format!("{}({})", crate::NAME, self.resource.id)));
            as_root(|| worker.spawn()).map_err(Error::during("start the agent's worker"))?;
        }
        self.channel.watch(self.deadline.min(Instant::now() + SILENCE_MAX))
    }

    /// Returns the result of the worker's next decision. Replaces a worker that is silent.
    fn status(&self, patience: Duration) -> Result<Status> {
        let patience = patience.min(self.deadline.saturating_duration_since(Instant::now()) / 2);
        if let Some(status) = self.watch().ok().and_then(|mut watch| watch.next(Instant::now() + patience)) {
            return Ok(status);
        }
        self.channel.kill_worker(self.deadline)?;
        self.watch()?.next(self.deadline).ok_or_else(silent_worker)
    }

    /// Also replaces the worker of an earlier release, once that is idle.
    fn check_worker(&self) -> Result<()> {
        let Status { report, is_outdated, .. } = self.status(SILENCE_MAX)?;
        if is_outdated && matches!(report.state, State::Primary(_) | State::Streaming) {
            self.channel.kill_worker(self.deadline)?;
            self.watch()?;
        }
        Ok(())
    }

    /// `systole status` would otherwise show a lost worker's last report as the present state.
    fn withdraw_summary(&self) {
        tolerate(Attributes::new(&self.resource).set(Attribute::Summary, None));
    }

    /// A server that hangs takes the whole timeout, during which only a worker can report it.
    fn ask_role(&self) -> Answer {
        let patience = REPORT_TIME.min(self.deadline.saturating_duration_since(Instant::now()) / 4);
        match server::ask_role(&self.resource, Instant::now() + patience) {
            Answer::Silent if self.channel.has_worker() => {}
            Answer::Silent => self.withdraw_summary(),
            answer => return answer,
        }
        server::ask_role(&self.resource, self.deadline)
    }

    fn hangs(&self) -> bool {
        self.channel.age(Note::Hangs).is_some()
    }

    /// A clean shutdown of a server that hangs would only use up the timeout.
    fn stop_server(&self) -> Result<()> {
        if !self.hangs() {
            server::shut_down(&self.resource, self.deadline);
        }
        server::terminate(&self.resource, self.deadline).inspect(|()| self.channel.note(Note::Hangs, false))
    }

    /// Ends the worker and the server, and removes what they have published.
    fn stop(&self) -> Result<()> {
        self.channel.kill_worker(self.deadline)?;
        self.channel.remove_orders();
        let stopped = self.stop_server();
        tolerate(worker::note_end(&self.resource));
        tolerate(Attributes::new(&self.resource).withdraw());
        server::archiver::await_command(&self.resource, self.deadline);
        stopped
    }
}

fn silent_worker() -> Error {
    Error::failed("The agent's worker does not answer; see the journal")
}

/// Returns `None` if the parameters or the node allow no action, and no server uses the data folder either.
fn unless_absent<'p>(parameters: &Parameters, action: Result<Action<'p>>) -> Result<Option<Action<'p>>> {
    let has_server = || Resource::located(parameters).is_ok_and(|it| as_root(|| server::has_processes(&it)));
    match action {
        Err(error)
            if matches!(error.code, OcfCode::NOT_INSTALLED | OcfCode::NOT_CONFIGURED) && !has_server() =>
        {
            Ok(None)
        }
        result => result.map(Some),
    }
}

/// Returns an action that can only stop the resource, and so works despite most mistakes in the parameters.
fn to_stop(parameters: &Parameters) -> Result<Option<Action<'_>>> {
    unless_absent(parameters, Resource::located(parameters).and_then(|it| Action::on(it, parameters)))
}

pub fn validate(parameters: &Parameters, checks_node: bool) -> Result<()> {
    let resource = Resource::new(parameters)?;
    let members = parameters.parse("members", Hosts::EXPECTED, Hosts::parse)?;
    members.ok_or_else(|| Error::configuration("Parameter members is required"))?;
    if parameters.get("password").is_some_and(|password| password.contains(char::is_control)) {
        return Err(Error::configuration(
            "Parameter password has a control character, which a password file cannot hold",
        ));
    }
    if parameters.get("CRM_meta_promoted_max").is_some_and(|count| count != "1") {
        return Err(Error::configuration("The clone's promoted-max must be 1"));
    }
    if checks_node { Account::assume(&resource).and_then(|_| server::check(&resource)) } else { Ok(()) }
}

pub fn start(parameters: &Parameters) -> Result<()> {
    let action = Action::new(parameters)?;
    server::check(&action.resource)?;
    action.account.create_folder(&action.resource.pgdata)?;
    if Postmaster::find(&action.resource).is_some() {
        // The server runs already. The next monitor reports its role.
        return monitor_with(&action).map(drop);
    }
    action.channel.kill_worker(action.deadline)?;
    action.order(Goal::Standby)?;
    action.watch().map(drop)
}

pub fn stop(parameters: &Parameters) -> Result<()> {
    to_stop(parameters)?.map_or(Ok(()), |action| action.stop())
}

pub fn reload(parameters: &Parameters) -> Result<()> {
    let action = Action::new(parameters)?;
    action.channel.orders().map_or(Ok(()), |orders| action.order(orders.goal))
}

pub fn promote(parameters: &Parameters) -> Result<()> {
    let action = Action::new(parameters)?;
    if action.channel.orders().is_none() {
        return Err(Error::new(OcfCode::NOT_RUNNING, "PostgreSQL is not started"));
    }
    action.order(Goal::Primary)?;
    until_promoted(&action).inspect_err(|_| {
        action.channel.note(Note::NotPromoted, true);
        tolerate(action.order(Goal::Standby).and_then(|()| action.status(STANDSTILL_MAX).map(drop)));
    })
}

/// Rule D8.
fn until_promoted(action: &Action<'_>) -> Result<()> {
    let (mut last, mut moved_at) = (action.status(SILENCE_MAX)?, Instant::now());
    let mut watch = action.watch()?;
    loop {
        let reason = || {
            let reason = last.objection.clone().unwrap_or_else(|| describe(&last.report));
            Error::failed(format!("Not promoted: {reason}"))
        };
        match &last.report.state {
            State::Primary(primary) if matches!(primary.stage, Stage::Confirmed | Stage::Overdue) => {
                return Ok(());
            }
            State::Primary(_) => {}
            State::Crashed => return Err(reason()),
            _ if moved_at.elapsed() > STANDSTILL_MAX => return Err(reason()),
            _ => {}
        }
        let status = match watch.next(action.deadline.min(Instant::now() + SILENCE_MAX)) {
            Some(status) => status,
            None if Instant::now() >= action.deadline => return Err(reason()),
            None => {
                action.channel.kill_worker(action.deadline)?;
                watch = action.watch()?;
                continue;
            }
        };
        if status.is_working || status.report.log != last.report.log {
            moved_at = Instant::now();
        }
        last = status;
    }
}

pub fn demote(parameters: &Parameters) -> Result<()> {
    // Without valid parameters, no standby can be started.
    let Ok(action) = Action::new(parameters) else { return stop(parameters) };
    if action.hangs() || Postmaster::find(&action.resource).is_none() {
        // The next monitor reports the failure, unless a stop follows anyway.
        return action.stop();
    }
    action.order(Goal::Handover)?;
    // A worker that does not react must not restart the server.
    if action.watch().ok().and_then(|mut watch| watch.next(Instant::now() + Duration::from_secs(1))).is_none()
    {
        action.channel.kill_worker(action.deadline)?;
    }
    server::checkpoint(&action.resource, action.deadline);
    action.stop_server()?;
    action.order(Goal::Standby)?;
    // The server is down, so the demotion has succeeded, whatever becomes of the standby.
    tolerate(action.status(STANDSTILL_MAX).map(drop).or_else(|_| action.stop()));
    Ok(())
}

pub fn monitor(parameters: &Parameters) -> Result<OcfCode> {
    let action = unless_absent(parameters, Action::new(parameters))?;
    action.map_or(Ok(OcfCode::NOT_RUNNING), |action| monitor_with(&action))
}

fn monitor_with(action: &Action<'_>) -> Result<OcfCode> {
    let Action { resource, channel, .. } = action;
    let goal = channel.orders().map(|orders| orders.goal);
    // The scheduler does not reload an instance whose last action was a demotion, but it does restart its monitor.
    if let Some(goal) = goal.filter(|&goal| channel.orders() != Some(Orders::new(goal, action.parameters))) {
        tolerate(action.order(goal));
    }
    let answer = action.ask_role();
    channel.note(Note::Hangs, matches!(answer, Answer::Silent));
    match answer {
        Answer::Role { is_primary } => {
            // A server that was found running is taken over. One that has changed its role behind the worker's back is not.
            if goal.is_none() {
                action.order(if is_primary { Goal::Primary } else { Goal::Standby })?;
            }
            // A database that serves has not failed, even without a worker. The next monitor tries again.
            tolerate(action.check_worker().inspect_err(|_| action.withdraw_summary()));
            Ok(if is_primary { OcfCode::RUNNING_PROMOTED } else { OcfCode::OK })
        }
        Answer::Silent => {
            let code =
                if goal == Some(Goal::Primary) { OcfCode::FAILED_PROMOTED } else { OcfCode::UNKNOWN_ERROR };
            Err(Error::new(code, "PostgreSQL does not answer"))
        }
        Answer::Absent => {
            let is_crashed =
                || action.status(SILENCE_MAX).map(|status| status.report.state == State::Crashed);
            // A standby has no server while it is empty, or is being rewound or replaced.
            if goal == Some(Goal::Standby) && channel.has_worker() && !is_crashed()? {
                return Ok(OcfCode::OK);
            }
            match goal {
                None if server::has_processes(resource) => {
                    Err(Error::failed("PostgreSQL has left processes behind"))
                }
                None => Ok(OcfCode::NOT_RUNNING),
                Some(_) => {
                    // The scheduler must not promote it again by a score from before the failure.
                    action.stop()?;
                    let cause = server::full_disk(resource).unwrap_or_else(|| "see the journal".to_owned());
                    Err(Error::new(
                        OcfCode::NOT_RUNNING,
                        format!("PostgreSQL or the agent's worker has exited; {cause}"),
                    ))
                }
            }
        }
    }
}
