// SPDX-License-Identifier: GPL-2.0-or-later
//! The environment of a simulated operation: one node's CIB manager and clocks. While it sleeps, the scenario goes on.

use super::promise::Promise;
use super::{Agenda, Run, violate};
use crate::fault::Fault;
use crate::machines::What;
use crate::task::Task;
use diagnostics::Failure;
use messages::attrd::{self, Body};
use messages::cib::{Command, Reply, option, register};
use messages::controller::Envelope;
use messages::core::Service;
use model::{CompatLevel, ExitCode, LegacyRc, Now};
use operations::core::proof::FencerAccess;
use operations::core::witness::WitnessAccess;
use operations::core::{CommandEnd, Environment, Event, Guard, Interruption, Reading};
use scheduler::Cluster;
use std::collections::BTreeSet;
use std::time::Duration;
use xml::Element;

const CALL_TIMEOUT: Duration = Duration::from_secs(30);
/// The time that the command of `update` takes before it reboots its node or fails.
const UPDATE_TAKES: Duration = Duration::from_secs(20);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Life {
    Running,
    Cancelled,
    /// The worker's code runs to its end, but nothing reaches the cluster.
    Dead,
}

enum Update {
    Installing { node: String, until: Duration, code: i32 },
    Rebooting { node: String },
    Ended(i32),
}

pub(super) struct Worker<'r, 's> {
    pub run: &'r mut Run,
    pub agenda: &'r mut Agenda<'s>,
    pub task: &'r Task,
    pub promise: Promise,
    /// The resources that the plan interrupts.
    pub planned: BTreeSet<String>,
    pub desk: &'r str,
    /// The request to the fencer whose answer is awaited.
    pub fencing: Option<i32>,
    life: Life,
    update: Option<Update>,
    has_begun: bool,
    is_undisturbed: bool,
}

impl<'r, 's> Worker<'r, 's> {
    pub fn new(run: &'r mut Run, agenda: &'r mut Agenda<'s>, desk: &'r str, task: &'r Task) -> Self {
        let (promise, is_undisturbed) = (Promise::new(run, task), !run.causes.is_any_open());
        let (planned, life) = (BTreeSet::new(), Life::Running);
        Worker {
            run,
            agenda,
            task,
            promise,
            planned,
            desk,
            fencing: None,
            life,
            update: None,
            has_begun: false,
            is_undisturbed,
        }
    }

    pub fn is_dead(&self) -> bool {
        self.life == Life::Dead
    }

    pub fn is_cancelled(&self) -> bool {
        self.life == Life::Cancelled
    }

    pub const fn has_begun(&self) -> bool {
        self.has_begun
    }

    /// Whether the cluster has had no fault but wrong clocks.
    pub const fn is_undisturbed(&self) -> bool {
        self.is_undisturbed
    }

    /// Lets time pass, with the faults that are due.
    pub fn pass(&mut self, span: Duration) {
        let end = self.run.clock() + span;
        while self.run.clock() < end && self.run.world.storm().is_none() {
            let (now, first_fact) = (self.run.clock(), self.run.world.physics.facts().len());
            self.run.causes.add_plan(now, &self.planned);
            let next = self.agenda.moments.first().map_or(Duration::MAX, |moment| moment.at);
            self.run.pass_to(end.min(next).min(now + Duration::from_secs(1)));
            if next <= self.run.clock()
                && let Some(moment) = self.agenda.next()
            {
                self.inject(&moment.fault);
            }
            self.continue_update();
            let mut facts = self.run.world.physics.facts().iter().skip(first_fact);
            if facts.any(|fact| fact.node == self.desk && matches!(fact.what, What::Dead | What::Booted)) {
                self.life = Life::Dead;
            }
        }
    }

