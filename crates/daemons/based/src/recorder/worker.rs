// SPDX-License-Identifier: GPL-2.0-or-later
//! The recorder's thread: derives events, writes them, exchanges them with peers, and answers queries.

use super::store::Store;
use super::{DetectionTime, Job, Output};
use crate::core::{HistoryEvent, HistoryJob, HistoryQuery};
use cib::{Operation, Request, acl};
use history::access::Access;
use history::line::{self, Line};
use history::replication::{self, Journal, Replicator};
use history::request::{Cursor, PAGE_BYTES_MAX, Page};
use history::secrets::Secrets;
use history::{Fact, Fencing, Loss, NodeChange};
use messages::core::EffectId;
use model::{Instant, LegacyRc};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Duration;
use xml::Element;

/// The pause before a batch of changes. It leaves the processors to the transition that the first one causes. Further changes share
/// its write, and do not wake this thread.
const BATCH_PAUSE: Duration = Duration::from_millis(50);
/// The limit on the jobs of one batch, so that timers run under load too.
const BATCH_MAX: usize = 1024;
/// The time after a change that its own lines can have, in microseconds.
const COMMIT_SPAN_US: i64 = 2000;
/// The wait before the loss of Corosync is recorded. If the whole node is being killed, this daemon does not outlive it.
const SURVIVAL_TIME: Duration = Duration::from_millis(100);
/// The time for which only a loss makes the detection time be read again. Each node that starts changes the membership too.
const DETECTION_TIME_LIFETIME: Duration = Duration::from_secs(5);

pub(super) struct Worker {
    store: Store,
    replicator: Replicator,
    output: Output,
    read_detection_time: DetectionTime,
    detection_time: Duration,
    detection_time_expires_at: Instant,
    /// Whether this process has yet to record the state that it has found.
    needs_checkpoint: bool,
    /// The time of the last change that was handled, in microseconds since the epoch.
    handled_us: i64,
    /// The time since which events have been dropped, until the journal says so.
    gap_since_us: Option<i64>,
    /// The lines of the current batch.
    unwritten: Vec<String>,
    origin: std::time::Instant,
}

impl Worker {
    pub fn new(store: Store, output: Output, read_detection_time: DetectionTime) -> Worker {
        Worker {
            replicator: Replicator::resume(Instant::default(), &store),
            store,
            output,
            read_detection_time,
            detection_time: Duration::ZERO,
            detection_time_expires_at: Instant::default(),
            needs_checkpoint: true,
            handled_us: 0,
            gap_since_us: None,
            unwritten: Vec::new(),
            origin: std::time::Instant::now(),
        }
    }

    fn now(&self) -> Instant {
        Instant::since_origin(self.origin.elapsed())
    }

    /// Works until the queue is closed and empty.
    pub fn run(mut self, queue: &Receiver<Job>, has_overflowed: &AtomicBool) {
        loop {
            let timeout =
                self.replicator.deadline().map_or(Duration::MAX, |deadline| deadline.since(self.now()));
            let first = match queue.recv_timeout(timeout) {
                Err(RecvTimeoutError::Disconnected) => return,
                received => received.ok(),
            };
            if first.as_ref().is_some_and(|(_, job)| comes_in_batches(job)) {
                std::thread::sleep(BATCH_PAUSE);
            }
            let mut count = 0;
            for (id, job) in first.into_iter().chain(queue.try_iter()).take(BATCH_MAX) {
                self.handle(id, *job);
                count += 1;
            }
            self.write();
            // The dropped jobs came after all that were queued.
            if count < BATCH_MAX && has_overflowed.swap(false, Ordering::Relaxed) {
                self.gap_since_us.get_or_insert(self.handled_us.saturating_add(COMMIT_SPAN_US));
                self.replicator.may_differ(self.now());
            }
            for (to, message) in self.replicator.poll(self.now(), &self.store) {
                (self.output)(EffectId(0), HistoryEvent::Send(to, message));
            }
        }
    }

