// SPDX-License-Identifier: GPL-2.0-or-later
//! Previews and applies changes. A change is rejected if the configuration differs from the previewed version. Commands
//! run as the logged-in user, so the daemons enforce permissions.

use super::ApiRequest;
use super::state::{cib, schedulable};
use crate::app::App;
use crate::change::Change;
use crate::reply::{ApiError, Reply};
use crate::tool;
use hyper::StatusCode;
use serde_json::{Value, json};
use std::sync::Arc;

pub async fn plan(app: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let visitor = request.visitor()?;
    let change = Change::parse(&request.object()?, visitor, |line| app.has_offered(line))?;
    let at = request.parameter("at");
    let snapshot = app.snapshot(visitor, at).await?;
    let (old, is_filtered) = (schedulable(&snapshot)?.clone(), snapshot.schedulable.is_some());
    let command = change.line();
    let (report, notes) = match change {
        Change::Simulated { stand_in, .. } => {
            let (site, old) = (app.watch.site().clone(), old.clone());
            let planned = app.run_blocking(move || {
                watch::apply_to_copy(&site, &stand_in, &old)
                    .map(|new| reports::json::plan(&old, new, is_filtered))
            });
            let refused = |why: String| ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, why);
            (planned.await?.map_err(refused)?, Vec::new())
        }
        Change::Planned(_) if at.is_some() => {
            return Err(ApiError::bad_request(
                "this action can be previewed only on the live cluster: omit 'at'",
            ));
        }
        Change::Planned(command) => split_notes(tool::report(&app, visitor, command.dry_run()).await?)?,
    };
    let took: serde_json::Map<String, Value> = app
        .run_blocking(move || watch::durations(&old))
        .await?
        .into_iter()
        .map(|(id, took)| (id, json!({ "stop-ms": took.stop_ms, "start-ms": took.start_ms })))
        .collect();
    // Embed the report verbatim.
    let text = format!(
        "{{\"command\":{},\"configuration\":{},\"took\":{},\"notes\":{},\"report\":{}}}",
        Value::from(command),
        Value::from(snapshot.version()),
        Value::Object(took),
        Value::from(notes),
        report.trim()
    );
    Ok(Reply::json(text))
}

/// Splits the report of a dry run into that of `systole plan` and the command's notes; 422 if there is nothing to do.
fn split_notes(mut report: Value) -> Result<(String, Vec<String>), ApiError> {
    let results = ["change", "operation"].map(|name| report.as_object_mut().and_then(|all| all.remove(name)));
    let notes: Vec<String> =
        results.iter().flatten().flat_map(|result| tool::texts(&result["note"])).collect();
    if report["plan"].is_null() {
        let why =
            ["There is nothing to do.".to_owned()].into_iter().chain(notes).collect::<Vec<_>>().join("\n");
        return Err(ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, why));
    }
    Ok((report.to_string(), notes))
}

pub async fn apply(app: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    if let Some(why) = app.read_only_reason() {
        return Err(ApiError::new(StatusCode::FORBIDDEN, why));
    }
    let given = request.object()?;
    let visitor = request.visitor()?.clone();
    let change = Change::parse(&given, &visitor, |line| app.has_offered(line))?;
    let snapshot = app.watch.snapshot();
    cib(&snapshot)?;
    let planned_for = given["configuration"].as_str().unwrap_or_default();
    if !planned_for.is_empty() && planned_for != snapshot.version() {
        let why = "the configuration has changed since this was planned: preview the change again";
        return Err(ApiError::new(StatusCode::CONFLICT, why));
    }
    let command = change.line();
    let watch = Arc::clone(&app.watch);
    let done = tokio::task::spawn_blocking(move || {
        let place = watch.place().ok_or_else(|| std::io::Error::other("no node is reachable"))?;
        watch::perform(watch.site(), place, &change.action(), &visitor.acts_as)
    });
    let outcome = done.await.map_err(tool::not_run)?.map_err(tool::not_run)?;
    let ok = outcome.code == Some(0);
    let answer = json!({ "command": command, "ok": ok, "code": outcome.code, "said": outcome.output });
    Ok(Reply::json(answer.to_string()))
}
