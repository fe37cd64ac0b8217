// SPDX-License-Identifier: GPL-2.0-or-later
//! The route table, used both for dispatch and for the OpenAPI description.

use crate::api::{self, ApiRequest};
use crate::app::App;
use crate::reply::{ApiError, Reply};
use crate::shape::schema;
use hyper::Method;
use serde_json::{Value, json};
use std::pin::Pin;
use std::sync::Arc;

/// A handler's future.
pub type ReplyFuture = Pin<Box<dyn Future<Output = Result<Reply, ApiError>> + Send>>;

/// An API endpoint.
pub struct Route {
    pub method: Method,
    pub path: &'static str,
    pub about: &'static str,
    /// Query parameters: name, required, description.
    pub takes: &'static [(&'static str, bool, &'static str)],
    /// The shape of the request body.
    pub body: Option<&'static str>,
    /// The shape of the response.
    pub gives: &'static str,
    /// A session is required.
    pub login: bool,
    pub handler: fn(Arc<App>, ApiRequest) -> ReplyFuture,
}

const AT: (&str, bool, &str) =
    ("at", false, "Name of a saved scheduler input from /api/v1/moments; default: the live CIB");
const STATE: &str =
    "{revision: text, taken: number, configuration: text, trouble: text|null, state: {*: {*: any}}}";
const DONE: &str = "{error?: text, ok?: flag}";
/// Wraps a shape in the fields common to all reports.
macro_rules! report {
    ($body:literal) => {
        concat!("{api-version: text, request: text, status: {code: number, message: text, errors?: {error: [text]}}, ", $body, "}")
    };
}
const PLACE: &str = "a location consists of a node and a role";
const EXPLANATION: &str = report!(
    "overview?: {well: number, healthy: flag, prospect: text, \
     health: {level: text, concern?: [{level: text, kind: text, node?: text, resource?: text, title: text, detail?: text, command?: text}]}, \
     resource?: [{id: text, fortune: text, cause?: text, problem?: text, failure?: text, hint?: text, now?: [{node: text, role: text}], \
     next?: [{node: text, role: text}]}], held-up?: [text], node?: [{name: text, reason: text}]}, \
     explanation?: {resource: text, kind: text, within?: text, cause?: text, choice?: text, hint?: text, \
     prospect: text, now?: [{node: text, role: text}], \
     next?: [{node: text, role: text}], note?: [text], node?: [{name: text, verdict: text, score?: number, reason?: [text], \
     term?: [any]}], promotion?: any, action?: [any], part?: [any], changes?: {runs: number, complete: flag, \
     other-cause?: [text], change?: [{text: text, to?: text, role?: text, amount?: number, command?: text, also?: [text]}], \
     barred?: [{node: text, reason?: [text]}]}}"
);
macro_rules! plan {
    () => {
        report!(
    "plan?: {complete: flag, rounds: number, interrupts: flag, certain: flag, caveat?: [{kind: text, text: text}], \
     difference?: [any], held-back?: [text], note?: [text], step?: [text], \
     fenced?: [{node: text, reason: text, anyway: flag, cause?: [text]}], resource?: [{id: text, fate: text, interrupts: flag, \
     instead?: text, anyway: flag, cause?: [text], from?: [{node: text}], to?: [{node: text}]}]}"
)
    };
}
const LINT: &str = report!(
    "lint?: {dangers: number, warnings: number, notices: number, unchecked?: [{agent: text}], \
     finding?: [{rule: text, name: text, severity: text, \
     element: text, id?: text, text: text, consequence: text, remedy: text}]}"
);
const ACTION: &str = "{action?: text, deed?: text, resource?: text|null, node?: text|null, \
    command?: text, text?: text, from?: text, base?: text, revision?: text, configuration?: text}";

macro_rules! route {
    ($method:ident $path:literal $about:literal, $takes:expr, $body:expr, $gives:expr, $login:literal, $handler:path) => {
        Route {
            method: Method::$method,
            path: $path,
            about: $about,
            takes: $takes,
            body: $body,
            gives: $gives,
            login: $login,
            handler: |app, request| Box::pin($handler(app, request)),
        }
    };
}

