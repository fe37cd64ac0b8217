// SPDX-License-Identifier: GPL-2.0-or-later
//! The API: one table from which requests find their way, and from which its description is made.

use crate::api::{self, Ask};
use crate::app::App;
use crate::reply::{Refusal, Reply};
use crate::shape::schema;
use hyper::Method;
use serde_json::{Value, json};
use std::pin::Pin;
use std::sync::Arc;

/// What comes of a request, in time.
pub type Coming = Pin<Box<dyn Future<Output = Result<Reply, Refusal>> + Send>>;

/// What can be asked for.
pub struct Route {
    pub method: Method,
    pub path: &'static str,
    pub about: &'static str,
    /// Parameters of the query: name, whether it has to be there, what it is.
    pub takes: &'static [(&'static str, bool, &'static str)],
    /// The shape of what is sent along.
    pub body: Option<&'static str>,
    /// The shape of what is answered.
    pub gives: &'static str,
    /// Only who has logged in is answered.
    pub login: bool,
    pub handler: fn(Arc<App>, Ask) -> Coming,
}

const AT: (&str, bool, &str) = ("at", false, "A moment of the list of moments; without it, now");
const STATE: &str =
    "{revision: text, taken: number, configuration: text, trouble: text|null, state: {*: {*: any}}}";
const DONE: &str = "{error?: text, ok?: flag}";
/// How a report of one of our programs ends.
macro_rules! report {
    ($body:literal) => {
        concat!("{api-version: text, request: text, status: {code: number, message: text, errors?: {error: [text]}}, ", $body, "}")
    };
}
const PLACE: &str = "a place is a node with the role there";
const EXPLANATION: &str = report!(
    "overview?: {well: number, resource?: [{id: text, fortune: text, cause?: text, now?: [{node: text, role: text}], \
     next?: [{node: text, role: text}]}], held-up?: [text], node?: [{name: text, reason: text}]}, \
     explanation?: {resource: text, kind: text, within?: text, cause?: text, choice?: text, now?: [{node: text, role: text}], \
     next?: [{node: text, role: text}], note?: [text], node?: [{name: text, verdict: text, score?: number, reason?: [text], \
     term?: [any]}], promotion?: any, action?: [any], part?: [any], changes?: {runs: number, complete: flag, \
     other-cause?: [text], change?: [{text: text, to?: text, role?: text, amount?: number, command?: text, also?: [text]}], \
     barred?: [{node: text, reason?: [text]}]}}"
);
macro_rules! plan {
    () => {
        report!(
    "plan?: {complete: flag, rounds: number, interrupts: flag, difference?: [any], held-back?: [text], step?: [text], \
     fenced?: [{node: text, reason: text, anyway: flag, cause?: [text]}], resource?: [{id: text, fate: text, interrupts: flag, \
     instead?: text, anyway: flag, cause?: [text], from?: [{node: text}], to?: [{node: text}]}]}"
)
    };
}
const LINT: &str = report!(
    "lint?: {dangers: number, warnings: number, notices: number, finding?: [{rule: text, name: text, severity: text, \
     element: text, id?: text, text: text, consequence: text, remedy: text}]}"
);
const WISH: &str =
    "{deed: text, resource?: text|null, node?: text|null, command?: text, text?: text, configuration?: text}";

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
            handler: |app, ask| Box::pin($handler(app, ask)),
        }
    };
}

