// SPDX-License-Identifier: GPL-2.0-or-later
//! The CIB manager's state machine.
//!
//! Queries are answered locally. A change is sent to all CIB managers, including this one, and each executes it on
//! delivery, in the same order; the client's manager then replies. `replication` handles what that order does not:
//! nodes that were apart. The `cib` crate executes operations, and the shell does all I/O.

mod clients;
mod execute;
mod groups;
mod history_update;
mod ids;
mod notify;
mod outbox;
mod pacemaker_peers;
mod peers;
mod recording;
mod relevance;
mod replication;
mod requests;
mod revisions;
mod set_aside;
mod shutdown;
mod size_limit;
mod syncs;
mod timer;
mod writes;

#[cfg(test)]
mod tests;

pub(crate) use history_update::HistoryUpdate;
pub use recording::{HistoryEvent, HistoryJob, HistoryQuery};

use ::cib::acl::Groups;
use ::cib::schema;
use ::cib::store::{AsideWrite, StoredMetadata};
use clients::Clients;
use groups::GroupLookups;
use merge::state::Authors;
use messages::core::{ClusterNode, Core, EffectId, Input, Level, Membership, Output};
use model::{ExitCode, Instant, NodeCompat, NodeName, Now};
use outbox::Outbox;
use recording::Recording;
use replication::Replica;
use replication::digest_check::DigestCheck;
use shutdown::Shutdown;
use timer::{Timer, Timers};
use writes::Writes;
use xml::{Element, Escaping};

/// Limit on the requests that wait for the cluster connection, and on those that wait for a group lookup.
const MAX_WAITING: usize = 1_000;

/// The start-up parameters of a CIB manager.
#[derive(Clone, Debug)]
pub struct Config {
    /// The compatibility level, which follows the CIB.
    pub compat: NodeCompat,
    /// The initial CIB.
    pub cib: Element,
    /// The metadata stored with it.
    pub notes: StoredMetadata,
    /// The error, if a CIB is on disk but cannot be read. The manager then exits.
    pub unreadable: Option<String>,
    /// Warnings from loading the CIB, to be logged.
    pub warnings: Vec<String>,
    /// Whether to write the initial CIB, because it did not come from `cib.xml`.
    pub writes_at_start: bool,
    /// Whether changes are written to disk.
    pub writes: bool,
    /// Whether to run without a cluster.
    pub stand_alone: bool,
    /// This node's name until the cluster layer provides it.
    pub node_name: Option<String>,
    /// The offset of local time from UTC.
    pub utc_offset_secs: i32,
    /// The members of the groups that the initial CIB's ACLs name.
    pub groups: Groups,
    /// Executes a change: [`cib::perform`], or a memoizing version where many managers share a process.
    pub perform: ::cib::Perform,
    /// Computes a digest: [`xml::digest_v2`], or a memoizing version.
    pub digest: fn(&Element, Escaping) -> String,
}

impl Config {
    /// The digest by which CIB managers compare their CIBs.
    fn digest_of(&self, cib: &Element) -> String {
        let is_modern = self.compat.level().has_modern_escaping();
        (self.digest)(cib, if is_modern { Escaping::Modern } else { Escaping::Legacy })
    }
}

/// The I/O that only the CIB manager requests.
#[derive(Clone, Debug)]
pub enum Effect {
    /// Write a CIB to disk, durably.
    Persist {
        /// The CIB to write.
        cib: Element,
        /// The value of `cib-last-written`.
        last_written: String,
        /// The metadata to store with it.
        notes: StoredMetadata,
        /// To be carried out first. If one fails, the CIB is not written.
        aside: Vec<AsideWrite>,
    },
    /// Look up the members of these groups.
    LookUpGroups(Vec<String>),
    /// Pass work to the recorder of the cluster's history. Nothing but a query waits for it.
    History(Box<HistoryJob>),
    /// Read stored revisions for a client.
    ReadRevisions(::cib::store::RevisionQuery),
}

/// The result of an [`Effect`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// A write has finished, or failed with this error.
    Persisted(Result<(), String>),
    /// The store has completed an [`AsideWrite::Loser`] of a write: its ID, and the result. Precedes [`Event::Persisted`].
    Completed(String, Option<Element>),
    /// The members of each requested group.
    Groups(Vec<(String, Vec<String>)>),
    /// An output of the history's recorder.
    History(HistoryEvent),
    /// The reply to a request for revisions.
    Revisions(Result<Element, model::LegacyRc>),
}

/// The result of the CIB's last schema validation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Validity {
    Valid,
    /// The last change was not validated.
    Unchecked,
    /// The initial CIB is invalid, and all requests are refused.
    Invalid,
}

