// SPDX-License-Identifier: GPL-2.0-or-later
//! Looks at the node's ports and interfaces.

use advice::drill::inspection::Fact;
use nix::ifaddrs::{InterfaceAddress, getifaddrs};
use nix::net::if_::InterfaceFlags;
use nix::sys::socket::SockaddrStorage;
use process_table::net::{TcpNetEntries, TcpState, UdpNetEntries, UdpState};
use process_table::parse_native;
use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs, UdpSocket};

/// The kernel chooses ports from here on for a socket that asks for none (`ip_local_port_range` in ip(7)).
const EPHEMERAL_MIN: u16 = 32768;

pub(super) struct Listener {
    pub protocol: &'static str,
    pub address: SocketAddr,
    pub inode: u64,
}

impl Listener {
    pub fn is_fixed(&self) -> bool {
        (1..EPHEMERAL_MIN).contains(&self.address.port())
    }
}

/// Lists the listening and the unconnected sockets (proc_net(5)).
pub(super) fn listeners() -> Vec<Listener> {
    let listener = |protocol, local: SocketAddr, inode| Listener {
        protocol,
        address: SocketAddr::new(local.ip().to_canonical(), local.port()),
        inode,
    };
    let tcp = ["/proc/net/tcp", "/proc/net/tcp6"]
        .into_iter()
        .flat_map(parse_native)
        .flat_map(|TcpNetEntries(all)| all);
    let udp = ["/proc/net/udp", "/proc/net/udp6"]
        .into_iter()
        .flat_map(parse_native)
        .flat_map(|UdpNetEntries(all)| all);
    let tcp =
        tcp.filter(|it| it.state == TcpState::Listen).map(|it| listener("tcp", it.local_address, it.inode));
    let udp =
        udp.filter(|it| it.state == UdpState::Close).map(|it| listener("udp", it.local_address, it.inode));
    tcp.chain(udp).collect()
}

/// `name` is `PROTOCOL/ADDRESS:PORT`.
pub(super) fn port(listeners: &[Listener], name: &str) -> Fact {
    let (protocol, wanted) = name.split_once('/').unwrap_or_default();
    let Ok(wanted) = wanted.parse::<SocketAddr>() else { return Fact::default() };
    let conflicts = |Listener { address, protocol: other, .. }: &Listener| {
        let overlap =
            address.ip() == wanted.ip() || address.ip().is_unspecified() || wanted.ip().is_unspecified();
        *other == protocol && address.port() == wanted.port() && overlap
    };
    if listeners.iter().any(conflicts) { Fact::problem("is in use") } else { Fact::default() }
}

/// A node that lets servers listen on any address has a `version`.
pub(super) fn bindable(address: &str) -> Fact {
    let Ok(address) = address.parse::<IpAddr>() else { return Fact::default() };
    let setting = format!("/proc/sys/net/ipv{}/ip_nonlocal_bind", if address.is_ipv4() { 4 } else { 6 });
    if std::fs::read_to_string(setting).is_ok_and(|it| it.trim() == "1") {
        return Fact { version: Some(String::new()), ..Fact::default() };
    }
    match getifaddrs().map(|mut all| all.any(|it| ip(it.address) == Some(address))) {
        Ok(false) => Fact::problem("is not on this node, and ip_nonlocal_bind is off"),
        _ => Fact::default(),
    }
}

pub(super) fn free(address: &str) -> Fact {
    let Ok(address) = address.parse::<IpAddr>() else { return Fact::default() };
    let usage =
        |it: InterfaceAddress| match (ip(it.address) == Some(address), ip(it.broadcast) == Some(address)) {
            (true, _) => Some(format!("is in use on {}", it.interface_name)),
            (_, true) => Some(format!("is the broadcast address of {}", it.interface_name)),
            _ => None,
        };
    match getifaddrs() {
        Ok(mut all) => Fact { problem: all.find_map(usage), ..Fact::default() },
        Err(error) => Fact::unread(format!("the interfaces could not be listed: {error}")),
    }
}

pub(super) fn host(name: &str) -> Fact {
    (name, 0).to_socket_addrs().map_or_else(|_| Fact::problem("does not resolve"), |_| Fact::default())
}

