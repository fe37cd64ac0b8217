// SPDX-License-Identifier: GPL-2.0-or-later
//! The report of `systole drill`.

use super::ApiRequest;
use crate::app::App;
use crate::reply::{ApiError, Reply};
use crate::tool;
use advice::verdict::Level;
use std::sync::Arc;
use watch::Action;

pub fn command() -> Action {
    Action::of_words(&["systole", "drill", "--output-as=json"])
}

pub async fn drill(_: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let results = [Level::Ok, Level::Critical, Level::Unknown].map(Level::code);
    Ok(Reply::of(&tool::report_with(request.view()?, command(), &results).await?))
}
