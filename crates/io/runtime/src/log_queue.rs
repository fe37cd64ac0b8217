// SPDX-License-Identifier: GPL-2.0-or-later
//! The thread that writes a daemon's log, so that a hung disk or journal does not stop its event loop.

use crate::Burst;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::mpsc::{Sender, channel};
use std::time::{Duration, Instant};

/// Limits the text that waits: some 50,000 lines.
const BYTES_MAX: usize = 8 << 20;
/// In a flood, lines wait this long for others: waking the thread costs more than writing one.
const FLOOD_PAUSE: Duration = Duration::from_millis(20);
/// Before a flood nothing waits, so that the lines of different daemons mostly keep their order in the file.
const UNDELAYED_WAKE_UPS: usize = 200;
/// The time without a line that ends a flood.
const QUIET_TIME: Duration = Duration::from_millis(500);

type Job = Box<dyn FnOnce() + Send>;

#[derive(Debug)]
pub(crate) struct LogQueue {
    jobs: Sender<(usize, Job)>,
    bytes: Arc<AtomicUsize>,
}

impl LogQueue {
    pub fn start() -> io::Result<LogQueue> {
        let (jobs, waiting) = channel::<(usize, Job)>();
        let bytes = Arc::new(AtomicUsize::new(0));
        let queue = LogQueue { jobs, bytes: Arc::clone(&bytes) };
        std::thread::Builder::new().name("log".into()).spawn(move || {
            sys::process::wake_without_preempting();
            let mut burst = Burst::default();
            for first in &waiting {
                if burst.count(Instant::now(), QUIET_TIME) > UNDELAYED_WAKE_UPS {
                    std::thread::sleep(FLOOD_PAUSE);
                }
                for (size, job) in std::iter::once(first).chain(waiting.try_iter()) {
                    job();
                    bytes.fetch_sub(size, Relaxed);
                }
            }
        })?;
        Ok(queue)
    }

    /// Queues a job that holds `size` bytes. Returns false if it is dropped, because too much waits.
    pub fn push(&self, size: usize, job: impl FnOnce() + Send + 'static) -> bool {
        if size > 0 && self.bytes.load(Relaxed) > BYTES_MAX {
            return false;
        }
        self.bytes.fetch_add(size, Relaxed);
        self.jobs.send((size, Box::new(job))).is_ok()
    }

    /// Waits until all earlier jobs are done, or the time is over.
    pub fn flush(&self, timeout: Duration) {
        let (done, is_done) = channel::<()>();
        self.push(0, move || drop(done));
        let _ = is_done.recv_timeout(timeout);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn in_a_flood_every_job_runs_in_order_before_a_flush_ends() {
        let (queue, (sender, done)) = (LogQueue::start().unwrap(), channel());
        for _ in 0..UNDELAYED_WAKE_UPS + 10 {
            for number in 0..3 {
                let sender = sender.clone();
                assert!(queue.push(1, move || sender.send(number).unwrap()));
            }
            queue.flush(Duration::from_secs(60));
            assert_eq!(Vec::from_iter(done.try_iter()), [0, 1, 2]);
            // Lets the thread fall asleep.
            std::thread::sleep(Duration::from_millis(1));
        }
        assert_eq!(queue.bytes.load(Relaxed), 0);
    }
}
