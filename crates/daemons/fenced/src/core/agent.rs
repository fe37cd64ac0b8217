// SPDX-License-Identifier: GPL-2.0-or-later
//! Converts between the fencer's types and those of `agents::fence`: capabilities, invocations and results.

use super::{Capabilities, Event, Run};
use agents::{Description, Invocation, Outcome, Verdict, fence};
use messages::execd::Parameters;
use messages::fencer::{ActionResult, SupportFlags};
use model::ExitCode;

impl From<&Description> for Capabilities {
    fn from(description: &Description) -> Capabilities {
        let mut flags = SupportFlags::default();
        for (action, flag) in [
            ("list", SupportFlags::LIST),
            ("status", SupportFlags::STATUS),
            ("reboot", SupportFlags::REBOOT),
            ("on", SupportFlags::ON),
        ] {
            if description.action(action).is_some() {
                flags.insert(flag);
            }
        }
        if description.action("on").is_some_and(|on| on.automatic) {
            flags.insert(SupportFlags::AUTO_UNFENCE);
        }
        let on_target = description.actions.iter().filter(|action| action.on_target);
        Capabilities {
            flags,
            on_target: on_target.map(|action| action.name.clone()).collect(),
            host_argument: description.host_argument().map(str::to_owned),
        }
    }
}

impl Run {
    /// Builds the agent call. `parameters` are the device's, with CIB secrets substituted.
    pub fn call<'a>(&'a self, parameters: &'a Parameters) -> fence::Call<'a> {
        fence::Call {
            agent: &self.agent,
            action: &self.action,
            target: self.target.as_deref(),
            alias: self.alias.as_deref(),
            parameters,
            host_argument: self.host_argument.as_deref(),
            timeout_ms: u64::from(self.timeout_s) * 1000,
        }
    }
}

impl Event {
    /// Builds the event for an agent's exit.
    pub fn exited(invocation: &Invocation, outcome: Outcome) -> Event {
        let Verdict { rc, status, reason } = fence::verdict(invocation, &outcome);
        let output = (!outcome.stdout.is_empty()).then_some(outcome.stdout);
        let result = ActionResult { exit: ExitCode::new(rc.value()), status, reason, output, evidence: None };
        Event::Exited { pid: outcome.pid, result }
    }
}
