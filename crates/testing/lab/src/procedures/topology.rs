// SPDX-License-Identifier: GPL-2.0-or-later
//! The topologies: their machines, and where the service runs at the start of a procedure.

/// The cluster node that runs the service, its container or its remote connection.
pub const HOST: usize = 1;
/// The machine beside two cluster nodes that runs corosync-qnetd or pacemaker-remoted.
pub const AUXILIARY: usize = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Topology {
    ThreeNodes,
    TwoNode,
    Qdevice,
    SbdDiskless,
    SbdDisk,
    Remote,
    Guest,
    Bundle,
}

impl Topology {
    pub const ALL: [Topology; 8] = [
        Topology::ThreeNodes,
        Topology::TwoNode,
        Topology::Qdevice,
        Topology::SbdDiskless,
        Topology::SbdDisk,
        Topology::Remote,
        Topology::Guest,
        Topology::Bundle,
    ];

    pub fn name(self) -> &'static str {
        match self {
            Topology::ThreeNodes => "three-nodes",
            Topology::TwoNode => "two-node",
            Topology::Qdevice => "qdevice",
            Topology::SbdDiskless => "sbd-diskless",
            Topology::SbdDisk => "sbd-disk",
            Topology::Remote => "remote",
            Topology::Guest => "guest",
            Topology::Bundle => "bundle",
        }
    }

    /// The number of cluster nodes.
    pub fn members(self) -> usize {
        match self {
            Topology::ThreeNodes | Topology::SbdDiskless => 3,
            _ => 2,
        }
    }

    /// The number of machines, the auxiliary one included.
    pub fn machines(self) -> usize {
        self.members() + usize::from(matches!(self, Topology::Qdevice | Topology::Remote))
    }

    /// The number of the machine that is added or removed.
    pub fn extra(self) -> usize {
        self.machines() + 1
    }

    /// The number of the machine that runs the service.
    pub fn active(self) -> usize {
        if self == Topology::Remote { AUXILIARY } else { HOST }
    }

    pub fn has_sbd(self) -> bool {
        matches!(self, Topology::SbdDiskless | Topology::SbdDisk)
    }

    pub fn has_containers(self) -> bool {
        matches!(self, Topology::Guest | Topology::Bundle)
    }

    /// The top-level resource that contains or carries the service.
    pub fn carrier(self) -> &'static str {
        match self {
            Topology::Guest => "guest-host",
            Topology::Bundle => "farm",
            _ => "data",
        }
    }
}
