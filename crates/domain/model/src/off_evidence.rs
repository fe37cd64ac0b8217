// SPDX-License-Identifier: GPL-2.0-or-later
//! The ways in which a node comes to count as off (rule F1).

use std::fmt;

/// Why a fenced node counts as off. A fencing's result, the history and a proof carry this value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum OffEvidence {
    /// Every device of one level has reported success.
    Device,
    /// The node's slot on SBD's disks has a message, and its watchdog has had its time.
    SbdDisk,
    /// The node's watchdog has had its time.
    WatchdogWaited,
    /// The node had stopped with nothing active, and has not returned.
    StoppedIdle,
    LeaseExpired,
    /// The node is back, and has booted since the fencing began.
    NewBoot,
    /// The node has stopped everything since the fencing began, and has started its daemons again.
    StoodDown,
    /// An administrator has said so.
    Confirmed,
}

impl OffEvidence {
    pub const ALL: [OffEvidence; 8] = [
        OffEvidence::Device,
        OffEvidence::SbdDisk,
        OffEvidence::WatchdogWaited,
        OffEvidence::StoppedIdle,
        OffEvidence::LeaseExpired,
        OffEvidence::NewBoot,
        OffEvidence::StoodDown,
        OffEvidence::Confirmed,
    ];

    /// The word in messages and files.
    pub const fn word(self) -> &'static str {
        match self {
            OffEvidence::Device => "device",
            OffEvidence::SbdDisk => "sbd-disk",
            OffEvidence::WatchdogWaited => "watchdog-waited",
            OffEvidence::StoppedIdle => "stopped-idle",
            OffEvidence::LeaseExpired => "lease-expired",
            OffEvidence::NewBoot => "new-boot",
            OffEvidence::StoodDown => "stood-down",
            OffEvidence::Confirmed => "confirmed",
        }
    }

    /// Reads [`OffEvidence::word`]; `None` for a word of a later release.
    pub fn parse(word: &str) -> Option<OffEvidence> {
        OffEvidence::ALL.into_iter().find(|evidence| evidence.word() == word)
    }

    /// Whether the node has ended its resources by itself, so that no device or person has switched it off.
    pub const fn is_self_fencing(self) -> bool {
        !matches!(self, OffEvidence::Device | OffEvidence::SbdDisk | OffEvidence::Confirmed)
    }
}

/// Writes a clause about the node, such as "its lease has expired".
impl fmt::Display for OffEvidence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            OffEvidence::Device => "its fence device has reported success",
            OffEvidence::SbdDisk => "its SBD has had the time to obey a message on its disks",
            OffEvidence::WatchdogWaited => "its watchdog has had its time",
            OffEvidence::StoppedIdle => "it had stopped with nothing active",
            OffEvidence::LeaseExpired => "its lease has expired",
            OffEvidence::NewBoot => "it has booted",
            OffEvidence::StoodDown => "it has stopped everything",
            OffEvidence::Confirmed => "an administrator has confirmed that it is off",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_round_trip() {
        for evidence in OffEvidence::ALL {
            assert_eq!(OffEvidence::parse(evidence.word()), Some(evidence));
        }
        assert_eq!(OffEvidence::parse("telepathy"), None);
    }
}
