// SPDX-License-Identifier: GPL-2.0-or-later
//! The metrics endpoint. Concurrent scrapes share one collection.

use super::ApiRequest;
use super::stream::LISTENERS;
use crate::app::App;
use crate::metrics;
use crate::reply::{ApiError, Reply};
use hyper::StatusCode;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{SystemTime, UNIX_EPOCH};
use watch::{Gate, Scope};

/// Content type of the Prometheus text format (<https://prometheus.io/docs/instrumenting/exposition_formats/>).
const KIND: &str = "text/plain; version=0.0.4; charset=utf-8";
/// Cache lifetime of the metrics, in seconds.
const FRESH_S: u64 = 5;

pub async fn metrics(_: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
    let view = request.view()?;
    let snapshot = view.snapshot(None).await?;
    if *snapshot.scope() == Scope::Nothing {
        return Err(ApiError::new(StatusCode::FORBIDDEN, snapshot.trouble.clone().unwrap_or_default()));
    }
    // The status of Corosync, SBD and DRBD names nodes and resources, and cannot be filtered.
    let has_outside = view.gate().is_open() || view.read(Gate::reads_everything).await?;
    let listeners = LISTENERS.load(Ordering::Relaxed);
    let key = format!("metrics {} {} {has_outside}", snapshot.number, now / FRESH_S);
    let measured = Arc::clone(&snapshot);
    let job =
        move || metrics::text(&measured, has_outside.then(metrics::Outside::collect).as_ref(), listeners);
    Ok(Reply::whole(KIND, view.cached(key, &snapshot, job).await?.to_string()))
}
