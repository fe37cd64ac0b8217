// SPDX-License-Identifier: GPL-2.0-or-later
//! The D-Bus client for systemd: detects job completion and retries calls. The caller applies all timeouts.
//!
//! `systemctl daemon-reexec` keeps units and jobs (systemctl(1)), but systemd closes its bus connection without
//! flushing it (`destroy_bus` in its `src/core/dbus.c`). Replies and signals are lost then, and its name has no
//! owner for a while. So every call is retried until systemd replies, and no wait depends on a signal alone.

use super::KINDS;
use super::permits::triggered;
use super::single_run::{Request, SingleRun};
use crate::Verdict;
use futures_core::Stream;
use model::unit::{self, Activity, Presence};
use std::collections::HashMap;
use std::future::{Future, pending, poll_fn};
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, PoisonError};
use std::time::Duration;
use tokio::sync::Mutex;
use tokio::time::sleep;
use zbus::proxy::{CacheProperties, SignalStream};
use zbus::{Connection, Error, Message, ObjectPath, OwnedObjectPath, OwnedVariant, Proxy, Result, fdo};

/// The pause before a call that systemd did not answer is repeated.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// The interval at which a job or state is polled while waiting for its signal. Bounds the delay that a lost signal
/// causes.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

pub(super) const SYSTEMD: &str = "org.freedesktop.systemd1";
const MANAGER: (&str, &str) = ("/org/freedesktop/systemd1", "org.freedesktop.systemd1.Manager");
pub(super) const UNIT: &str = "org.freedesktop.systemd1.Unit";
pub(super) const PROPERTIES: &str = "org.freedesktop.DBus.Properties";

/// A shared connection to systemd, opened on demand.
#[derive(Clone, Debug, Default)]
pub(super) struct Bus {
    /// The D-Bus address; `None` for the system bus.
    address: Option<String>,
    connection: Arc<Mutex<Option<Connection>>>,
    /// The error of the call that is being repeated. The outer `None` means that calls are not repeated.
    outage: Option<Arc<std::sync::Mutex<Option<Error>>>>,
}

/// A unit's D-Bus object. The unit file may not exist.
#[derive(Debug)]
pub(super) struct Unit {
    name: String,
    path: OwnedObjectPath,
    bus: Bus,
}

/// The end of a requested job.
#[derive(Debug)]
pub(super) enum JobEnd {
    /// With the result in systemd's signal.
    Signalled(String),
    /// The job has ended, but its signal or its ID was lost.
    Unsignalled,
    /// systemd may or may not have run a job that must not run twice.
    Unknown,
}

/// A unit's state and job at one moment.
#[derive(Debug)]
pub(super) struct UnitState {
    pub path: OwnedObjectPath,
    pub active_state: String,
    pub activity: Activity,
    /// The ID of its job.
    pub job: Option<u32>,
    job_type: String,
}

impl UnitState {
    pub fn presence(&self) -> Presence {
        unit::presence(self.activity, unit::Job::parse(&self.job_type))
    }
}

/// Returns the next signal. Never returns once the connection has closed; polling takes over then.
async fn next(signals: &mut SignalStream<'_>) -> Message {
    match poll_fn(|context| Pin::new(&mut *signals).poll_next(context)).await {
        Some(signal) => signal,
        None => pending().await,
    }
}

