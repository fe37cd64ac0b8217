// SPDX-License-Identifier: GPL-2.0-or-later
//! ARP on Ethernet (RFC 826): gratuitous packets, and the probe for an address conflict (RFC 5227).

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::socket::{AddressFamily, LinkAddr, MsgFlags, SockFlag, SockType, bind, recv, sendto, socket};
use std::io;
use std::net::Ipv4Addr;
use std::os::fd::{AsFd as _, AsRawFd as _, OwnedFd};
use std::time::{Duration, Instant};

const ETHER_TYPE: u16 = 0x0806;
/// Hardware type Ethernet, protocol IPv4, and the lengths of their addresses.
const HEADER: [u8; 6] = [0, 1, 0x08, 0x00, 6, 4];
const REQUEST: u16 = 1;
const REPLY: u16 = 2;
/// The number of probes and the wait after each, as in the `arping -D -c 2` that `IPaddr2` runs.
const PROBES: u32 = 2;
const PROBE_WAIT: Duration = Duration::from_secs(1);

type Mac = [u8; 6];

/// A packet socket that broadcasts on one interface.
pub struct Arp {
    socket: OwnedFd,
    broadcast: LinkAddr,
    mac: Mac,
}

impl Arp {
    pub fn open(interface: u32, mac: Mac) -> io::Result<Arp> {
        // Without a protocol the socket receives nothing until it is bound, see packet(7).
        let flags = SockFlag::SOCK_CLOEXEC | SockFlag::SOCK_NONBLOCK;
        let socket = socket(AddressFamily::Packet, SockType::Datagram, flags, None)?;
        Ok(Arp { socket, broadcast: sys::network::ethernet_address(interface, ETHER_TYPE, [0xff; 6])?, mac })
    }

    pub fn into_socket(self) -> OwnedFd {
        self.socket
    }

    /// Sends a gratuitous request and a gratuitous reply. Some devices update their cache for only one of them.
    pub fn announce(&self, ip: Ipv4Addr) -> io::Result<()> {
        self.send(REQUEST, ip, [0; 6], ip)?;
        self.send(REPLY, ip, self.mac, ip)
    }

    /// Returns the MAC address of another host that has the address.
    pub fn find_owner(&self, ip: Ipv4Addr) -> io::Result<Option<Mac>> {
        bind(self.socket.as_raw_fd(), &self.broadcast)?;
        for _ in 0..PROBES {
            // A sender address of zero keeps the probe out of the neighbours' caches.
            self.send(REQUEST, Ipv4Addr::UNSPECIFIED, [0; 6], ip)?;
            let deadline = Instant::now() + PROBE_WAIT;
            while let Some(left) = deadline.checked_duration_since(Instant::now()) {
                let timeout =
                    PollTimeout::try_from(left + Duration::from_millis(1)).map_err(io::Error::other)?;
                poll(&mut [PollFd::new(self.socket.as_fd(), PollFlags::POLLIN)], timeout)?;
                let mut packet = [0; 64];
                let length = match recv(self.socket.as_raw_fd(), &mut packet, MsgFlags::empty()) {
                    Err(Errno::EAGAIN) => continue,
                    length => length?,
                };
                match packet.get(..length).and_then(sender) {
                    Some((mac, claimed)) if claimed == ip && mac != self.mac => return Ok(Some(mac)),
                    _ => {}
                }
            }
        }
        Ok(None)
    }

    fn send(&self, operation: u16, sender: Ipv4Addr, target_mac: Mac, target: Ipv4Addr) -> io::Result<()> {
        let fields: [&[u8]; 6] =
            [&HEADER, &operation.to_be_bytes(), &self.mac, &sender.octets(), &target_mac, &target.octets()];
        sendto(self.socket.as_raw_fd(), &fields.concat(), &self.broadcast, MsgFlags::empty())?;
        Ok(())
    }
}

/// Parses the sender's addresses; `None` for a truncated packet or another kind of ARP.
fn sender(packet: &[u8]) -> Option<(Mac, Ipv4Addr)> {
    let (mac, rest) = packet.strip_prefix(&HEADER)?.get(2..)?.split_first_chunk()?;
    Some((*mac, Ipv4Addr::from(*rest.first_chunk::<4>()?)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_complete_sender_is_parsed() {
        let packet = [0, 1, 8, 0, 6, 4, 0, 2, 1, 2, 3, 4, 5, 6, 10, 0, 0, 9];
        assert_eq!(sender(&packet), Some(([1, 2, 3, 4, 5, 6], Ipv4Addr::new(10, 0, 0, 9))));
        assert!((0..packet.len()).all(|length| sender(&packet[..length]).is_none()));
        assert_eq!(sender(&[0xff; 28]), None);
    }
}
