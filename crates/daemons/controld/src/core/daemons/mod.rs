// SPDX-License-Identifier: GPL-2.0-or-later
//! The connections to the other daemons of this node, and the dispatch of their messages.

mod attrd;
mod cib;
mod cib_events;
mod fencer;
mod fencing_failures;
mod parking;
mod status;

use super::Controld;
use super::node::witness;
use super::signal::Signal;
use super::state::State;
pub(super) use attrd::{AttrdQueue, Attribute, failcount_name, lastfailure_name};
pub(super) use cib::{CibCalls, CibReply, Purpose, SyncScope};
pub(super) use fencer::{FenceCall, Fencer, describe};
use messages::core::{Level, Service};
use messages::execd::Notify;
use messages::fencer::{ActionResult, Event};
use model::ExecStatus;
pub(super) use parking::ParkDue;
pub(super) use status::{Locks, ParkMark};
use std::time::Duration;
use xml::Element;

impl Controld {
    pub(super) fn service_up(&mut self, service: Service) {
        match service {
            Service::Based => self.cx.cib().connect(),
            Service::Execd => self.cx.operations().connect(),
            Service::Fenced => {
                self.cx.fencer.connect(&mut self.cx.io);
                self.cx.operations().ask_for_admission();
                self.cx.remote_watchdogs().publish_all();
                self.daemon_returned();
            }
            Service::Attrd => {
                self.cx.attrd().connect();
                self.cx.attrd.absence.reconnected();
                self.daemon_returned();
            }
            Service::Schedulerd => self.scheduler_up(),
            Service::Pacemakerd | Service::Controld => {}
        }
    }

    pub(super) fn service_down(&mut self, service: Service) {
        let (cx, is_starting) = (&mut self.cx, matches!(self.state, State::Starting));
        match service {
            Service::Based => {
                cx.cib.disconnected();
                if !is_starting && !self.state.is_exiting() {
                    cx.io.raise(Signal::Lost(service));
                }
            }
            Service::Execd => {
                if std::mem::take(&mut cx.executor.connected) && !is_starting {
                    cx.io.raise(Signal::Lost(service));
                }
            }
            Service::Fenced => {
                cx.io.log(Level::Error, "Lost fencer connection (will attempt to reconnect)");
                let calls = cx.fencer.disconnected();
                if let Some(dc) = self.state.dc() {
                    dc.fencer_lost(&mut cx.io, &cx.view, &cx.fencer, calls);
                }
            }
            Service::Attrd => cx.attrd.disconnected(),
            Service::Schedulerd => self.scheduler_down(),
            Service::Pacemakerd | Service::Controld => {}
        }
    }

    pub(super) fn response(&mut self, service: Service, call: i32, message: &Element) {
        match service {
            Service::Based => self.cib_message(message),
            Service::Execd => self.cx.operations().response(call, message),
            Service::Fenced => {
                if !self.cx.fencer.registered(call, message) {
                    self.cx.remote_watchdogs().targets_listed(call, message);
                }
            }
            Service::Attrd => {
                self.cx.attrd.answered(call, self.cx.io.now.instant);
                witness::read_attribute(&mut self.cx.roster(), message);
            }
            // Only acknowledgements; results come as events.
            Service::Schedulerd | Service::Pacemakerd | Service::Controld => {}
        }
    }

    pub(super) fn event(&mut self, service: Service, message: &Element) {
        match service {
            Service::Based => self.cib_message(message),
            Service::Execd => match Notify::from_xml(message) {
                Some(Notify::Executed(result)) => self.cx.operations().operation_ended(*result),
                Some(Notify::SecondCopies(units)) => self.cx.operations().second_copies_changed(&units),
                Some(Notify::Handled { .. } | Notify::NewClient) | None => {}
            },
            Service::Fenced => self.fencer_event(message),
            Service::Schedulerd => self.scheduler_answer(message),
            Service::Attrd | Service::Pacemakerd | Service::Controld => {}
        }
    }

    fn fencer_event(&mut self, message: &Element) {
        match Event::from_xml(message) {
            Some(Event::Fence(notice)) => self.cx.fence_notice(&notice, self.state.dc()),
            Some(Event::Reply(reply)) => {
                if let Some(call) = self.cx.fencer.take_call(reply.call_id) {
                    self.fencing_answered(reply.call_id, &call, &reply.result);
                } else if !self.cx.operations().admission_answered(&reply)
                    && let Some(dc) = self.state.dc()
                {
                    dc.device_checks.answered(&mut self.cx.io, &self.cx.view, &reply, message);
                }
            }
            Some(Event::Timeout { call_id, timeout_s }) => {
                self.cx
                    .fencer
                    .extend_call(call_id, self.cx.io.now.instant + Duration::from_secs(timeout_s.into()));
            }
            Some(Event::HistorySynced) => self.cx.fencer.history_synced(),
            Some(Event::HistoryChanged | Event::Configuration { .. }) | None => {}
        }
    }

    pub(super) fn expire_fencing_calls(&mut self) {
        let result = ActionResult::not_done(ExecStatus::Timeout, "Fencer did not answer in time");
        for (id, call) in self.cx.fencer.take_expired(self.cx.io.now.instant) {
            self.fencing_answered(id, &call, &result);
        }
    }

    fn fencing_answered(&mut self, id: i32, call: &FenceCall, result: &ActionResult) {
        match self.state.dc() {
            Some(dc) => {
                let is_unanswered = result.status == ExecStatus::Timeout && dc.is_action(call, "on");
                dc.fencing_answered(&mut self.cx.node_recorder(), id, call, result);
                // A node takes part in its own unfencing, and nothing else may be asked of it before that (rule L4).
                if is_unanswered {
                    dc.suspect(&mut self.cx.roster(), &call.target);
                }
            }
            None => {
                let text = format!("Result of fence operation {id}: {} | key={}", describe(result), call.key);
                self.cx.io.log(Level::Notice, text);
            }
        }
    }
}
