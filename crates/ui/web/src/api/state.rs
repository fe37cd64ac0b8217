// SPDX-License-Identifier: GPL-2.0-or-later
//! Status, explanations, lint findings and configuration, of the live CIB or a saved scheduler input.

use super::ApiRequest;
use crate::app::App;
use crate::bodies::Configuration;
use crate::reply::{ApiError, Reply};
use hyper::StatusCode;
use std::sync::Arc;
use watch::Snapshot;
use xml::Element;

/// The default of `systole explain --tries`.
const TRIES: u64 = 80;

pub async fn state(_: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let snapshot = request.view()?.snapshot(request.parameter("at")).await?;
    Ok(Reply::json(snapshot.to_json(&request.view()?.gate().revision(snapshot.number))))
}

pub async fn explain(_: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let tries = request.number("tries", TRIES, (0, 200))?;
    let owned = |name| request.parameter(name).map(str::to_owned);
    let (resource, node) = (owned("resource"), owned("node"));
    let (snapshot, cib, key) = seen(&request).await?;
    let mut watched = snapshot.watched();
    watched.is_file = request.view()?.gate().is_file();
    if request.parameter("at").is_some() {
        watched.progress = Default::default();
    }
    let waits: Vec<_> = watched.progress.lines.iter().map(reports::verdict::wait_concern).collect();
    let key = format!(
        "explain {key} {:?} {waits:?} {:?} {tries} {resource:?} {node:?}",
        watched.progress.prospect, watched.probes
    );
    let tries = usize::try_from(tries).unwrap_or(0);
    let job =
        move || reports::json::explain_with(&cib, resource.as_deref(), node.as_deref(), tries, &watched);
    let text = request.view()?.cached(key, &snapshot, job).await?;
    request.view()?.offer(&text);
    Ok(Reply::json(text.to_string()))
}

pub async fn lint(_: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let (snapshot, cib, key) = seen(&request).await?;
    let is_filtered = snapshot.schedulable.is_some();
    let text = request
        .view()?
        .cached(format!("lint {key}"), &snapshot, move || reports::json::lint(&cib, is_filtered))
        .await?;
    Ok(Reply::json(text.to_string()))
}

pub async fn configuration(app: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let snapshot = request.view()?.snapshot(request.parameter("at")).await?;
    let is_masked = match request.parameter("secrets") {
        None | Some("shown") => false,
        Some("masked") => true,
        Some(other) => {
            return Err(ApiError::bad_request(format!("'secrets' is '{other}'; expected masked or shown")));
        }
    };
    let cib = cib(&snapshot)?.clone();
    let write = move || {
        let mut configuration = cib.child("configuration")?.clone();
        if is_masked {
            reports::secrets::names(&cib).mask(&mut configuration);
        }
        Some(xml::write_indented(&configuration))
    };
    let configuration = app.run_blocking(write).await?.unwrap_or_default();
    Ok(Reply::of(&Configuration { configuration: snapshot.version(), text: configuration }))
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

/// Returns the requested snapshot, its CIB, and the name of that in cache keys.
async fn seen(request: &ApiRequest) -> Result<(Arc<Snapshot>, Element, String), ApiError> {
    let at = request.parameter("at");
    let snapshot = request.view()?.snapshot(at).await?;
    let cib = schedulable(&snapshot)?.clone();
    let updates = cib.attr("num_updates").unwrap_or("0");
    let key = format!("{:?} {}.{updates}", at.unwrap_or_default(), snapshot.version());
    Ok((snapshot, cib, key))
}
