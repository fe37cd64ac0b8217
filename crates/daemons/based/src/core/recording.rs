// SPDX-License-Identifier: GPL-2.0-or-later
//! Feeds the recorder of the cluster's history, and dates its events (rule H1).
//!
//! The core only hands over snapshots, which are pointers. The recorder derives the events and writes them, on its own thread.

use super::execute::Answer;
use super::outbox::Outbox;
use super::{Based, Effect, Event};
use ::cib::{Context, Operation, Request};
use history::NodeChange;
use history::observe::Commit;
use history::replication::MARK;
use history::request::{Cursor, reported_fencing};
use messages::core::{ClientId, EffectId, Input, Membership};
use model::{LegacyRc, Now};
use std::collections::BTreeMap;
use std::sync::Arc;
use xml::Element;

/// The attribute of a forwarded request with its time, in microseconds since the epoch.
const TIME: &str = "cib_time_us";
/// The attributes that only CIB managers may set.
pub(super) const PEER_ATTRIBUTES: [&str; 2] = [TIME, MARK];

/// The limit on the difference between a peer's clock and the local one, in microseconds. A time beyond it is ignored.
const SKEW_MAX_US: u64 = 300_000_000;
/// The limit on unanswered queries, which share the recorder's queue with the changes.
const QUERIES_MAX: usize = 16;

/// Work for the recorder. Times are in microseconds since the epoch.
#[derive(Clone, Debug)]
pub enum HistoryJob {
    Change(Commit),
    /// A peer's CIB has replaced the local one.
    Sync {
        at_us: i64,
        node: Arc<str>,
        old: Element,
        new: Element,
    },
    /// The local node's own state has changed.
    Local {
        at_us: i64,
        node: Arc<str>,
        change: NodeChange,
    },
    /// The members or their CIB managers have changed.
    Membership {
        at_us: i64,
        observer: Arc<str>,
        /// The number of CIB managers with a lower node ID.
        position: u32,
        /// The names of the members that have left, separated by spaces.
        lost: String,
        /// The time since the new ring formed, for which a quorum device has delayed it.
        delay_ms: i64,
        is_quorate: bool,
        is_alone: bool,
    },
    /// The local fencer has reported an operation.
    Fencing {
        at_us: i64,
        line: String,
        cib: Element,
    },
    /// A peer's recorder has sent a message.
    Peer {
        from: Arc<str>,
        message: Element,
    },
    Query(HistoryQuery),
}

/// A client's query, with all that its ACLs depend on.
#[derive(Clone, Debug)]
pub struct HistoryQuery {
    pub from: Cursor,
    pub user: Option<String>,
    pub cib: Element,
    pub context: Context,
    /// See [`Commit::has_status`].
    pub has_status: bool,
}

/// An output of the recorder.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HistoryEvent {
    /// A message for one peer, or for all.
    Send(Option<Arc<str>>, Element),
    /// The result of a query.
    Answer(Result<Element, LegacyRc>),
}

#[derive(Clone, Debug, Default)]
pub(super) struct Recording {
    is_respawned: bool,
    local: Option<Arc<str>>,
    /// The latest time that was issued or received: a hybrid logical clock, by which no effect precedes its cause.
    latest_us: i64,
    /// The time at which a ring formed whose quorum is still unknown.
    ring_formed_us: Option<i64>,
    members: Arc<[Arc<str>]>,
    is_quorate: bool,
    /// The requests of the queries in progress.
    queries: BTreeMap<EffectId, Element>,
}

fn wall_us(now: Now) -> i64 {
    now.wall.secs.saturating_mul(1_000_000).saturating_add(i64::from(now.wall.nanos / 1000))
}

fn submit(job: HistoryJob, out: &mut Outbox) -> EffectId {
    out.start(Effect::History(Box::new(job)))
}

impl Recording {
    pub fn new(is_respawned: bool) -> Recording {
        Recording { is_respawned, ..Recording::default() }
    }

    fn tick(&mut self, now: Now) -> i64 {
        let (wall_us, next_us) = (wall_us(now), self.latest_us.saturating_add(1));
        // A clock that was set far back is followed.
        self.latest_us = if next_us.abs_diff(wall_us) > SKEW_MAX_US { wall_us } else { wall_us.max(next_us) };
        self.latest_us
    }

    /// Dates a request that is about to be sent, so that all nodes record it with one time.
    pub fn stamp(&mut self, now: Now, request: &mut Element) {
        request.set_attr(TIME, self.tick(now));
    }

    /// Records a change that has been applied.
    pub fn changed(
        &mut self,
        now: Now,
        request: &Element,
        [old, new]: [&Element; 2],
        has_status: bool,
        out: &mut Outbox,
    ) {
        let stamp = request.attr(TIME).and_then(|text| text.parse::<i64>().ok());
        let at_us = stamp
            .filter(|stamp| stamp.abs_diff(wall_us(now)) <= SKEW_MAX_US)
            .unwrap_or_else(|| self.tick(now));
        self.latest_us = self.latest_us.max(at_us);
        let (request, old, new) = (request.clone(), old.clone(), new.clone());
        let (members, is_quorate) = (Arc::clone(&self.members), self.is_quorate);
        submit(HistoryJob::Change(Commit { at_us, request, old, new, members, is_quorate, has_status }), out);
    }

