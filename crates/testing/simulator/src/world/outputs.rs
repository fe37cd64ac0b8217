// SPDX-License-Identifier: GPL-2.0-or-later
//! Executes the daemons' outputs.

use super::sbd::SbdInput;
use super::{Caller, Delivery, IPC_DELAY, PLANS_MAX, Place, World};
use crate::erased::{AnyEffect, AnyEvent};
use crate::timeline::{Event, Order};
use messages::core::{ClientId, EffectId, Input, Output, Service};
use model::{ExitCode, Instant};
use pacemakerd::core::ProcessExit;
use xml::Element;

/// The livelock threshold for consecutive outputs of one daemon.
const OUTPUTS: usize = 20_000;

impl World {
    /// Executes a daemon's pending outputs and schedules its next wake-up.
    pub(super) fn drain(&mut self, place: Place) {
        self.witness_states(place);
        for round in 0.. {
            if round > OUTPUTS {
                self.storm = Some(format!("livelock: {place:?} produces outputs endlessly"));
                return;
            }
            let Some(process) = self.processes.get_mut(&place) else { return };
            let Some(output) = process.core.poll(self.digest.as_mut()) else { break };
            if let Some(digest) = self.digest.as_mut().filter(|_| !matches!(output, Output::Log { .. })) {
                digest.add_origin(self.clock, place.0, place.1);
            }
            self.carry_out(place, output);
        }
        let Some(process) = self.processes.get_mut(&place) else { return };
        if process.core_clock.alarm(Instant::default()).is_none() {
            process.wake = None;
        }
        if let Some(due) = process.alarm()
            && process.wake != Some(due)
        {
            process.wake = Some(due);
            let incarnation = process.incarnation;
            let delay = self.clock_of(place.0).reaches(due).saturating_sub(self.clock);
            self.schedule(delay, Delivery::Wake { to: place, incarnation });
        }
    }

    fn carry_out(&mut self, place: Place, output: Output<AnyEffect>) {
        match output {
            Output::Respond { client, request, message } => {
                if place.1 == Service::Schedulerd {
                    let count = self.plans.count(self.clock);
                    if count > PLANS_MAX {
                        self.storm = Some(format!(
                            "livelock: {count} scheduler runs since second {}",
                            self.plans.since
                        ));
                    }
                    self.scheduler_has_planned(place.0);
                }
                self.respond(client, request, message);
            }
            Output::Event { client, message } => match self.connections.get(&client) {
                Some(&(Caller::Daemon(to), (_, service))) => {
                    if service == Service::Schedulerd {
                        self.walks.planned(place.0, &message);
                        // The expiry of a failure causes a new plan, like a command.
                        let mut actions = message.descendants();
                        if actions.any(|action| action.attr("operation") == Some("clear_failcount")) {
                            self.physics.trace(self.now().instant, checker::Event::Change);
                        }
                    }
                    self.overhear(place.0, &message, service);
                    self.deliver(IPC_DELAY, to, Input::ServiceEvent { service, message });
                }
                Some((Caller::Outside, _)) => self.heard.push((self.name(place.0), message)),
                Some(&(Caller::Sbd(node), (_, service))) => {
                    self.deliver_to_sbd(node, SbdInput::Event(service, message))
                }
                Some(&(Caller::Proxy(node, effect), _)) => {
                    self.tell_controller(
                        IPC_DELAY,
                        node,
                        effect,
                        controld::core::Event::Received { answers: None, message },
                    );
                }
                None => {}
            },
            Output::Disconnect { client } => self.disconnect(client),
            Output::Call { service, call, respond, message } => {
                // The end of a lease changes the configuration, like a command.
                let is_hold =
                    |it: &xml::Element| it.id().is_some_and(|id| id.starts_with(operations::HOLD_PREFIX));
                if message.attr("cib_op") == Some("cib_delete") && message.descendants().any(is_hold) {
                    self.physics.trace(self.now().instant, checker::Event::Change);
                }
                self.overhear(place.0, &message, service);
                if service == Service::Schedulerd {
                    self.walks.plans(place.0, &message);
                } else if (place.1, service) == (Service::Controld, Service::Based) {
                    self.walks.recorded(place.0, &message);
                }
                let server = (place.0, service);
                if let Some(&client) = self.clients.get(&(Caller::Daemon(place), server)) {
                    let input =
                        Input::ClientMessage { client, request: call, wants_response: respond, message };
                    self.deliver(IPC_DELAY, server, input);
                }
            }
            Output::Send { to, message } => {
                let action = message.descend(&["crm_xml", "rsc_op"]);
                if let Some(key) = action.and_then(|action| action.attr("transition-key")) {
                    self.walks.asks(place.0, key);
                }
                self.send(place, to.as_deref(), &message);
            }
            Output::Log { level, text } => {
                let name = self.name(place.0);
                self.note(&name, format_args!("{} {level:?}: {text}", place.1.program()));
                if place.1 == Service::Schedulerd && text.contains(schedulerd::core::NOT_SAFE) {
                    self.unsafe_plans.push(format!("{text}, after {:.3?}", self.clock));
                }
                self.witness(place.0, || Event::Log(place.1, level, text));
            }
            Output::Effect { id, effect } => match effect.downcast::<pacemakerd::core::Effect>() {
                Ok(effect) => self.supervise(place, id, *effect),
                Err(effect) => {
                    if let Some(effect) = self.link_effect(place, id, effect) {
                        self.physical_effect(place, id, effect, |event| event);
                    }
                }
            },
            Output::Exit { code } => {
                let name = self.name(place.0);
                self.note(&name, format_args!("{} exits with {}", place.1.program(), code.value()));
                let is_called = self.processes.get(&place).is_none_or(|process| process.called_off);
                if code == ExitCode::OK && !is_called {
                    let text = format!("{} on {name}, at {:.3?}", place.1.program(), self.clock);
                    self.ended_uncalled.push(text);
                }
                if code == ExitCode::PANIC {
                    self.panic_requests.insert(place.0);
                }
                self.end(place, ProcessExit::Exited(code));
                self.announce_membership();
            }
        }
    }

