// SPDX-License-Identifier: GPL-2.0-or-later
//! Announcements of SBD's state: the evidence on which watchdog fencing rests.
//!
//! Pacemaker has no such messages. Between fencers they travel in a `poke`, which Pacemaker's fencers drop without
//! a log entry (`fenced_corosync.c`).

use std::fmt;
use xml::Element;

/// Whether a node's watchdog fires when the node loses contact with the cluster.
///
/// Ordered by caution: of two announcements with one sequence number, the greater state wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SbdState {
    /// The node runs Pacemaker, or a release that announces nothing.
    Unannounced,
    /// SBD feeds a watchdog only while the node is a healthy part of the cluster.
    Armed {
        /// The watchdog's timeout.
        timeout_s: u32,
    },
    /// SBD is asked to disarm, and acts as if armed until every fencer has stored this (rule N2).
    Disarming,
    /// SBD feeds the watchdog whatever happens to the cluster and the disks.
    Disarmed,
    /// SBD has not seen the node online yet, and keeps feeding the watchdog until then.
    Starting,
    /// SBD looks for the node under a name that the CIB does not have.
    UnknownNode,
    /// SBD's Pacemaker libraries are older than the cluster's compatibility level.
    OldLibraries,
    /// SBD does not monitor Pacemaker.
    IgnoresPacemaker,
    /// SBD feeds the watchdog as long as it can read its disks.
    UsesDisks,
    /// SBD runs without a watchdog device.
    NoWatchdog,
    /// SBD does not run.
    Absent,
    /// The node had unmanaged resources when its last witness stopped, and may have stopped cleanly since.
    Unobserved,
    /// The node was stopped cleanly, which disarms SBD.
    Stopped,
}

/// States other than `Armed`: the word on the wire, and why the watchdog may not fire.
const UNARMED: [(SbdState, &str, &str); 12] = [
    (SbdState::Disarming, "disarming", "it is being disarmed (systole disarm)"),
    (
        SbdState::Disarmed,
        "disarmed",
        "it was disarmed (systole disarm), and has not been a healthy member since",
    ),
    (SbdState::Unannounced, "unannounced", "it does not announce its watchdog"),
    (SbdState::Starting, "starting", "its SBD has not seen it online yet"),
    (SbdState::UnknownNode, "unknown-node", "its SBD uses another node name (set SBD_OPTS=\"-n NAME\")"),
    (
        SbdState::OldLibraries,
        "old-libraries",
        "its sbd cannot read the CIB at this level (use systole-sbd-remote)",
    ),
    (SbdState::IgnoresPacemaker, "ignores-pacemaker", "its SBD does not monitor Pacemaker (SBD_PACEMAKER)"),
    (SbdState::UsesDisks, "uses-disks", "its SBD survives on its disks (configure fence_disks)"),
    (SbdState::NoWatchdog, "no-watchdog", "its SBD has no watchdog device (SBD_WATCHDOG_DEV)"),
    (SbdState::Absent, "absent", "SBD does not run there"),
    (SbdState::Unobserved, "unobserved", "it had unmanaged resources when the other nodes stopped"),
    (SbdState::Stopped, "stopped", "it was stopped cleanly, which disarms SBD"),
];

impl SbdState {
    /// The attribute that carries a state in any message.
    pub const ATTRIBUTE: &str = "systole_sbd";

    /// The attribute with the highest feature set that a remote node's SBD reads, if there is a limit.
    pub const LIMIT_ATTRIBUTE: &str = "systole_sbd_limit";

    /// Parses what `Display` writes. A word of a later release is no evidence.
    pub fn parse(text: &str) -> SbdState {
        let armed = text.strip_prefix("armed ").and_then(|timeout| timeout.parse().ok());
        let other = UNARMED.iter().find(|(_, word, _)| *word == text).map(|(state, ..)| *state);
        armed.map(|timeout_s| SbdState::Armed { timeout_s }).or(other).unwrap_or(SbdState::Absent)
    }

    /// Reads [`SbdState::ATTRIBUTE`]; `Unannounced` if the element lacks it.
    pub fn of(element: &Element) -> SbdState {
        element.attr(SbdState::ATTRIBUTE).map_or(SbdState::Unannounced, SbdState::parse)
    }

    /// Whether the state is one of those that `fencing-disarmed` leads to.
    pub const fn is_suspended(self) -> bool {
        matches!(self, SbdState::Disarming | SbdState::Disarmed)
    }

    /// Explains why the node's watchdog may not fire; `None` if it is armed.
    pub fn problem(self) -> Option<&'static str> {
        UNARMED.iter().find(|(state, ..)| *state == self).map(|(.., problem)| *problem)
    }
}

impl fmt::Display for SbdState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let SbdState::Armed { timeout_s } = self {
            return write!(f, "armed {timeout_s}");
        }
        UNARMED.iter().filter(|(state, ..)| state == self).try_for_each(|(_, word, _)| f.write_str(word))
    }
}

/// The last known SBD state of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Announcement {
    /// The node's name, in lower case.
    pub node: String,
    /// Orders the announcements about this node.
    pub sequence: u64,
    pub state: SbdState,
    /// The node has left the cluster with no resource active.
    pub is_idle: bool,
    /// The time from a cut to the node's reset, by its own timeouts (rule F9); zero if it has not said.
    pub reset_s: u32,
}

