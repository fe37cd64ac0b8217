// SPDX-License-Identifier: GPL-2.0-or-later
//! Talking with systemd over D-Bus.
//!
//! Decides: when a job has ended, and which calls are repeated. Given: names of units. Leaves to others: what it means, and
//! all timeouts.
//!
//! `systemctl daemon-reexec` keeps units and jobs (systemctl(1)), but systemd closes its bus connection without flushing it
//! (`destroy_bus` in its `src/core/dbus.c`). Replies and signals are lost then, and its name has no owner for a while. So every
//! call is repeated until systemd answers, and no wait depends on a signal alone.

use super::KINDS;
use crate::Verdict;
use futures_core::Stream;
use std::future::{Future, pending, poll_fn};
use std::pin::Pin;
use std::sync::{Arc, PoisonError};
use std::time::Duration;
use tokio::sync::Mutex;
use tokio::time::sleep;
use zbus::proxy::{CacheProperties, SignalStream};
use zbus::{Connection, Error, Message, ObjectPath, OwnedObjectPath, Proxy, Result, fdo};

/// The pause before a call that systemd did not answer is repeated.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// How often a job or state is queried while waiting for its signal. Bounds the delay that a lost signal causes.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

const SYSTEMD: &str = "org.freedesktop.systemd1";
const MANAGER: (&str, &str) = ("/org/freedesktop/systemd1", "org.freedesktop.systemd1.Manager");
const UNIT: &str = "org.freedesktop.systemd1.Unit";
const PROPERTIES: &str = "org.freedesktop.DBus.Properties";

/// The way to systemd.
#[derive(Clone, Debug, Default)]
pub(super) struct Bus {
    /// If not the system's own bus.
    address: Option<String>,
    connection: Arc<Mutex<Option<Connection>>>,
    /// The error of the call that is being repeated. The outer `None` means that calls are not repeated.
    outage: Option<Arc<std::sync::Mutex<Option<Error>>>>,
}

/// A unit that systemd knows, or would know if it were there.
#[derive(Debug)]
pub(super) struct Unit {
    name: String,
    path: OwnedObjectPath,
    bus: Bus,
}

/// Returns the next signal. Never returns once the connection has closed; polling takes over then.
async fn next(signals: &mut SignalStream<'_>) -> Message {
    match poll_fn(|context| Pin::new(&mut *signals).poll_next(context)).await {
        Some(signal) => signal,
        None => pending().await,
    }
}

async fn proxy<'p>(connection: &Connection, path: ObjectPath<'p>, interface: &'p str) -> Result<Proxy<'p>> {
    // Without a cache: it would ask for all properties of a unit, of which there are hundreds.
    let builder = zbus::proxy::Builder::new(connection).destination(SYSTEMD).path(path).interface(interface);
    builder.cache_properties(CacheProperties::No).build().await
}

impl Bus {
    pub fn at(address: &str) -> Bus {
        Bus { address: Some(address.to_owned()), ..Bus::default() }
    }

    /// Returns a handle for one action, which repeats calls for as long as systemd or the bus is unavailable.
    pub fn retrying(&self) -> Bus {
        Bus { outage: Some(Arc::default()), ..self.clone() }
    }

    /// Returns the reason why systemd is unavailable, if a call is being repeated.
    pub fn outage(&self) -> Option<Error> {
        self.outage.as_ref()?.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Makes a call, reconnecting if necessary. A call that failed may have been executed, so it has to be idempotent.
    async fn call<T, F: Future<Output = Result<T>>>(&self, call: impl Fn(Connection) -> F) -> Result<T> {
        loop {
            let result = async { call(self.connected().await?).await }.await;
            let Some(outage) = &self.outage else { return result };
            let error = result.as_ref().err().filter(|error| is_absence(error)).cloned();
            let is_answered = error.is_none();
            *outage.lock().unwrap_or_else(PoisonError::into_inner) = error;
            if is_answered {
                return result;
            }
            drop(result);
            sleep(RETRY_INTERVAL).await;
        }
    }

    async fn connected(&self) -> Result<Connection> {
        let mut shared = self.connection.lock().await;
        if let Some(connection) = shared.as_ref().filter(|connection| !connection.is_closed()) {
            return Ok(connection.clone());
        }
        let builder = match &self.address {
            Some(address) => zbus::connection::Builder::address(address.as_str()),
            None => zbus::connection::Builder::system(),
        };
        let connection = builder.build().await?;
        // Signals are sent only if somebody wants them.
        manager(&connection).await?.call::<_, _, ()>("Subscribe", &()).await?;
        *shared = Some(connection.clone());
        Ok(connection)
    }

    pub async fn unit_files(&self) -> Result<Vec<String>> {
        let manager = manager(&self.connected().await?).await?;
        let files: Vec<(String, String)> = manager.call("ListUnitFiles", &()).await?;
        Ok(files.into_iter().map(|(file, _)| file).collect())
    }

    pub async fn unit(&self, name: &str) -> Result<Unit> {
        let path =
            self.call(|bus| async move { manager(&bus).await?.call("LoadUnit", &(name,)).await }).await?;
        Ok(Unit { name: name.to_owned(), path, bus: self.clone() })
    }

    /// Has systemd read its settings, and waits until it has.
    pub async fn reload(&self) -> Result<()> {
        self.call(|bus| async move { manager(&bus).await?.call("Reload", &()).await }).await
    }
}

async fn manager(connection: &Connection) -> Result<Proxy<'static>> {
    proxy(connection, ObjectPath::from_static_str(MANAGER.0)?, MANAGER.1).await
}

