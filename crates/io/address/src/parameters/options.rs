// SPDX-License-Identifier: GPL-2.0-or-later
//! The parameters that determine how an address is added, announced and removed.

use super::{Identity, Parameters};
use agents::native::{Error, Result};
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

/// `INFINITY_LIFE_TIME` of the kernel's `net/addrconf.h`.
const FOREVER: u32 = u32::MAX;
/// With [`INTERVAL_MAX_MS`], limits the life of the background sender.
const COUNT_MAX: u32 = 10_000;
const INTERVAL_MAX_MS: u32 = 60_000;

/// Parameters of `IPaddr2` for addresses that several nodes share.
const SHARED_ADDRESS: [&str; 7] = [
    "mac",
    "clusterip_hash",
    "clusterip_hash_seed",
    "clusterip_firewall",
    "clusterip_table",
    "clusterip_chain",
    "clusterip_mac_mangle",
];
/// Parameters that `IPaddr2` accepts for the other address family too, where they have no effect.
const IPV4_ONLY: [&str; 2] = ["iflabel", "run_arping"];
const IPV6_ONLY: [&str; 4] = ["nodad", "preferred_lft", "lvs_ipv6_addrlabel", "lvs_ipv6_addrlabel_value"];

/// Routing protocols, from iproute2's `rt_protos`.
const PROTOCOLS: [(&str, u8); 14] = [
    ("redirect", 1),
    ("kernel", 2),
    ("boot", 3),
    ("static", 4),
    ("ra", 9),
    ("zebra", 11),
    ("bird", 12),
    ("dhcp", 16),
    ("keepalived", 18),
    ("babel", 42),
    ("bgp", 186),
    ("isis", 187),
    ("ospf", 188),
    ("rip", 189),
];

/// The value of `broadcast`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Broadcast {
    Address(Ipv4Addr),
    /// `+`
    HostBitsSet,
    /// `-`
    HostBitsCleared,
}

/// The options, with their defaults applied. `meta-data.xml` describes them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Options {
    pub broadcast: Option<Broadcast>,
    /// The part of an IPv4 address's label after the colon.
    pub label: Option<String>,
    /// The routing protocol to which the route lookup is restricted.
    pub protocol: Option<u8>,
    pub lvs_support: bool,
    /// The value of the IPv6 address label; `None` without `lvs_ipv6_addrlabel`.
    pub ipv6_label: Option<u32>,
    pub arp_interval: Duration,
    pub arp_count: u32,
    pub arp_count_refresh: u32,
    pub arp_bg: bool,
    pub flush_routes: bool,
    pub run_arping: bool,
    pub nodad: bool,
    pub noprefixroute: bool,
    pub preferred_lifetime_s: u32,
    pub check_link_status: bool,
}

/// Keeps the first error, so that the other options are still read.
struct FirstError(Option<Error>);

impl FirstError {
    fn keep<T>(&mut self, parsed: Result<Option<T>>) -> Option<T> {
        parsed.unwrap_or_else(|error| {
            self.0.get_or_insert(error);
            None
        })
    }
}

impl Options {
    /// Parses the options. Fails if one is invalid or unsupported.
    pub fn strict(parameters: &Parameters, identity: &Identity) -> Result<Options> {
        refuse_shared_address(parameters)?;
        refuse_unsupported(parameters)?;
        let (options, FirstError(error)) = Options::read(parameters, identity.ip);
        error.map_or(Ok(()), Err)?;
        let reason = match identity.ip {
            IpAddr::V4(_) => return Ok(options),
            IpAddr::V6(_) if options.lvs_support => {
                "Parameter lvs_support is for IPv4: use lvs_ipv6_addrlabel"
            }
            IpAddr::V6(_) if options.broadcast.is_some() => {
                "IPv6 has no broadcast: remove parameter broadcast"
            }
            IpAddr::V6(ip) if ip.is_unicast_link_local() && identity.nic.is_none() => {
                "Parameter nic is required for a link-local address"
            }
            IpAddr::V6(_) => return Ok(options),
        };
        Err(Error::configuration(reason))
    }

    /// Parses the options, with the default in place of an invalid one.
    pub fn lenient(parameters: &Parameters, identity: &Identity) -> Options {
        Options::read(parameters, identity.ip).0
    }

