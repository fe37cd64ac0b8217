// SPDX-License-Identifier: GPL-2.0-or-later
//! The thread that saves inputs: in order, so that a counter never goes back, and at low priority.

use crate::compress::Compressor;
use crate::core::Effect;
use crate::save;
use std::collections::VecDeque;
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// Limits the XML elements of all waiting inputs, which take a few hundred bytes each. A single input may exceed it.
const BACKLOG_ELEMENTS_MAX: usize = 500_000;
/// A tenth of the usual share of a busy processor. The lowest priority would leave inputs unsaved for minutes.
const NICE: i32 = 10;
/// An input waits about as long as its compression takes. Even at low priority, that work would delay the first actions of its
/// transition on a host with few processors.
const DELAY_PER_ELEMENT: Duration = Duration::from_micros(5);
/// A power cut during the delay loses the input.
const DELAY_MAX: Duration = Duration::from_millis(100);
/// Up to this size, free memory is released after a save. Most of it is bzip2's, and the next transition has little to page in again.
const SMALL_INPUT_ELEMENTS: usize = 1000;

fn delay(elements: usize) -> Duration {
    (DELAY_PER_ELEMENT * u32::try_from(elements).unwrap_or(u32::MAX)).min(DELAY_MAX)
}

/// Receives the result of a save.
type Done = Box<dyn FnOnce(Result<(), String>) + Send>;

struct Job {
    effect: Effect,
    /// The size of the input.
    elements: usize,
    /// The delays of a backlog run concurrently.
    queued: Instant,
    done: Done,
}

#[derive(Default)]
struct Backlog {
    waiting: VecDeque<Job>,
    /// The total size of `waiting`.
    elements: usize,
    /// The inputs that are waiting or being written.
    unsaved: usize,
    is_closed: bool,
}

impl Backlog {
    /// Adds a job. Returns the oldest jobs if they no longer fit: the latest input explains the current state.
    fn push(&mut self, job: Job) -> Vec<Job> {
        self.elements += job.elements;
        self.waiting.push_back(job);
        let mut dropped = Vec::new();
        while self.elements > BACKLOG_ELEMENTS_MAX && self.waiting.len() > 1 {
            dropped.extend(self.pop());
        }
        self.unsaved = self.unsaved + 1 - dropped.len();
        dropped
    }

    fn pop(&mut self) -> Option<Job> {
        self.waiting.pop_front().inspect(|job| self.elements -= job.elements)
    }
}

#[derive(Default)]
struct Shared {
    backlog: Mutex<Backlog>,
    changed: Condvar,
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, Backlog> {
        self.backlog.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits for the next job; `None` once the backlog is closed and empty.
    fn next(&self) -> Option<Job> {
        let is_idle = |backlog: &mut Backlog| backlog.waiting.is_empty() && !backlog.is_closed;
        self.changed.wait_while(self.lock(), is_idle).unwrap_or_else(PoisonError::into_inner).pop()
    }
}

/// The handle of the writer thread.
pub(crate) struct Writer(Arc<Shared>);

impl Writer {
    /// Starts the thread. Fails if the system refuses another one.
    pub fn start(directory: PathBuf) -> io::Result<Writer> {
        let shared = Arc::new(Shared::default());
        let writer = Writer(Arc::clone(&shared));
        std::thread::Builder::new().name("save-inputs".into()).spawn(move || {
            // Linux keeps the nice value per thread, see setpriority(2). A failure only leaves the priority as it is.
            let _ = rustix::process::setpriority_process(None, NICE);
            let mut compressor = Compressor::default();
            while let Some(Job { effect, elements, queued, done }) = shared.next() {
                std::thread::sleep(delay(elements).saturating_sub(queued.elapsed()));
                let Effect::Save { input, file, counter_file, next } = effect;
                let result = save::save(&mut compressor, &directory, &input, &file, &counter_file, next);
                done(result.map_err(|error| format!("{}/{file}: {error}", directory.display())));
                if elements <= SMALL_INPUT_ELEMENTS {
                    sys::release_free_memory();
                }
                shared.lock().unsaved -= 1;
                shared.changed.notify_all();
            }
        })?;
        Ok(writer)
    }

