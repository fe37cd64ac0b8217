// SPDX-License-Identifier: GPL-2.0-or-later
//! The CIB configuration of each topology, as XML that Pacemaker 2.1 and 3.0 both accept.
//!
//! Every topology runs `data` (Debian's `ocf:heartbeat:Dummy`) and the promotable clone `store`. Distinct node
//! preferences and a high stickiness make placement independent of the order in which nodes join.

use super::topology::{AUXILIARY, Topology};
use crate::names;
use xml::Element;

/// Corosync's token timeout, long enough for a loaded host.
pub const TOKEN_MS: u32 = 5000;
/// The timeout of the machines' watchdogs, long enough for a loaded host.
pub const WATCHDOG_S: u32 = 15;
/// The new name of a renamed node: mixed case, with dots.
pub const NEW_NAME: &str = "Renamed.lab.example.org";
/// The ID of the fence device, where the topology has one.
pub const DEVICE: &str = "power";
pub const STICKINESS: &str = "1000";
pub const MONITOR_INTERVAL_S: u64 = 5;

const GUEST_ADDRESS: &str = "10.99.0.101";
/// As process 1, pacemaker-remoted 2.1.5 ignores SIGTERM, and each stop of its container would take until the timeout.
const STOP_SIGNAL: &str = "--stop-signal=SIGKILL";
const GUEST_OPTIONS: &str = "--net=host --hostname=guest -e PCMK_remote_port=3141 -v /usr:/usr:ro \
     -v /srv/host:/srv/host:ro -v /lab:/lab -v /etc/pacemaker/authkey:/etc/pacemaker/authkey:ro";

pub type Pairs<'a> = &'a [(&'a str, &'a str)];

pub fn element(name: &'static str, attributes: &[(&'static str, &str)]) -> Element {
    attributes.iter().fold(Element::new(name), |element, (name, value)| element.with_attr(*name, value))
}

/// Returns a set of nvpairs whose IDs are `ID-NAME`.
pub fn set(kind: &'static str, id: &str, pairs: Pairs<'_>) -> Element {
    let pair = |(name, value): &(&str, &str)| {
        element("nvpair", &[("id", &format!("{id}-{name}")), ("name", name), ("value", value)])
    };
    element(kind, &[("id", id)]).with_children(pairs.iter().map(pair))
}

fn operation(resource: &str, name: &str, interval_s: u64, timeout: &str) -> Element {
    let (id, interval) = (format!("{resource}-{name}-{interval_s}"), format!("{interval_s}s"));
    element("op", &[("id", &id), ("name", name), ("interval", &interval), ("timeout", timeout)])
}

fn primitive(id: &str, provider: &str, agent: &str, parameters: Pairs<'_>) -> Element {
    monitored(id, provider, agent, parameters, MONITOR_INTERVAL_S)
}

/// Returns an OCF primitive with a monitor at this interval.
pub fn monitored(id: &str, provider: &str, agent: &str, parameters: Pairs<'_>, interval_s: u64) -> Element {
    let operations = Element::new("operations").with_children([
        operation(id, "start", 0, "60s"),
        operation(id, "stop", 0, "60s"),
        operation(id, "monitor", interval_s, "20s"),
    ]);
    element("primitive", &[("id", id), ("class", "ocf"), ("provider", provider), ("type", agent)])
        .with_child(set("instance_attributes", &format!("{id}-params"), parameters))
        .with_child(operations)
}

/// Returns a location constraint with the ID `RESOURCE-on-NODE`.
pub fn location(resource: &str, node: &str, score: &str) -> Element {
    let id = format!("{resource}-on-{node}");
    element("rsc_location", &[("id", &id), ("rsc", resource), ("node", node), ("score", score)])
}

/// Returns the connection resource of the remote node `name`.
pub fn connection(name: &str, machine: usize) -> Element {
    primitive(name, "pacemaker", "remote", &[("server", &names::address(machine))])
}

/// Returns the topology's fence device. Diskless SBD needs none at first, but may have this one.
pub fn fence_device(topology: Topology, id: &str) -> Element {
    // The switch has a plug for every machine and every name, so that fencing a removed node would show in the trace.
    let renamed = if topology == Topology::Remote { AUXILIARY } else { topology.members() };
    let plugs = (1..=topology.extra()).map(names::node).map(|node| format!("{node}:{node};"));
    let map = format!("{}{NEW_NAME}:{}", plugs.collect::<String>(), names::node(renamed));
    let members = (1..=topology.members()).map(names::node).collect::<Vec<_>>().join(" ");
    let (agent, mut parameters) = match topology {
        Topology::SbdDiskless => ("fence_watchdog", vec![("pcmk_host_list", members.as_str())]),
        Topology::SbdDisk => {
            ("fence_sbd", vec![("devices", "/dev/shared"), ("sbd_path", "/usr/local/sbin/sbd")])
        }
        _ => ("fence_lab", vec![("pcmk_host_map", map.as_str())]),
    };
    if topology.members() == 2 && topology != Topology::Qdevice {
        // Both halves of a split two_node cluster have quorum. The node that is cut off has to lose the race.
        parameters.push(("pcmk_delay_base", "node2:40s"));
    }
    stonith(id, agent, &parameters)
}