    fn read(given: &Parameters, ip: IpAddr) -> (Options, FirstError) {
        let mut first = FirstError(None);
        let label_in_nic = given.get("nic").and_then(|nic| nic.split_once(':')).map(|(_, label)| label);
        let label = label_in_nic.or(given.get("iflabel")).filter(|label| ip.is_ipv4() && !label.is_empty());
        // The kernel reserves the highest value.
        let ipv6_label = first.keep(given.number("lvs_ipv6_addrlabel_value", 0..=u32::MAX - 1)).unwrap_or(99);
        let has_ipv6_label = first.keep(given.flag("lvs_ipv6_addrlabel")).unwrap_or(false) && ip.is_ipv6();
        let interval_ms = first.keep(given.number("arp_interval", 1..=INTERVAL_MAX_MS)).unwrap_or(200);
        let lifetime = |value: &str| if value == "forever" { Some(FOREVER) } else { value.parse().ok() };
        let lifetime_s = first.keep(given.parse("preferred_lft", "seconds or 'forever'", lifetime));
        let options = Options {
            broadcast: first.keep(given.parse("broadcast", "an IPv4 address, '+' or '-'", broadcast)),
            label: label.map(str::to_owned),
            protocol: first.keep(given.parse(
                "proto",
                "a routing protocol such as 'kernel', or its number",
                protocol,
            )),
            lvs_support: first.keep(given.flag("lvs_support")).unwrap_or(false),
            ipv6_label: has_ipv6_label.then_some(ipv6_label),
            arp_interval: Duration::from_millis(interval_ms.into()),
            arp_count: first.keep(given.number("arp_count", 1..=COUNT_MAX)).unwrap_or(5),
            arp_count_refresh: first.keep(given.number("arp_count_refresh", 0..=COUNT_MAX)).unwrap_or(0),
            arp_bg: first.keep(given.flag("arp_bg")).unwrap_or(true),
            flush_routes: first.keep(given.flag("flush_routes")).unwrap_or(false),
            run_arping: first.keep(given.flag("run_arping")).unwrap_or(false),
            nodad: first.keep(given.flag("nodad")).unwrap_or(false) && ip.is_ipv6(),
            noprefixroute: first.keep(given.flag("noprefixroute")).unwrap_or(false),
            preferred_lifetime_s: lifetime_s.filter(|_| ip.is_ipv6()).unwrap_or(FOREVER),
            check_link_status: first.keep(given.flag("check_link_status")).unwrap_or(false),
        };
        (options, first)
    }

    /// Lists the parameters that are set but have no effect on this address.
    pub fn ineffective(parameters: &Parameters, ip: IpAddr) -> Vec<&'static str> {
        let other_family: &[&str] = if ip.is_ipv4() { &IPV6_ONLY } else { &IPV4_ONLY };
        // `crm resource trace` sets `trace_ra`, and must not stop the address.
        other_family
            .iter()
            .copied()
            .chain(["trace_ra"])
            .filter(|name| parameters.get(name).is_some())
            .collect()
    }
}

/// Fails for a clone whose instances would all have the same address.
pub fn refuse_shared_address(parameters: &Parameters) -> Result<()> {
    let instances = parameters.number("CRM_meta_clone_max", 0..=u32::MAX)?.unwrap_or(1);
    let is_globally_unique = parameters.get("CRM_meta_globally_unique").and_then(model::parse_bool);
    let reason = match parameters.flag("unique_clone_address")? {
        Some(true) if is_globally_unique != Some(true) => {
            "Parameter unique_clone_address requires a clone with globally-unique=true"
        }
        None | Some(false) if instances > 1 => {
            "A clone that shares one address (CLUSTERIP) is not supported: set unique_clone_address, or use \
             ocf:heartbeat:IPaddr2"
        }
        _ => return Ok(()),
    };
    Err(Error::configuration(reason))
}

fn refuse_unsupported(parameters: &Parameters) -> Result<()> {
    let refuse = |name: &str, why: &str| {
        Err(Error::configuration(format!(
            "Parameter {name} is not supported ({why}): remove it, or use ocf:heartbeat:IPaddr2"
        )))
    };
    if let Some(name) = SHARED_ADDRESS.iter().find(|name| parameters.get(name).is_some()) {
        return refuse(name, "it is for CLUSTERIP");
    }
    // `send_arp` is the default of `IPaddr2`, and sends the same packets as this agent.
    let is_foreign = |name: &&str| parameters.get(name).is_some_and(|value| value != "send_arp");
    match ["arp_sender", "send_arp_opts"].into_iter().find(is_foreign) {
        Some(name) => refuse(name, "this agent sends ARP packets itself"),
        None => Ok(()),
    }
}

fn broadcast(text: &str) -> Option<Broadcast> {
    match text {
        "+" => Some(Broadcast::HostBitsSet),
        "-" => Some(Broadcast::HostBitsCleared),
        _ => text.parse().ok().map(Broadcast::Address),
    }
}

fn protocol(text: &str) -> Option<u8> {
    PROTOCOLS.iter().find(|(name, _)| *name == text).map(|(_, number)| *number).or_else(|| text.parse().ok())
}
