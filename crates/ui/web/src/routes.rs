// SPDX-License-Identifier: GPL-2.0-or-later
//! The route table, used both for dispatch and for the OpenAPI description.

use crate::api::{self, ApiRequest};
use crate::app::App;
use crate::bodies::{self, report};
use crate::reply::{ApiError, Reply};
use hyper::Method;
use reports::records;
use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde_json::{Value, json};
use std::pin::Pin;
use std::sync::Arc;

/// A handler's future.
pub type ReplyFuture = Pin<Box<dyn Future<Output = Result<Reply, ApiError>> + Send>>;

/// Generates the schema of a body.
type Shape = fn(&mut SchemaGenerator) -> Schema;

fn of<T: JsonSchema>(generator: &mut SchemaGenerator) -> Schema {
    generator.subschema_for::<T>()
}

/// An API endpoint.
pub struct Route {
    pub method: Method,
    pub path: &'static str,
    pub about: &'static str,
    /// Query parameters: name, required, description.
    pub takes: &'static [(&'static str, bool, &'static str)],
    pub body: Option<Shape>,
    pub gives: Shape,
    /// A session is required.
    pub login: bool,
    pub handler: fn(Arc<App>, ApiRequest) -> ReplyFuture,
}

const AT: (&str, bool, &str) =
    ("at", false, "Name of a saved scheduler input from /api/v1/moments; default: the live CIB");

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
            of::<bodies::Session>, true, api::account::whoami),
        route!(POST "/api/v1/session" "Log in, with a name and password or with a key; the response sets a cookie. If PAM has \
         a further question, the status is 401 with 'login', 'prompt', 'secret' and 'notes': send 'login' back with the 'answer'", &[],
            Some(of::<bodies::Credentials>), of::<bodies::LoggedIn>, false, api::account::log_in),
        route!(DELETE "/api/v1/session" "Log out", &[], None, of::<bodies::Done>, true, api::account::log_out),
        route!(GET "/api/v1/state" "Cluster status: the elements of 'crm_mon --output-as=json', by section and name",
            &[AT], None, of::<watch::Update<'_, watch::State<'_>>>, true, api::state::state),
        route!(GET "/api/v1/watch" "Server-sent events: the full state (event 'state'), then updates (event 'change'). A \
         client that passes its last revision receives only later updates",
            &[("since", false, "The last revision received; equivalent to the Last-Event-ID header"),
              ("heartbeat", false, "1 adds the event 'heartbeat' every 2 s, which shows that the state is current")],
            None, of::<String>, true, api::stream::watch),
        route!(GET "/api/v1/explain" "The report of 'systole explain': a resource's placement and the changes that would move \
         it; without a resource, an overview of stopped and moving resources",
            &[AT, ("resource", false, "Resource ID"), ("node", false, "Limit the report to this node"),
              ("tries", false, "Maximum number of scheduler runs in the search for changes (0 to 200)")],
            None, report!(overview: Overview, explanation: Explanation), true, api::state::explain),
        route!(GET "/api/v1/lint" "The report of 'systole lint': risky settings in the configuration",
            &[AT], None, report!(lint: Lint), true, api::state::lint),
        route!(GET "/api/v1/drill" "The report of 'systole drill', which each request runs: whether the services would survive \
         each single fault", &[], None, report!(drill: Drill), true, api::drill::drill),
        route!(GET "/api/v1/configuration" "The configuration as XML",
            &[AT, ("secrets", false, "'masked' replaces secrets with ****; in an 'edit', that keeps the present value")], None,
            of::<bodies::Configuration>, true, api::state::configuration),
        route!(POST "/api/v1/validate" "Syntax and schema errors of a <configuration>, with their positions in the text",
            &[], Some(of::<bodies::Draft>), of::<bodies::Validation>, true, api::editor::validate),
        route!(POST "/api/v1/value" "The values that a meta-attribute, an operation's property or a parameter allows, if the \
         given one is not among them", &[], Some(of::<bodies::Entered>), of::<bodies::Judgement>, true, api::agent::judge),
        route!(GET "/api/v1/agents" "The agents that are installed on this node", &[], None,
            of::<bodies::Agents>, true, api::agent::list),
        route!(GET "/api/v1/agent" "An agent's meta-data; for a fence agent also the fencer's parameters",
            &[("name", true, "CLASS:PROVIDER:TYPE or CLASS:TYPE")], None, of::<bodies::Agent>, true, api::agent::describe),
        route!(GET "/api/v1/meta-attributes" "The meta-attributes of each kind of resource", &[], None,
            of::<bodies::MetaAttributes>, true, api::agent::meta_attributes),
        route!(GET "/api/v1/revisions" "The report of 'systole config log': changes of the configuration, newest first",
            &[("limit", false, "Maximum revisions (1 to 200)")], None, report!(log: Log), true, api::history::revisions),
        route!(POST "/api/v1/plan" "Preview a change: the report of 'systole plan', the command, and the last stop and start \
         durations. Requires 'action'", &[AT], Some(of::<bodies::ChangeRequest>),
            of::<bodies::Preview>,
            true, api::change::plan),
        route!(POST "/api/v1/do" "Apply a change as the logged-in user. Requires 'action'. Rejected if \
         'configuration' is given and is not the current version. 'edit' merges the difference between 'base' and 'text' \
         into the configuration; 'replace' overwrites it with 'text'. 'undo' takes a 'revision'; 'relocate' of a clone's instance \
         takes its node as 'from'. 'relocate' and 'drain' take 'force'. These, restarts, starts, \
         stops, clean-ups and maintenance return as soon as they have begun. With the preview's 'ticket', \
         a change runs at most once, and its 'fate' is 'running' until it has ended", &[], Some(of::<bodies::ChangeRequest>),
            of::<bodies::Applied>, true, api::change::apply),
        route!(POST "/api/v1/outcome" "The fate of the change with a preview's 'ticket'. A change that has not been requested \
         yet is withdrawn", &[], Some(of::<bodies::Inquiry>), of::<bodies::Applied>, true, api::change::outcome),
        route!(GET "/api/v1/history" "The report of 'systole history': incidents, states over time, and availability",
            &[("name", false, "Limit the report to this resource or node"), ("incident", false, "Limit the report to this incident"),
              ("since", false, "A span before now (12h, 7d), a date, or @SECONDS since the epoch"), ("until", false, "As 'since'"),
              ("limit", false, "Maximum incidents (1 to 1000)")],
            None, report!(history: History), true, api::history::history),
        route!(GET "/api/v1/moments" "Saved scheduler inputs, newest first; pass a name as the 'at' parameter",
            &[("before", false, "Milliseconds since the epoch"), ("count", false, "Maximum entries (1 to 200)")], None,
            of::<bodies::Moments>, true, api::history::saved_inputs),
        route!(GET "/api/v1/journal" "Recent daemon log entries, newest first",
            &[("count", false, "Maximum lines (1 to 1000)")], None,
            of::<bodies::Journal>, true, api::history::journal),
        route!(GET "/api/v1/bench" "Power and network state of the demo machines, and the node that serves clients", &[], None,
            of::<bodies::Machines>, true, api::machines::list),
        route!(POST "/api/v1/bench" "Switch a machine's power or network link (demo only)", &[],
            Some(of::<bodies::Switch>), of::<bodies::Done>, true, api::machines::change),
        route!(GET "/metrics" "Metrics for Prometheus", &[], None, of::<String>, true, api::metrics::metrics),
        route!(GET "/api/v1/openapi.json" "This description", &[], None, of::<Value>, false, api::describe),
    ]
}

