// SPDX-License-Identifier: GPL-2.0-or-later
//! Incidents, revisions of the configuration, saved scheduler inputs and log entries.

use super::ApiRequest;
use crate::app::App;
use crate::bodies::{Journal, Moments};
use crate::reply::{ApiError, Reply};
use crate::tool;
use std::sync::Arc;
use watch::Action;

pub async fn history(_: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let limit = format!("--limit={}", request.number("limit", 50, (1, 1000))?);
    let mut command = Action::of_words(&["systole", "history", "--output-as=json", &limit]);
    for option in ["since", "until", "incident"] {
        command.argv.extend(request.parameter(option).map(|value| format!("--{option}={value}")));
    }
    command
        .argv
        .extend(request.parameter("name").into_iter().flat_map(|name| ["--", name]).map(str::to_owned));
    Ok(Reply::of(&tool::report(request.view()?, command).await?))
}

pub async fn revisions(_: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let limit = format!("--limit={}", request.number("limit", 20, (1, 200))?);
    let command = Action::of_words(&["systole", "config", "log", "--output-as=json", &limit]);
    Ok(Reply::of(&tool::report(request.view()?, command).await?))
}

pub async fn saved_inputs(_: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let before = request.number("before", u64::MAX, (0, u64::MAX))?;
    let count = usize::try_from(request.number("count", 50, (1, 200))?).unwrap_or(50);
    let all = request.view()?.read(move |gate| gate.saved_inputs(before, count)).await??;
    Ok(Reply::of(&Moments { moments: all }))
}

pub async fn journal(_: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let count = usize::try_from(request.number("count", 200, (1, 1000))?).unwrap_or(200);
    let lines = request.view()?.read(move |gate| gate.journal(count)).await??;
    Ok(Reply::of(&Journal { lines }))
}