pub fn routes() -> Vec<Route> {
    vec![
        route!(GET "/api/v1/session" "The logged-in user and the server's capabilities", &[], None,
            "{user: text, read-only: flag, denied: {*: [text]}, bench: flag, version: text}", true, api::account::whoami),
        route!(POST "/api/v1/session" "Log in, with a name and password or with a key; the response sets a cookie. If PAM has \
         a further question, the status is 401 with 'login', 'prompt', 'secret' and 'notes': send 'login' back with the 'answer'", &[],
            Some("{user?: text, password?: text, key?: text, login?: text, answer?: text}"), "{user: text}", false, api::account::log_in),
        route!(DELETE "/api/v1/session" "Log out", &[], None, DONE, true, api::account::log_out),
        route!(GET "/api/v1/state" "Cluster status: the elements of 'crm_mon --output-as=json', by section and name",
            &[AT], None, STATE, true, api::state::state),
        route!(GET "/api/v1/watch" "Server-sent events: the full state (event 'state'), then updates (event 'change'). A \
         client that passes its last revision receives only later updates",
            &[("since", false, "The last revision received; equivalent to the Last-Event-ID header")],
            None, "text", true, api::stream::watch),
        route!(GET "/api/v1/explain" "The report of 'systole explain': a resource's placement and the changes that would move \
         it; without a resource, an overview of stopped and moving resources",
            &[AT, ("resource", false, "Resource ID"), ("node", false, "Limit the report to this node"),
              ("tries", false, "Maximum number of scheduler runs in the search for changes (0 to 200)")],
            None, EXPLANATION, true, api::state::explain),
        route!(GET "/api/v1/lint" "The report of 'systole lint': risky settings in the configuration",
            &[AT], None, LINT, true, api::state::lint),
        route!(GET "/api/v1/drill" "The report of 'systole drill', which each request runs: whether the services would survive \
         each single fault", &[], None, api::drill::REPORT, true, api::drill::drill),
        route!(GET "/api/v1/configuration" "The configuration as XML",
            &[AT, ("secrets", false, "'masked' replaces secrets with ****; in an 'edit', that keeps the present value")], None,
            "{configuration: text, text: text}", true, api::state::configuration),
        route!(POST "/api/v1/validate" "Syntax and schema errors of a <configuration>, with their positions in the text",
            &[], Some("{text: text}"), api::editor::ERRORS, true, api::editor::validate),
        route!(GET "/api/v1/agents" "The agents that are installed on this node", &[], None,
            "{agents: [text]}", true, api::agent::list),
        route!(GET "/api/v1/agent" "An agent's meta-data; for a fence agent also the fencer's parameters",
            &[("name", true, "CLASS:PROVIDER:TYPE or CLASS:TYPE")], None, api::agent::AGENT, true, api::agent::describe),
        route!(GET "/api/v1/meta-attributes" "The meta-attributes of each kind of resource", &[], None,
            api::agent::META_ATTRIBUTES, true, api::agent::meta_attributes),
        route!(GET "/api/v1/revisions" "The report of 'systole config log': changes of the configuration, newest first",
            &[("limit", false, "Maximum revisions (1 to 200)")], None, api::history::REVISIONS, true, api::history::revisions),
        route!(POST "/api/v1/plan" "Preview a change: the report of 'systole plan', the command, and the last stop and start \
         durations. Requires 'action' or its alias 'deed'", &[AT], Some(ACTION),
            concat!("{command: text, configuration: text, took: {*: {stop-ms: number|null, start-ms: number|null}}, notes: [text], report: ", plan!(), "}"),
            true, api::change::plan),
        route!(POST "/api/v1/do" "Apply a change as the logged-in user. Requires 'action' or its alias 'deed'. Rejected if \
         'configuration' is given and is not the current version. 'edit' merges the difference between 'base' and 'text' \
         into the configuration; without 'base' it replaces it. 'undo' takes a 'revision'; 'relocate' of a clone's instance \
         takes its node as 'from'. 'restart', 'rolling-restart', \
         'relocate' and 'drain' return as soon as they have begun", &[], Some(ACTION),
            "{command: text, ok: flag, code: number|null, said: text}", true, api::change::apply),
        route!(GET "/api/v1/history" "The report of 'systole history': incidents, states over time, and availability",
            &[("name", false, "Limit the report to this resource or node"), ("incident", false, "Limit the report to this incident"),
              ("since", false, "A span before now (12h, 7d), a date, or @SECONDS since the epoch"), ("until", false, "As 'since'"),
              ("limit", false, "Maximum incidents (1 to 1000)")],
            None, api::history::HISTORY, true, api::history::history),
        route!(GET "/api/v1/moments" "Saved scheduler inputs, newest first; pass a name as the 'at' parameter",
            &[("before", false, "Milliseconds since the epoch"), ("count", false, "Maximum entries (1 to 200)")], None,
            "{moments: [{name: text, at: number, kind: text}]}", true, api::history::saved_inputs),
        route!(GET "/api/v1/journal" "Recent daemon log entries, newest first",
            &[("count", false, "Maximum lines (1 to 1000)")], None,
            "{lines: [{at: number, node: text, program: text, level: text, text: text}]}", true, api::history::journal),
        route!(GET "/api/v1/bench" "Power and network state of the demo machines, and the node that serves clients", &[], None,
            "{served-by: text|null, machines: [{node: text, power: flag, cable: flag}]}", true, api::machines::list),
        route!(POST "/api/v1/bench" "Switch a machine's power or network link (demo only)", &[],
            Some("{node: text, power?: flag, cable?: flag}"), DONE, true, api::machines::change),
        route!(GET "/metrics" "Metrics for Prometheus", &[], None, "text", true, api::metrics::metrics),
        route!(GET "/api/v1/openapi.json" "This description", &[], None, "any", false, api::describe),
    ]
}

