// SPDX-License-Identifier: GPL-2.0-or-later
//! What all requests share: the cluster that is looked at, who has logged in, and what takes long to find out.
//!
//! Decides: how much is worked on at a time, and what is remembered of it. Leaves to others: the answers (`api`).

use crate::bench::Bench;
use crate::guard::Rates;
use crate::reply::Refusal;
use crate::session::{Login, Sessions, Visitor};
use hyper::StatusCode;
use hyper::body::Bytes;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::Semaphore;
use watch::{Moments, Sight, Watch};

/// So many things that take long are done at a time: the cluster has the rest of the machine.
const AT_WORK_MAX: usize = 2;
/// So many may wait.
const WAITING_MAX: usize = 64;
/// How long they wait.
const PATIENCE: Duration = Duration::from_secs(30);
/// What was found out is remembered: so many answers, and no more than so many bytes of them.
const KNOWN_MAX: usize = 128;
const KNOWN_BYTES_MAX: usize = 16 << 20;
/// So many commands that were offered are remembered.
const OFFERED_MAX: usize = 2000;

/// All of it.
pub struct App {
    pub watch: Arc<Watch>,
    pub login: Login,
    pub sessions: Mutex<Sessions>,
    pub requests: Mutex<Rates>,
    pub logins: Mutex<Rates>,
    /// Nothing is changed through this page, whoever asks.
    pub read_only: bool,
    /// A cluster that Pacemaker's daemons run may be changed, too.
    pub changes_pacemaker: bool,
    /// Only this machine is served.
    pub only_loopback: bool,
    /// By TLS.
    pub is_secure: bool,
    /// Tells cookies of several servers of a machine apart.
    pub port: u16,
    /// Power switch and cables, where there are such.
    pub bench: Option<Arc<dyn Bench>>,
    /// The whole state as it is sent to those who begin to watch, by its revision: made once for all of them.
    pub whole: Mutex<(String, Bytes)>,
    known: Mutex<VecDeque<(String, Arc<str>)>>,
    /// What is being worked out.
    going: Mutex<BTreeMap<String, Arc<tokio::sync::Mutex<()>>>>,
    offered: Mutex<BTreeSet<String>>,
    work: Semaphore,
    waiting: Semaphore,
}

/// Whoever panicked while holding one of our locks left whole values behind.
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
            going: Mutex::default(),
            offered: Mutex::default(),
            work: Semaphore::new(AT_WORK_MAX),
            waiting: Semaphore::new(WAITING_MAX),
        }
    }

    /// Why nothing can be changed through this page, if so.
    pub fn only_shows(&self) -> Option<&'static str> {
        if self.read_only {
            return Some(
                "this page only shows the cluster: use the command line, or start it without --read-only",
            );
        }
        (self.watch.sight().is_foreign && !self.changes_pacemaker).then_some(
            "Pacemaker runs this cluster, and may do something else than what was planned here: use the command line, or start \
             this page with --change-pacemaker",
        )
    }

    /// Does something that takes long where it holds nobody up.
    pub async fn think<T: Send + 'static>(
        &self,
        job: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Refusal> {
        let busy = || {
            let why = "too much is being worked out at the moment: try again soon";
            Refusal::new(StatusCode::SERVICE_UNAVAILABLE, why)
        };
        let _place = self.waiting.try_acquire().map_err(|_| busy())?;
        let _turn = tokio::time::timeout(PATIENCE, self.work.acquire()).await.map_err(|_| busy())?;
        let failed = |error: tokio::task::JoinError| {
            Refusal::new(StatusCode::INTERNAL_SERVER_ERROR, format!("it could not be worked out: {error}"))
        };
        tokio::task::spawn_blocking(job).await.map_err(failed)
    }

    /// The same for what always comes to the same, as long as `key` is the same.
    pub async fn recall(
        &self,
        key: String,
        job: impl FnOnce() -> String + Send + 'static,
    ) -> Result<Arc<str>, Refusal> {
        let known = |key: &str| {
            lock(&self.known).iter().find(|(known, _)| known == key).map(|(_, text)| Arc::clone(text))
        };
        if let Some(text) = known(&key) {
            return Ok(text);
        }
        // Two hundred pages ask the same after each change: one of them has it worked out, the others wait for that.
        let turn = {
            let mut going = lock(&self.going);
            going.retain(|_, turn| Arc::strong_count(turn) > 1);
            Arc::clone(going.entry(key.clone()).or_default())
        };
        let _turn = turn.lock().await;
        if let Some(text) = known(&key) {
            return Ok(text);
        }
        let text: Arc<str> = self.think(job).await?.into();
        let mut all = lock(&self.known);
        all.push_back((key, Arc::clone(&text)));
        while all.len() > KNOWN_MAX || all.iter().map(|(_, text)| text.len()).sum::<usize>() > KNOWN_BYTES_MAX
        {
            all.pop_front();
        }
        Ok(text)
    }

    /// Notes the commands that an explanation offers: these, and no others, can be had done by their words.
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

    /// The cluster as a visitor may see it: now, or at a moment that was saved.
    pub async fn sight(&self, visitor: &Visitor, moment: Option<&str>) -> Result<Arc<Sight>, Refusal> {
        let now = self.watch.sight();
        let name = visitor.name.clone();
        let Some(moment) = moment.map(str::to_owned) else {
            let restricted = now.cib.is_some() && watch::is_restricted(&name);
            return if restricted {
                self.think(move || Arc::new(now.for_user(&name))).await
            } else {
                Ok(now)
            };
        };
        let site = self.watch.site().clone();
        let opened = self.think(move || {
            let cib = Moments(&site).open(&moment)?;
            let taken = cib.attr("execution-date").and_then(|secs| secs.parse().ok()).unwrap_or(0);
            Ok(Arc::new(Sight::of(cib, model::WallTime::from_secs(taken), None, None).for_user(&name)))
        });
        opened.await?.map_err(|why: String| Refusal::new(StatusCode::NOT_FOUND, why))
    }
}
