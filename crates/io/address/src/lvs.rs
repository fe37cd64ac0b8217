// SPDX-License-Identifier: GPL-2.0-or-later
//! `lvs_support`: a real server of LVS direct routing has the address on `lo`, except while it is the director.
//!
//! The saved line is that of `IPaddr2`: address, prefix length, broadcast address and interface.

use crate::netlink::{Netlink, NewAddress};
use crate::state::StateFile;
use agents::native::{Result, tolerate};
use std::net::Ipv4Addr;

const LOOPBACK: &str = "lo";

/// Removes the address from `lo`, and records that it was there.
pub fn take_from_loopback(netlink: &mut Netlink, ip: Ipv4Addr) -> Result<()> {
    let Some(loopback) = netlink.link_named(LOOPBACK)? else { return Ok(()) };
    let assignments = netlink.assignments(ip.into())?;
    if !assignments.iter().any(|assigned| assigned.interface == loopback.index && assigned.prefix == 32) {
        return Ok(());
    }
    tolerate(StateFile::new(&ip.to_string()).write(&format!("{ip} 32 {} {LOOPBACK}", Ipv4Addr::BROADCAST)));
    netlink.remove_address(ip.into(), 32, &loopback)?;
    tolerate(netlink.remove_host_route(ip, loopback.index));
    Ok(())
}

/// Puts the address back on `lo` if a start has taken it from there.
pub fn restore_loopback(netlink: &mut Netlink, ip: Ipv4Addr) -> Result<()> {
    let file = StateFile::new(&ip.to_string());
    if file.read().is_none_or(|line| line.is_empty()) {
        return Ok(());
    }
    let Some(loopback) = netlink.link_named(LOOPBACK)? else { return Ok(()) };
    if !netlink.assignments(ip.into())?.iter().any(|assigned| assigned.interface == loopback.index) {
        let address = NewAddress { broadcast: Some(Ipv4Addr::BROADCAST), ..NewAddress::new(ip.into(), 32) };
        netlink.add_address(&address, &loopback)?;
    }
    file.remove();
    Ok(())
}
