// SPDX-License-Identifier: GPL-2.0-or-later
//! The part of the cluster that a request may see.
//!
//! Only the server holds the [`Views`], and it gives a handler the [`View`] of the request's user and nothing else that
//! knows the cluster. So no route can get past the ACLs, neither directly nor through a result cached for another user.

use crate::app::{App, lock};
use crate::bodies::Report;
use crate::reply::ApiError;
use crate::session::Visitor;
use hyper::StatusCode;
use hyper::body::Bytes;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, Mutex};
use watch::{Gate, Scope, Snapshot, Watch, Withheld};

/// Limits of the result cache, in entries and bytes.
const KNOWN_MAX: usize = 128;
const KNOWN_BYTES_MAX: usize = 16 << 20;
/// Maximum number of remembered suggested commands.
const OFFERED_MAX: usize = 2000;

/// A result's name, and the part of the CIB that it was computed from.
type Key = (String, Scope);

/// The watcher, and the results that are kept for several requests.
pub struct Views {
    watch: Arc<Watch>,
    /// The event with the full state of the whole CIB, and its revision.
    whole: Mutex<(String, Bytes)>,
    known: Mutex<VecDeque<(Key, Arc<str>)>>,
    /// A lock for each key that is being computed.
    in_flight: Mutex<BTreeMap<Key, Arc<tokio::sync::Mutex<()>>>>,
    /// Commands, each with the user who has seen it.
    offered: Mutex<BTreeSet<(String, String)>>,
}

impl Views {
    pub fn new(watch: Arc<Watch>) -> Arc<Views> {
        Arc::new(Views {
            watch,
            whole: Mutex::default(),
            known: Mutex::default(),
            in_flight: Mutex::default(),
            offered: Mutex::default(),
        })
    }

    pub fn of_visitor(self: &Arc<Self>, app: &Arc<App>, visitor: &Visitor) -> View {
        let gate = Gate::of_user(Arc::clone(&self.watch), &visitor.name, visitor.acts_as.clone());
        View { gate, user: visitor.name.clone(), app: Arc::clone(app), shared: Arc::clone(self) }
    }

    /// Returns the view of the server's own user, for the metrics port.
    pub fn of_server(self: &Arc<Self>, app: &Arc<App>) -> View {
        let gate = Gate::of_process(Arc::clone(&self.watch));
        View { gate, user: String::new(), app: Arc::clone(app), shared: Arc::clone(self) }
    }
}

/// One user's view.
#[derive(Clone)]
pub struct View {
    gate: Gate,
    user: String,
    app: Arc<App>,
    shared: Arc<Views>,
}

impl From<Withheld> for ApiError {
    fn from(withheld: Withheld) -> ApiError {
        match withheld {
            Withheld::Denied(why) => ApiError::new(StatusCode::FORBIDDEN, why),
            Withheld::Missing(why) => ApiError::new(StatusCode::NOT_FOUND, why),
        }
    }
}

impl View {
    /// For the calls that do not block.
    pub fn gate(&self) -> &Gate {
        &self.gate
    }

    /// Uses the gate on a worker thread.
    pub async fn read<T: Send + 'static>(
        &self,
        job: impl FnOnce(&Gate) -> T + Send + 'static,
    ) -> Result<T, ApiError> {
        let gate = self.gate.clone();
        self.app.run_blocking(move || job(&gate)).await
    }

    /// Returns the live cluster, or a saved scheduler input.
    pub async fn snapshot(&self, input: Option<&str>) -> Result<Arc<Snapshot>, ApiError> {
        match input.map(str::to_owned) {
            None if self.gate.is_open() => Ok(self.gate.snapshot()),
            None => self.read(Gate::snapshot).await,
            Some(input) => Ok(Arc::new(self.read(move |gate| gate.saved_input(&input)).await??)),
        }
    }

    /// Returns the reason why changes are rejected, if they are.
    pub fn read_only_reason(&self) -> Option<&'static str> {
        if self.app.read_only {
            return Some("this server is read-only: use the command line, or restart it without --read-only");
        }
        (self.shared.watch.is_pacemaker() && !self.app.changes_pacemaker).then_some(
            "Pacemaker runs this cluster, and its actions may differ from the preview: use the \
             command line, or restart this server with --change-pacemaker",
        )
    }

    /// Runs a job on a worker thread. Its result is cached under `name`, for users who see the same as in `snapshot`.
    pub async fn cached(
        &self,
        name: String,
        snapshot: &Snapshot,
        job: impl FnOnce() -> String + Send + 'static,
    ) -> Result<Arc<str>, ApiError> {
        let (shared, key) = (&self.shared, (name, snapshot.scope().clone()));
        let known = |key: &Key| {
            lock(&shared.known).iter().find(|(known, _)| known == key).map(|(_, text)| Arc::clone(text))
        };
        if let Some(text) = known(&key) {
            return Ok(text);
        }
        // Hundreds of clients send the same request after each change; compute it once.
        let turn = {
            let mut in_flight = lock(&shared.in_flight);
            in_flight.retain(|_, turn| Arc::strong_count(turn) > 1);
            Arc::clone(in_flight.entry(key.clone()).or_default())
        };
        let _turn = turn.lock().await;
        if let Some(text) = known(&key) {
            return Ok(text);
        }
        let text: Arc<str> = self.app.run_blocking(job).await?.into();
        let mut all = lock(&shared.known);
        all.push_back((key, Arc::clone(&text)));
        while all.len() > KNOWN_MAX || all.iter().map(|(_, text)| text.len()).sum::<usize>() > KNOWN_BYTES_MAX
        {
            all.pop_front();
        }
        Ok(text)
    }

    /// Returns the event with the full state of `revision`. It can be large, so the streams of unrestricted users share
    /// one copy.
    pub fn state_event(&self, revision: &str, make: impl FnOnce() -> Bytes) -> Bytes {
        if !self.gate.is_open() {
            return make();
        }
        let mut last = lock(&self.shared.whole);
        if last.0 != revision {
            *last = (revision.to_owned(), make());
        }
        last.1.clone()
    }

    /// Records the commands that an explanation suggests. The `command` action accepts only these.
    pub fn offer(&self, explanation: &str) {
        let changes = Report::read(explanation).explanation.changes.change;
        let mut offered = lock(&self.shared.offered);
        for command in changes.into_iter().filter_map(|change| change.command) {
            if offered.len() >= OFFERED_MAX {
                offered.clear();
            }
            offered.insert((self.user.clone(), command));
        }
    }

    /// Whether a command was offered to this user.
    pub fn has_offered(&self, command: &str) -> bool {
        lock(&self.shared.offered).contains(&(self.user.clone(), command.to_owned()))
    }
}