    /// Executes an effect on the machines, and delivers its outcomes converted by `wrap`.
    pub(super) fn physical_effect(
        &mut self,
        place: Place,
        id: EffectId,
        effect: AnyEffect,
        wrap: fn(AnyEvent) -> AnyEvent,
    ) {
        let (now, node) = (self.now(), self.name(place.0));
        let order = self.journal.as_ref().and_then(|_| Order::read(&*effect));
        if let Some(effect) = effect.downcast_ref() {
            self.watch(place, id, effect, wrap);
        }
        let (is_fence_agent, first) = match effect.downcast_ref() {
            Some(&fenced::core::Effect::Kill(run)) => return self.kill_fence_agent(place, run),
            other => (matches!(other, Some(fenced::core::Effect::Run(_))), self.physics.last_scheduled() + 1),
        };
        let outcomes = self.physics.effect(now, &node, place.1, effect);
        if is_fence_agent {
            self.fence_agents.insert((place.0, id), first..=self.physics.last_scheduled());
        }
        if let Some(event) = order.and_then(|order| order.fulfilled(&outcomes)) {
            self.witness(place.0, || event);
        }
        for (delay, event) in outcomes {
            self.deliver(delay, place, Input::Done { effect: id, event: wrap(event) });
        }
    }

    /// A device action that the agent has not yet triggered does not take place.
    fn kill_fence_agent(&mut self, place: Place, run: EffectId) {
        let Some(scheduled) = self.fence_agents.remove(&(place.0, run)) else { return };
        self.physics.call_off(&scheduled);
        self.queue.retain(|delivery| {
            !matches!(delivery, Delivery::Input { to, input: Input::Done { effect, .. }, .. } if (*to, *effect) == (place, run))
        });
        let result = messages::fencer::ActionResult::not_done(model::ExecStatus::Cancelled, "killed");
        let event = Box::new(fenced::core::Event::Exited { pid: None, result });
        self.deliver(IPC_DELAY, place, Input::Done { effect: run, event });
    }

    /// Records an executor's requests and results.
    pub(super) fn overhear(&mut self, node: u32, message: &Element, service: Service) {
        if service != Service::Execd {
            return;
        }
        let told = message.child("lrmd_calldata").and_then(|data| data.child("lrmd_rsc"));
        let (part, begins) = told.map_or((message, false), |told| (told, true));
        let Some(key) = part.attr("lrmd_rsc_userdata_str") else { return };
        let text = |name: &str| part.attr(name).unwrap_or_default();
        let interval = part.attr("lrmd_rsc_interval").unwrap_or("0");
        let action = format!("{}_{}_{interval}", text("lrmd_rsc_id"), text("lrmd_rsc_action"));
        if begins {
            self.walks.asks(node, key);
            self.walks.begins(key, &action, self.clock);
        } else {
            self.walks.ended(key);
        }
    }

    fn respond(&mut self, client: ClientId, request: i32, message: Element) {
        match self.connections.get(&client) {
            Some(&(Caller::Daemon(to), (_, service))) => {
                self.deliver(IPC_DELAY, to, Input::ServiceResponse { service, call: request, message });
            }
            Some((Caller::Outside, _)) if self.asked.remove(&request) => {
                self.answers.insert(request, message);
            }
            Some(&(Caller::Sbd(node), (_, service))) => {
                self.deliver_to_sbd(node, SbdInput::Response(service, request, message))
            }
            Some(&(Caller::Proxy(node, effect), _)) => {
                let event = controld::core::Event::Received { answers: Some(request), message };
                self.tell_controller(IPC_DELAY, node, effect, event);
            }
            Some((Caller::Outside, _)) | None => {}
        }
    }
}
