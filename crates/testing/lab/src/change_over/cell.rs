// SPDX-License-Identifier: GPL-2.0-or-later
//! The cells of the change-over.

use crate::release::Release;

/// The fencing and the nodes of a cluster, and what it adopts under Systole. Each has three members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Topology {
    Switch,
    SbdDiskless,
    SbdDisk,
    SbdOwn,
    Remote,
    Raised,
}

impl Topology {
    pub fn name(self) -> &'static str {
        match self {
            Topology::Switch => "switch",
            Topology::SbdDiskless => "sbd-diskless",
            Topology::SbdDisk => "sbd-disk",
            Topology::SbdOwn => "sbd-own",
            Topology::Remote => "remote",
            Topology::Raised => "raised",
        }
    }

    pub fn about(self) -> &'static str {
        match self {
            Topology::Switch => "a power switch",
            Topology::SbdDiskless => "Debian's sbd, with watchdogs alone",
            Topology::SbdDisk => "Debian's sbd, with a disk and fence_sbd",
            Topology::SbdOwn => "watchdogs alone, and Systole's SBD in place of Debian's while Systole runs",
            Topology::Remote => "a power switch, and a remote node that changes over too",
            Topology::Raised => "a power switch; the level is raised, so all nodes go back at once",
        }
    }

    pub fn has_sbd(self) -> bool {
        matches!(self, Topology::SbdDiskless | Topology::SbdDisk | Topology::SbdOwn)
    }
}

/// The DC's turn among the nodes that have yet to change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    DcFirst,
    DcLast,
}

impl Order {
    pub fn name(self) -> &'static str {
        match self {
            Order::DcFirst => "dc-first",
            Order::DcLast => "dc-last",
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cell {
    pub release: Release,
    pub topology: Topology,
    pub order: Order,
}

/// The cells of each release.
const ROWS: [(Topology, Order); 9] = [
    (Topology::Switch, Order::DcFirst),
    (Topology::Switch, Order::DcLast),
    (Topology::SbdDiskless, Order::DcFirst),
    (Topology::SbdDiskless, Order::DcLast),
    (Topology::SbdDisk, Order::DcLast),
    (Topology::SbdOwn, Order::DcLast),
    (Topology::Remote, Order::DcFirst),
    (Topology::Remote, Order::DcLast),
    (Topology::Raised, Order::DcLast),
];

impl Cell {
    pub fn name(self) -> String {
        [self.release.name(), self.topology.name(), self.order.name()].join("/")
    }
}

/// Returns the cells of a release. `None` stands for all releases.
pub fn all(only: Option<Release>) -> Vec<Cell> {
    let releases = Release::ALL.into_iter().filter(|release| only.is_none_or(|only| only == *release));
    releases.flat_map(|release| ROWS.map(|(topology, order)| Cell { release, topology, order })).collect()
}
