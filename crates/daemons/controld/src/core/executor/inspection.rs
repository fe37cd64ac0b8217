// SPDX-License-Identifier: GPL-2.0-or-later
//! Has an executor run the agent that checks its node for a drill. The agent has a queue of its own and leaves no history, so it
//! delays no recovery. It reads the CIB itself: a request cannot choose what runs as root, only what is looked for.

use super::Call;
use crate::core::context::Operations;
use messages::controller::Envelope;
use messages::execd::{self, Agent, Command, Exec, OpResult, Request};
use messages::inspection::{self, AGENT};
use model::{ExecStatus, Interval, NodeName, OcfCode};
use xml::Element;

/// No configured resource can have this ID.
pub(super) const RESOURCE: &str = "#inspection";
/// The agent's time to report after its checks have timed out.
const REPORT_S: u64 = 2;

/// Linux limits a variable to 128 KiB (`MAX_ARG_STRLEN` in execve(2)).
const PARAMETER_BYTES_MAX: usize = 100 << 10;

/// Splits a text into at least one part. It ends before a line that is too long.
fn parts(text: &str) -> impl Iterator<Item = &str> {
    let mut rest = Some(text);
    std::iter::from_fn(move || {
        let (part, more) = rest?.split_at(inspection::whole_lines(rest?, PARAMETER_BYTES_MAX).len());
        rest = Some(more).filter(|more| !more.is_empty() && !part.is_empty());
        Some(part)
    })
}

impl Operations<'_> {
    pub fn inspect(&mut self, message: &Envelope, request: &inspection::Request) {
        if !NodeName::same(&request.node, &self.executor.site.name) {
            return self.at_remote(&request.node, |remote| remote.inspect(message, request));
        }
        if !self.executor.connected || self.executor.inspection.is_some() {
            let why = if self.executor.connected {
                "another drill is checking it"
            } else {
                "its executor is not connected"
            };
            return self.io.relay(inspection::reply(message, Err(why.to_owned())));
        }
        self.executor.inspection = Some(Box::new(message.clone()));
        let agent = Agent { class: "ocf".into(), provider: Some("systole".into()), kind: AGENT.into() };
        self.call(
            Command::new(Request::RegisterResource { resource: RESOURCE.into(), agent }),
            Call::Inspection,
        );
        let user = message.extra("crm_user").unwrap_or("root");
        let parameters = [
            ("node", request.node.clone()),
            ("user", user.to_owned()),
            ("timeout", request.timeout_s.to_string()),
        ];
        let parameters = parameters.map(|(name, value)| (format!("drill_{name}"), value));
        let things = request.things.iter().flat_map(|all| parts(all)).enumerate();
        let things = things.map(|(index, part)| (format!("drill_things_{index}"), part.to_owned()));
        let exec = Exec {
            resource: RESOURCE.into(),
            action: inspection::ACTION.into(),
            interval: Interval::ZERO,
            timeout_ms: (request.timeout_s + REPORT_S) * 1000,
            start_delay_ms: 0,
            user_data: None,
            parameters: parameters.into_iter().chain(things).collect(),
        };
        self.call(
            Command { options: execd::OPT_NOTIFY_ORIGIN_ONLY, ..Command::new(Request::Exec(exec)) },
            Call::Inspection,
        );
    }

    pub(super) fn inspection_ended(&mut self, result: OpResult) {
        self.answer_inspection(match (result.status, result.rc) {
            (ExecStatus::Done, OcfCode::OK) => xml::parse(&result.output.unwrap_or_default())
                .map_err(|_| "its report is invalid, or over 1 MiB".to_owned()),
            (status, _) => Err(result.exit_reason.unwrap_or_else(|| status.as_str().to_owned())),
        });
    }

    pub(super) fn answer_inspection(&mut self, result: Result<Element, String>) {
        if let Some(message) = self.executor.inspection.take()
            && let Some(request) = inspection::Request::of(&message)
        {
            let result = result.map(|report| self.executor.last_inspections.pass(&request, report));
            self.io.relay(inspection::reply(&message, result));
        }
    }
}