    /// Records a sync, which may have discarded changes.
    pub fn synced(&mut self, now: Now, old: Element, new: &Element, out: &mut Outbox) {
        if let Some(node) = self.local.clone().filter(|_| !old.ptr_eq(new)) {
            submit(HistoryJob::Sync { at_us: self.tick(now), node, old, new: new.clone() }, out);
        }
    }

    /// Records what an input shows of the nodes, and passes on the messages of peers' recorders.
    pub fn observe(&mut self, now: Now, input: &Input<Event>, out: &mut Outbox) {
        match input {
            Input::ClusterJoined { local } => {
                self.local = Some(local.name.clone().into());
                if !self.is_respawned {
                    self.local_change(now, NodeChange::Starting, out);
                }
            }
            Input::Shutdown => self.local_change(now, NodeChange::Stopping, out),
            Input::ClusterLost => self.local_change(now, NodeChange::CorosyncDown, out),
            Input::QuorumUnknown => self.ring_formed_us = self.ring_formed_us.or(Some(wall_us(now))),
            Input::Membership(membership) => self.membership_changed(now, membership, out),
            // A manager without a history forwards a client's request with any attribute, but adds the client's ID.
            Input::ClusterMessage { from, message }
                if message.attr(MARK).is_some()
                    && message.attr("cib_clientid").is_none()
                    && self.local.as_deref() != Some(&from.name) =>
            {
                submit(HistoryJob::Peer { from: from.name.clone().into(), message: message.clone() }, out);
            }
            _ => {}
        }
    }

    fn local_change(&mut self, now: Now, change: NodeChange, out: &mut Outbox) {
        if let Some(node) = self.local.clone() {
            submit(HistoryJob::Local { at_us: self.tick(now), node, change }, out);
        }
    }

    fn membership_changed(&mut self, now: Now, membership: &Membership, out: &mut Outbox) {
        let Some(observer) = self.local.clone() else { return };
        let members = membership.nodes.iter().filter(|member| member.is_member());
        let before =
            std::mem::replace(&mut self.members, members.map(|it| it.node.name.clone().into()).collect());
        let lost: Vec<&str> = before
            .iter()
            .filter(|name| !name.is_empty() && !self.members.contains(name))
            .map(|name| &**name)
            .collect();
        self.is_quorate = membership.quorate;
        let position = membership.peers().take_while(|peer| peer.name != *observer).count();
        let job = HistoryJob::Membership {
            at_us: self.tick(now),
            observer,
            position: u32::try_from(position).unwrap_or(0),
            lost: lost.join(" "),
            delay_ms: self.ring_formed_us.take().map_or(0, |formed| (wall_us(now) - formed).max(0) / 1000),
            is_quorate: self.is_quorate,
            is_alone: self.members.len() == 1,
        };
        submit(job, out);
    }
}

impl Based {
    /// Handles a client's request if it is about the history, and returns whether it is.
    pub(super) fn history_request(
        &mut self,
        now: Now,
        client: ClientId,
        request: &Request,
        message: &Element,
    ) -> bool {
        let Some(data) = request.input.as_ref().filter(|_| request.operation == Operation::Noop) else {
            return false;
        };
        let (context, cib) = (self.context(now, message), self.cib.clone());
        let Some(recording) = &mut self.recording else { return false };
        let rc = match (Cursor::of_query(data), reported_fencing(data)) {
            (Some(_), _) if recording.queries.len() >= QUERIES_MAX => LegacyRc::EAGAIN,
            (Some(from), _) => {
                let query = HistoryQuery {
                    from,
                    user: request.origin.user.clone(),
                    cib,
                    context,
                    has_status: self.replica.is_synced(),
                };
                recording.queries.insert(submit(HistoryJob::Query(query), &mut self.out), message.clone());
                return true;
            }
            (_, Some(line)) if self.clients.get_mut(client).is_some_and(|known| known.is_daemon()) => {
                submit(
                    HistoryJob::Fencing { at_us: recording.tick(now), line: line.to_owned(), cib },
                    &mut self.out,
                );
                LegacyRc::OK
            }
            (_, Some(_)) => LegacyRc::EACCES,
            (None, None) => return false,
        };
        self.answer_client(message, Answer::only(rc));
        true
    }

    pub(super) fn history_event(&mut self, job: EffectId, event: HistoryEvent) {
        match event {
            HistoryEvent::Send(to, message) if !self.shutdown.has_begun() => {
                self.out.send(to.as_deref(), message)
            }
            HistoryEvent::Send(..) => {}
            HistoryEvent::Answer(result) => {
                if let Some(request) = self.recording.as_mut().and_then(|it| it.queries.remove(&job)) {
                    self.answer_client(&request, result.map_or_else(Answer::only, Answer::with));
                }
            }
        }
    }
}