/// The description of the API (OpenAPI 3.1).
pub fn description() -> Value {
    let mut settings = SchemaSettings::draft2020_12();
    (settings.inline_subschemas, settings.definitions_path) = (true, "/components/schemas".into());
    let (requests, responses) =
        (&mut settings.clone().into_generator(), &mut settings.for_serialize().into_generator());
    let mut paths = serde_json::Map::new();
    for route in routes() {
        let parameters: Vec<Value> = route
            .takes
            .iter()
            .map(|(name, required, about)| {
                json!({ "name": name, "in": "query", "required": required, "description": about, "schema": { "type": "string" } })
            })
            .collect();
        let kind = match route.path {
            "/metrics" => "text/plain",
            "/api/v1/watch" => "text/event-stream",
            _ => "application/json",
        };
        let answer =
            json!({ "description": "Success", "content": { kind: { "schema": (route.gives)(responses) } } });
        let refusal = json!({ "$ref": "#/components/responses/Refusal" });
        let mut operation =
            json!({ "summary": route.about, "responses": { "200": answer, "default": refusal } });
        if !parameters.is_empty() {
            operation["parameters"] = json!(parameters);
        }
        if let Some(body) = route.body {
            operation["requestBody"] =
                json!({ "required": true, "content": { "application/json": { "schema": body(requests) } } });
        }
        if route.login {
            operation["security"] = json!([{ "session": [] }]);
        }
        let path = paths.entry(route.path).or_insert_with(|| json!({}));
        path[route.method.as_str().to_lowercase()] = operation;
    }
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Systole",
            "version": env!("CARGO_PKG_VERSION"),
            "description": "Status, explanations and change previews for a high-availability cluster.",
        },
        "paths": paths,
        "components": {
            "schemas": responses.take_definitions(true),
            "securitySchemes": { "session": { "type": "apiKey", "in": "cookie", "name": "systole-PORT" } },
            "responses": { "Refusal": {
                "description": "Error",
                "content": { "application/json": { "schema": of::<bodies::Refusal>(responses) } },
            } },
        },
    })
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test may
mod tests {
    use super::*;

