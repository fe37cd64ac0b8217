// SPDX-License-Identifier: GPL-2.0-or-later
//! The delivery queue, ordered by arrival time, then by send order.

use std::collections::VecDeque;
use std::time::Duration;

pub(super) struct Queue<T> {
    /// Deliveries grouped by arrival time, earliest last: most arrive soon, and in batches.
    moments: Vec<(Duration, VecDeque<T>)>,
}

impl<T> Default for Queue<T> {
    fn default() -> Queue<T> {
        Queue { moments: Vec::new() }
    }
}

impl<T> Queue<T> {
    pub fn push(&mut self, at: Duration, item: T) {
        let index = self.moments.partition_point(|(other, _)| *other > at);
        match self.moments.get_mut(index) {
            Some((other, items)) if *other == at => items.push_back(item),
            _ => self.moments.insert(index, (at, VecDeque::from([item]))),
        }
    }

    /// Removes the next delivery, unless it arrives after `end`.
    pub fn take_until(&mut self, end: Duration) -> Option<(Duration, T)> {
        loop {
            let (at, items) = self.moments.last_mut().filter(|(at, _)| *at <= end)?;
            if let Some(item) = items.pop_front() {
                return Some((*at, item));
            }
            self.moments.pop();
        }
    }

    pub fn retain(&mut self, keep: impl Fn(&T) -> bool) {
        self.moments.iter_mut().for_each(|(_, items)| items.retain(&keep));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_overtakes_what_arrives_at_the_same_time() {
        let mut queue = Queue::default();
        for (at, item) in [(5, 'c'), (9, 'e'), (1, 'a'), (3, 'x'), (5, 'd'), (1, 'b')] {
            queue.push(Duration::from_secs(at), item);
        }
        queue.retain(|item| *item != 'x');
        let mut until = |end| {
            std::iter::from_fn(|| Some(queue.take_until(Duration::from_secs(end))?.1)).collect::<String>()
        };
        assert_eq!([until(0), until(5), until(8), until(10)], ["", "abcd", "", "e"]);
    }
}
