// SPDX-License-Identifier: GPL-2.0-or-later
//! Previews and applies changes. A change is rejected if the configuration differs from the previewed version. Commands
//! run as the logged-in user, so the daemons enforce permissions.

use super::ApiRequest;
use super::state::cib;
use crate::app::App;
use crate::reply::{ApiError, Reply};
use hyper::StatusCode;
use serde_json::{Value, json};
use std::sync::Arc;
use watch::Action;

/// Returns the `action` field, or else its released alias `deed`.
fn action_name(body: &Value) -> &str {
    body["action"].as_str().or(body["deed"].as_str()).unwrap_or_default()
}

/// Parses the action in a request body.
fn parse_action(app: &App, given: &Value) -> Result<Action, ApiError> {
    let word = |name: &str| given[name].as_str();
    match action_name(given) {
        "edit" => {
            let text = word("text")
                .ok_or_else(|| ApiError::bad_request("'edit' needs the configuration as 'text'"))?;
            Action::edit(text.to_owned()).map_err(ApiError::bad_request)
        }
        "command" => {
            let line = word("command").ok_or_else(|| ApiError::bad_request("'command' needs a 'command'"))?;
            if !app.has_offered(line) {
                let why = "only commands offered by an explanation can be run: request the explanation again";
                return Err(ApiError::bad_request(why));
            }
            Action::of_command(line).map_err(ApiError::bad_request)
        }
        kind => Action::new(kind, word("resource"), word("node")).map_err(ApiError::bad_request),
    }
}

pub async fn plan(app: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let action = parse_action(&app, &request.object()?)?;
    let snapshot = app.snapshot(request.visitor()?, request.parameter("at")).await?;
    let old = cib(&snapshot)?.clone();
    let (site, command) = (app.watch.site().clone(), action.line());
    let planned = app.run_blocking(move || {
        let new = watch::apply_to_copy(&site, &action, &old)?;
        let took = watch::durations(&old);
        Ok((reports::json::plan(&old, new), took))
    });
    let (report, took) =
        planned.await?.map_err(|why: String| ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, why))?;
    let took: serde_json::Map<String, Value> = took
        .into_iter()
        .map(|(id, took)| (id, json!({ "stop-ms": took.stop_ms, "start-ms": took.start_ms })))
        .collect();
    // Embed the report verbatim.
    let text = format!(
        "{{\"command\":{},\"configuration\":{},\"took\":{},\"report\":{}}}",
        Value::from(command),
        Value::from(snapshot.version()),
        Value::Object(took),
        report.trim()
    );
    Ok(Reply::json(text))
}

pub async fn apply(app: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    if let Some(why) = app.read_only_reason() {
        return Err(ApiError::new(StatusCode::FORBIDDEN, why));
    }
    let given = request.object()?;
    let action = parse_action(&app, &given)?;
    let visitor = request.visitor()?.clone();
    let snapshot = app.watch.snapshot();
    cib(&snapshot)?;
    let planned_for = given["configuration"].as_str().unwrap_or_default();
    if !planned_for.is_empty() && planned_for != snapshot.version() {
        let why = "the configuration has changed since this was planned: preview the change again";
        return Err(ApiError::new(StatusCode::CONFLICT, why));
    }
    let command = action.line();
    let watch = Arc::clone(&app.watch);
    let done = tokio::task::spawn_blocking(move || {
        let place = watch.place().ok_or_else(|| std::io::Error::other("no node is reachable"))?;
        watch::perform(watch.site(), place, &action, &visitor.acts_as)
    });
    let failed = |why: String| {
        ApiError::new(StatusCode::INTERNAL_SERVER_ERROR, format!("could not run the command: {why}"))
    };
    let outcome =
        done.await.map_err(|error| failed(error.to_string()))?.map_err(|error| failed(error.to_string()))?;
    let ok = outcome.code == Some(0);
    let answer = json!({ "command": command, "ok": ok, "code": outcome.code, "said": outcome.output });
    Ok(Reply::json(answer.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deed_is_an_alias_of_action() {
        assert_eq!(action_name(&json!({"action": "ban"})), "ban");
        assert_eq!(action_name(&json!({"deed": "ban"})), "ban");
        assert_eq!(action_name(&json!({"action": "ban", "deed": "move"})), "ban");
        assert_eq!(action_name(&json!({})), "");
    }
}