async fn proxy<'p>(connection: &Connection, path: ObjectPath<'p>, interface: &'p str) -> Result<Proxy<'p>> {
    // A cache would fetch all of a unit's hundreds of properties.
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
    pub async fn call<T, F: Future<Output = Result<T>>>(&self, call: impl Fn(Connection) -> F) -> Result<T> {
        loop {
            let result = async { call(self.connected().await?).await }.await;
            let Some(outage) = &self.outage else { return result };
            let error = result.as_ref().err().filter(|error| is_unavailable(error)).cloned();
            let is_answered = error.is_none();
            *outage.lock().unwrap_or_else(PoisonError::into_inner) = error;
            if is_answered {
                return result;
            }
            drop(result);
            sleep(RETRY_INTERVAL).await;
        }
    }

    pub async fn connected(&self) -> Result<Connection> {
        let mut shared = self.connection.lock().await;
        if let Some(connection) = shared.as_ref().filter(|connection| !connection.is_closed()) {
            return Ok(connection.clone());
        }
        let builder = match &self.address {
            Some(address) => zbus::connection::Builder::address(address.as_str()),
            None => zbus::connection::Builder::system(),
        };
        let connection = builder.build().await?;
        // systemd emits signals only while it has a subscriber.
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

    /// Reads a unit's state and job in one call, because separate calls could see different stages of a start.
    pub async fn state(&self, name: &str) -> Result<UnitState> {
        // Name, description, `LoadState`, `ActiveState`, `SubState`, followed unit, object path, and the job's ID, type
        // and path (org.freedesktop.systemd1(5)).
        type Listed =
            (String, String, String, String, String, String, OwnedObjectPath, u32, String, OwnedObjectPath);
        let list = |bus| async move { manager(&bus).await?.call("ListUnitsByNames", &(vec![name],)).await };
        let mut listed: Vec<Listed> = self.call(list).await?;
        let invalid = || fdo::Error::InvalidArgs(format!("'{name}' is not a valid systemd unit name"));
        let (_, _, _, active_state, sub_state, _, path, job, job_type, _) =
            listed.pop().ok_or_else(invalid)?;
        let activity = Activity::parse(&active_state, &sub_state);
        Ok(UnitState { path, active_state, activity, job: Some(job).filter(|&id| id != 0), job_type })
    }

    /// Cancels a job, unless it has ended.
    pub async fn cancel(&self, job: u32) -> Result<()> {
        match self.call(|bus| async move { manager(&bus).await?.call("CancelJob", &(job,)).await }).await {
            Err(error) if name_of(&error) == Some("org.freedesktop.systemd1.NoSuchJob") => Ok(()),
            result => result,
        }
    }

    /// Lists the units that have a queued or running job.
    pub async fn units_with_jobs(&self) -> Result<Vec<String>> {
        Ok(self.jobs().await?.into_iter().map(|(_, unit, ..)| unit).collect())
    }

    /// Lists the IDs of the jobs that start a unit, except the tasks that have been running since before a monotonic time. Any other
    /// older job counts, because systemd merges a new request into it (`job_install` in its `src/core/job.c`).
    pub async fn start_jobs_since(&self, time: Duration) -> Result<Vec<u32>> {
        let mut ids = Vec::new();
        for (id, name, job_type, state, _, path) in self.jobs().await? {
            let unit = Unit { name, path, bus: self.clone() };
            if is_start(&job_type) && !(state == "running" && unit.is_task_older_than(time).await) {
                ids.push(id);
            }
        }
        Ok(ids)
    }

    /// Whether a unit's job can begin only after the cluster's own stop, which waits for it. At a shutdown, that holds for every socket,
    /// timer, path and local mount, since their targets precede the cluster's unit (systemd.special(7)). A further request that ignores
    /// the order is merged into the job (`job_merge_into_installed` in `src/core/job.c`).
    ///
    /// A trigger also waits for the stop of what it has `triggered` (systemd.timer(5), "Implicit Dependencies"), which can take any time.
    async fn is_held_up(&self, id: &str, triggered: &[String]) -> Result<bool> {
        let (running, waiting): (Vec<_>, Vec<_>) =
            self.jobs().await?.into_iter().partition(|job| job.3 == "running");
        let waits_for_cluster = !running.is_empty()
            && running.iter().all(|(_, unit, kind, ..)| {
                kind == "stop" && super::drop_in::CLUSTER_UNITS.contains(&unit.as_str())
            });
        let waits_for_job =
            running.iter().any(|(_, unit, kind, ..)| kind == "stop" && triggered.contains(unit));
        Ok(waiting.iter().any(|(_, unit, ..)| unit == id) && (waits_for_cluster || waits_for_job))
    }

    /// Returns each job's ID, unit, type, state and object paths.
    async fn jobs(&self) -> Result<Vec<(u32, String, String, String, OwnedObjectPath, OwnedObjectPath)>> {
        self.call(|bus| async move { manager(&bus).await?.call("ListJobs", &()).await }).await
    }

    /// Clears a unit's failed state and the counter of its start limit; see `reset-failed` in systemctl(1).
    pub async fn reset_failed(&self, name: &str) -> Result<()> {
        self.call(|bus| async move { manager(&bus).await?.call("ResetFailedUnit", &(name,)).await }).await
    }

    /// Reloads systemd's configuration, and waits for completion.
    pub async fn reload(&self) -> Result<()> {
        self.call(|bus| async move { manager(&bus).await?.call("Reload", &()).await }).await
    }
}

fn is_start(job_type: &str) -> bool {
    matches!(job_type, "start" | "restart")
}

pub(super) async fn manager(connection: &Connection) -> Result<Proxy<'static>> {
    proxy(connection, ObjectPath::from_static_str(MANAGER.0)?, MANAGER.1).await
}

