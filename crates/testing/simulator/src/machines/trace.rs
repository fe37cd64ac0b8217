// SPDX-License-Identifier: GPL-2.0-or-later
//! Gives the crate `checker` the trace that a lab's agents and power switch would write.

use super::agents::AGENT;
use super::{Due, Machines, What};
use crate::topology::RENAMED;
use checker::{Action, Call, Event, Notification};
use execd::core::Run;
use model::{Instant, OcfCode};
use std::time::Duration;

impl Machines {
    pub(crate) fn trace(&mut self, at: Instant, event: Event) {
        self.checker.observe(at.elapsed(), &event);
    }

    /// Iterates over the agents that have begun and not yet exited, except quick monitors.
    pub(crate) fn running_agents(&self) -> impl Iterator<Item = &Call> {
        self.due.values().filter_map(|due| if let Due::Exit(call, _) = due { Some(call) } else { None })
    }

    pub(super) fn trace_fact(&mut self, at: Instant, node: &str, what: &What) {
        let node = || node.to_owned();
        match what {
            What::Dead if self.has_power(&node()) => {
                // The world cuts the power at its next step, which may follow the switch's confirmation.
                let own = self.facts.iter().rev().filter(|fact| fact.node == node());
                let recent: Vec<What> =
                    own.take_while(|it| it.what != What::Booted).map(|it| it.what.clone()).collect();
                self.trace(at, Event::Off { node: node(), fenced: recent.contains(&What::Fenced) });
                if recent.first() == Some(&What::Confirmed) {
                    self.trace_fact(at, &node(), &What::Confirmed);
                }
            }
            What::Confirmed => {
                let node = node();
                self.trace(at, Event::Confirmed { node: node.clone() });
                let has_bad_switch =
                    self.slow_switch.contains_key(&node) || self.misreporting_switch.contains(&node);
                if has_bad_switch || self.has_sbd(&node) || self.is_guest(&node) {
                    self.trace(at, Event::Contact { node, is_sound: false });
                }
            }
            What::Booted => {
                // Its join tells the cluster that it has rebooted.
                self.trace(at, Event::Confirmed { node: node() });
                self.trace(at, Event::On { node: node() });
                self.trace(at, Event::Contact { node: node(), is_sound: false });
            }
            What::Quorate | What::Outvoted => {
                self.trace(at, Event::Quorum { node: node(), is_quorate: *what == What::Quorate })
            }
            What::Failed(resource) => {
                self.trace(at, Event::Died { node: node(), resource: resource.clone() })
            }
            _ => {}
        }
    }

    /// Traces an agent that begins now, and exits with `rc` after `takes`.
    pub(super) fn trace_agent(&mut self, node: &str, run: &Run, takes: Duration, rc: OcfCode) {
        let meta = |name: &str| run.parameters.get(&format!("CRM_meta_{name}")).map_or("", String::as_str);
        let call =
            |node: &str, action| Call { node: node.to_owned(), resource: run.resource.clone(), action };
        let action = match Action::named(&run.action) {
            Some(Action::Monitor) if !super::agents::recurs(run) => Action::Probe,
            Some(action) => action,
            None => {
                let Some(action) = Action::named(meta("notify_operation")) else { return };
                for subject in meta(&format!("notify_{action}_uname")).split_whitespace() {
                    let (about, is_post) =
                        (call(subject.trim_end_matches(RENAMED), action), meta("notify_type") == "post");
                    self.trace(
                        self.now,
                        Event::Notified(Notification { recipient: node.to_owned(), is_post, about }),
                    );
                }
                return;
            }
        };
        // A quick monitor delays nothing, and must not make the cluster look busy.
        if action == Action::Monitor && takes <= AGENT {
            return self.trace(self.now, Event::End(call(node, action), rc.value()));
        }
        self.trace(self.now, Event::Begin(call(node, action)));
        self.later(self.now + takes, Due::Exit(call(node, action), rc));
    }
}