pub fn stonith(id: &str, agent: &str, parameters: Pairs<'_>) -> Element {
    element("primitive", &[("id", id), ("class", "stonith"), ("type", agent)])
        .with_child(set("instance_attributes", &format!("{id}-params"), parameters))
        .with_child(Element::new("operations").with_child(operation(id, "monitor", 120, "60s")))
}

pub fn store() -> Element {
    let mut store = primitive("store", "pacemaker", "Stateful", &[]);
    let promoted = operation("store", "monitor", MONITOR_INTERVAL_S - 1, "20s").with_attr("role", "Promoted");
    store.child_or_insert("operations").push(promoted);
    element("clone", &[("id", "stores")])
        .with_child(set(
            "meta_attributes",
            "stores-meta",
            &[("promotable", "true"), ("resource-stickiness", "1")],
        ))
        .with_child(store)
}

/// Returns the constraint that decides where the clone is promoted.
fn promotion(topology: Topology) -> Element {
    if topology == Topology::Bundle {
        // A colocation with a bundle pairs instances with replicas, and would leave only one instance of the clone
        // running.
        return location("stores", "node1", "100").with_attr("role", "Promoted");
    }
    let colocation = [
        ("id", "promoted-with-service"),
        ("rsc", "stores"),
        ("rsc-role", "Promoted"),
        ("with-rsc", topology.carrier()),
        ("score", "INFINITY"),
    ];
    element("rsc_colocation", &colocation)
}

fn guest() -> Element {
    let address = [("ip", GUEST_ADDRESS), ("cidr_netmask", "24")];
    let options = format!("{GUEST_OPTIONS} {STOP_SIGNAL}");
    let container = [
        ("image", "localhost/box"),
        ("name", "box"),
        ("run_cmd", "/usr/sbin/pacemaker-remoted"),
        ("run_opts", &options),
    ];
    let meta = [("remote-node", "guest"), ("remote-addr", GUEST_ADDRESS), ("remote-port", "3141")];
    element("group", &[("id", "guest-host")]).with_children([
        primitive("guest-address", "heartbeat", "IPaddr2", &address),
        primitive("box", "heartbeat", "podman", &container).with_child(set(
            "meta_attributes",
            "box-meta",
            &meta,
        )),
    ])
}

fn bundle(inner: Element) -> Element {
    let podman = [
        ("image", "localhost/box"),
        ("replicas", "1"),
        ("network", "host"),
        ("options", STOP_SIGNAL),
        ("run-command", "/usr/sbin/pacemaker-remoted"),
    ];
    let mapping = |(id, folder, options)| {
        element(
            "storage-mapping",
            &[("id", id), ("source-dir", folder), ("target-dir", folder), ("options", options)],
        )
    };
    let mappings = [("farm-usr", "/usr", "ro"), ("farm-host", "/srv/host", "ro"), ("farm-lab", "/lab", "rw")];
    element("bundle", &[("id", "farm")]).with_children([
        element("podman", &podman),
        element("network", &[("control-port", "3131")]),
        Element::new("storage").with_children(mappings.map(mapping)),
        inner,
    ])
}

/// Returns the `configuration` element. `remotes` are the machine numbers and names of the remote nodes.
pub fn configuration(topology: Topology, remotes: &[(usize, String)]) -> Element {
    let data = primitive("data", "heartbeat", "Dummy", &[("state", "/run/data.state"), ("fake", "one")]);
    let carrier = topology.carrier();
    let mut constraints =
        vec![location(carrier, "node1", "200"), location(carrier, "node2", "100"), promotion(topology)];
    let mut resources = vec![store()];
    match topology {
        Topology::Bundle => resources.push(bundle(data)),
        Topology::Guest => {
            resources.extend([guest(), data]);
            // The trace attributes the guest's operations to its host, so nothing may be probed on both.
            constraints.push(location("data", "guest", "100").with_attr("resource-discovery", "exclusive"));
            let ban = |id| location(id, "guest", "-INFINITY").with_attr("resource-discovery", "never");
            constraints.extend(["stores", "guest-host"].map(ban));
        }
        _ => resources.push(data),
    }
    for (machine, name) in remotes {
        resources.push(connection(name, *machine));
        if *machine == AUXILIARY {
            constraints.extend([location("data", name, "400"), location(name, "node1", "200")]);
        }
    }
    let watchdog_timeout = format!("{}s", 2 * WATCHDOG_S);
    let mut options = vec![("dc-deadtime", "5s"), ("stonith-timeout", "90s")];
    match topology {
        Topology::SbdDiskless => options.push(("stonith-watchdog-timeout", &watchdog_timeout)),
        _ => resources.push(fence_device(topology, DEVICE)),
    }
    let defaults = set("meta_attributes", "defaults", &[("resource-stickiness", STICKINESS)]);
    Element::new("configuration").with_children([
        Element::new("crm_config").with_child(set("cluster_property_set", "cib-bootstrap-options", &options)),
        Element::new("nodes"),
        Element::new("resources").with_children(resources),
        Element::new("constraints").with_children(constraints),
        Element::new("rsc_defaults").with_child(defaults),
        Element::new("op_defaults").with_child(set("meta_attributes", "op-defaults", &[("timeout", "60s")])),
    ])
}
