// SPDX-License-Identifier: GPL-2.0-or-later
//! Watches a systemd unit until it has failed and systemd has no plan to start it again. A clean stop is no event: whoever made it, such as a
//! certificate's renewal, may be using the unit's port, and start it again at any time.

use crate::hub::Subscribers;
use crate::{Sources, Subscription, Unavailable};
use agents::systemd::{Condition, UnitSignal, UnitSignals, UnitStatus};
use model::unit::Activity;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::sleep;

/// The interval at which a unit is queried while it changes. Its return wakes no subscriber.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

pub(crate) async fn subscribe(sources: Arc<Sources>, name: String) -> Result<Subscription, Unavailable> {
    let open = async { sources.units.signals().await.map_err(no_systemd) };
    let subscribers = sources.unit_signals.open(open, serve).await?;
    let UnitStatus { path, condition } = status(&sources, &name).await?;
    // The monitor has just succeeded, so this is usually an init script that runs outside systemd.
    if condition == Condition::Stopped {
        return Err(Unavailable(format!("systemd unit {name} is not active")));
    }
    let changes = subscribers.add(path);
    Ok(Box::pin(until_failed(sources, name, changes)))
}

async fn until_failed(
    sources: Arc<Sources>,
    name: String,
    mut changes: watch::Receiver<()>,
) -> Result<crate::Trigger, Unavailable> {
    loop {
        let condition = status(&sources, &name).await?.condition;
        if condition == Condition::Failed {
            return Ok(format!("systemd unit {name} has failed").into());
        }
        tokio::select! {
            changed = changes.changed() => changed.map_err(|_| no_systemd("the D-Bus connection was lost".into()))?,
            () = sleep(POLL_INTERVAL), if condition == Condition::Changing => {}
        }
    }
}

async fn status(sources: &Sources, name: &str) -> Result<UnitStatus, Unavailable> {
    let _permit = sources.unit_queries.acquire().await;
    sources.units.status(name).await.map_err(no_systemd)
}

fn no_systemd(error: String) -> Unavailable {
    Unavailable(format!("no systemd unit can be watched: {error}"))
}

async fn serve(mut signals: UnitSignals, subscribers: Arc<Subscribers<String>>) {
    // Most signals show a unit that is up, and need no query.
    let is_wanted =
        |path: &str, state: &str| subscribers.contains(path) && Activity::parse(state, "") != Activity::Up;
    while let Some(signal) = signals.next(is_wanted).await {
        match signal {
            UnitSignal::Changed(path) => subscribers.wake(&path),
            UnitSignal::Reconnected => subscribers.wake_if(|_| true),
        }
        if subscribers.is_unused() {
            return;
        }
    }
}
