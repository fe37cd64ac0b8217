// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs our read-only commands as the logged-in user, and maps their exit codes to HTTP statuses.

use crate::reply::ApiError;
use crate::view::View;
use hyper::StatusCode;
use serde_json::Value;
use std::fmt::Display;
use watch::{Action, Outcome};

/// Returns a command's standard output, and its exit code with its standard error.
pub async fn run(view: &View, command: Action) -> Result<(String, Outcome), ApiError> {
    if command.argv.iter().any(|word| word.contains('\0')) {
        return Err(ApiError::bad_request("names must not contain NUL characters"));
    }
    view.read(move |gate| gate.query(&command)).await?.map_err(not_run)
}

/// Returns the report of a command that has `--output-as=json`. If it fails, the error has its messages.
pub async fn report(view: &View, command: Action) -> Result<Value, ApiError> {
    report_with(view, command, &[0]).await
}

/// Like [`report`], for a command whose exit codes `results` are no failures.
pub async fn report_with(view: &View, command: Action, results: &[i32]) -> Result<Value, ApiError> {
    let (text, outcome) = run(view, command).await?;
    let report: Value = serde_json::from_str(&text).unwrap_or_default();
    if outcome.code.is_some_and(|code| results.contains(&code)) && report.is_object() {
        return Ok(report);
    }
    let conflicts = report["conflict"].as_array().into_iter().flatten();
    let mut lines: Vec<String> =
        conflicts.filter_map(|one| one["text"].as_str()).map(str::to_owned).collect();
    lines.extend(texts(&report["status"]["errors"]["error"]));
    if lines.is_empty() {
        lines.push(outcome.output.trim().to_owned());
    }
    Err(ApiError::new(status_of(outcome.code), lines.join("\n")))
}

/// Returns the strings of a JSON array, which reports omit if it is empty.
pub fn texts(array: &Value) -> impl Iterator<Item = String> {
    array.as_array().into_iter().flatten().filter_map(Value::as_str).map(str::to_owned)
}

/// The error for a command that could not be started.
pub fn not_run(why: impl Display) -> ApiError {
    ApiError::new(StatusCode::INTERNAL_SERVER_ERROR, format!("could not run the command: {why}"))
}

/// `crm_error --list --exit` names the codes.
fn status_of(exit_code: Option<i32>) -> StatusCode {
    match exit_code {
        Some(3) => StatusCode::NOT_IMPLEMENTED,
        Some(4) => StatusCode::FORBIDDEN,
        Some(64) => StatusCode::BAD_REQUEST,
        Some(102) | None => StatusCode::SERVICE_UNAVAILABLE,
        Some(103) => StatusCode::CONFLICT,
        Some(105) => StatusCode::NOT_FOUND,
        Some(_) => StatusCode::UNPROCESSABLE_ENTITY,
    }
}