impl Announcement {
    /// Writes announcements as they are sent, and stored on disk.
    pub fn list_to_xml<'a>(announcements: impl IntoIterator<Item = &'a Announcement>) -> Element {
        let write = |announcement: &Announcement| {
            Element::new("watchdog")
                .with_attr("node", &announcement.node)
                .with_attr("sequence", announcement.sequence)
                .with_attr(SbdState::ATTRIBUTE, announcement.state)
                .with_attr("idle", announcement.is_idle)
                .with_attr("reset-s", announcement.reset_s)
        };
        Element::new("watchdogs").with_children(announcements.into_iter().map(write))
    }

    /// Reads what [`Announcement::list_to_xml`] writes, and skips incomplete entries.
    pub fn list_from_xml(list: &Element) -> Vec<Announcement> {
        let read = |entry: &Element| {
            Some(Announcement {
                node: entry.attr("node")?.to_ascii_lowercase(),
                sequence: entry.attr("sequence")?.parse().ok()?,
                state: SbdState::parse(entry.attr(SbdState::ATTRIBUTE)?),
                is_idle: entry.attr("idle") == Some("true"),
                reset_s: entry.attr("reset-s").and_then(|seconds| seconds.parse().ok()).unwrap_or(0),
            })
        };
        list.elements_named("watchdog").filter_map(read).collect()
    }
}

/// Announcements from one fencer to the others.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Bulletin {
    /// The changed announcements, or all that the sender has.
    pub announcements: Vec<Announcement>,
    /// The sender's uptime: its node was not reset in that time.
    pub uptime_ms: u64,
    /// The sender is stopping, and waits until the receiver has stored the announcements.
    pub wants_receipt: bool,
    /// The sender has stored the receiver's announcements.
    pub is_receipt: bool,
    /// The sender ends the device actions of an overtaken operation when their target returns (rule F11).
    pub can_abort: bool,
    /// Identifies the boot of the sender's machine.
    pub boot: Option<u64>,
    /// The sender has started after its node stood down, so nothing ran there `uptime_ms` ago (rule F14).
    pub has_stood_down: bool,
    /// The last announcement of the sender's node does not hold for resources that it would get now (rule F4).
    pub is_outdated: bool,
}

impl Bulletin {
    pub(super) fn to_xml(&self) -> Element {
        let mut list = Announcement::list_to_xml(&self.announcements);
        list.set_attr_opt("boot", self.boot);
        list.with_attr("uptime-ms", self.uptime_ms)
            .with_attr("wants-receipt", self.wants_receipt)
            .with_attr("receipt", self.is_receipt)
            .with_attr("aborts", self.can_abort)
            .with_attr("stood-down", self.has_stood_down)
            .with_attr("outdated", self.is_outdated)
    }

    pub(super) fn from_xml(list: &Element) -> Bulletin {
        Bulletin {
            announcements: Announcement::list_from_xml(list),
            uptime_ms: list.attr("uptime-ms").and_then(|ms| ms.parse().ok()).unwrap_or(0),
            wants_receipt: list.attr("wants-receipt") == Some("true"),
            is_receipt: list.attr("receipt") == Some("true"),
            boot: list.attr("boot").and_then(|id| id.parse().ok()),
            can_abort: list.attr("aborts") == Some("true"),
            has_stood_down: list.attr("stood-down") == Some("true"),
            is_outdated: list.attr("outdated") == Some("true"),
        }
    }
}

/// A controller's report about a remote node whose connection it hosts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RemoteReport {
    /// The remote node has announced this state.
    State(SbdState),
    /// The cluster has stopped the connection.
    Stopped,
    /// The connection has failed.
    Lost,
}

impl RemoteReport {
    pub(super) fn to_xml(self, node: &str) -> Element {
        let report = Element::new("watchdog").with_attr("node", node);
        match self {
            RemoteReport::State(state) => report.with_attr(SbdState::ATTRIBUTE, state),
            RemoteReport::Stopped => report.with_attr("connection", "stopped"),
            RemoteReport::Lost => report.with_attr("connection", "lost"),
        }
    }

    pub(super) fn from_xml(report: &Element) -> RemoteReport {
        match report.attr("connection") {
            Some("stopped") => RemoteReport::Stopped,
            Some(_) => RemoteReport::Lost,
            None => RemoteReport::State(SbdState::of(report)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Command, Request};
    use super::*;

    #[test]
    fn every_state_survives_the_wire() {
        let states = UNARMED.iter().map(|(state, ..)| *state).chain([SbdState::Armed { timeout_s: 7 }]);
        for state in states {
            let announcement =
                Announcement { node: "n1".into(), sequence: 3, state, is_idle: true, reset_s: 19 };
            let announcements = vec![announcement];
            let bulletin = Bulletin {
                announcements,
                uptime_ms: 9,
                wants_receipt: true,
                is_receipt: false,
                can_abort: true,
                boot: Some(7),
                has_stood_down: true,
                is_outdated: true,
            };
            let remote = Request::RemoteWatchdog { node: "r1".into(), report: RemoteReport::State(state) };
            let admissions = [Request::Admit { ring: 4 }, Request::AwaitAdmission { node: "n1".into() }];
            for request in [Request::Watchdogs(bulletin), remote].into_iter().chain(admissions) {
                let command = Command::new(request, 0, 0, 0);
                assert_eq!(Command::from_xml(&command.to_xml()), Ok(command));
            }
        }
    }

    #[test]
    fn unknown_words_are_no_evidence() {
        for text in ["", "armed", "armed soon", "hibernating"] {
            assert_eq!(SbdState::parse(text), SbdState::Absent);
        }
    }
}