/// The CIB manager of one node.
#[derive(Clone, Debug)]
pub struct Based {
    config: Config,
    cib: Element,
    validity: Validity,
    /// This node, once the cluster layer is connected.
    local: Option<ClusterNode>,
    /// Whether this is the DC's manager, which runs the digest check.
    is_primary: bool,
    clients: Clients,
    /// Requests that wait for the cluster connection.
    waiting: Vec<Element>,
    writes: Writes,
    set_aside: set_aside::Keeper,
    revision_reads: std::collections::BTreeMap<EffectId, groups::ClientRequest>,
    replica: Replica,
    authors: Authors,
    digest_check: DigestCheck,
    groups: GroupLookups,
    /// `None` unless the shell records the cluster's history.
    recording: Option<Recording>,
    shutdown: Shutdown,
    size_limit: size_limit::SizeLimit,
    pacemaker_peers: pacemaker_peers::PacemakerPeers,
    timers: Timers,
    out: Outbox,
}

impl Based {
    /// Creates a CIB manager.
    pub fn new(mut config: Config) -> Based {
        config.compat.follow(config.cib.attr("crm_feature_set"));
        let mut based = Based {
            cib: config.cib.clone(),
            validity: Validity::Unchecked,
            local: None,
            is_primary: config.stand_alone,
            clients: Clients::default(),
            waiting: Vec::new(),
            writes: Writes::default(),
            set_aside: set_aside::Keeper::default(),
            revision_reads: Default::default(),
            replica: Replica::new(&config.cib, &config.notes, config.stand_alone),
            authors: config.notes.authors.clone(),
            digest_check: DigestCheck::default(),
            groups: GroupLookups::new(config.groups.clone()),
            recording: None,
            shutdown: Shutdown::default(),
            pacemaker_peers: pacemaker_peers::PacemakerPeers::default(),
            size_limit: size_limit::SizeLimit::new(&config.cib, model::limits::CIB_BYTES_MAX),
            timers: Timers::default(),
            out: Outbox::default(),
            config,
        };
        for warning in std::mem::take(&mut based.config.warnings) {
            based.out.log(Level::Warning, warning);
        }
        if let Some(problem) = based.config.unreadable.take() {
            let text = format!(
                "Cannot start without the cluster configuration: {problem} (make user hacluster and group \
                 haclient own the file, or move it away to get the peers' CIB or an empty one, then start \
                 again)"
            );
            based.out.log(Level::Critical, text);
            based.out.push(Output::Exit { code: ExitCode::FATAL });
            return based;
        }
        let issues = schema::validate(&based.cib);
        based.validity = if issues.is_empty() { Validity::Valid } else { Validity::Invalid };
        for issue in &issues {
            based.out.log(Level::Error, format!("The configuration is invalid: {issue}"));
        }
        if issues.is_empty() && based.config.writes_at_start {
            based.persist(None);
            based.begin_write();
        }
        based
    }

    /// Takes the root elements of the files of configurations that were set aside.
    #[must_use]
    pub fn with_set_aside(self, stored: &[Element]) -> Based {
        Based { set_aside: set_aside::Keeper::new(stored), ..self }
    }

    /// Enables [`Effect::History`]. `is_respawned` tells a restart of this daemon from one of the node's cluster services.
    #[must_use]
    pub fn with_history(self, is_respawned: bool) -> Based {
        Based { recording: Some(Recording::new(is_respawned)), ..self }
    }

    /// The current CIB.
    pub fn cib(&self) -> &Element {
        &self.cib
    }

    fn node_name(&self) -> &str {
        match &self.local {
            Some(local) => &local.name,
            None => self.config.node_name.as_deref().unwrap_or("localhost"),
        }
    }

    fn is_local(&self, node: &str) -> bool {
        NodeName::same(self.node_name(), node)
    }

    /// Has the CIB and its metadata written after this input, unless writes are disabled. `last_written` is `None` if the
    /// CIB itself is unchanged.
    fn persist(&mut self, last_written: Option<String>) -> Option<EffectId> {
        self.config.writes.then(|| self.writes.request(last_written, &mut self.out))
    }

    fn begin_write(&mut self) {
        let Some(due) = self.writes.begin(self.replica.last_change()) else { return };
        self.timers.stop(Timer::ConfirmedWrite);
        let effect = Effect::Persist {
            cib: self.cib.clone(),
            last_written: due
                .last_written
                .unwrap_or_else(|| self.cib.attr("cib-last-written").unwrap_or_default().to_owned()),
            notes: StoredMetadata { authors: self.authors.clone(), ..self.replica.notes() },
            aside: self.set_aside.begin_write(due.id),
        };
        self.out.push(Output::Effect { id: due.id, effect });
    }

