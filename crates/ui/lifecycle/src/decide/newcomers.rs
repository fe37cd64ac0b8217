// SPDX-License-Identifier: GPL-2.0-or-later
//! The checks of machines that are to become nodes, and of the network between nodes.

use super::facts::{Machine, Survey};
use super::plan::{Plan, Probe};
use super::sbd;
use super::spec::{Spec, is_same_host, is_usable};
use core::net::{IpAddr, SocketAddr};
use corosync_conf::{Conf, Entry};
use model::NodeName;
use std::collections::BTreeSet;

/// The port of the leases' datagrams.
const LEASE_PORT: u16 = 5404;
/// The cluster needs no common time, but its logs and the dates in rules do.
const CLOCK_DIFFERENCE_MAX_MS: i64 = 1000;

/// Describes the cluster that a machine is or was part of.
fn former_cluster(machine: &Machine) -> Option<String> {
    match machine.conf().filter(Conf::is_of_cluster) {
        Some(conf) => Some(format!("is configured as a node of the cluster '{}'", conf.cluster_name())),
        None => machine
            .facts
            .has_stored_resources
            .then(|| "has a cluster's configuration with resources".to_owned()),
    }
}

/// Refuses to overwrite another cluster unless that was asked for.
pub fn check_unused(machine: &Machine, overwrites: bool, plan: &mut Plan) {
    let name = &machine.name;
    if machine.facts.is_remote_node {
        return plan.obstacles.push(format!(
            "{name} is a remote node: stop and delete its connection in its cluster, and then run there: systemctl disable --now pacemaker_remote"
        ));
    }
    match former_cluster(machine) {
        Some(fact) if overwrites => {
            plan.obstacles
                .extend(machine.facts.live.view.as_ref().and_then(|view| view.check_stoppable(name)));
            plan.warnings.push(format!("{name} {fact}; its services there will stop"))
        }
        Some(fact) => plan.obstacles.push(format!("{name} {fact}: use --overwrite to take it out of that")),
        None => {}
    }
}

/// Returns the addresses of a machine's links: those given, or else its own to which any machine resolves its name.
/// Debian resolves a machine's own name to 127.0.1.1.
pub fn addresses(spec: &Spec, machine: &Machine, survey: &Survey) -> Result<Vec<IpAddr>, String> {
    let (name, own) = (&spec.name, &machine.facts.addresses);
    if let Some(foreign) = spec.addresses.iter().find(|address| !own.contains(address)) {
        return Err(format!("{name} does not have the address {foreign}"));
    }
    if !spec.addresses.is_empty() {
        return Ok(spec.addresses.clone());
    }
    let resolved = survey.machines.iter().filter_map(|it| it.facts.resolved.get(name.as_str())).flatten();
    // IPv4 comes first.
    let found = resolved.filter(|address| is_usable(**address) && own.contains(address)).min();
    found.map(|address| vec![*address]).ok_or_else(|| {
        format!("the name {name} resolves to none of that machine's addresses: correct /etc/hosts, or write {name}=ADDRESS")
    })
}

pub fn entry(id: u32, name: &NodeName, addresses: impl Iterator<Item = (u8, IpAddr)>) -> Entry {
    let addresses = addresses.map(|(link, address)| (link, address.to_string())).collect();
    Entry { id, name: Some(name.to_string()), addresses, votes: None }
}

/// Checks a machine's name, software and clock against those of the others.
pub fn check_machine(machine: &Machine, survey: &Survey, plan: &mut Plan) {
    let (name, facts) = (&machine.name, &machine.facts);
    let others = Vec::from_iter(survey.machines.iter().filter(|other| other.name != *name));
    // Corosync finds its own entry by the host name first (`find_local_node` in `exec/totemconfig.c`).
    if let Some(other) = others
        .iter()
        .find(|it| is_same_host(&facts.host_name, &it.name) || it.facts.host_name == facts.host_name)
    {
        plan.obstacles.push(format!(
            "the machine that answers as {name} has the host name {}, like {}: correct that, or your ssh configuration",
            facts.host_name, other.name
        ));
    } else if !is_same_host(&facts.host_name, name) {
        plan.warnings.push(format!(
            "{name} has the host name {}; DRBD and some agents need the two to be equal",
            facts.host_name
        ));
    }
    match &facts.corosync_version {
        None => plan.obstacles.push(format!("{name} has no Corosync: install the package corosync")),
        Some(old) if old.starts_with(['1', '2']) => {
            plan.obstacles.push(format!("{name} has Corosync {old}, expected 3"))
        }
        Some(_) => {}
    }
    if let Some(other) = others.iter().find(|it| it.facts.version != facts.version) {
        plan.obstacles.push(format!(
            "{name} has Systole {}, but {} has {}: install the same release",
            facts.version, other.name, other.facts.version
        ));
    }
    if let Some(other) = others.iter().find(|it| it.facts.corosync_version != facts.corosync_version) {
        plan.warnings.push(format!("{name} and {} have different releases of Corosync", other.name));
    }
    let apart_ms = |it: &Machine| {
        let ((early, late), (other_early, other_late)) = (machine.clock_offset_ms, it.clock_offset_ms);
        early.saturating_sub(other_late).max(other_early.saturating_sub(late))
    };
    if let Some(other) = others.iter().find(|it| apart_ms(it) > CLOCK_DIFFERENCE_MAX_MS) {
        let seconds = apart_ms(other) / 1000;
        plan.warnings.push(format!(
            "the clocks of {name} and {} differ by {seconds} s: run chrony or another NTP client",
            other.name
        ));
    }
    let knows = |it: &Machine| {
        it.facts.resolved.get(name.as_str()).into_iter().flatten().any(|ip| facts.addresses.contains(ip))
    };
    let strangers = NodeName::list(others.iter().filter(|it| !knows(it)).map(|it| &it.name));
    if !strangers.is_empty() {
        plan.warnings.push(format!("the name {name} does not lead to that machine on {strangers}; pcs, cibsecret and many agents need that"));
    }
}