    #[test]
    fn everything_that_can_be_asked_for_is_described() {
        let description = description();
        for route in routes() {
            let operation = &description["paths"][route.path][route.method.as_str().to_lowercase()];
            assert!(operation["summary"].is_string(), "{} {}", route.method, route.path);
        }
        assert!(description["paths"]["/api/v1/do"]["post"]["requestBody"].is_object());
    }

    /// Returns the paths of the members that a schema does not describe, or requires in vain.
    fn misfits(value: &Value, schema: &Value, root: &Value, path: &str) -> Vec<String> {
        let schema = schema["$ref"].as_str().map_or(schema, |to| root.pointer(&to[1..]).unwrap());
        if let Some(items) = value.as_array() {
            return items.iter().flat_map(|item| misfits(item, &schema["items"], root, path)).collect();
        }
        let required = schema["required"].as_array().into_iter().flatten().filter_map(Value::as_str);
        let mut all: Vec<_> =
            required.filter(|name| value[name].is_null()).map(|name| format!("{path}/{name}")).collect();
        all.extend(schema.is_null().then(|| path.to_owned()));
        for (name, member) in value.as_object().into_iter().flatten() {
            all.extend(misfits(member, &schema["properties"][name], root, &format!("{path}/{name}")));
        }
        all
    }

    #[test]
    fn reports_match_their_schemas() {
        let (cib, root) = (xml::parse(include_str!("../../../../docs/example.xml")).unwrap(), description());
        let check = |path: &str, json: String| {
            let value: Value = serde_json::from_str(&json).unwrap();
            let schema =
                &root["paths"][path]["get"]["responses"]["200"]["content"]["application/json"]["schema"];
            assert_eq!(misfits(&value, schema, &root, ""), [""; 0]);
            value
        };
        let explain = |resource| check("/api/v1/explain", reports::json::explain(&cib, resource, None, 20));
        assert!(explain(None)["overview"].is_object());
        for resource in ["web", "mail", "disk"] {
            assert_eq!(explain(Some(resource))["explanation"]["resource"], resource);
        }
        assert_eq!(
            explain(Some("--help"))["status"]["code"],
            105,
            "a name that looks like an option is a name"
        );
        assert!(check("/api/v1/lint", reports::json::lint(&cib, false))["lint"]["finding"].is_array());
    }
}