    fn write_finished(&mut self, now: Now, write: EffectId, result: Result<(), String>) {
        let change = self.writes.finish(write);
        self.timers.run_if(result.is_err(), Timer::WriteRetry, now.instant);
        self.replica.write_finished(write, result.is_ok());
        if let Err(error) = result {
            return self.out.log(Level::Error, format!("Could not write CIB to disk: {error}"));
        }
        self.set_aside.write_succeeded(write);
        if let Some(change) = change.filter(|_| self.local.is_some() && !self.shutdown.has_begun()) {
            self.replica.report_written(change, &mut self.out);
        }
    }

    /// Keeps the status section's entries and the files of configurations that were set aside in step.
    fn follow_set_aside(&mut self) {
        let is_joined = self.local.is_some() && self.replica.is_synced();
        if is_joined && self.set_aside.follow(&self.cib, self.replica.is_on_all_nodes(), &mut self.out) {
            self.persist(None);
        }
    }

    fn membership_changed(&mut self, now: Now, membership: &Membership) {
        let local = self.local.as_ref().map_or(0, |local| local.id);
        if self.replica.membership_changed(now.instant, membership, local, &mut self.timers, &mut self.out) {
            self.persist(None);
        }
        self.shutdown.membership_changed(membership.peers().count(), &mut self.timers, &mut self.out);
    }

    fn tick(&mut self, now: Instant) {
        if self.timers.expire(Timer::DigestCheck, now) && self.is_primary && self.local.is_some() {
            self.out.send(None, self.digest_check.start(self.config.compat.level().feature_set()));
        }
        self.shutdown.tick(now, &mut self.timers, &mut self.out);
        self.timers.expire(Timer::SyncWait, now);
        for timer in [Timer::WriteRetry, Timer::ConfirmedWrite] {
            if self.timers.expire(timer, now) {
                self.persist(None);
            }
        }
    }
}

impl Core for Based {
    type Event = Event;
    type Effect = Effect;

    fn handle(&mut self, now: Now, input: Input<Event>) {
        if let Some(recording) = &mut self.recording {
            recording.observe(now, &input, &mut self.out);
        }
        match input {
            Input::ClientConnected { client, channel, credentials } => {
                self.client_connected(now, client, channel, credentials);
            }
            Input::ClientMessage { client, request, wants_response, message } => {
                self.client_message(now, client, wants_response.then_some(request), message);
            }
            Input::ClientGone { client } => self.client_gone(client),
            Input::ClusterJoined { local } => {
                self.local = Some(local);
                for message in std::mem::take(&mut self.waiting) {
                    self.forward(now, message);
                }
            }
            Input::Membership(membership) => self.membership_changed(now, &membership),
            Input::ClusterMessage { from, message } => self.peer_message(now, &from, message),
            Input::ClusterLost => self.shutdown.cluster_lost(now.instant, &mut self.timers, &mut self.out),
            Input::Done { effect, event: Event::Persisted(result) } => {
                self.write_finished(now, effect, result)
            }
            Input::Done { event: Event::Completed(id, document), .. } => {
                self.set_aside.completed(&id, document, &mut self.out);
                self.follow_set_aside();
            }
            Input::Done { effect, event: Event::Groups(groups) } => {
                self.groups.found(effect, groups);
                while let Some(request) = self.groups.next_ready() {
                    self.client_request(now, request);
                }
            }
            Input::Done { effect, event: Event::History(event) } => self.history_event(effect, event),
            Input::Done { effect, event: Event::Revisions(result) } => self.revisions_read(effect, result),
            Input::Shutdown if !self.shutdown.has_begun() => {
                self.clients.disconnect_all(&mut self.out);
                self.shutdown.begin(now.instant, self.local.is_some(), &mut self.timers, &mut self.out);
            }
            Input::Tick => self.tick(now.instant),
            Input::Shutdown
            | Input::ClusterNamed { .. }
            | Input::QuorumUnknown
            | Input::ServiceUp { .. }
            | Input::ServiceResponse { .. }
            | Input::ServiceEvent { .. }
            | Input::ServiceDown { .. } => {}
        }
        if self.shutdown.has_begun() && self.timers.stop(Timer::ConfirmedWrite).is_some() {
            self.persist(None);
        }
        self.begin_write();
        self.writes.observe(now.instant);
        self.replica.release_replies(now.instant, &self.timers, &mut self.out);
        if self.writes.is_idle() {
            self.shutdown.all_written(&mut self.timers, &mut self.out);
        }
    }

    fn poll(&mut self) -> Option<Output<Effect>> {
        self.out.pop()
    }

    fn next_timeout(&self) -> Option<Instant> {
        self.timers.next().into_iter().chain(self.replica.next_reply_deadline()).min()
    }

    fn check_invariants(&self) -> Result<(), String> {
        if self.local.is_some() && !self.waiting.is_empty() {
            return Err("requests wait for a cluster connection that exists".to_owned());
        }
        self.shutdown.check_invariants(&self.timers)?;
        self.replica.check_invariants(&self.cib, &self.timers, &self.writes)
    }
}
