// SPDX-License-Identifier: GPL-2.0-or-later
//! Keeps the queue of a primary's archiver moving (rule D13). The archive may have an earlier primary's file already, and a command that
//! refuses to overwrite would hold up all later files for ever.

use crate::Timeline;
use model::Instant;
use std::collections::BTreeMap;
use std::time::Duration;

/// A file that has waited this long is reported, since a command that hangs never fails.
const WAIT_MAX: Duration = Duration::from_secs(60);
/// The pause after which a postponed file is offered again, although nothing shows that the archive works.
const RETRY_PAUSE: Duration = Duration::from_secs(30);
/// A file is given up once it has failed this often, each time after the archive had taken another.
const REFUSALS_MAX: u32 = 3;

/// One look at the archiver. Files go by their names.
#[derive(Clone, Debug, Default)]
pub struct Queue {
    /// The primary's own.
    pub timeline: Timeline,
    pub successes: u64,
    pub failures: u64,
    pub last_failed: Option<String>,
    /// The files that are marked as ready, with the time for which they have been.
    pub ready: BTreeMap<String, Duration>,
    /// The files that a recovery needs and that are not stored, with whether they have a mark.
    pub pending: BTreeMap<String, bool>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum QueueChange {
    /// Removes the file's mark.
    Postpone(String),
    /// Marks it as ready.
    Offer(String),
    /// Marks it as done. The archive may have it only in part, or not at all.
    GiveUp { name: String, keeps_copy: bool },
}

#[derive(Clone, Copy, Debug)]
struct Postponed {
    at: Instant,
    /// The archiver's count at that time.
    successes: u64,
    refusals: u32,
}

#[derive(Debug, Default)]
pub struct Backlog {
    /// The archiver's count at the last look.
    failures: u64,
    postponed: BTreeMap<String, Postponed>,
}

impl Backlog {
    /// Returns the changes of the marks, and what hinders the archiver.
    pub fn review(&mut self, now: Instant, queue: &Queue) -> (Vec<QueueChange>, Option<String>) {
        let has_failed = std::mem::replace(&mut self.failures, queue.failures) != queue.failures;
        let failed = queue.last_failed.as_ref().filter(|name| queue.ready.contains_key(*name));
        let inherited =
            failed.filter(|name| has_failed && !name.starts_with(&format!("{:08X}", queue.timeline)));
        let mut changes = Vec::from_iter(inherited.map(|name| self.postpone(now, name, queue.successes)));
        self.postponed.retain(|name, _| queue.pending.contains_key(name));
        let is_due = |it: &Postponed| queue.successes > it.successes || now.since(it.at) >= RETRY_PAUSE;
        let due = queue
            .pending
            .iter()
            .filter(|(name, has_mark)| !**has_mark && self.postponed.get(*name).is_none_or(is_due));
        changes.extend(due.map(|(name, _)| QueueChange::Offer(name.clone())));
        let error = match self.postponed.keys().next().or(failed) {
            Some(name) => Some(format!("the archiving of {name} fails; the server's log has the reason")),
            None if queue.ready.values().any(|waited| *waited > WAIT_MAX) => Some(format!(
                "WAL has waited for over {} s; archive_command hangs, is too slow, or is not set",
                WAIT_MAX.as_secs()
            )),
            None => None,
        };
        (changes, error)
    }

    fn postpone(&mut self, now: Instant, name: &str, successes: u64) -> QueueChange {
        let before = self.postponed.remove(name);
        let refusals = before.map_or(0, |it| it.refusals + u32::from(successes > it.successes));
        // No recovery reads a file `.partial` or `.backup`.
        let is_needed = !name.contains('.') || name.ends_with(".history");
        if !is_needed || refusals >= REFUSALS_MAX {
            return QueueChange::GiveUp { name: name.to_owned(), keeps_copy: is_needed };
        }
        self.postponed.insert(name.to_owned(), Postponed { at: now, successes, refusals });
        QueueChange::Postpone(name.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_inherited_file_is_given_up_only_if_the_archive_takes_others() {
        let name = "00000002.history".to_owned();
        let changes = |takes_others: bool| {
            let mut backlog = Backlog::default();
            let attempt = |number: u64| Queue {
                timeline: 3,
                successes: if takes_others { number } else { 0 },
                failures: number,
                last_failed: Some(name.clone()),
                ready: [(name.clone(), Duration::ZERO)].into(),
                pending: [(name.clone(), true)].into(),
            };
            Vec::from_iter((1..=4).flat_map(|number| backlog.review(Instant::default(), &attempt(number)).0))
        };
        assert_eq!(changes(false), vec![QueueChange::Postpone(name.clone()); 4]);
        assert_eq!(changes(true).last(), Some(&QueueChange::GiveUp { name: name.clone(), keeps_copy: true }));
    }
}
