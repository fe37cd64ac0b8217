// SPDX-License-Identifier: GPL-2.0-or-later
//! The parameters that determine which address is the resource's.

use super::Parameters;
use agents::native::{Error, Result};
use std::net::{IpAddr, Ipv4Addr};

/// `ALTIFNAMSIZ` of `linux/if.h`, less the NUL.
const INTERFACE_NAME_MAX: usize = 127;
/// `NAME_MAX` of `linux/limits.h`.
const FILE_NAME_MAX: usize = 255;

/// The address, and as much of its place as is configured.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    pub ip: IpAddr,
    /// The interface's name or alternative name.
    pub nic: Option<String>,
    pub prefix: Option<u8>,
    /// The name of the network namespace; `None` for the caller's.
    pub namespace: Option<String>,
}

impl Identity {
    pub fn new(parameters: &Parameters) -> Result<Identity> {
        let ip = ip(parameters)?;
        // `netmask` is the parameter's former name.
        let name = if parameters.get("cidr_netmask").is_some() { "cidr_netmask" } else { "netmask" };
        let expected = format!("a prefix length from 1 to {}", crate::placement::host_prefix(ip));
        let prefix = parameters.parse(name, &expected, |value| prefix(ip, value))?;
        let nic = parameters.parse("nic", "the name of an interface", |value| {
            let base = value.split_once(':').map_or(value, |(base, _label)| base);
            (1..=INTERFACE_NAME_MAX).contains(&base.len()).then(|| base.to_owned())
        })?;
        let namespace = parameters.parse("network_namespace", "a name as in 'ip netns list'", |value| {
            let is_file_name = !value.contains('/') && !matches!(value, "." | "..");
            (is_file_name && value.len() <= FILE_NAME_MAX).then(|| value.to_owned())
        })?;
        Ok(Identity { ip, nic, prefix, namespace })
    }
}

fn ip(parameters: &Parameters) -> Result<IpAddr> {
    let is_unicast = |ip: &IpAddr| !ip.is_unspecified() && !ip.is_multicast() && *ip != Ipv4Addr::BROADCAST;
    let expected = "an IPv4 or IPv6 unicast address without a prefix length";
    let ip = parameters.parse("ip", expected, |value| value.parse().ok().filter(is_unicast))?;
    let ip = ip.ok_or_else(|| Error::configuration("Parameter ip is required"))?;
    if parameters.flag("unique_clone_address")? != Some(true) {
        return Ok(ip);
    }
    let IpAddr::V4(first) = ip else {
        return Err(Error::configuration("Parameter unique_clone_address requires an IPv4 address"));
    };
    let instance = parameters.number("CRM_meta_clone", 0..=u32::MAX)?.unwrap_or(0);
    let [a, b, c, d] = first.octets();
    let last = u8::try_from(instance).ok().and_then(|instance| d.checked_add(instance)).ok_or_else(|| {
        Error::configuration(format!(
            "Clone instance {instance} does not fit in the last octet of {first}: lower ip or clone-max"
        ))
    })?;
    Ok(Ipv4Addr::new(a, b, c, last).into())
}

/// Parses a prefix length, or for IPv4 a dotted netmask.
fn prefix(ip: IpAddr, text: &str) -> Option<u8> {
    let length = match text.parse::<Ipv4Addr>().map(u32::from) {
        Ok(mask) if ip.is_ipv4() && mask.leading_ones() == mask.count_ones() => {
            mask.count_ones().try_into().ok()?
        }
        _ => text.parse().ok()?,
    };
    (1..=crate::placement::host_prefix(ip)).contains(&length).then_some(length)
}