    fn inject(&mut self, fault: &Fault) {
        self.run.world.note("--", fault);
        match fault {
            Fault::Cancel => self.life = self.life.max(Life::Cancelled),
            Fault::KillWorker => self.life = Life::Dead,
            Fault::Calendar(..) | Fault::Mend | Fault::Heal | Fault::Start(_) | Fault::Operate(..) => {}
            // It forgets where the fence device runs, which shifts the balance that places resources without stickiness.
            Fault::Refresh => {
                self.is_undisturbed = false;
                self.run.causes.add(self.run.clock(), &Fault::Clear(String::new()));
            }
            _ => self.is_undisturbed = false,
        }
        self.run.apply(fault);
    }

    fn continue_update(&mut self) {
        self.update = match self.update.take() {
            Some(Update::Installing { node, .. })
                if !self.run.world.physics.has_power(&node) || !self.run.world.can_hear(self.desk, &node) =>
            {
                Some(Update::Ended(1))
            }
            Some(Update::Installing { node, until, code: 0 }) if until <= self.run.clock() => {
                self.agenda.end_update(self.run, &node);
                self.run.apply(&Fault::Stop(node.clone()));
                Some(Update::Rebooting { node })
            }
            Some(Update::Installing { until, code, .. }) if until <= self.run.clock() => {
                Some(Update::Ended(code))
            }
            Some(Update::Rebooting { node }) if self.run.world.is_off(&node) => {
                self.run.world.crash(&node);
                self.run.apply(&Fault::Start(node));
                Some(Update::Ended(0))
            }
            unchanged => unchanged,
        };
    }

    /// Sends a request whose effect shows in the CIB.
    fn tell(&mut self, service: Service, message: Element) -> Result<(), Failure> {
        let (now, is_dead, world) = (self.run.world.now().instant, self.is_dead(), &mut self.run.world);
        world.physics.trace(now, checker::Event::Refresh);
        world.physics.trace(now, checker::Event::Change);
        let sent = if is_dead { None } else { world.tell(self.desk, service, message) };
        self.pass(Duration::from_millis(2));
        sent.map(drop).ok_or_else(|| Failure::new(ExitCode::DISCONNECT, "the daemon does not answer"))
    }

    fn call(&mut self, command: &Command) -> Result<Reply, Failure> {
        let lost = || Failure::new(ExitCode::DISCONNECT, "the CIB manager does not answer");
        // This code is not retried, which ends the operation soon.
        if self.is_dead() || self.run.world.storm().is_some() {
            self.life = Life::Dead;
            return Err(Failure::bare(ExitCode::ERROR));
        }
        let (world, client) = (&mut self.run.world, self.task.job().client());
        let call = world.tell(self.desk, Service::Based, register(client, 0)).ok_or_else(lost)?;
        let message = command.to_xml().with_attr("cib_callid", call).with_attr("cib_clientname", client);
        let request = world.tell(self.desk, Service::Based, message).ok_or_else(lost)?;
        let (deadline, mut pause) = (self.run.clock() + CALL_TIMEOUT, Duration::from_millis(2));
        while self.run.clock() < deadline
            && self.run.world.runs(self.desk, Service::Based)
            && self.run.world.storm().is_none()
        {
            self.pass(pause);
            self.run.world.take_answer(call);
            if let Some(answer) = self.run.world.take_answer(request) {
                return Reply::from_xml(&answer).map_err(|_| lost());
            }
            pause = (pause * 2).min(Duration::from_millis(200));
        }
        Err(lost())
    }
}

impl Environment for Worker<'_, '_> {
    fn now(&self) -> Now {
        self.run.world.now_at(self.desk)
    }

    fn sleep(&mut self, duration: Duration) {
        self.pass(duration);
    }

    fn read(&mut self) -> Result<Reading, Failure> {
        let reply = self.call(&Command::new("cib_query", 1, option::SYNC | option::SCOPE_LOCAL))?;
        let cib = reply.data.ok_or_else(|| Failure::bare(reply.rc.exit_code()))?;
        let cib = if matches!(self.task, Task::Witness(_) | Task::Override) {
            self.with_witness_reports(cib)
        } else {
            cib
        };
        Ok(Reading { cib, is_partial: false })
    }