    /// Queues an input. Does not wait for the disk.
    pub fn save(&self, effect: Effect, done: impl FnOnce(Result<(), String>) + Send + 'static) {
        let Effect::Save { input, .. } = &effect;
        let job = Job {
            elements: input.descendants().count(),
            effect,
            queued: Instant::now(),
            done: Box::new(done),
        };
        let dropped = self.0.lock().push(job);
        self.0.changed.notify_all();
        for Job { effect: Effect::Save { file, .. }, done, .. } in dropped {
            done(Err(format!("{file}: skipped, as inputs arrive faster than the disk or CPU can save them")));
        }
    }

    /// Waits for the queued inputs, and ends the thread. Returns how many are still unsaved after the timeout.
    pub fn close(self, timeout: Duration) -> usize {
        let mut backlog = self.0.lock();
        backlog.is_closed = true;
        self.0.changed.notify_all();
        let waited = self.0.changed.wait_timeout_while(backlog, timeout, |backlog| backlog.unsaved > 0);
        waited.unwrap_or_else(PoisonError::into_inner).0.unsaved
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::core::Series;
    use std::sync::mpsc;
    use xml::Element;

    const LONG: Duration = Duration::from_secs(60);

    fn effect(number: u32) -> Effect {
        Effect::Save {
            input: Element::new("cib").with_attr("epoch", number),
            file: Series::Input.input_file(number),
            counter_file: Series::Input.counter_file(),
            next: number + 1,
        }
    }

    #[test]
    fn closing_saves_all_queued_inputs_in_order_at_low_priority() {
        let folder = tempfile::tempdir().unwrap();
        let priority = || rustix::process::getpriority_process(None).unwrap();
        let before = priority();
        let writer = Writer::start(folder.path().to_owned()).unwrap();
        let (sender, results) = mpsc::channel();
        for number in 0..20 {
            let sender = sender.clone();
            writer.save(effect(number), move |result| sender.send((number, result, priority())).unwrap());
        }
        assert_eq!(writer.close(LONG), 0);
        let expected: Vec<_> = (0..20).map(|number| (number, Ok(()), NICE.max(before))).collect();
        assert_eq!(results.try_iter().collect::<Vec<_>>(), expected);
        assert_eq!(save::read_numbers(folder.path())[&Series::Input], 20);
        assert_eq!(priority(), before);
    }

    #[test]
    fn a_blocked_writer_delays_closing_only_until_the_timeout() {
        let folder = tempfile::tempdir().unwrap();
        let writer = Writer::start(folder.path().to_owned()).unwrap();
        let (_unblock, blocked) = mpsc::channel::<()>();
        writer.save(effect(0), move |_| while blocked.recv_timeout(LONG).is_ok() {});
        assert_eq!(writer.close(Duration::from_millis(200)), 1);
    }

    #[test]
    fn the_delay_follows_the_size_up_to_a_limit() {
        assert_eq!([200, 10_000, usize::MAX].map(|elements| delay(elements).as_millis()), [1, 50, 100]);
    }

    #[test]
    fn an_input_is_not_saved_before_its_delay_is_over() {
        let folder = tempfile::tempdir().unwrap();
        let writer = Writer::start(folder.path().to_owned()).unwrap();
        // A really large input would take as long without the delay.
        let queued = Instant::now();
        writer.0.lock().push(Job {
            effect: effect(0),
            elements: BACKLOG_ELEMENTS_MAX,
            queued,
            done: Box::new(Result::unwrap),
        });
        assert_eq!(writer.close(LONG), 0);
        assert!(queued.elapsed() >= DELAY_MAX);
    }

    #[test]
    fn a_full_backlog_drops_the_oldest_inputs() {
        let mut backlog = Backlog::default();
        let mut push = |number, elements| {
            let dropped = backlog.push(Job {
                effect: effect(number),
                elements,
                queued: Instant::now(),
                done: Box::new(drop),
            });
            dropped.into_iter().map(|job| job.effect).collect::<Vec<_>>()
        };
        assert_eq!(push(0, BACKLOG_ELEMENTS_MAX / 2), []);
        assert_eq!(push(1, BACKLOG_ELEMENTS_MAX / 2), []);
        assert_eq!(push(2, 1), [effect(0)]);
        assert_eq!(push(3, BACKLOG_ELEMENTS_MAX + 1), [effect(1), effect(2)]);
        assert_eq!((backlog.unsaved, backlog.elements), (1, BACKLOG_ELEMENTS_MAX + 1));
    }
}
