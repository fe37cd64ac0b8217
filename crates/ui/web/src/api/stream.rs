// SPDX-License-Identifier: GPL-2.0-or-later
//! Streams the state and its changes as server-sent events
//! (<https://html.spec.whatwg.org/multipage/server-sent-events.html>). Browsers reconnect automatically and send their
//! last event ID.

use super::ApiRequest;
use crate::app::{App, lock};
use crate::reply::{ApiError, Content, Reply};
use crate::session::Visitor;
use hyper::StatusCode;
use hyper::body::Bytes;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use tokio::sync::mpsc::{Sender, channel};
use watch::{Snapshot, difference};

/// Maximum number of concurrent streams.
const LISTENERS_MAX: usize = 500;
/// Keep-alive interval, for clients and proxies.
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(15);
/// A client that reads nothing for this long is dropped.
const SEND_TIMEOUT: Duration = Duration::from_secs(30);

/// The number of open streams.
pub static LISTENERS: AtomicUsize = AtomicUsize::new(0);

/// A guard that counts one open stream.
struct Listener;

impl Listener {
    fn new() -> Option<Listener> {
        let more = |count| (count < LISTENERS_MAX).then_some(count + 1);
        LISTENERS.fetch_update(Ordering::Relaxed, Ordering::Relaxed, more).ok().map(|_| Listener)
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        LISTENERS.fetch_sub(1, Ordering::Relaxed);
    }
}

pub async fn watch(app: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let visitor = request.visitor()?.clone();
    let listener = Listener::new().ok_or_else(|| {
        let why = format!("the limit of {LISTENERS_MAX} event streams is reached: try again later");
        ApiError::new(StatusCode::SERVICE_UNAVAILABLE, why)
    })?;
    let since = request.last_event.clone().or_else(|| request.parameter("since").map(str::to_owned));
    let (sender, items) = channel(4);
    let token = request.token.unwrap_or_default();
    tokio::spawn(async move {
        // The stream ends on disconnect or logout.
        let _listener = listener;
        let _gone = send_events(&app, &visitor, &token, since, &sender).await;
    });
    Ok(Reply { content: Content::Stream(items), ..Reply::whole("text/event-stream", "") })
}

/// Sends the full state, or the changes after `since`, and then each further change.
async fn send_events(
    app: &App,
    visitor: &Visitor,
    token: &str,
    since: Option<String>,
    to: &Sender<Bytes>,
) -> Option<()> {
    let mut snapshots = app.watch.subscribe();
    let restricted = watch::is_restricted(&visitor.name);
    // Unrestricted users share the change log; others need a diff of their own view.
    let mut seen = None;
    let mut last = since.filter(|_| !restricted);
    loop {
        let snapshot = Arc::clone(&snapshots.borrow_and_update());
        let now = app.watch.revision(snapshot.number);
        if restricted {
            let own = app.snapshot(visitor, None).await.ok()?;
            send_filtered(&now, seen.as_deref(), &own, to).await?;
            seen = Some(own);
        } else {
            match last.as_deref().and_then(|revision| app.watch.since(revision)) {
                Some(changes) => {
                    for (number, change) in changes {
                        send(to, event("change", &app.watch.revision(number), &change)).await?;
                        last = Some(app.watch.revision(number));
                    }
                }
                None => {
                    send(to, whole(app, &now, &snapshot)).await?;
                    last = Some(now);
                }
            }
        }
        while tokio::time::timeout(KEEPALIVE_INTERVAL, snapshots.changed())
            .await
            .map(Result::ok)
            .unwrap_or(None)
            .is_none()
        {
            send(to, Bytes::from_static(b": still here\n\n")).await?;
        }
        lock(&app.sessions).visitor(token, Instant::now())?;
    }
}

/// Returns the full state event. It can be large, so new streams share one copy.
fn whole(app: &App, revision: &str, snapshot: &Snapshot) -> Bytes {
    let mut last = lock(&app.whole);
    if last.0 != revision {
        *last = (revision.to_owned(), event("state", revision, &snapshot.to_json(revision)));
    }
    last.1.clone()
}

async fn send_filtered(
    revision: &str,
    before: Option<&Snapshot>,
    now: &Snapshot,
    to: &Sender<Bytes>,
) -> Option<()> {
    match before {
        None => send(to, event("state", revision, &now.to_json(revision))).await,
        Some(before) if before.items() == now.items() && before.trouble == now.trouble => Some(()),
        Some(before) => {
            let changes =
                difference(before.items(), now.items()).unwrap_or_else(|| "\"set\":{},\"gone\":{}".into());
            let change = now.change(revision, &changes);
            send(to, event("change", revision, &change)).await
        }
    }
}

/// An event. JSON has no line ends outside of strings and writes those within as `\n`, so it is one line.
fn event(kind: &str, revision: &str, data: &str) -> Bytes {
    format!("event: {kind}\nid: {revision}\ndata: {data}\n\n").into()
}

async fn send(to: &Sender<Bytes>, piece: Bytes) -> Option<()> {
    tokio::time::timeout(SEND_TIMEOUT, to.send(piece)).await.ok()?.ok()
}
