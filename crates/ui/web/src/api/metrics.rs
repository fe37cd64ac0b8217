// SPDX-License-Identifier: GPL-2.0-or-later
//! The metrics endpoint. Concurrent scrapes share one collection.

use super::Ask;
use super::stream::LISTENERS;
use crate::app::App;
use crate::metrics;
use crate::reply::{Refusal, Reply};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{SystemTime, UNIX_EPOCH};

/// Content type of the Prometheus text format (<https://prometheus.io/docs/instrumenting/exposition_formats/>).
const KIND: &str = "text/plain; version=0.0.4; charset=utf-8";
/// Cache lifetime of the metrics, in seconds.
const FRESH_S: u64 = 5;

pub async fn metrics(app: Arc<App>, _: Ask) -> Result<Reply, Refusal> {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
    let sight = app.watch.sight();
    let listeners = LISTENERS.load(Ordering::Relaxed);
    let key = format!("metrics {} {}", sight.number, now / FRESH_S);
    let text = app.recall(key, move || metrics::text(&sight, &metrics::Outside::ask(), listeners)).await?;
    Ok(Reply::whole(KIND, text.to_string()))
}
