// SPDX-License-Identifier: GPL-2.0-or-later
//! The liveness attributes of a `<node_state>` as typed values.

use model::{lenient, parse_bool};
use xml::Element;

/// The value of `in_ccm` or `crmd`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Since {
    /// Not a member, or offline.
    No,
    /// A member, or online, without a time. `node-pending-timeout` never expires for such a member.
    Yes,
    /// Since this time, in seconds since the epoch.
    At(i64),
}

impl Since {
    /// Returns the given time. Times before 2 would be read back as booleans.
    pub fn at(secs: i64) -> Since {
        Since::At(secs.max(2))
    }

    fn of_number(number: i64) -> Since {
        match number {
            ..=0 => Since::No,
            1 => Since::Yes,
            secs => Since::At(secs),
        }
    }

    /// Returns the encoding of Pacemaker 2.1.7 and later, in which 0 and 1 are booleans.
    pub fn as_number(self) -> i64 {
        match self {
            Since::No => 0,
            Since::Yes => 1,
            Since::At(secs) => secs,
        }
    }
}

/// The value of `join`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Join {
    /// `down`.
    Down,
    /// `pending`, which only Pacemaker writes.
    Pending,
    /// `member`.
    Member,
    /// `banned`, which only Pacemaker writes.
    Banned,
}

/// The value of `expected`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Expected {
    /// The node may have active resources, and is fenced if it disappears.
    Member,
    /// The node has shut down, is about to, or was fenced.
    Down,
    /// The node left between its join request and the DC's answer.
    Pending,
    /// The DC rejected the node's join request.
    Banned,
}

impl Join {
    /// All values.
    pub const ALL: [Join; 4] = [Join::Down, Join::Pending, Join::Member, Join::Banned];

    fn as_str(self) -> &'static str {
        match self {
            Join::Down => "down",
            Join::Pending => "pending",
            Join::Member => "member",
            Join::Banned => "banned",
        }
    }
}

impl Expected {
    /// All values.
    pub const ALL: [Expected; 4] = [Expected::Member, Expected::Down, Expected::Pending, Expected::Banned];

    /// Returns the attribute's value.
    pub fn as_str(self) -> &'static str {
        match self {
            Expected::Member => "member",
            Expected::Down => "down",
            Expected::Pending => "pending",
            Expected::Banned => "banned",
        }
    }
}

/// A selection of the attributes of an [`Entry`].
#[derive(Clone, Copy, Debug)]
pub struct Fields {
    /// `in_ccm`.
    pub member: bool,
    /// `crmd`.
    pub controller: bool,
    /// `join`.
    pub join: bool,
    /// `expected`.
    pub expected: bool,
}

impl Fields {
    /// No attribute.
    pub const NONE: Fields = Fields { member: false, controller: false, join: false, expected: false };
    /// All four.
    pub const ALL: Fields = Fields { member: true, controller: true, join: true, expected: true };
    /// `in_ccm` and `crmd`.
    pub const PRESENCE: Fields = Fields { member: true, controller: true, ..Fields::NONE };
}

/// The liveness attributes of a `<node_state>`. `None` is an attribute that is absent, or that an update leaves alone.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Entry {
    /// `in_ccm`.
    pub member: Option<Since>,
    /// `crmd`.
    pub controller: Option<Since>,
    /// `join`.
    pub join: Option<Join>,
    /// `expected`.
    pub expected: Option<Expected>,
}

impl Entry {
    pub const ATTRIBUTES: [&str; 4] = ["in_ccm", "crmd", "join", "expected"];

    /// Whether a state has times in place of booleans; `None` if it does not show.
    pub fn has_timestamps(state: &Element) -> Option<bool> {
        Some(state.attr("crmd")?.bytes().all(|byte| byte.is_ascii_digit()))
    }

    /// A node that has joined.
    pub const ONLINE: Entry = Entry {
        member: Some(Since::Yes),
        controller: Some(Since::Yes),
        join: Some(Join::Member),
        expected: Some(Expected::Member),
    };
    /// A node that has shut down.
    pub const DOWN: Entry = Entry {
        member: Some(Since::No),
        controller: Some(Since::No),
        join: Some(Join::Down),
        expected: Some(Expected::Down),
    };

