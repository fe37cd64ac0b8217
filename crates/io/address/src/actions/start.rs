// SPDX-License-Identifier: GPL-2.0-or-later
//! The start: checks for a conflict, adds the address and announces it.

use super::resource::Resource;
use crate::arp::Arp;
use crate::lvs;
use crate::netlink::{Link, Medium};
use crate::parameters::{Identity, Options, Parameters};
use agents::native::{Error, Result, tolerate, warn};
use std::net::{IpAddr, Ipv4Addr};
use std::time::{Duration, Instant};

/// The time that `IPaddr2` allows for duplicate address detection. It also bounds the wait for a carrier.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(10);
const SETTLE_POLL: Duration = Duration::from_millis(5);

/// Starts the address. A failure leaves none behind.
pub fn start(parameters: &Parameters) -> Result<()> {
    let identity = Identity::new(parameters)?;
    let options = Options::strict(parameters, &identity)?;
    for name in Options::ineffective(parameters, identity.ip) {
        warn(format_args!("Parameter {name} has no effect on {}", identity.ip));
    }
    let mut resource = Resource::require(identity, options)?;
    let deadline = Instant::now() + SETTLE_TIMEOUT;
    let link = match resource.find()?.into_iter().next() {
        Some((_, link)) => prepare_link(&mut resource, &link, deadline).map(|()| link),
        None => add(&mut resource, deadline),
    };
    match link.and_then(|link| await_dad(&mut resource, &link, deadline).map(|()| link)) {
        // Neighbours still find the address when their cache entry expires.
        Ok(link) => tolerate(resource.announce(&link, resource.options.arp_count)),
        Err(error) => {
            tolerate(resource.remove());
            return Err(error);
        }
    }
    Ok(())
}

fn add(resource: &mut Resource, deadline: Instant) -> Result<Link> {
    let (address, link) = resource.plan()?;
    prepare_link(resource, &link, deadline)?;
    if let IpAddr::V4(ip) = address.ip {
        if resource.options.run_arping {
            refuse_conflict(ip, &link)?;
        }
        if resource.options.lvs_support {
            lvs::take_from_loopback(&mut resource.netlink, ip)?;
        }
    }
    if let Some(label) = resource.options.ipv6_label {
        tolerate(resource.netlink.add_ipv6_label(address.ip, label));
    }
    resource.netlink.add_address(&address, &link)?;
    Ok(link)
}

/// Brings the interface up. With `check_link_status`, requires a carrier.
fn prepare_link(resource: &mut Resource, link: &Link, deadline: Instant) -> Result<()> {
    if !link.is_up {
        resource.netlink.bring_up(link)?;
    }
    while resource.options.check_link_status
        && !resource.netlink.link(link.index)?.is_some_and(|now| now.has_carrier)
    {
        // Only an interface that was just brought up may still be negotiating.
        if link.is_up || Instant::now() > deadline {
            return Err(Error::failed(format!("Interface {} has no carrier", link.name)));
        }
        std::thread::sleep(SETTLE_POLL);
    }
    Ok(())
}

fn refuse_conflict(ip: Ipv4Addr, link: &Link) -> Result<()> {
    let Medium::Ethernet(mac) = link.medium else { return Ok(()) };
    let owner = Arp::open(link.index, mac).and_then(|arp| arp.find_owner(ip));
    match owner.map_err(Error::during(format_args!("probe for {ip} on {}", link.name)))? {
        Some(owner) => {
            let owner = owner.map(|byte| format!("{byte:02x}")).join(":");
            Err(Error::failed(format!("{ip} is in use by {owner} on {}", link.name)))
        }
        None => Ok(()),
    }
}

/// Waits for the kernel's duplicate address detection. Until it ends, no service can bind to the address.
fn await_dad(resource: &mut Resource, link: &Link, deadline: Instant) -> Result<()> {
    let ip = resource.identity.ip;
    if ip.is_ipv4() {
        return Ok(());
    }
    loop {
        match resource.netlink.assignments(ip)?.iter().find(|assigned| assigned.interface == link.index) {
            None => {
                return Err(Error::failed(format!("{ip} disappeared from {} during the start", link.name)));
            }
            Some(assigned) if assigned.is_duplicate => return Err(duplicate(ip, link)),
            Some(assigned) if !assigned.is_tentative => return Ok(()),
            // Detection goes on when the link gets a carrier, so `IPaddr2` does not fail either.
            Some(_) if Instant::now() > deadline => {
                warn(format_args!("{ip} is still tentative: check the link of {}", link.name));
                return Ok(());
            }
            Some(_) => std::thread::sleep(SETTLE_POLL),
        }
    }
}

pub fn duplicate(ip: IpAddr, link: &Link) -> Error {
    Error::failed(format!("{ip} is in use by another host on {} (duplicate address detection)", link.name))
}
