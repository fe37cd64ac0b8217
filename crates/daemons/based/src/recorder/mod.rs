// SPDX-License-Identifier: GPL-2.0-or-later
//! Records the cluster's history on a thread of its own, behind a bounded queue (rule H3).
//!
//! The event loop never waits for that thread. If the disk is full or hangs, events are dropped, and are later copied from the peers.

mod index;
mod store;
mod worker;

#[cfg(test)]
mod tests;

pub(crate) use store::Store;

use crate::core::{Event, HistoryEvent, HistoryJob};
use messages::core::EffectId;
use model::LegacyRc;
use runtime::{Environment, Outcomes};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Receiver, SyncSender};
use std::time::Duration;
use worker::Worker;

/// The limit on waiting jobs. Each holds the elements that its change has replaced, a few KiB for an operation's result.
const QUEUE_MAX: usize = 2048;
/// The time for which the daemon's exit waits for the last events to be written.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

type Job = (EffectId, Box<HistoryJob>);

/// The event loop's end of the recorder.
pub(crate) struct Recorder {
    folder: PathBuf,
    cluster: Option<String>,
    /// `None` before the first job.
    queue: Option<Queue>,
}

impl Recorder {
    pub fn new(environment: &Environment) -> Recorder {
        Recorder {
            folder: environment.paths.history.clone(),
            cluster: environment.cluster.clone(),
            queue: None,
        }
    }

    /// Queues a job without blocking.
    pub fn submit(&mut self, id: EffectId, job: Box<HistoryJob>, outcomes: &Outcomes<Event>) {
        let queue = self.queue.get_or_insert_with(|| {
            let (outcomes, cluster, runtime) =
                (outcomes.clone(), self.cluster.clone(), tokio::runtime::Handle::current());
            let output = move |id, event| outcomes.send(id, Event::History(event));
            let detection_time = move || runtime.block_on(runtime::detection_time(cluster.as_deref()));
            Queue::start(self.folder.clone(), Box::new(output), Box::new(detection_time))
        });
        let is_query = matches!(*job, HistoryJob::Query(_));
        if !queue.push((id, job)) && is_query {
            outcomes.send(id, Event::History(HistoryEvent::Answer(Err(LegacyRc::EAGAIN))));
        }
    }
}

type Output = Box<dyn Fn(EffectId, HistoryEvent) + Send>;
type DetectionTime = Box<dyn Fn() -> Option<Duration> + Send>;

struct Queue {
    /// `None` once the queue is closed.
    jobs: Option<SyncSender<Job>>,
    /// Set when a job is dropped, and cleared by the worker.
    has_overflowed: Arc<AtomicBool>,
    /// Disconnects when the worker has ended.
    ended: Receiver<()>,
}

impl Queue {
    fn start(folder: PathBuf, output: Output, detection_time: DetectionTime) -> Queue {
        let ((jobs, queue), (running, ended)) = (mpsc::sync_channel(QUEUE_MAX), mpsc::channel());
        let has_overflowed = Arc::new(AtomicBool::new(false));
        let flag = Arc::clone(&has_overflowed);
        let started = std::thread::Builder::new().name("history".into()).spawn(move || {
            Worker::new(Store::open(folder), output, detection_time).run(&queue, &flag);
            drop(running);
        });
        if let Err(error) = started {
            tracing::error!("Not recording the cluster's history: cannot start a thread: {error}");
        }
        Queue { jobs: Some(jobs), has_overflowed, ended }
    }

    /// Returns false if the job is dropped.
    fn push(&self, job: Job) -> bool {
        let is_queued = self.jobs.as_ref().is_some_and(|jobs| jobs.try_send(job).is_ok());
        if !is_queued && !self.has_overflowed.swap(true, Ordering::Relaxed) {
            tracing::warn!(
                "Dropping events of the cluster's history: the disk is too slow (they will be copied from other nodes)"
            );
        }
        is_queued
    }
}

impl Drop for Queue {
    fn drop(&mut self) {
        self.jobs = None;
        let _ = self.ended.recv_timeout(CLOSE_TIMEOUT);
    }
}
