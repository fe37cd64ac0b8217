// SPDX-License-Identifier: GPL-2.0-or-later
//! The metrics endpoint. Concurrent scrapes share one collection.

use super::ApiRequest;
use super::stream::LISTENERS;
use crate::app::App;
use crate::metrics;
use crate::reply::{ApiError, Reply};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{SystemTime, UNIX_EPOCH};

/// Content type of the Prometheus text format (<https://prometheus.io/docs/instrumenting/exposition_formats/>).
const KIND: &str = "text/plain; version=0.0.4; charset=utf-8";
/// Cache lifetime of the metrics, in seconds.
const FRESH_S: u64 = 5;

pub async fn metrics(app: Arc<App>, _: ApiRequest) -> Result<Reply, ApiError> {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
    let snapshot = app.watch.snapshot();
    let listeners = LISTENERS.load(Ordering::Relaxed);
    let key = format!("metrics {} {}", snapshot.number, now / FRESH_S);
    let text =
        app.cached(key, move || metrics::text(&snapshot, &metrics::Outside::collect(), listeners)).await?;
    Ok(Reply::whole(KIND, text.to_string()))
}
