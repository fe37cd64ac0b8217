// SPDX-License-Identifier: GPL-2.0-or-later
//! The thread that writes a daemon's log, so that a hung disk or journal does not stop its event loop.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::mpsc::{Sender, channel};
use std::time::Duration;

/// Limits the text that waits: some 50,000 lines.
const BYTES_MAX: usize = 8 << 20;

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
            for (size, job) in waiting {
                job();
                bytes.fetch_sub(size, Relaxed);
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