impl Unit {
    pub fn name(&self) -> &str {
        &self.name
    }

    pub fn path(&self) -> &str {
        self.path.as_str()
    }

    /// Starts, stops or restarts the unit. With `single`, the request is repeated only if systemd has not acted on it.
    pub async fn job(&self, action: &str, single: Option<&SingleRun>) -> Result<JobEnd> {
        // The name may be an alias, but signals carry the primary ID.
        let id = &self.get("Id").await?;
        let method = match action {
            "start" => "StartUnit",
            "stop" => "StopUnit",
            _ => "RestartUnit",
        };
        // A repeated request is merged into the job that the first one queued, unless that has ended.
        let was_sent = &AtomicBool::new(false);
        let queue = |bus| async move {
            let manager = manager(&bus).await?;
            let ends = manager.receive_signal_with_args("JobRemoved", &[(2, id)]).await?;
            if let Some(single) = single.filter(|_| was_sent.swap(true, Ordering::Relaxed)) {
                match single.request(self).await? {
                    Request::Executed => return Ok(Some((None, ends))),
                    Request::Unknown => return Ok(None),
                    Request::Lost => {}
                }
            }
            let job: OwnedObjectPath = manager.call(method, &(&self.name, "replace")).await?;
            Ok(Some((Some(job), ends)))
        };
        let Some((job, mut ends)) = self.bus.call(queue).await? else { return Ok(JobEnd::Unknown) };
        let signalled = async {
            loop {
                let body = next(&mut ends).await.body();
                let (_, path, _, result): (u32, OwnedObjectPath, String, String) = body.deserialize()?;
                if Some(&path) == job.as_ref() {
                    return Ok(JobEnd::Signalled(result));
                }
            }
        };
        let polled = async {
            sleep(POLL_INTERVAL).await;
            while self.has_job().await? {
                if action == "stop" && self.bus.is_held_up(id, &triggered(self).await?).await? {
                    let hurry = |bus| async move {
                        manager(&bus).await?.call(method, &(&self.name, "ignore-dependencies")).await
                    };
                    let _: OwnedObjectPath = self.bus.call(hurry).await?;
                }
                sleep(POLL_INTERVAL).await;
            }
            Ok(JobEnd::Unsignalled)
        };
        tokio::select! {
            biased;
            result = signalled => result,
            result = polled => result,
        }
    }

    /// Keeps the unit loaded, and returns the connection that holds the reference.
    pub async fn hold(&self) -> Result<Connection> {
        let hold = |bus: Connection| async move {
            proxy(&bus, self.path.as_ref(), UNIT).await?.call::<_, _, ()>("Ref", &()).await?;
            Ok(bus)
        };
        self.bus.call(hold).await
    }

    /// Ends [`Unit::hold`].
    pub async fn release(&self) -> Result<()> {
        self.bus
            .call(|bus| async move { proxy(&bus, self.path.as_ref(), UNIT).await?.call("Unref", &()).await })
            .await
    }

    /// Whether the unit is known to be a oneshot service that does not stay active, such as a backup, and to have begun before a time.
    async fn is_task_older_than(&self, time: Duration) -> bool {
        let remains = |bus| async move {
            proxy(&bus, self.path.as_ref(), "org.freedesktop.systemd1.Service")
                .await?
                .get_property::<bool>("RemainAfterExit")
                .await
        };
        self.service_type().await == "oneshot"
            && self.bus.call(remains).await == Ok(false)
            && self.last_run_us().await.is_ok_and(|began_us| Duration::from_micros(began_us) < time)
    }

    /// The monotonic time at which the unit last left the state `inactive`; 0 if it has not since it was loaded.
    pub async fn last_run_us(&self) -> Result<u64> {
        let get = |bus| async move {
            proxy(&bus, self.path.as_ref(), UNIT).await?.get_property("InactiveExitTimestampMonotonic").await
        };
        self.bus.call(get).await
    }

    pub async fn has_start_job(&self) -> Result<bool> {
        Ok(is_start(&self.bus.state(&self.name).await?.job_type))
    }

    /// Reads a property of the generic unit interface.
    pub async fn get(&self, name: &str) -> Result<String> {
        self.property(UNIT, name).await
    }

    /// Reads all properties of the interface `Unit`, or of a type's such as `Service`.
    pub async fn properties(&self, kind: &str) -> Result<HashMap<String, OwnedVariant>> {
        let interface = &format!("{SYSTEMD}.{kind}");
        let get = |bus| async move {
            proxy(&bus, self.path.as_ref(), "org.freedesktop.DBus.Properties")
                .await?
                .call("GetAll", interface)
                .await
        };
        self.bus.call(get).await
    }

