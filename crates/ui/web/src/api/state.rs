// SPDX-License-Identifier: GPL-2.0-or-later
//! Status, explanations, lint findings and configuration, of the live CIB or a saved scheduler input.

use super::ApiRequest;
use crate::app::App;
use crate::reply::{ApiError, Reply};
use hyper::StatusCode;
use std::sync::Arc;
use watch::Snapshot;
use xml::Element;

/// The default of `systole explain --tries`.
const TRIES: u64 = 80;

pub async fn state(app: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let snapshot = app.snapshot(request.visitor()?, request.parameter("at")).await?;
    Ok(Reply::json(snapshot.to_json(&app.watch.revision(snapshot.number))))
}

pub async fn explain(app: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let tries = request.number("tries", TRIES, (0, 200))?;
    let owned = |name| request.parameter(name).map(str::to_owned);
    let (resource, node) = (owned("resource"), owned("node"));
    let (cib, key) = seen(&app, &request).await?;
    let prospect = match request.parameter("at") {
        None => app.watch.snapshot().progress().prospect,
        Some(_) => Default::default(),
    };
    let key = format!("explain {key} {prospect:?} {tries} {resource:?} {node:?}");
    let tries = usize::try_from(tries).unwrap_or(0);
    let job =
        move || reports::json::explain_with(&cib, resource.as_deref(), node.as_deref(), tries, prospect);
    let text = app.cached(key, job).await?;
    app.offer(&text);
    Ok(Reply::json(text.to_string()))
}

pub async fn lint(app: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let (cib, key) = seen(&app, &request).await?;
    let text = app.cached(format!("lint {key}"), move || reports::json::lint(&cib)).await?;
    Ok(Reply::json(text.to_string()))
}

pub async fn configuration(app: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let snapshot = app.snapshot(request.visitor()?, request.parameter("at")).await?;
    let configuration = cib(&snapshot)?.child("configuration").map(xml::write_indented).unwrap_or_default();
    let answer = serde_json::json!({ "configuration": snapshot.version(), "text": configuration });
    Ok(Reply::json(answer.to_string()))
}

/// Returns the snapshot's CIB, or 503 if there is none.
pub fn cib(snapshot: &Snapshot) -> Result<&Element, ApiError> {
    snapshot.cib.as_ref().ok_or_else(|| {
        let why = snapshot.trouble.clone().unwrap_or_else(|| "The cluster is not reachable".to_owned());
        ApiError::new(StatusCode::SERVICE_UNAVAILABLE, why)
    })
}

/// Like [`cib`], without the elements that ACLs have made invalid.
pub fn schedulable(snapshot: &Snapshot) -> Result<&Element, ApiError> {
    snapshot.schedulable.as_ref().map_or_else(|| cib(snapshot), Ok)
}

/// Returns the requested CIB and its cache key.
async fn seen(app: &App, request: &ApiRequest) -> Result<(Element, String), ApiError> {
    let (visitor, at) = (request.visitor()?, request.parameter("at"));
    let snapshot = app.snapshot(visitor, at).await?;
    let cib = schedulable(&snapshot)?.clone();
    let updates = cib.attr("num_updates").unwrap_or("0");
    // Users who are subject to ACLs each have their own view.
    let user = if watch::is_restricted(&visitor.name) { &visitor.name } else { "" };
    let key = format!("{:?} {}.{updates} {user:?}", at.unwrap_or_default(), snapshot.version());
    Ok((cib, key))
}
