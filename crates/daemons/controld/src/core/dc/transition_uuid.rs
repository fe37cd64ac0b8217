// SPDX-License-Identifier: GPL-2.0-or-later
//! The UUID in transition keys, which makes every key unique (rule T2).
//!
//! A restarted scheduler numbers its transitions from 1 again. The controller takes a new UUID whenever the numbers do not
//! increase, so results with the old one are foreign: they abort the transition and confirm nothing.

use messages::ids::Ids;
use model::{Flaw, WallTime, flaw};

#[derive(Clone, Debug)]
pub(in crate::core) struct TransitionUuid {
    uuid: String,
    /// The highest number used with this UUID.
    last: Option<i32>,
    ids: Ids,
}

impl TransitionUuid {
    /// Begins with the controller's own UUID.
    pub fn new(uuid: &str) -> TransitionUuid {
        TransitionUuid { uuid: uuid.to_owned(), last: None, ids: Ids::new("transitions", uuid) }
    }

    pub fn get(&self) -> &str {
        &self.uuid
    }

    /// Begins the transition with the scheduler's number.
    pub fn begin(&mut self, number: i32, now: WallTime) {
        if self.last.is_some_and(|last| number <= last) && !flaw::has(Flaw::OldResultsConfirm) {
            self.uuid = self.ids.next(now);
        }
        self.last = Some(number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_number_gets_a_new_uuid() {
        let mut names = TransitionUuid::new("own");
        let mut begin = |number, secs| {
            names.begin(number, WallTime::from_secs(secs));
            names.get().to_owned()
        };
        assert_eq!([begin(1, 1), begin(2, 2), begin(7, 3)], ["own", "own", "own"]);
        let (second, third) = (begin(1, 4), begin(1, 4));
        assert_eq!(second.len(), 36);
        assert!(second != "own" && third != second);
        assert_eq!(begin(2, 5), third);
    }
}
