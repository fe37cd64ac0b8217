// SPDX-License-Identifier: GPL-2.0-or-later
//! Previews and applies changes. A change is rejected if the configuration differs from the previewed version. Commands
//! run as the logged-in user, so the daemons enforce permissions.

use super::Ask;
use super::state::cib;
use crate::app::App;
use crate::reply::{Refusal, Reply};
use hyper::StatusCode;
use serde_json::{Value, json};
use std::sync::Arc;
use watch::Deed;

/// Parses the action in a request body.
fn wish(app: &App, given: &Value) -> Result<Deed, Refusal> {
    let word = |name: &str| given[name].as_str();
    match word("deed").unwrap_or_default() {
        "edit" => {
            let text =
                word("text").ok_or_else(|| Refusal::wrong("'edit' needs the configuration as 'text'"))?;
            Deed::edit(text.to_owned()).map_err(Refusal::wrong)
        }
        "command" => {
            let line = word("command").ok_or_else(|| Refusal::wrong("'command' needs a 'command'"))?;
            if !app.has_offered(line) {
                let why = "only commands offered by an explanation can be run: request the explanation again";
                return Err(Refusal::wrong(why));
            }
            Deed::of_command(line).map_err(Refusal::wrong)
        }
        kind => Deed::new(kind, word("resource"), word("node")).map_err(Refusal::wrong),
    }
}

pub async fn plan(app: Arc<App>, ask: Ask) -> Result<Reply, Refusal> {
    let deed = wish(&app, &ask.object()?)?;
    let sight = app.sight(ask.visitor()?, ask.parameter("at")).await?;
    let old = cib(&sight)?.clone();
    let (site, command) = (app.watch.site().clone(), deed.line());
    let planned = app.think(move || {
        let new = watch::rehearse(&site, &deed, &old)?;
        let took = watch::durations(&old);
        Ok((reports::json::plan(&old, new), took))
    });
    let (report, took) =
        planned.await?.map_err(|why: String| Refusal::new(StatusCode::UNPROCESSABLE_ENTITY, why))?;
    let took: serde_json::Map<String, Value> = took
        .into_iter()
        .map(|(id, took)| (id, json!({ "stop-ms": took.stop_ms, "start-ms": took.start_ms })))
        .collect();
    // Embed the report verbatim.
    let text = format!(
        "{{\"command\":{},\"configuration\":{},\"took\":{},\"report\":{}}}",
        Value::from(command),
        Value::from(sight.version()),
        Value::Object(took),
        report.trim()
    );
    Ok(Reply::json(text))
}

pub async fn carry_out(app: Arc<App>, ask: Ask) -> Result<Reply, Refusal> {
    if let Some(why) = app.only_shows() {
        return Err(Refusal::new(StatusCode::FORBIDDEN, why));
    }
    let given = ask.object()?;
    let deed = wish(&app, &given)?;
    let visitor = ask.visitor()?.clone();
    let sight = app.watch.sight();
    cib(&sight)?;
    let planned_for = given["configuration"].as_str().unwrap_or_default();
    if !planned_for.is_empty() && planned_for != sight.version() {
        let why = "the configuration has changed since this was planned: preview the change again";
        return Err(Refusal::new(StatusCode::CONFLICT, why));
    }
    let command = deed.line();
    let watch = Arc::clone(&app.watch);
    let done = tokio::task::spawn_blocking(move || {
        let place = watch.place().ok_or_else(|| std::io::Error::other("no node is reachable"))?;
        watch::perform(watch.site(), place, &deed, &visitor.acts_as)
    });
    let failed =
        |why: String| Refusal::new(StatusCode::INTERNAL_SERVER_ERROR, format!("could not run the command: {why}"));
    let outcome =
        done.await.map_err(|error| failed(error.to_string()))?.map_err(|error| failed(error.to_string()))?;
    let ok = outcome.code == Some(0);
    let answer = json!({ "command": command, "ok": ok, "code": outcome.code, "said": outcome.said });
    Ok(Reply::json(answer.to_string()))
}
