// SPDX-License-Identifier: GPL-2.0-or-later
//! The bodies of the API's requests and responses. The OpenAPI description is generated from them.

use crate::bench::Machine;
use model::ExitCode;
use reports::records;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

macro_rules! bodies {
    ($derives:tt $options:tt $($(#[$about:meta])* $name:ident { $($(#[$of:meta])* $field:ident: $type:ty),* $(,)? })*) => {$(
        #[derive $derives]
        #[serde $options]
        $(#[$about])*
        pub struct $name { $($(#[$of])* pub $field: $type),* }
    )*};
}

// Requests. A handler names what is missing.
bodies! {
    (Deserialize, JsonSchema) ()
    Credentials {
        user: Option<String>, password: Option<String>, key: Option<String>, login: Option<String>, answer: Option<String>,
    }
    ChangeRequest {
        action: Option<String>, resource: Option<String>, node: Option<String>,
        command: Option<String>, text: Option<String>, from: Option<String>, base: Option<String>,
        revision: Option<String>, configuration: Option<String>, force: Option<bool>, ticket: Option<String>,
    }
    Inquiry { ticket: String }
    /// `of` is `meta`, `operation` or `parameter`. The last needs the `agent`.
    Entered { of: String, name: String, value: String, agent: Option<String> }
    Draft { text: String }
    Switch { node: String, power: Option<bool>, cable: Option<bool> }
}

// Responses.
bodies! {
    (Serialize, JsonSchema) (rename_all = "kebab-case")
    Refusal { error: String, #[serde(flatten)] question: Option<Question> }
    Question { login: String, prompt: String, secret: bool, notes: Vec<String> }
    Done { ok: bool }
    LoggedIn { user: String }
    Session {
        user: String, read_only: bool, denied: watch::Denials, bench: bool, version: &'static str, host: String, port: u16,
    }
    /// Without `expected`, nothing is known against the value. Unless it is `certain`, the agent may take the value all the same.
    Judgement { expected: Option<String>, certain: bool }
    Configuration { configuration: String, text: String }
    Validation { errors: Vec<LocatedError> }
    /// Lines and columns count from 1.
    LocatedError { line: Option<usize>, column: Option<usize>, text: String }
    Agents { agents: Vec<String> }
    Agent {
        name: String, summary: Option<String>, description: Option<String>, parameters: Vec<Parameter>,
        actions: Vec<AgentAction>,
    }
    Parameter {
        name: String, r#type: String, required: bool, advanced: bool, deprecated: bool, secret: bool,
        default: Option<String>, values: Vec<String>, summary: Option<String>, description: Option<String>,
    }
    AgentAction { name: String, timeout: Option<String>, interval: Option<String>, role: Option<String> }
    MetaAttributes { primitive: Vec<Parameter>, group: Vec<Parameter>, clone: Vec<Parameter>, bundle: Vec<Parameter> }
    Preview {
        command: String, configuration: String, took: BTreeMap<String, watch::Durations>, notes: Vec<String>,
        ticket: String,
        #[schemars(schema_with = "plan_report")] report: crate::tool::Members,
    }
    #[derive(Clone)]
    Applied { command: String, ok: bool, code: Option<i32>, said: String, fate: Fate }
    Moments { moments: Vec<watch::SavedInput> }
    Journal { lines: Vec<watch::Line> }
    Machines { served_by: Option<String>, machines: Vec<Machine> }
}

/// What became of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Fate {
    Running,
    Done,
    Failed,
    /// The command was killed, timed out or lost its connection, and may have had its effect.
    Unknown,
    /// It has not been requested, and no longer can be.
    Withdrawn,
}

impl Applied {
    pub fn without_result(command: &str, fate: Fate) -> Applied {
        Applied { command: command.to_owned(), ok: false, code: None, said: String::new(), fate }
    }

    pub fn of(command: String, outcome: watch::Outcome) -> Applied {
        let fate = match outcome.code.map(ExitCode::new) {
            Some(ExitCode::OK) => Fate::Done,
            Some(ExitCode::TIMEOUT | ExitCode::DISCONNECT) | None => Fate::Unknown,
            Some(_) => Fate::Failed,
        };
        Applied { command, ok: fate == Fate::Done, code: outcome.code, said: outcome.output, fate }
    }
}

// The parts of our commands' reports that the server acts on. It passes the rest on unread.
bodies! {
    (Default, Deserialize) (default)
    Report {
        status: Status, conflict: Vec<Conflict>, operation: Notes, plan: Option<serde::de::IgnoredAny>,
        explanation: Explanation, drill: Drill,
    }
    Status { errors: Errors }
    Errors { error: Vec<String> }
    Conflict { text: String }
    Notes { note: Vec<String> }
    Explanation { changes: Search }
    Search { change: Vec<Suggestion> }
    Suggestion { command: Option<String> }
    Drill { result: String, fault: Vec<Fault> }
    Fault { kind: String, name: String, node: String, result: String, evidence: String }
}

impl Report {
    /// The result is empty if the text is no report.
    pub fn read(json: &str) -> Report {
        serde_json::from_str(json).unwrap_or_default()
    }
}

/// Returns the schema of a command's report, which has one of these records unless the command has failed.
macro_rules! report {
    ($($name:ident: $record:ident),*) => {
        |generator: &mut schemars::SchemaGenerator| schemars::json_schema!({
            "type": "object",
            "required": ["api-version", "request", "status"],
            "properties": {
                "api-version": { "type": "string" },
                "request": { "type": "string" },
                "status": generator.subschema_for::<records::Status>(),
                $((stringify!($name)): generator.subschema_for::<records::$record>()),*
            },
        })
    };
}
pub(crate) use report;

fn plan_report(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
    report!(plan: Plan)(generator)
}
