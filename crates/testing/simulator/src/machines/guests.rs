// SPDX-License-Identifier: GPL-2.0-or-later
//! Guest nodes and bundle replicas: machines that have power while their container resource runs.

use super::Machines;
use crate::topology::{RENAMED, REPLICA_PORT, REPLICAS};
use std::time::Duration;

/// The time from a container's start until its `pacemaker-remoted` listens.
const GUEST_BOOT: Duration = Duration::from_millis(1_500);

impl Machines {
    pub(super) fn is_guest(&self, node: &str) -> bool {
        self.topology.guests().iter().any(|(_, guest)| *guest == node)
    }

    fn guest_of(&self, container: &str) -> Option<&'static str> {
        self.topology.guests().into_iter().find(|(known, _)| *known == container).map(|(_, guest)| guest)
    }

    /// Whether a machine can get power: a guest cannot without its container.
    pub(crate) fn can_boot(&self, node: &str) -> bool {
        !self.is_guest(node) || self.guest_hosts.contains_key(node)
    }

    /// Returns the machine at an address, and whether it has that port. A replica is reached at its host's address.
    pub(crate) fn machine_at(&self, address: &str, port: Option<u16>) -> (String, bool) {
        let (host, is_for_replica) = (address.trim_end_matches(RENAMED), port == Some(REPLICA_PORT));
        let mut replicas = REPLICAS.iter().map(|(_, node)| *node).filter(|_| is_for_replica);
        match replicas.find(|replica| self.guest_hosts.get(*replica).is_some_and(|on| on == host)) {
            Some(replica) => (replica.to_owned(), true),
            None => (host.to_owned(), !is_for_replica),
        }
    }

    pub(super) fn container_started(&mut self, host: &str, container: &str) {
        if let Some(guest) = self.guest_of(container) {
            self.guest_hosts.insert(guest.to_owned(), host.to_owned());
            self.switched_on.push((guest.to_owned(), GUEST_BOOT));
        }
    }

    pub(super) fn container_ended(&mut self, host: &str, container: &str) {
        if let Some(guest) =
            self.guest_of(container).filter(|guest| self.guest_hosts.get(*guest).is_some_and(|on| on == host))
        {
            self.guest_hosts.remove(guest);
            self.switched_off.push((guest.to_owned(), None));
        }
    }

    pub(super) fn host_died(&mut self, host: &str) {
        for (container, _) in self.topology.guests() {
            self.container_ended(host, container);
        }
    }
}
