// SPDX-License-Identifier: GPL-2.0-or-later
//! Chooses the interface, prefix length and broadcast address from the routing table, by the rules of `findif.sh` in
//! resource-agents.

use crate::parameters::Broadcast;
use std::cmp::Reverse;
use std::net::{IpAddr, Ipv4Addr};

/// A route to a directly connected network.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Route {
    pub network: IpAddr,
    pub prefix: u8,
    /// The interface's index.
    pub interface: u32,
    pub metric: u32,
    pub protocol: u8,
    /// The preferred source address.
    pub source: Option<IpAddr>,
}

/// The conditions on a route; `None` accepts any value.
#[derive(Clone, Copy, Debug)]
pub struct Wanted {
    pub ip: IpAddr,
    pub prefix: Option<u8>,
    pub interface: Option<u32>,
    pub protocol: Option<u8>,
}

impl Wanted {
    /// Whether the route covers the whole of the wanted network. A default route tells nothing about it.
    pub fn accepts(&self, route: &Route) -> bool {
        route.prefix > 0
            && contains(route.network, route.prefix, self.ip)
            && self.prefix.is_none_or(|prefix| route.prefix <= prefix)
            && self.interface.is_none_or(|interface| route.interface == interface)
            && self.protocol.is_none_or(|protocol| route.protocol == protocol)
    }

    /// Returns the route with the longest prefix, and of several the one with the lowest metric. A host route is the
    /// last resort: it is often left by the address itself.
    pub fn best(&self, routes: Vec<Route>) -> Option<Route> {
        let rank =
            |route: &Route| (route.prefix == host_prefix(self.ip), Reverse(route.prefix), route.metric);
        routes.into_iter().filter(|route| self.accepts(route)).min_by_key(rank)
    }
}

/// Returns the length of an address in bits.
pub fn host_prefix(ip: IpAddr) -> u8 {
    if ip.is_ipv4() { 32 } else { 128 }
}

fn contains(network: IpAddr, prefix: u8, ip: IpAddr) -> bool {
    let common_bits = match (network, ip) {
        (IpAddr::V4(network), IpAddr::V4(ip)) => (network.to_bits() ^ ip.to_bits()).leading_zeros(),
        (IpAddr::V6(network), IpAddr::V6(ip)) => (network.to_bits() ^ ip.to_bits()).leading_zeros(),
        _ => return false,
    };
    common_bits >= prefix.into()
}

/// Computes the broadcast address. Like `ip address add`, derives none for networks of two addresses or fewer.
pub fn broadcast(configured: Broadcast, ip: Ipv4Addr, prefix: u8) -> Option<Ipv4Addr> {
    let host_bits = || Ipv4Addr::from_bits(u32::MAX >> prefix);
    match configured {
        Broadcast::Address(address) => Some(address),
        _ if prefix > 30 => None,
        Broadcast::HostBitsSet => Some(ip | host_bits()),
        Broadcast::HostBitsCleared => Some(ip & !host_bits()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the interface of the best route to 10.1.2.3.
    fn chosen(prefix: Option<u8>, interface: Option<u32>, protocol: Option<u8>) -> Option<u32> {
        let table = [
            ("0.0.0.0", 0, 1, 0, 2),
            ("10.0.0.0", 8, 2, 0, 4),
            ("10.1.2.0", 24, 3, 200, 2),
            ("10.1.2.0", 24, 4, 100, 2),
            ("10.1.2.128", 25, 5, 0, 2),
            ("10.1.2.3", 32, 6, 0, 2),
            ("::", 1, 7, 0, 2),
        ];
        let routes = table.map(|(network, prefix, interface, metric, protocol)| Route {
            network: network.parse().unwrap(),
            prefix,
            interface,
            metric,
            protocol,
            source: None,
        });
        let wanted = Wanted { ip: [10, 1, 2, 3].into(), prefix, interface, protocol };
        wanted.best(routes.to_vec()).map(|route| route.interface)
    }

    #[test]
    fn the_longest_prefix_wins_and_then_the_lowest_metric() {
        assert_eq!(chosen(None, None, None), Some(4));
        assert_eq!(chosen(Some(32), None, None), Some(4));
    }

    #[test]
    fn parameters_narrow_the_choice() {
        assert_eq!(chosen(Some(16), None, None), Some(2));
        assert_eq!(chosen(None, None, Some(4)), Some(2));
        assert_eq!(chosen(None, Some(3), None), Some(3));
        assert_eq!(chosen(None, Some(6), None), Some(6));
        for useless in [1, 5, 7] {
            assert_eq!(chosen(None, Some(useless), None), None);
        }
    }

    #[test]
    fn broadcast_addresses_are_derived() {
        let ip = Ipv4Addr::new(10, 1, 2, 3);
        assert_eq!(broadcast(Broadcast::HostBitsSet, ip, 20), Some([10, 1, 15, 255].into()));
        assert_eq!(broadcast(Broadcast::HostBitsCleared, ip, 20), Some([10, 1, 0, 0].into()));
        assert_eq!(broadcast(Broadcast::HostBitsSet, ip, 32), None);
    }
}
