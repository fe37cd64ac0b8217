// SPDX-License-Identifier: GPL-2.0-or-later
//! Announcements, which make neighbours replace the previous node's MAC address in their caches.

use crate::arp::Arp;
use crate::ndp::Advertiser;
use crate::netlink::{Link, Medium, Netlink};
use agents::native::{Error, Result};
use std::net::{IpAddr, Ipv4Addr};
use std::os::fd::OwnedFd;
use std::time::Duration;

/// The announcements of one address on one interface.
pub struct Announcer {
    ip: IpAddr,
    interface: u32,
    protocol: Protocol,
}

enum Protocol {
    Arp(Arp, Ipv4Addr),
    Ndp(Advertiser),
}

impl Announcer {
    /// Opens the socket; `None` if the interface is not an Ethernet with ARP.
    pub fn open(ip: IpAddr, link: &Link) -> Result<Option<Announcer>> {
        let Medium::Ethernet(mac) = link.medium else { return Ok(None) };
        let protocol = match ip {
            IpAddr::V4(ip) => Arp::open(link.index, mac).map(|arp| Protocol::Arp(arp, ip)),
            IpAddr::V6(ip) => Advertiser::open(ip, link, mac).map(Protocol::Ndp),
        };
        let protocol = protocol.map_err(Error::during(format_args!("announce {ip} on {}", link.name)))?;
        Ok(Some(Announcer { ip, interface: link.index, protocol }))
    }

    pub fn into_socket(self) -> OwnedFd {
        match self.protocol {
            Protocol::Arp(arp, _) => arp.into_socket(),
            Protocol::Ndp(advertiser) => advertiser.into_socket(),
        }
    }

    pub fn send(&self) -> Result<()> {
        let sent = match &self.protocol {
            Protocol::Arp(arp, ip) => arp.announce(*ip),
            Protocol::Ndp(advertiser) => advertiser.announce(),
        };
        sent.map_err(Error::during(format_args!("announce {}", self.ip)))
    }

    /// Sends `count` announcements, each after `interval`, and returns the last failure. Ends early if the address
    /// is removed: by then another node may have it.
    pub fn repeat(&self, netlink: &mut Netlink, count: u32, interval: Duration) -> Result<()> {
        let mut result = Ok(());
        for _ in 0..count {
            std::thread::sleep(interval);
            if !netlink.assignments(self.ip)?.iter().any(|assigned| assigned.interface == self.interface) {
                break;
            }
            result = self.send().and(result);
        }
        result
    }
}