    /// Reads a `<node_state>`.
    pub fn read(state: &Element) -> Entry {
        let member = |text: &str| match parse_bool(text) {
            Some(is_member) => Some(if is_member { Since::Yes } else { Since::No }),
            None => lenient::integer(text).filter(|secs| *secs >= 0).map(Since::of_number),
        };
        let controller = |text: &str| match text.eq_ignore_ascii_case("online") {
            true => Since::Yes,
            false => lenient::integer(text).map_or(Since::No, Since::of_number),
        };
        Entry {
            member: state.attr("in_ccm").and_then(member),
            controller: state.attr("crmd").map(controller),
            join: Join::ALL.into_iter().find(|join| state.attr("join") == Some(join.as_str())),
            expected: Expected::ALL.into_iter().find(|known| state.attr("expected") == Some(known.as_str())),
        }
    }

    /// Sets the attributes in a `<node_state>`, as timestamps or in the words of Pacemaker 2.1.6 and earlier.
    pub fn write(self, state: &mut Element, as_timestamps: bool) {
        let text = |since: Since, yes: &str, no: &str| match since {
            _ if as_timestamps => since.as_number().to_string(),
            Since::No => no.to_owned(),
            Since::Yes | Since::At(_) => yes.to_owned(),
        };
        state.set_attr_opt("in_ccm", self.member.map(|since| text(since, "true", "false")));
        state.set_attr_opt("crmd", self.controller.map(|since| text(since, "online", "offline")));
        state.set_attr_opt("join", self.join.map(Join::as_str));
        state.set_attr_opt("expected", self.expected.map(Expected::as_str));
    }

    /// Keeps only the selected attributes.
    #[must_use]
    pub fn only(self, fields: Fields) -> Entry {
        Entry {
            member: self.member.filter(|_| fields.member),
            controller: self.controller.filter(|_| fields.controller),
            join: self.join.filter(|_| fields.join),
            expected: self.expected.filter(|_| fields.expected),
        }
    }

    /// Whether the node is recorded as a member of the cluster layer.
    pub fn is_member(self) -> bool {
        self.member.is_some_and(|since| since != Since::No)
    }

    /// Whether the node's controller is recorded as online.
    pub fn is_online(self) -> bool {
        self.controller.is_some_and(|since| since != Since::No)
    }

    /// Whether the node's controller is recorded as offline. A remote node is neither that nor online.
    pub fn is_offline(self) -> bool {
        self.controller == Some(Since::No)
    }

    /// Whether the node is recorded as cleanly down. An entry that a membership change created has no `join`.
    pub fn is_down(self) -> bool {
        self.join.is_none_or(|join| join == Join::Down) && self.expected == Some(Expected::Down)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_and_timestamps_are_read() {
        for (in_ccm, crmd, member, controller) in [
            ("true", "online", Some(Since::Yes), Since::Yes),
            ("false", "offline", Some(Since::No), Since::No),
            ("0", "0", Some(Since::No), Since::No),
            ("1", "1", Some(Since::Yes), Since::Yes),
            ("1765432100", "1765432101", Some(Since::At(1_765_432_100)), Since::At(1_765_432_101)),
            ("-5", "-5", None, Since::No),
            ("", "", None, Since::No),
        ] {
            let entry = Entry::read(&crate::new(1).with_attr("in_ccm", in_ccm).with_attr("crmd", crmd));
            assert_eq!((entry.member, entry.controller), (member, Some(controller)), "{in_ccm:?}");
        }
    }

    #[test]
    fn both_formats_round_trip() {
        for entry in [Entry::default(), Entry::ONLINE, Entry::DOWN] {
            for as_timestamps in [false, true] {
                let mut state = crate::new(1);
                entry.write(&mut state, as_timestamps);
                assert_eq!(Entry::read(&state), entry);
            }
        }
    }
}