impl Unit {
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Starts, stops or restarts the unit. Returns the job's result; `None` if the job has ended but its signal was lost.
    pub async fn job(&self, action: &str) -> Result<Option<String>> {
        // A unit may be asked for by another name than it tells.
        let id = &self.get("Id").await?;
        let method = match action {
            "start" => "StartUnit",
            "stop" => "StopUnit",
            _ => "RestartUnit",
        };
        // A repeated request is merged into the job that the first one queued.
        let queue = |bus| async move {
            let manager = manager(&bus).await?;
            let ends = manager.receive_signal_with_args("JobRemoved", &[(2, id)]).await?;
            let job: OwnedObjectPath = manager.call(method, &(&self.name, "replace")).await?;
            Ok((job, ends))
        };
        let (job, mut ends) = self.bus.call(queue).await?;
        let signalled = async {
            loop {
                let body = next(&mut ends).await.body();
                let (_, path, _, result): (u32, OwnedObjectPath, String, String) = body.deserialize()?;
                if path == job {
                    return Ok(Some(result));
                }
            }
        };
        let polled = async {
            sleep(POLL_INTERVAL).await;
            while self.has_job().await? {
                sleep(POLL_INTERVAL).await;
            }
            Ok(None)
        };
        tokio::select! {
            biased;
            result = signalled => result,
            result = polled => result,
        }
    }

    /// A property that all units have.
    pub async fn get(&self, name: &str) -> Result<String> {
        self.property(UNIT, name).await
    }

    async fn property(&self, interface: &str, name: &str) -> Result<String> {
        let get =
            |bus| async move { proxy(&bus, self.path.as_ref(), interface).await?.get_property(name).await };
        self.bus.call(get).await
    }

    /// Whether systemd has yet to do something with it.
    async fn has_job(&self) -> Result<bool> {
        let get = |bus| async move { proxy(&bus, self.path.as_ref(), UNIT).await?.get_property("Job").await };
        let (number, _): (u32, OwnedObjectPath) = self.bus.call(get).await?;
        Ok(number != 0)
    }

    /// A property that only units of its kind have.
    async fn own(&self, name: &str) -> Result<String> {
        let kind =
            KINDS.iter().find(|(ending, _)| self.name.ends_with(ending)).map_or("Service", |(_, kind)| kind);
        self.property(&format!("{SYSTEMD}.{kind}"), name).await
    }

    /// How a service tells that it has started; nothing for other units.
    pub async fn service_type(&self) -> String {
        let is_service = self.name.ends_with(".service");
        if is_service { self.own("Type").await.unwrap_or_default() } else { String::new() }
    }

    /// A verdict with what systemd says of its reason, if that is any.
    pub async fn with_result(&self, mut verdict: Verdict) -> Verdict {
        if let Some(reason) = &mut verdict.reason
            && let Ok(result) = self.own("Result").await
            && result != "success"
        {
            reason.push_str(&format!(" ({result})"));
        }
        verdict
    }

    /// Waits for a state.
    pub async fn until(&self, wanted: impl Fn(&str) -> bool) -> Result<String> {
        let state = self.get("ActiveState").await?;
        if wanted(&state) {
            return Ok(state);
        }
        let listen = |bus| async move {
            let properties = proxy(&bus, self.path.as_ref(), PROPERTIES).await?;
            properties.receive_signal_with_args("PropertiesChanged", &[(0, UNIT)]).await
        };
        let mut changes: SignalStream<'_> = self.bus.call(listen).await?;
        loop {
            // It may have changed before anybody listened.
            let state = self.get("ActiveState").await?;
            if wanted(&state) {
                return Ok(state);
            }
            let _ = tokio::time::timeout(POLL_INTERVAL, next(&mut changes)).await;
        }
    }
}

/// The name of an error that systemd or the bus has answered with.
fn name_of(error: &Error) -> Option<&str> {
    match error {
        Error::MethodError(name, _, _) => Some(name.as_str()),
        _ => None,
    }
}

/// There is no such unit.
pub(super) fn is_unknown_unit(error: &Error) -> bool {
    let name = name_of(error).and_then(|name| name.strip_prefix("org.freedesktop.systemd1."));
    matches!(name, Some("NoSuchUnit" | "LoadFailed" | "InvalidName"))
}

/// We may not.
pub(super) fn is_denied(error: &Error) -> bool {
    matches!(error, Error::FDO(error) if matches!(**error, fdo::Error::AccessDenied(_) | fdo::Error::InteractiveAuthorizationRequired(_)))
}

/// systemd or the bus is not there, but may be in a moment.
fn is_absence(error: &Error) -> bool {
    match error {
        Error::InputOutput(_) | Error::Connection(..) | Error::Handshake(_) => true,
        Error::FDO(error) => matches!(
            **error,
            fdo::Error::NoReply(_)
                | fdo::Error::Disconnected(_)
                | fdo::Error::NameHasNoOwner(_)
                | fdo::Error::ServiceUnknown(_)
                // The bus holds calls to an activatable name without an owner, or runs its `Exec`, which is /bin/false here.
                | fdo::Error::TimedOut(_)
                | fdo::Error::SpawnChildExited(_)
        ),
        _ => false,
    }
}

/// In words for people.
pub(super) fn explained(error: &Error) -> String {
    match error {
        Error::MethodError(_, Some(text), _) => text.trim_end_matches('.').to_owned(),
        Error::Connection(error, address) => format!("No D-Bus connection at {address}: {error}"),
        error => error.to_string(),
    }
}
