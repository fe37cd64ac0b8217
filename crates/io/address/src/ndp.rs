// SPDX-License-Identifier: GPL-2.0-or-later
//! Unsolicited neighbour advertisements (RFC 4861, sections 4.4 and 7.2.6).

use crate::netlink::Link;
use nix::sys::socket::sockopt::Ipv6MulticastHops;
use nix::sys::socket::{
    AddressFamily, MsgFlags, SockFlag, SockProtocol, SockType, SockaddrIn6, bind, sendto, setsockopt, socket,
};
use std::io;
use std::net::{Ipv6Addr, SocketAddrV6};
use std::os::fd::{AsRawFd as _, OwnedFd};

const ALL_NODES: Ipv6Addr = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 0, 1);
const ADVERTISEMENT: u8 = 136;
const ROUTER: u8 = 0x80;
const OVERRIDE: u8 = 0x20;
/// The type of the target link-layer address option, and its length in units of 8 bytes.
const TARGET_MAC: [u8; 2] = [2, 1];

/// A raw ICMPv6 socket that advertises one address.
pub struct Advertiser {
    socket: OwnedFd,
    all_nodes: SockaddrIn6,
    packet: Vec<u8>,
}

impl Advertiser {
    /// Fails while the address is tentative.
    pub fn open(ip: Ipv6Addr, link: &Link, mac: [u8; 6]) -> io::Result<Advertiser> {
        let on_link = |ip| SockaddrIn6::from(SocketAddrV6::new(ip, 0, 0, link.index));
        let flags = SockFlag::SOCK_CLOEXEC | SockFlag::SOCK_NONBLOCK;
        let socket = socket(AddressFamily::Inet6, SockType::Raw, flags, SockProtocol::IcmpV6)?;
        // Receivers discard any other hop limit (section 7.1.2).
        setsockopt(&socket, Ipv6MulticastHops, &255)?;
        bind(socket.as_raw_fd(), &on_link(ip))?;
        // Without the router flag, hosts would drop the address from their default routers (section 7.2.5).
        let forwarding = std::fs::read(format!("/proc/sys/net/ipv6/conf/{}/forwarding", link.name));
        let flags = if forwarding.is_ok_and(|value| value != b"0\n") { OVERRIDE | ROUTER } else { OVERRIDE };
        // The kernel fills in the checksum (RFC 3542, section 3.1).
        let fields: [&[u8]; 4] = [&[ADVERTISEMENT, 0, 0, 0, flags, 0, 0, 0], &ip.octets(), &TARGET_MAC, &mac];
        Ok(Advertiser { socket, all_nodes: on_link(ALL_NODES), packet: fields.concat() })
    }

    pub fn into_socket(self) -> OwnedFd {
        self.socket
    }

    pub fn announce(&self) -> io::Result<()> {
        sendto(self.socket.as_raw_fd(), &self.packet, &self.all_nodes, MsgFlags::empty())?;
        Ok(())
    }
}