/// Connecting a datagram socket chooses the route, and sends nothing (udp(7)).
pub(super) fn route(address: &str) -> Fact {
    let Ok(address) = address.parse::<IpAddr>() else { return Fact::default() };
    let any = if address.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" };
    match UdpSocket::bind(any).and_then(|socket| socket.connect((address, 1))).map_err(|error| error.kind()) {
        Err(ErrorKind::NetworkUnreachable | ErrorKind::HostUnreachable) => Fact::problem("is missing"),
        _ => Fact::default(),
    }
}

fn ip(address: Option<SockaddrStorage>) -> Option<IpAddr> {
    let address = address?;
    address
        .as_sockaddr_in()
        .map(|it| IpAddr::from(it.ip()))
        .or(address.as_sockaddr_in6().map(|it| it.ip().into()))
}

fn obstacle(interface: &InterfaceAddress) -> Option<&'static str> {
    // The agents bring an interface up, and only then has it a carrier or none (`IFF_RUNNING` in netdevice(7)).
    (interface.flags.contains(InterfaceFlags::IFF_UP)
        && !interface.flags.contains(InterfaceFlags::IFF_RUNNING))
    .then_some("has no carrier")
}

/// An interface that exists has a `version`.
pub(super) fn interface(name: &str) -> Fact {
    // `eth0:1` has a label.
    let name = name.split(':').next().unwrap_or_default();
    match getifaddrs().map(|mut all| all.find(|it| it.interface_name == name)) {
        Err(error) => Fact::unread(format!("the interfaces could not be listed: {error}")),
        Ok(None) => Fact::problem("is missing"),
        Ok(Some(found)) => Fact {
            problem: obstacle(&found).map(str::to_owned),
            version: Some(String::new()),
            ..Fact::default()
        },
    }
}

/// Looks for an interface with another address of the same network.
pub(super) fn network(address: &str) -> Fact {
    let bits = |address: IpAddr| match address {
        IpAddr::V4(it) => u128::from(it.to_bits()),
        IpAddr::V6(it) => it.to_bits(),
    };
    let (Ok(wanted), Ok(all)) = (address.parse::<IpAddr>(), getifaddrs()) else { return Fact::default() };
    let is_near = |it: &InterfaceAddress| {
        ip(it.address).zip(ip(it.netmask)).is_some_and(|(own, mask)| {
            own != wanted && own.is_ipv4() == wanted.is_ipv4() && (bits(own) ^ bits(wanted)) & bits(mask) == 0
        })
    };
    let near = all.filter(|it| is_near(it) && it.flags.contains(InterfaceFlags::IFF_UP));
    match near.map(|it| obstacle(&it).map(|why| format!("is on {}, which {why}", it.interface_name))).min() {
        None => Fact::problem("is on no interface that is up"),
        Some(problem) => Fact { problem, version: Some(String::new()), ..Fact::default() },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_interfaces_own_address_is_not_free() {
        assert_eq!(free("127.0.0.1").problem.as_deref(), Some("is in use on lo"));
        assert_eq!(free("127.0.0.77").problem, None);
    }

    #[test]
    fn a_port_is_in_use_for_its_own_address_and_for_all() {
        let socket = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let (number, all) = (socket.local_addr().unwrap().port(), listeners());
        let own = Vec::from_iter(
            all.into_iter().filter(|it| it.address == socket.local_addr().unwrap() && it.protocol == "tcp"),
        );
        let is_used = |name: &str| port(&own, &format!("{name}:{number}")).problem.is_some();
        assert_eq!(["tcp/127.0.0.1", "tcp/0.0.0.0", "tcp/[::]"].map(is_used), [true; 3]);
        assert_eq!(["tcp/127.0.0.2", "udp/127.0.0.1"].map(is_used), [false; 2]);
    }

    #[test]
    fn interfaces_are_found_by_name_and_by_network() {
        assert_eq!([interface("lo:1").problem, network("127.1.2.3").problem], [None, None]);
        assert_eq!(route("127.0.0.1"), Fact::default());
        assert_eq!(interface("no-such"), Fact::problem("is missing"));
    }
}