/// The description of the API (OpenAPI 3.1).
pub fn description() -> Result<Value, String> {
    let mut paths = serde_json::Map::new();
    for route in routes() {
        let parameters: Vec<Value> = route
            .takes
            .iter()
            .map(|(name, required, about)| {
                json!({ "name": name, "in": "query", "required": required, "description": about, "schema": { "type": "string" } })
            })
            .collect();
        let kind = match (route.gives, route.path) {
            ("text", "/metrics") => "text/plain",
            ("text", _) => "text/event-stream",
            _ => "application/json",
        };
        let answer =
            json!({ "description": "Success", "content": { kind: { "schema": schema(route.gives)? } } });
        let refusal = json!({ "$ref": "#/components/responses/Refusal" });
        let mut operation =
            json!({ "summary": route.about, "responses": { "200": answer, "default": refusal } });
        if !parameters.is_empty() {
            operation["parameters"] = json!(parameters);
        }
        if let Some(body) = route.body {
            operation["requestBody"] =
                json!({ "required": true, "content": { "application/json": { "schema": schema(body)? } } });
        }
        if route.login {
            operation["security"] = json!([{ "session": [] }]);
        }
        let path = paths.entry(route.path).or_insert_with(|| json!({}));
        path[route.method.as_str().to_lowercase()] = operation;
    }
    Ok(json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Systole",
            "version": env!("CARGO_PKG_VERSION"),
            "description": format!("Status, explanations and change previews for a high-availability cluster. In reports, {PLACE}."),
        },
        "paths": paths,
        "components": {
            "securitySchemes": { "session": { "type": "apiKey", "in": "cookie", "name": "systole-PORT" } },
            "responses": { "Refusal": {
                "description": "Error",
                "content": { "application/json": { "schema": schema("{error: text, login?: text, prompt?: text, secret?: flag, notes?: [text]}")? } },
            } },
        },
    }))
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test may
mod tests {
    use super::*;

    #[test]
    fn everything_that_can_be_asked_for_is_described() {
        let description = description().unwrap();
        for route in routes() {
            let operation = &description["paths"][route.path][route.method.as_str().to_lowercase()];
            assert!(operation["summary"].is_string(), "{} {}", route.method, route.path);
        }
        assert!(description["paths"]["/api/v1/do"]["post"]["requestBody"].is_object());
    }

    /// Checks real reports against the described shapes.
    #[test]
    fn reports_have_the_shapes_that_are_described() {
        let cib = xml::parse(include_str!("../../../../docs/example.xml")).unwrap();
        let fits = |json: &str, shape: &str| {
            let value: Value = serde_json::from_str(json).unwrap();
            assert_eq!(crate::shape::misfit(&value, &schema(shape).unwrap(), ""), None);
            value
        };
        fits(&reports::json::explain(&cib, None, None, 5), EXPLANATION);
        for (resource, tries) in [("web", 20), ("mail", 0), ("disk", 0)] {
            let output = fits(&reports::json::explain(&cib, Some(resource), None, tries), EXPLANATION);
            assert_eq!(output["explanation"]["resource"], resource);
        }
        let output = fits(&reports::json::explain(&cib, Some("--help"), None, 5), EXPLANATION);
        assert_eq!(output["status"]["code"], 105, "a name that looks like an option is a name");
        assert!(fits(&reports::json::lint(&cib, false), LINT)["lint"]["finding"].is_array());
        let mut changed = cib.clone();
        let ban = "<rsc_location id='ban' rsc='mail' node='node3' score='-INFINITY'/>";
        let constraints = changed.child_mut("configuration").unwrap().child_mut("constraints").unwrap();
        constraints.push(xml::parse(ban).unwrap());
        let output = fits(&reports::json::plan(&cib, changed, false), plan!());
        assert_eq!(output["plan"]["interrupts"], true);
        let snapshot = watch::Snapshot::of(cib, model::WallTime::from_secs(1), None, None);
        fits(&snapshot.to_json("r"), STATE);
    }
}
