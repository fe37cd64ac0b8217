// SPDX-License-Identifier: GPL-2.0-or-later
//! Incidents, revisions of the configuration, saved scheduler inputs and log entries.

use super::ApiRequest;
use crate::app::App;
use crate::reply::{ApiError, Reply};
use crate::tool;
use serde_json::json;
use std::sync::Arc;
use watch::Action;

/// The report of `systole history`; docs/history.md explains the fields.
pub const HISTORY: &str = "{history: {since_ms: number, until_ms: number, incidents: number, note?: [text], \
    incident?: [{id: text, cause: text, planned: flag, summary: text, start_ms: number, end_ms: number, ongoing: flag, \
    fencing?: [{target: text, succeeded: flag, text: text, *: any}], outage?: [{resource: text, duration_ms: number, *: any}], \
    event?: [{at_ms: number, kind: text, text: text, *: any}], *: any}], \
    lane?: [{kind: text, name: text, span?: [{start_ms: number, end_ms: number, state: text, *: any}], *: any}], \
    availability?: [{resource: text, percent: text, down_ms: number, outages: number, *: any}], *: any}, *: any}";
/// The report of `systole config log`.
pub const REVISIONS: &str = "{log: {undo?: text, revision?: [{id: text, time?: text, user?: text, client?: text, \
    undone?: flag, undoes?: text, difference?: [{text: text, *: any}], *: any}], *: any}, *: any}";

pub async fn history(_: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let limit = format!("--limit={}", request.number("limit", 50, (1, 1000))?);
    let mut command = Action::of_words(&["systole", "history", "--output-as=json", &limit]);
    for option in ["since", "until", "incident"] {
        command.argv.extend(request.parameter(option).map(|value| format!("--{option}={value}")));
    }
    command
        .argv
        .extend(request.parameter("name").into_iter().flat_map(|name| ["--", name]).map(str::to_owned));
    Ok(Reply::json(tool::report(request.view()?, command).await?.to_string()))
}

pub async fn revisions(_: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let limit = format!("--limit={}", request.number("limit", 20, (1, 200))?);
    let command = Action::of_words(&["systole", "config", "log", "--output-as=json", &limit]);
    Ok(Reply::json(tool::report(request.view()?, command).await?.to_string()))
}

pub async fn saved_inputs(_: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let before = request.number("before", u64::MAX, (0, u64::MAX))?;
    let count = usize::try_from(request.number("count", 50, (1, 200))?).unwrap_or(50);
    let all = request.view()?.read(move |gate| gate.saved_inputs(before, count)).await??;
    let all: Vec<serde_json::Value> = all
        .into_iter()
        .map(|input| json!({ "name": input.name, "at": input.at_ms, "kind": input.kind }))
        .collect();
    Ok(Reply::json(json!({ "moments": all }).to_string()))
}

pub async fn journal(_: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let count = usize::try_from(request.number("count", 200, (1, 1000))?).unwrap_or(200);
    let lines = request.view()?.read(move |gate| gate.journal(count)).await??;
    let lines: Vec<serde_json::Value> = lines
        .into_iter()
        .map(|line| {
            json!({ "at": line.at_ms, "node": line.node, "program": line.program, "level": line.level, "text": line.text })
        })
        .collect();
    Ok(Reply::json(json!({ "lines": lines }).to_string()))
}
