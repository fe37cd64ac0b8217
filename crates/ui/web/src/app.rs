// SPDX-License-Identifier: GPL-2.0-or-later
//! State shared by all requests: the watcher, sessions, rate limits, and a bounded worker pool with a result cache.

use crate::bench::Bench;
use crate::guard::Rates;
use crate::reply::ApiError;
use crate::session::{Login, Sessions, Visitor};
use hyper::StatusCode;
use hyper::body::Bytes;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::Semaphore;
use watch::{SavedInputs, Snapshot, Watch};

/// Maximum number of concurrent jobs, to leave CPU time for the cluster.
const WORKERS_MAX: usize = 2;
/// Maximum number of queued and running jobs.
const WAITING_MAX: usize = 64;
/// Maximum time that a job waits for a worker.
const QUEUE_TIMEOUT: Duration = Duration::from_secs(30);
/// Limits of the result cache, in entries and bytes.
const KNOWN_MAX: usize = 128;
const KNOWN_BYTES_MAX: usize = 16 << 20;
/// Maximum number of remembered suggested commands.
const OFFERED_MAX: usize = 2000;

/// The shared server state.
pub struct App {
    pub watch: Arc<Watch>,
    pub login: Login,
    pub sessions: Mutex<Sessions>,
    pub requests: Mutex<Rates>,
    pub logins: Mutex<Rates>,
    /// Reject all changes.
    pub read_only: bool,
    /// A cluster that Pacemaker's daemons run may be changed, too.
    pub changes_pacemaker: bool,
    /// The server listens on loopback.
    pub only_loopback: bool,
    /// The server uses TLS.
    pub is_secure: bool,
    /// Distinguishes the cookies of servers on the same host.
    pub port: u16,
    /// The demo's power and network controls.
    pub bench: Option<Arc<dyn Bench>>,
    /// The cached full state event and its revision.
    pub whole: Mutex<(String, Bytes)>,
    known: Mutex<VecDeque<(String, Arc<str>)>>,
    /// A lock for each cache key that is being computed.
    in_flight: Mutex<BTreeMap<String, Arc<tokio::sync::Mutex<()>>>>,
    offered: Mutex<BTreeSet<String>>,
    work: Semaphore,
    waiting: Semaphore,
}

/// Locks a mutex, ignoring poisoning: our values stay consistent after a panic.
pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl App {
    pub fn new(watch: Arc<Watch>, login: Login) -> App {
        App {
            watch,
            login,
            sessions: Mutex::default(),
            requests: Mutex::default(),
            logins: Mutex::default(),
            read_only: false,
            changes_pacemaker: false,
            only_loopback: true,
            is_secure: false,
            port: 0,
            bench: None,
            whole: Mutex::default(),
            known: Mutex::default(),
            in_flight: Mutex::default(),
            offered: Mutex::default(),
            work: Semaphore::new(WORKERS_MAX),
            waiting: Semaphore::new(WAITING_MAX),
        }
    }

    /// Returns the reason why changes are rejected, if they are.
    pub fn read_only_reason(&self) -> Option<&'static str> {
        if self.read_only {
            return Some("this server is read-only: use the command line, or restart it without --read-only");
        }
        (self.watch.snapshot().is_pacemaker && !self.changes_pacemaker).then_some(
            "Pacemaker runs this cluster, and its actions may differ from the preview: use the \
             command line, or restart this server with --change-pacemaker",
        )
    }

    /// Runs a job on a worker thread; 503 if the queue is full or times out.
    pub async fn run_blocking<T: Send + 'static>(
        &self,
        job: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, ApiError> {
        let busy = || {
            let why = "the server is busy: try again shortly";
            ApiError::new(StatusCode::SERVICE_UNAVAILABLE, why)
        };
        let _place = self.waiting.try_acquire().map_err(|_| busy())?;
        let _turn = tokio::time::timeout(QUEUE_TIMEOUT, self.work.acquire()).await.map_err(|_| busy())?;
        let failed = |error: tokio::task::JoinError| {
            ApiError::new(StatusCode::INTERNAL_SERVER_ERROR, format!("internal error: {error}"))
        };
        tokio::task::spawn_blocking(job).await.map_err(failed)
    }

    /// Runs a job on a worker thread, caching its result under `key`.
    pub async fn cached(
        &self,
        key: String,
        job: impl FnOnce() -> String + Send + 'static,
    ) -> Result<Arc<str>, ApiError> {
        let known = |key: &str| {
            lock(&self.known).iter().find(|(known, _)| known == key).map(|(_, text)| Arc::clone(text))
        };
        if let Some(text) = known(&key) {
            return Ok(text);
        }
        // Hundreds of clients send the same request after each change; compute it once.
        let turn = {
            let mut in_flight = lock(&self.in_flight);
            in_flight.retain(|_, turn| Arc::strong_count(turn) > 1);
            Arc::clone(in_flight.entry(key.clone()).or_default())
        };
        let _turn = turn.lock().await;
        if let Some(text) = known(&key) {
            return Ok(text);
        }
        let text: Arc<str> = self.run_blocking(job).await?.into();
        let mut all = lock(&self.known);
        all.push_back((key, Arc::clone(&text)));
        while all.len() > KNOWN_MAX || all.iter().map(|(_, text)| text.len()).sum::<usize>() > KNOWN_BYTES_MAX
        {
            all.pop_front();
        }
        Ok(text)
    }

    /// Records the commands that an explanation suggests. The `command` action accepts only these.
    pub fn offer(&self, explanation: &str) {
        let Ok(report) = serde_json::from_str::<serde_json::Value>(explanation) else { return };
        let changes = report["explanation"]["changes"]["change"].as_array().into_iter().flatten();
        let mut offered = lock(&self.offered);
        for command in changes.filter_map(|change| change["command"].as_str()) {
            if offered.len() >= OFFERED_MAX {
                offered.clear();
            }
            offered.insert(command.to_owned());
        }
    }

    /// Whether a command was offered.
    pub fn has_offered(&self, command: &str) -> bool {
        lock(&self.offered).contains(command)
    }

    /// Returns the user's view of the live cluster or of a saved scheduler input.
    pub async fn snapshot(&self, visitor: &Visitor, input: Option<&str>) -> Result<Arc<Snapshot>, ApiError> {
        let now = self.watch.snapshot();
        let name = visitor.name.clone();
        let Some(input) = input.map(str::to_owned) else {
            let restricted = now.cib.is_some() && watch::is_restricted(&name);
            return if restricted {
                self.run_blocking(move || Arc::new(now.for_user(&name))).await
            } else {
                Ok(now)
            };
        };
        let site = self.watch.site().clone();
        let opened = self.run_blocking(move || {
            let cib = SavedInputs(&site).open(&input)?;
            let taken = cib.attr("execution-date").and_then(|secs| secs.parse().ok()).unwrap_or(0);
            Ok(Arc::new(Snapshot::of(cib, model::WallTime::from_secs(taken), None, None).for_user(&name)))
        });
        opened.await?.map_err(|why: String| ApiError::new(StatusCode::NOT_FOUND, why))
    }
}