    fn write(&mut self) {
        let lines = std::mem::take(&mut self.unwritten);
        if self.store.append(&lines).is_none() {
            self.replicator.missed(self.now());
            let since_us = |line: Line<'_>| match line.fact() {
                Some(Fact::Gap { since_ms }) => since_ms.saturating_mul(1000),
                _ => line.at_us,
            };
            let lost = lines.iter().filter_map(|text| Line::parse(text)).map(since_us);
            self.gap_since_us = lost.chain(self.gap_since_us).min();
        }
    }

    /// Records an event that peers may not have seen.
    fn observed(&mut self, line: String) {
        self.unwritten.push(line.clone());
        self.replicator.observed(self.now(), line);
    }

    fn observed_fact(&mut self, at_us: i64, fact: Fact<'_>) {
        self.observed(line::write(at_us, line::hash(&[&at_us.to_string()]), &fact));
    }

    /// Puts the events on the disk now, because this node is about to be fenced.
    fn write_durably(&mut self) {
        self.write();
        self.store.sync();
    }

    fn refresh_detection_time(&mut self) {
        if let Some(time) = (self.read_detection_time)() {
            (self.detection_time, self.detection_time_expires_at) =
                (time, self.now() + DETECTION_TIME_LIFETIME);
        }
    }

    fn handle(&mut self, id: EffectId, job: HistoryJob) {
        match job {
            HistoryJob::Change(commit) => {
                self.handled_us = commit.at_us;
                if let Some(since_us) = self.gap_since_us.take() {
                    let (at_us, gap) =
                        (commit.at_us.saturating_sub(1), Fact::Gap { since_ms: since_us / 1000 });
                    self.unwritten.push(line::write(at_us, line::hash(&[&at_us.to_string()]), &gap));
                    self.needs_checkpoint = true;
                }
                self.unwritten.extend(commit.lines(self.needs_checkpoint));
                if self.needs_checkpoint && commit.allows_checkpoint() {
                    self.needs_checkpoint = false;
                    // After a failed write, the replicator waits longer.
                    if self.store.failure().is_none() {
                        self.replicator.may_differ(self.now());
                    }
                }
            }
            HistoryJob::Sync { at_us, node, old, new } => {
                let (source, count) = (line::hash(&[&at_us.to_string()]), self.unwritten.len());
                history::observe::sync(&old, &new, &node, &mut |fact| {
                    self.unwritten.push(line::write(at_us, source, &fact))
                });
                if self.unwritten.len() > count {
                    self.replicator.may_differ(self.now());
                }
            }
            HistoryJob::Local { at_us, node, change } => {
                self.observed_fact(at_us, Fact::Node { name: &node, change });
                if change == NodeChange::CorosyncDown {
                    std::thread::sleep(SURVIVAL_TIME);
                    self.write_durably();
                }
            }
            HistoryJob::Membership { at_us, observer, position, lost, delay_ms, is_quorate, is_alone } => {
                self.replicator.members_changed(self.now(), position);
                // A node that may be fenced at any moment first records that it is running.
                let is_urgent = !lost.is_empty() && (is_alone || !is_quorate);
                if !is_urgent && (!lost.is_empty() || self.detection_time_expires_at <= self.now()) {
                    self.refresh_detection_time();
                }
                if !lost.is_empty() {
                    let detection_ms = i64::try_from(self.detection_time.as_millis()).unwrap_or(0) + delay_ms;
                    self.observed_fact(
                        at_us,
                        Fact::Loss(Loss { observer: &observer, is_quorate, detection_ms, nodes: &lost }),
                    );
                }
                if is_urgent {
                    self.write_durably();
                }
            }
            HistoryJob::Fencing { at_us, line, cib } => {
                let Some(line) = Line::parse(&line) else { return };
                match line.fact() {
                    Some(Fact::Fencing(fencing)) => {
                        let error = &Secrets::of(&[&cib]).mask_text(fencing.error);
                        self.observed(line::write_with_id(
                            at_us,
                            line.id,
                            &Fact::Fencing(Fencing { error, ..fencing }),
                        ));
                    }
                    Some(fact @ Fact::Switched { .. }) => {
                        self.observed(line::write_with_id(at_us, line.id, &fact))
                    }
                    _ => {}
                }
            }
            HistoryJob::Peer { from, message } => {
                self.write();
                self.replicator.receive(self.now(), &from, &message, &mut self.store);
            }
            HistoryJob::Query(query) => {
                self.write();
                (self.output)(id, HistoryEvent::Answer(self.answer(&query)));
            }
        }
    }

    fn answer(&self, query: &HistoryQuery) -> Result<Element, LegacyRc> {
        let HistoryQuery { from, user, cib, context, has_status } = query;
        let mut request = Request::new(Operation::Query);
        request.origin.user.clone_from(user);
        let view = cib::query(cib, &request, context).map_err(|refusal| refusal.rc())?;
        let restricted =
            user.as_deref().filter(|user| acl::is_restricted(user) && acl::is_enabled(cib, &context.acl));
        let access = restricted.map(|user| Access::new(cib, &view, user));
        let (mut page, mut bytes) = (Page::default(), 0);
        for (&hour, _) in self.store.hours().range(from.hour..) {
            let offset = if hour == from.hour { from.offset } else { 0 };
            page.next = self.store.read(Cursor { hour, offset }, &mut |text| {
                page.lines.extend(
                    access.as_ref().map_or(Some(text.into()), |access| access.filter(text)).map(String::from),
                );
                bytes += text.len();
                bytes < PAGE_BYTES_MAX
            });
            if page.next.is_some() {
                return Ok(page.to_xml());
            }
        }
        let failure = self
            .store
            .failure()
            .map(|error| format!("This node is not recording ({error}); ask another node"));
        let pulling = self
            .replicator
            .is_pulling()
            .then(|| "This node is still copying events from other nodes".to_owned());
        let hidden = (view != *cib).then(|| "Events about what your ACLs hide are left out".to_owned());
        let dropped = self.gap_since_us.map(|_| {
            "This node has dropped events; they are missing unless another node has recorded them".to_owned()
        });
        let unsynced = (!has_status).then(|| {
            "This node has not joined a cluster yet, and records no operations until then".to_owned()
        });
        page.notes = [failure.or(dropped), unsynced, pulling, hidden].into_iter().flatten().collect();
        page.notes.extend(
            node_state::set_aside::open(&view)
                .map(|it| format!("Still open: {}; {}", it.title(), it.remedy())),
        );
        Ok(page.to_xml())
    }
}

/// Whether more such jobs are likely to follow at once. All nodes push what they have seen of one event.
fn comes_in_batches(job: &HistoryJob) -> bool {
    match job {
        HistoryJob::Change(_) => true,
        HistoryJob::Peer { message, .. } => replication::is_push(message),
        _ => false,
    }
}