/// Checks that a machine's watchdog can be used with SBD's timeout.
pub fn check_watchdog(machine: &Machine, timeout_s: u32, needed_s: u32, remedy: &str, plan: &mut Plan) {
    let (name, watchdog) = (&machine.name, &machine.facts.watchdog);
    if !watchdog.exists {
        return plan
            .obstacles
            .push(format!("{name} has no {}: load its watchdog's driver{remedy}", watchdog.device));
    }
    plan.obstacles
        .extend(watchdog.driver.problem(timeout_s, needed_s).map(|problem| format!("on {name}, {problem}")));
    if watchdog.is_software {
        plan.warnings
            .push(format!("the watchdog of {name} is softdog, which may not fire when the kernel hangs"));
    }
    if let Some(file) = &watchdog.blacklist {
        plan.warnings.push(format!(
            "on {name}, {file} may keep the watchdog's driver from loading at boot, and SBD from starting"
        ));
    }
}

/// Checks that a machine has what an existing cluster's SBD and quorum device need.
pub fn check_equipment(machine: &Machine, conf: &Conf, sbd: Option<&str>, plan: &mut Plan) {
    let (name, facts) = (&machine.name, &machine.facts);
    if let Some(settings) = sbd {
        check_watchdog(machine, sbd::watchdog_s(settings), 1, ", which the cluster's SBD needs", plan);
    }
    plan.obstacles
        .extend(facts.missing_paths.iter().map(|disk| format!("{name} does not have SBD's disk {disk}")));
    if conf.has_quorum_device() && !facts.has_quorum_device_program {
        plan.obstacles.push(format!("the cluster has a quorum device: install corosync-qdevice on {name}"));
    }
}

/// Checks a node list's links, and adds a probe for each path from or to one of `subjects`.
pub fn check_links(conf: &Conf, subjects: &[NodeName], has_sbd: bool, survey: &Survey, plan: &mut Plan) {
    let listed = super::listed(conf, survey.machines.iter().find_map(|it| it.facts.live.view.as_ref()));
    let links = BTreeSet::from_iter(listed.iter().flat_map(|(_, entry)| entry.addresses.keys().copied()));
    for link in links {
        let mut ends = Vec::<(&NodeName, IpAddr)>::new();
        for (name, entry) in &listed {
            let Some(text) = entry.addresses.get(&link) else {
                plan.obstacles.push(format!(
                    "{name} has no address for link {link}: each node needs one for each link"
                ));
                continue;
            };
            let Some(address) = survey.machine(name).and_then(|machine| machine.own_address(text)) else {
                continue;
            };
            if let Some((other, _)) =
                ends.iter().find(|(_, it)| *it == address || it.is_ipv4() != address.is_ipv4())
            {
                plan.obstacles.push(format!(
                    "on link {link}, {other} and {name} need different addresses of one IP version"
                ));
            }
            ends.push((name, address));
        }
        let ports = [(conf.port(link), true)].into_iter().chain(has_sbd.then_some((LEASE_PORT, false)));
        for (port, is_needed) in ports {
            let pairs = ends.iter().flat_map(|from| ends.iter().map(move |to| (*from, *to)));
            let pairs = pairs
                .filter(|(from, to)| from.0 != to.0 && subjects.iter().any(|it| it == from.0 || it == to.0));
            plan.probes.extend(pairs.map(|((from, source), (to, address))| Probe {
                from: from.clone(),
                to: to.clone(),
                source,
                target: SocketAddr::new(address, port),
                is_needed,
            }));
        }
    }
}
