// SPDX-License-Identifier: GPL-2.0-or-later
//! The report of `systole drill`.

use super::ApiRequest;
use crate::app::App;
use crate::reply::{ApiError, Reply};
use crate::tool;
use advice::verdict::Level;
use std::sync::Arc;
use watch::Action;

/// docs/drill.md explains the fields.
pub const REPORT: &str = "{drill: {result: text, finding?: [{result: text, reason: text}], \
    fault?: [{kind: text, name: text, node?: text, result: text, quorum?: text, fencing?: text, detection_ms?: number, \
    recovery_ms?: number, limit_ms?: number, finding?: [{result: text, reason: text, remedy?: text}], \
    service?: [{id: text, promoted: flag, down: flag, from: [{node: text}], to?: [{node: text}]}]}]}, *: any}";

pub fn command() -> Action {
    Action::of_words(&["systole", "drill", "--output-as=json"])
}

pub async fn drill(_: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let results = [Level::Ok, Level::Critical, Level::Unknown].map(Level::code);
    Ok(Reply::json(tool::report_with(request.view()?, command(), &results).await?.to_string()))
}
