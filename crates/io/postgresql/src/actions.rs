// SPDX-License-Identifier: GPL-2.0-or-later
//! The OCF actions, but for the monitor.

use crate::account::{Account, as_root};
use crate::attributes::Attributes;
use crate::channel::{Channel, Note, Status, Watch};
use crate::monitor::monitor_with;
use crate::orders::Orders;
use crate::parting::Parting;
use crate::resource::{Resource, deadline};
use crate::server::{self, Postmaster};
use crate::{journal, worker};
use agents::native::{Error, Parameters, Result, tolerate};
use model::OcfCode;
use replication::{Attribute, Goal, Hosts, Stage, State, describe};
use std::os::unix::process::CommandExt as _;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

/// A worker that says nothing for this long is replaced. Its longest step is a question to the primary.
pub const SILENCE_MAX: Duration = Duration::from_secs(15);
/// A promotion fails when nothing has moved for this long, so that another member can be tried.
const STANDSTILL_MAX: Duration = Duration::from_secs(5);
/// The pause between two looks at the state of a silent worker.
pub const GLANCE: Duration = Duration::from_millis(500);

/// An action that runs as the system user.
pub struct Action<'p> {
    pub parameters: &'p Parameters,
    pub resource: Resource,
    account: Account,
    pub channel: Channel,
    pub deadline: Instant,
}

impl Action<'_> {
    pub fn new(parameters: &Parameters) -> Result<Action<'_>> {
        Action::on(Resource::new(parameters)?, parameters)
    }

    fn on(resource: Resource, parameters: &Parameters) -> Result<Action<'_>> {
        let (deadline, account) = (deadline(parameters), Account::assume(&resource)?);
        Ok(Action { parameters, channel: Channel::of(&resource), resource, account, deadline })
    }

    pub fn order(&self, goal: Goal) -> Result<()> {
        self.account.create_folder(&self.resource.runtime_folder())?;
        self.channel.order(&Orders::new(goal, self.parameters))
    }

    /// Starts a worker if none runs, and wakes it.
    pub fn watch(&self) -> Result<Watch> {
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

    /// Returns the result of the worker's next decision; `None` if it waits for its disk. Replaces a worker that is silent.
    pub fn status(&self, patience: Duration) -> Result<Option<Status>> {
        let limit =
            Instant::now() + patience.min(self.deadline.saturating_duration_since(Instant::now()) / 2);
        if let Ok(mut watch) = self.watch() {
            while !watch.wait(GLANCE) && Instant::now() < limit {
                if self.channel.waits_for_disk() {
                    return Ok(None);
                }
            }
            if let Some(status) = watch.next(limit) {
                return Ok(Some(status));
            }
        }
        self.channel.kill_worker(self.deadline)?;
        self.watch()?.next(self.deadline).ok_or_else(silent_worker).map(Some)
    }

    fn hangs(&self) -> bool {
        self.channel.age(Note::Hangs).is_some()
    }

    /// A clean shutdown of a server that hangs would only use up the timeout.
    fn stop_server(&self) -> Result<()> {
        if !self.hangs() {
            let has_successor = !Attributes::new(&self.resource).other_reports().is_empty();
            server::shut_down(&self.resource, has_successor, self.deadline);
        }
        server::terminate(&self.resource, self.deadline).inspect(|()| self.channel.note(Note::Hangs, false))
    }

    /// Ends the worker and the server, and removes what they have published.
    pub fn stop(&self) -> Result<()> {
        self.channel.kill_worker(self.deadline)?;
        self.channel.remove_orders();
        let parting = Parting::begin(&self.resource);
        let stopped = self.stop_server().and_then(|()| parting.end());
        self.channel.note(Note::CannotWaive, false);
        if !self.channel.has_former_worker() {
            tolerate(worker::note_end(&self.resource));
        }
        tolerate(Attributes::new(&self.resource).withdraw());
        server::archiver::await_command(&self.resource, self.deadline);
        stopped
    }

    /// Demotes a primary that cannot commit (rule D15). Its checkpoint would hang, fail or wait for the standbys.
    fn give_way(&self) -> Result<()> {
        self.channel.note(Note::NotPromoted, true);
        self.channel.kill_worker(self.deadline)?;
        server::kill(&self.resource, self.deadline)?;
        Parting::begin(&self.resource).end()?;
        tolerate(Attributes::new(&self.resource).withdraw());
        self.order(Goal::Standby)?;
        // Without a worker, the next monitor reports a failure.
        tolerate(self.watch().map(drop));
        Ok(())
    }
}

fn silent_worker() -> Error {
    Error::failed("The agent's worker does not answer; see the journal")
}

/// Returns `None` if the parameters or the node allow no action, and no server uses the data folder either.
pub fn unless_absent<'p>(parameters: &Parameters, action: Result<Action<'p>>) -> Result<Option<Action<'p>>> {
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
    if let Some(mistake) = Orders::new(Goal::Standby, parameters).options.mistake {
        return Err(Error::configuration(mistake));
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
    let Some(action) = to_stop(parameters)? else { return Ok(()) };
    action.stop()?;
    // The other members would wait for this one's restore for ever.
    let mut attributes = Attributes::new(&action.resource);
    if attributes.own(Attribute::Restore).is_some() {
        tolerate(attributes.set(Attribute::Restore, None));
    }
    Ok(())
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
    let (mut last, mut moved_at) = (action.status(SILENCE_MAX)?.unwrap_or_default(), Instant::now());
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
    if Attributes::new(&action.resource).own_report().ailment.is_some() {
        return action.give_way();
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
