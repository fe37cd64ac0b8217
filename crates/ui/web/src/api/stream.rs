// SPDX-License-Identifier: GPL-2.0-or-later
//! The watch: how the cluster is, and then what changes, for as long as somebody listens.
//!
//! Its form is that of server-sent events (<https://html.spec.whatwg.org/multipage/server-sent-events.html>): browsers ask
//! again by themselves when the connection breaks, and name the last event they have seen.

use super::Ask;
use crate::app::{App, lock};
use crate::reply::{Content, Refusal, Reply};
use crate::session::Visitor;
use hyper::StatusCode;
use hyper::body::Bytes;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use tokio::sync::mpsc::{Sender, channel};
use watch::{Sight, difference};

/// So many may listen at a time.
const LISTENERS_MAX: usize = 500;
/// A sign of life for whoever waits, and for all between us.
const BEAT: Duration = Duration::from_secs(15);
/// Who does not take what is sent for so long is gone.
const PATIENCE: Duration = Duration::from_secs(30);

/// How many listen.
pub static LISTENERS: AtomicUsize = AtomicUsize::new(0);

/// One of those who listen, as long as this is there.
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

pub async fn watch(app: Arc<App>, ask: Ask) -> Result<Reply, Refusal> {
    let visitor = ask.visitor()?.clone();
    let listener = Listener::new().ok_or_else(|| {
        let why = format!("{LISTENERS_MAX} are watching already: try again later");
        Refusal::new(StatusCode::SERVICE_UNAVAILABLE, why)
    })?;
    let since = ask.last_event.clone().or_else(|| ask.parameter("since").map(str::to_owned));
    let (sender, pieces) = channel(4);
    let token = ask.token.unwrap_or_default();
    tokio::spawn(async move {
        // Whether they hung up or logged out: there is nothing more to be said.
        let _listener = listener;
        let _gone = tell(&app, &visitor, &token, since, &sender).await;
    });
    Ok(Reply { content: Content::Going(pieces), ..Reply::whole("text/event-stream", "") })
}

/// Tells everything, or what has changed since; then whatever changes.
async fn tell(
    app: &App,
    visitor: &Visitor,
    token: &str,
    since: Option<String>,
    to: &Sender<Bytes>,
) -> Option<()> {
    let mut sights = app.watch.subscribe();
    let restricted = watch::is_restricted(&visitor.name);
    // Who sees all is told the same as everybody else; for others it is found out what has changed for them.
    let mut seen = None;
    let mut last = since.filter(|_| !restricted);
    loop {
        let sight = Arc::clone(&sights.borrow_and_update());
        let now = app.watch.revision(sight.number);
        if restricted {
            let own = app.sight(visitor, None).await.ok()?;
            tell_own(&now, seen.as_deref(), &own, to).await?;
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
                    send(to, whole(app, &now, &sight)).await?;
                    last = Some(now);
                }
            }
        }
        while tokio::time::timeout(BEAT, sights.changed()).await.map(Result::ok).unwrap_or(None).is_none() {
            send(to, Bytes::from_static(b": still here\n\n")).await?;
        }
        lock(&app.sessions).visitor(token, Instant::now())?;
    }
}

/// The whole state as an event. It may be large, so all who begin to watch share one.
fn whole(app: &App, revision: &str, sight: &Sight) -> Bytes {
    let mut last = lock(&app.whole);
    if last.0 != revision {
        *last = (revision.to_owned(), event("state", revision, &sight.to_json(revision)));
    }
    last.1.clone()
}

async fn tell_own(revision: &str, before: Option<&Sight>, now: &Sight, to: &Sender<Bytes>) -> Option<()> {
    match before {
        None => send(to, event("state", revision, &now.to_json(revision))).await,
        Some(before) if before.pieces() == now.pieces() && before.trouble == now.trouble => Some(()),
        Some(before) => {
            let changes =
                difference(before.pieces(), now.pieces()).unwrap_or_else(|| "\"set\":{},\"gone\":{}".into());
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
    tokio::time::timeout(PATIENCE, to.send(piece)).await.ok()?.ok()
}
