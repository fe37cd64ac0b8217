// SPDX-License-Identifier: GPL-2.0-or-later
//! One subscription to the state changes of all units, and the query that tells a stopped unit from a restarting one.

use super::bus::{self, PROPERTIES, SYSTEMD, UNIT, UnitState};
use super::{Units, full_name, is_name, with_timeout};
use crate::Boxed;
use futures_core::Stream;
use model::unit::Activity;
use std::collections::HashMap;
use std::future::poll_fn;
use std::pin::Pin;
use zbus::message::Type;
use zbus::{Connection, MatchRule, Message, MessageStream, OwnedVariant};

/// A unit's state, with its pending job taken into account.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Condition {
    /// Active or reloading.
    Up,
    /// Starting, stopping, or waiting for a job or an automatic restart.
    Changing,
    /// Inactive after a clean exit.
    Stopped,
    Failed,
}

impl Condition {
    fn of(state: &UnitState) -> Condition {
        match (state.activity, state.job, &*state.active_state) {
            (Activity::Up, ..) => Condition::Up,
            (Activity::Down, None, "inactive") => Condition::Stopped,
            (Activity::Down, None, "failed") => Condition::Failed,
            // A restart passes through `inactive` or `failed` with its job pending.
            _ => Condition::Changing,
        }
    }
}

/// The result of [`Units::status`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnitStatus {
    /// The D-Bus object path, which is the same for all aliases of the unit.
    pub path: String,
    pub condition: Condition,
}

/// A reason to query units again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UnitSignal {
    /// The unit with this object path has changed.
    Changed(String),
    /// systemd has reconnected to the bus, as after `daemon-reexec`. Signals may have been lost.
    Reconnected,
}

/// The subscription. It shares the connection with all operations, and blocks them unless it is read continuously.
#[derive(Debug)]
pub struct UnitSignals {
    connection: Connection,
    changes: MessageStream,
    owners: MessageStream,
}

impl Units {
    /// Subscribes to the changes of all units.
    ///
    /// # Errors
    /// A description of the D-Bus error.
    pub fn signals(&self) -> Boxed<'_, Result<UnitSignals, String>> {
        Box::pin(async move {
            let subscribe = async {
                let connection = self.bus.connected().await?;
                let signals = || MatchRule::builder().msg_type(Type::Signal);
                // The busy stream comes last, because nothing reads it until this function returns.
                let rule =
                    signals().sender("org.freedesktop.DBus").member("NameOwnerChanged").arg(0, SYSTEMD);
                let owners = MessageStream::for_match_rule(rule.build()?, &connection, None).await?;
                let rule =
                    signals().sender(SYSTEMD).interface(PROPERTIES).member("PropertiesChanged").arg(0, UNIT);
                let changes = MessageStream::for_match_rule(rule.build()?, &connection, None).await?;
                Ok(UnitSignals { connection, changes, owners })
            };
            with_timeout(subscribe).await.map_err(|error| bus::error_text(&error))
        })
    }

    /// Reads a unit's condition.
    ///
    /// # Errors
    /// A description of the D-Bus error, or of the invalid name.
    pub fn status<'a>(&'a self, name: &'a str) -> Boxed<'a, Result<UnitStatus, String>> {
        Box::pin(async move {
            let name = &full_name(name, false);
            if !is_name(name) {
                return Err(format!("'{name}' is not a valid systemd unit name"));
            }
            let state = with_timeout(self.bus.retrying().state(name))
                .await
                .map_err(|error| bus::error_text(&error))?;
            Ok(UnitStatus { path: state.path.as_str().to_owned(), condition: Condition::of(&state) })
        })
    }
}

impl UnitSignals {
    /// Returns the next signal; `None` once the connection is lost. `is_wanted` takes a unit's object path and its `ActiveState`, which is
    /// empty if the signal lacks it.
    pub async fn next(&mut self, is_wanted: impl Fn(&str, &str) -> bool) -> Option<UnitSignal> {
        loop {
            tokio::select! {
                change = next(&mut self.changes) => {
                    let change = change?;
                    let header = change.header();
                    let state = active_state(&change).unwrap_or_default();
                    if let Some(path) = header.path().map(|path| path.as_str()).filter(|path| is_wanted(path, &state)) {
                        return Some(UnitSignal::Changed(path.to_owned()));
                    }
                }
                owner = next(&mut self.owners) => {
                    let names: Option<(String, String, String)> = owner?.body().deserialize().ok();
                    if names.is_some_and(|(_, _, new_owner)| !new_owner.is_empty()) {
                        tokio::spawn(subscribe_again(self.connection.clone()));
                        return Some(UnitSignal::Reconnected);
                    }
                }
            }
        }
    }
}

/// Renews the subscription. systemd returns an error if it has kept the old one.
async fn subscribe_again(connection: Connection) {
    let subscribe = async { bus::manager(&connection).await?.call::<_, _, ()>("Subscribe", &()).await };
    let _ = with_timeout(subscribe).await;
}

async fn next(stream: &mut MessageStream) -> Option<Message> {
    poll_fn(|context| Pin::new(&mut *stream).poll_next(context)).await?.ok()
}

fn active_state(change: &Message) -> Option<String> {
    let (_, changed, _): (String, HashMap<String, OwnedVariant>, Vec<String>) =
        change.body().deserialize().ok()?;
    changed.get("ActiveState")?.downcast_ref::<&str>().ok().map(str::to_owned)
}
