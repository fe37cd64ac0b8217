// SPDX-License-Identifier: GPL-2.0-or-later
//! Saved scheduler inputs and log entries.

use super::ApiRequest;
use crate::app::App;
use crate::reply::{ApiError, Reply};
use hyper::StatusCode;
use serde_json::json;
use std::sync::Arc;
use watch::SavedInputs;

pub async fn saved_inputs(app: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    request.visitor()?;
    let before = request.number("before", u64::MAX, (0, u64::MAX))?;
    let count = usize::try_from(request.number("count", 50, (1, 200))?).unwrap_or(50);
    let site = app.watch.site().clone();
    let all = app.run_blocking(move || SavedInputs(&site).before(before, count)).await?;
    let all: Vec<serde_json::Value> = all
        .into_iter()
        .map(|input| json!({ "name": input.name, "at": input.at_ms, "kind": input.kind }))
        .collect();
    Ok(Reply::json(json!({ "moments": all }).to_string()))
}

pub async fn journal(app: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let visitor = request.visitor()?;
    // The log cannot be filtered by ACLs.
    let whole = app.watch.snapshot();
    if watch::is_restricted(&visitor.name) && whole.for_user(&visitor.name).cib != whole.cib {
        let why = "reading the log requires read access to the whole CIB";
        return Err(ApiError::new(StatusCode::FORBIDDEN, why));
    }
    let count = usize::try_from(request.number("count", 200, (1, 1000))?).unwrap_or(200);
    let site = app.watch.site().clone();
    let lines = app.run_blocking(move || watch::journal(&site, count)).await?;
    let lines: Vec<serde_json::Value> = lines
        .into_iter()
        .map(|line| {
            json!({ "at": line.at_ms, "node": line.node, "program": line.program, "level": line.level, "text": line.text })
        })
        .collect();
    Ok(Reply::json(json!({ "lines": lines }).to_string()))
}