    async fn property(&self, interface: &str, name: &str) -> Result<String> {
        let get =
            |bus| async move { proxy(&bus, self.path.as_ref(), interface).await?.get_property(name).await };
        self.bus.call(get).await
    }

    /// Reads a list of names or paths from the generic unit interface.
    pub async fn list(&self, name: &str) -> Result<Vec<String>> {
        let get = |bus| async move { proxy(&bus, self.path.as_ref(), UNIT).await?.get_property(name).await };
        self.bus.call(get).await
    }

    /// Whether the unit's files differ from those that systemd has loaded.
    pub async fn needs_reload(&self) -> Result<bool> {
        let get = |bus| async move {
            proxy(&bus, self.path.as_ref(), UNIT).await?.get_property("NeedDaemonReload").await
        };
        self.bus.call(get).await
    }

    /// Whether the unit has a pending job.
    async fn has_job(&self) -> Result<bool> {
        let get = |bus| async move { proxy(&bus, self.path.as_ref(), UNIT).await?.get_property("Job").await };
        let (number, _): (u32, OwnedObjectPath) = self.bus.call(get).await?;
        Ok(number != 0)
    }

    /// Reads a property of the type-specific interface, such as `Service`.
    async fn own(&self, name: &str) -> Result<String> {
        let kind =
            KINDS.iter().find(|(ending, _)| self.name.ends_with(ending)).map_or("Service", |(_, kind)| kind);
        self.property(&format!("{SYSTEMD}.{kind}"), name).await
    }

    /// A service's `Type`; empty for other units.
    pub async fn service_type(&self) -> String {
        let is_service = self.name.ends_with(".service");
        if is_service { self.own("Type").await.unwrap_or_default() } else { String::new() }
    }

    /// Appends the unit's `Result` to the exit reason, unless it is `success`.
    pub async fn with_result(&self, mut verdict: Verdict) -> Verdict {
        if let Some(reason) = &mut verdict.reason
            && let Ok(result) = self.own("Result").await
            && result != "success"
        {
            reason.push_str(&format!(" ({result})"));
        }
        verdict
    }

    /// Waits until what the unit counts as satisfies the predicate, and returns that state.
    pub async fn until(&self, wanted: impl Fn(Presence) -> bool) -> Result<UnitState> {
        let state = self.bus.state(&self.name).await?;
        if wanted(state.presence()) {
            return Ok(state);
        }
        let listen = |bus| async move {
            let properties = proxy(&bus, self.path.as_ref(), PROPERTIES).await?;
            properties.receive_signal_with_args("PropertiesChanged", &[(0, UNIT)]).await
        };
        let mut changes: SignalStream<'_> = self.bus.call(listen).await?;
        loop {
            // The state may have changed before the subscription.
            let state = self.bus.state(&self.name).await?;
            if wanted(state.presence()) {
                return Ok(state);
            }
            let _ = tokio::time::timeout(POLL_INTERVAL, next(&mut changes)).await;
        }
    }
}

/// The D-Bus name of a method error.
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

/// Whether the call was not authorized.
pub(super) fn is_denied(error: &Error) -> bool {
    matches!(error, Error::FDO(error) if matches!(**error, fdo::Error::AccessDenied(_) | fdo::Error::InteractiveAuthorizationRequired(_)))
}

/// Whether systemd or the bus is temporarily unavailable.
fn is_unavailable(error: &Error) -> bool {
    match error {
        Error::InputOutput(_) | Error::Connection(..) | Error::Handshake(_) => true,
        Error::FDO(error) => matches!(
            **error,
            fdo::Error::NoReply(_)
                | fdo::Error::Disconnected(_)
                | fdo::Error::NameHasNoOwner(_)
                | fdo::Error::ServiceUnknown(_)
                // The bus holds calls to an activatable name without an owner, or runs its `Exec`, which is
                // /bin/false here.
                | fdo::Error::TimedOut(_)
                | fdo::Error::SpawnChildExited(_)
        ),
        _ => false,
    }
}

/// Formats an error for users.
pub(super) fn error_text(error: &Error) -> String {
    match error {
        Error::MethodError(_, Some(text), _) => text.trim_end_matches('.').to_owned(),
        Error::Connection(error, address) => format!("No D-Bus connection at {address}: {error}"),
        error => error.to_string(),
    }
}
