// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs our read-only commands as the logged-in user, and maps their exit codes to HTTP statuses.

use crate::bodies::Report;
use crate::reply::ApiError;
use crate::view::View;
use hyper::StatusCode;
use model::ExitCode;
use std::fmt::Display;
use watch::{Action, Outcome};

/// A report that is passed on.
pub type Members = serde_json::Map<String, serde_json::Value>;

/// Returns a command's standard output, and its exit code with its standard error.
pub async fn run(view: &View, command: Action) -> Result<(String, Outcome), ApiError> {
    if command.argv.iter().any(|word| word.contains('\0')) {
        return Err(ApiError::bad_request("names must not contain NUL characters"));
    }
    view.read(move |gate| gate.query(&command)).await?.map_err(not_run)
}

/// Returns the report of a command that has `--output-as=json`. If it fails, the error has its messages.
pub async fn report(view: &View, command: Action) -> Result<Members, ApiError> {
    report_with(view, command, &[0]).await
}

/// Like [`report`], for a command whose exit codes `results` are no failures.
pub async fn report_with(view: &View, command: Action, results: &[i32]) -> Result<Members, ApiError> {
    let (text, outcome) = run(view, command).await?;
    if outcome.code.is_some_and(|code| results.contains(&code))
        && let Ok(report) = serde_json::from_str(&text)
    {
        return Ok(report);
    }
    let Report { conflict, status, .. } = Report::read(&text);
    let mut lines: Vec<String> = conflict.into_iter().map(|it| it.text).chain(status.errors.error).collect();
    if lines.is_empty() {
        lines.push(outcome.output.trim().to_owned());
    }
    Err(ApiError::new(status_of(outcome.code), lines.join("\n")))
}

/// The error for a command that could not be started.
pub fn not_run(why: impl Display) -> ApiError {
    ApiError::new(StatusCode::INTERNAL_SERVER_ERROR, format!("could not run the command: {why}"))
}

fn status_of(exit_code: Option<i32>) -> StatusCode {
    match exit_code.map(ExitCode::new) {
        Some(ExitCode::UNIMPLEMENT_FEATURE) => StatusCode::NOT_IMPLEMENTED,
        Some(ExitCode::INSUFFICIENT_PRIV) => StatusCode::FORBIDDEN,
        Some(ExitCode::USAGE) => StatusCode::BAD_REQUEST,
        Some(ExitCode::DISCONNECT) | None => StatusCode::SERVICE_UNAVAILABLE,
        Some(ExitCode::OLD) => StatusCode::CONFLICT,
        Some(ExitCode::NOSUCH) => StatusCode::NOT_FOUND,
        Some(_) => StatusCode::UNPROCESSABLE_ENTITY,
    }
}