/// All of it.
pub fn routes() -> Vec<Route> {
    vec![
        route!(GET "/api/v1/session" "Who has logged in, and what can be done here", &[], None,
            "{user: text, read-only: flag, bench: flag, version: text}", true, api::account::whoami),
        route!(POST "/api/v1/session" "Log in, with a name and password or with a key; the answer sets a cookie", &[],
            Some("{user?: text, password?: text, key?: text}"), "{user: text}", false, api::account::log_in),
        route!(DELETE "/api/v1/session" "Log out", &[], None, DONE, true, api::account::log_out),
        route!(GET "/api/v1/state" "How the cluster is: what 'crm_mon --output-as=json' has, by section and name",
            &[AT], None, STATE, true, api::state::state),
        route!(GET "/api/v1/watch" "The state (event 'state'), and then what changes (event 'change'), as server-sent events. \
            Whoever names the last revision they have seen is only told what has changed since",
            &[("since", false, "The last revision that was seen; the header Last-Event-ID does the same")],
            None, "text", true, api::stream::watch),
        route!(GET "/api/v1/explain" "Why a resource is where it is, and what would move it; without a resource: what does not \
            run or is going to move. The report of 'systole explain'",
            &[AT, ("resource", false, "Its id"), ("node", false, "Only about this node"),
              ("tries", false, "How often the scheduler is run to find what would move it (0 to 200)")],
            None, EXPLANATION, true, api::state::explain),
        route!(GET "/api/v1/lint" "What is dangerous or doubtful in the configuration. The report of 'systole lint'",
            &[AT], None, LINT, true, api::state::lint),
        route!(GET "/api/v1/configuration" "The configuration as XML, to be edited", &[AT], None,
            "{configuration: text, text: text}", true, api::state::configuration),
        route!(POST "/api/v1/plan" "What a change would do. The report of 'systole plan', with the command that makes the change, \
            and how long it took before to stop and start what is interrupted", &[AT], Some(WISH),
            concat!("{command: text, configuration: text, took: {*: {stop-ms: number|null, start-ms: number|null}}, report: ", plan!(), "}"),
            true, api::change::plan),
        route!(POST "/api/v1/do" "Make a change, with the rights of who has logged in. If 'configuration' names another version \
            than the present one, nothing is done", &[], Some(WISH),
            "{command: text, ok: flag, code: number|null, said: text}", true, api::change::carry_out),
        route!(GET "/api/v1/moments" "What the scheduler was asked before, newest first: each can be looked at by its name",
            &[("before", false, "Milliseconds since the epoch"), ("count", false, "How many (1 to 200)")], None,
            "{moments: [{name: text, at: number, kind: text}]}", true, api::history::moments),
        route!(GET "/api/v1/journal" "What the daemons have logged lately, newest first",
            &[("count", false, "How many lines (1 to 1000)")], None,
            "{lines: [{at: number, node: text, program: text, level: text, text: text}]}", true, api::history::journal),
        route!(GET "/api/v1/bench" "The machines of a demo: their power, their cables, and who serves the clients", &[], None,
            "{served-by: text|null, machines: [{node: text, power: flag, cable: flag}]}", true, api::machines::look),
        route!(POST "/api/v1/bench" "Take or give a machine's power, pull or plug its cable (demo only)", &[],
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
            json!({ "description": "As asked", "content": { kind: { "schema": schema(route.gives)? } } });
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
            "description": format!("A high-availability cluster: how it is, why, and what a change would do. In reports, {PLACE}."),
        },
        "paths": paths,
        "components": {
            "securitySchemes": { "session": { "type": "apiKey", "in": "cookie", "name": "systole-PORT" } },
            "responses": { "Refusal": {
                "description": "Why not",
                "content": { "application/json": { "schema": schema("{error: text}")? } },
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

    /// What the programs really say is what the description says: also of parts that a small cluster does not have.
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
            let said = fits(&reports::json::explain(&cib, Some(resource), None, tries), EXPLANATION);
            assert_eq!(said["explanation"]["resource"], resource);
        }
        let said = fits(&reports::json::explain(&cib, Some("--help"), None, 5), EXPLANATION);
        assert_eq!(said["status"]["code"], 105, "a name that looks like an option is a name");
        assert!(fits(&reports::json::lint(&cib), LINT)["lint"]["finding"].is_array());
        let mut changed = cib.clone();
        let ban = "<rsc_location id='ban' rsc='mail' node='node3' score='-INFINITY'/>";
        let constraints = changed.child_mut("configuration").unwrap().child_mut("constraints").unwrap();
        constraints.push(xml::parse(ban).unwrap());
        let said = fits(&reports::json::plan(&cib, changed), plan!());
        assert_eq!(said["plan"]["interrupts"], true);
        let sight = watch::Sight::of(cib, model::WallTime::from_secs(1), None, None);
        fits(&sight.to_json("r"), STATE);
    }
}