    fn write(&mut self, old: &Element, new: &Element, guard: Guard) -> Result<bool, Failure> {
        let Some(mut patch) = cib::patch::make(old, new) else { return Ok(true) };
        patch.remove_elements(|child| child.name() == "version");
        if guard != Guard::Nothing {
            patch.insert(0, operations::patch_versions(cib::Version::of(old)));
        }
        self.run.world.physics.trace(self.run.world.now().instant, checker::Event::Change);
        if matches!(self.task, Task::Maintain(true) | Task::Disarm(true)) && !self.is_dead() {
            self.run.begin_maintenance();
        }
        match self.call(&Command::new(cib::Operation::ApplyPatch.as_str(), 1, option::SYNC).data(patch))?.rc {
            LegacyRc::OK => Ok(true),
            LegacyRc::OLD_DATA | LegacyRc::DIFF_RESYNC => Ok(false),
            rc => Err(Failure::new(rc.exit_code(), rc.text())),
        }
    }

    fn is_live(&self) -> bool {
        true
    }

    fn change_attributes(&mut self, body: Body) -> Result<(), Failure> {
        if let Task::Prove(node) = self.task {
            self.run.causes.add(self.run.clock(), &Fault::HangSbd(node.clone()));
        }
        self.tell(Service::Attrd, attrd::Message::new("operator", body).to_xml("operator"))
    }

    fn forget_history(&mut self, _: &Cluster, node: &str, history: &Element) -> Result<(), Failure> {
        let mut primitive = Element::new("primitive");
        ["id", "class", "provider", "type"]
            .into_iter()
            .for_each(|it| primitive.set_attr_opt(it, history.attr(it)));
        let request = Envelope::forget_history("operator", 1, primitive, node, node);
        self.tell(Service::Controld, request.to_xml("operator", CompatLevel::NEWEST.feature_set()))
    }

    fn confirm_off(&mut self, node: &str) -> Result<(), Failure> {
        if !self.is_dead() {
            if !self.run.world.physics.has_power(node) {
                self.run.world.physics.confirm(node);
            }
            self.run.apply(&Fault::Confirm(self.desk.to_owned(), node.to_owned()));
        }
        Ok(())
    }

    fn witness(&mut self) -> Result<&mut (dyn WitnessAccess + '_), Failure> {
        if self.is_dead() { Err(Failure::bare(ExitCode::ERROR)) } else { Ok(self) }
    }

    fn fencer(&mut self) -> Result<&mut (dyn FencerAccess + '_), Failure> {
        if self.is_dead() { Err(Failure::bare(ExitCode::ERROR)) } else { Ok(self) }
    }

    fn local_node(&self) -> Option<String> {
        Some(self.desk.to_owned())
    }

    fn interruption(&self) -> Option<Interruption> {
        match self.life {
            Life::Running => None,
            Life::Cancelled => Some(Interruption::Cancel),
            Life::Dead => Some(Interruption::Terminate),
        }
    }

    fn report(&mut self, event: Event) {
        self.has_begun |= event == Event::Begun;
        self.run.world.note(self.desk, format_args!("operation: {event:?}"));
    }

    fn start_command(&mut self, command: &str, node: &str) -> Result<(), Failure> {
        let code = command.parse().ok().filter(|_| !self.is_dead()).ok_or(Failure::bare(ExitCode::ERROR))?;
        if self.run.world.physics.serves(node) {
            violate(
                self.run,
                "stays drained",
                format!("the update of {node} begins while it runs resources"),
            );
        }
        self.agenda.updating.entry(node.to_owned()).or_insert(self.run.world.physics.facts().len());
        self.update =
            Some(Update::Installing { node: node.to_owned(), until: self.run.clock() + UPDATE_TAKES, code });
        Ok(())
    }

    fn poll_command(&mut self) -> Result<(String, Option<CommandEnd>), Failure> {
        let code = match self.update {
            Some(Update::Ended(code)) => Some(code),
            // Like `reboot`, it returns before the node has gone.
            Some(Update::Rebooting { .. }) => Some(0),
            _ => None,
        };
        Ok((String::new(), code.map(CommandEnd::Exit)))
    }
}
