// SPDX-License-Identifier: GPL-2.0-or-later
//! The CIB configuration of a change-over: the tour's web site and promotable clone, an alert, and a node attribute
//! that both resources depend on.

use super::cell::Topology;
use crate::names;
use crate::procedures::configuration::{
    Pairs, STICKINESS, WATCHDOG_S, connection, element, monitored, set, stonith, store,
};
use crate::tour::testbed::ADDRESS;
use std::net::Ipv4Addr;
use xml::Element;

/// The machine numbers of the cluster nodes.
pub const MEMBERS: [usize; 3] = [1, 2, 3];
/// The machine number of the remote node.
pub const REMOTE: usize = 4;
/// The SBD device. The lab's shared disk holds the site.
pub const SBD_DEVICE: &str = "/dev/sbd0";
/// The site's agents start many processes, and the client watches the site anyway.
const SITE_MONITOR_INTERVAL_S: u64 = 30;

fn site() -> Element {
    let primitive = |id, agent, parameters: Pairs<'_>| {
        monitored(id, "heartbeat", agent, parameters, SITE_MONITOR_INTERVAL_S)
    };
    let disk = [("device", "/dev/shared"), ("directory", "/srv/site"), ("fstype", "ext4")];
    let address = Ipv4Addr::from(ADDRESS.0).to_string();
    element("group", &[("id", "site")]).with_children([
        primitive("disk", "Filesystem", &disk),
        primitive("address", "IPaddr2", &[("ip", &address), ("cidr_netmask", "24")]),
        primitive("web", "nginx", &[("configfile", "/srv/site/nginx.conf")]),
    ])
}

fn node(machine: usize) -> Element {
    let name = names::node(machine);
    let node = match machine {
        REMOTE => element("node", &[("id", &name), ("uname", &name), ("type", "remote")]),
        _ => element("node", &[("id", &machine.to_string()), ("uname", &name)]),
    };
    node.with_child(set("instance_attributes", &format!("nodes-{machine}"), &[("rack", "a")]))
}

/// Returns a constraint that stops a resource on any node that loses its attribute.
fn needs_attribute(resource: &str) -> Element {
    let [id, rule, test] = ["rack", "rack-rule", "rack-test"].map(|part| format!("{resource}-{part}"));
    let test = element("expression", &[("id", &test), ("attribute", "rack"), ("operation", "not_defined")]);
    element("rsc_location", &[("id", &id), ("rsc", resource)])
        .with_child(element("rule", &[("id", &rule), ("score", "-INFINITY")]).with_child(test))
}

/// Returns the `configuration` element for these machine numbers.
pub fn configuration(topology: Topology, machines: &[usize]) -> Element {
    let mut resources = vec![site(), store()];
    let watchdog_timeout = format!("{}s", 2 * WATCHDOG_S);
    let mut options = vec![("dc-deadtime", "5s"), ("stonith-timeout", "90s")];
    match topology {
        Topology::SbdDiskless | Topology::SbdOwn => {
            options.push(("stonith-watchdog-timeout", &watchdog_timeout));
        }
        // The agent's power_timeout has to exceed the disk's msgwait.
        Topology::SbdDisk => {
            resources.push(stonith(
                "power",
                "fence_sbd",
                &[("devices", SBD_DEVICE), ("power_timeout", "60")],
            ));
        }
        Topology::Switch | Topology::Remote | Topology::Raised => {
            let hosts = machines.iter().copied().map(names::node).collect::<Vec<_>>().join(" ");
            resources.push(stonith("power", "fence_lab", &[("pcmk_host_list", &hosts)]));
        }
    }
    if topology == Topology::Remote {
        resources.push(connection(&names::node(REMOTE), REMOTE));
    }
    let defaults = set("meta_attributes", "defaults", &[("resource-stickiness", STICKINESS)]);
    Element::new("configuration").with_children([
        Element::new("crm_config").with_child(set("cluster_property_set", "cib-bootstrap-options", &options)),
        Element::new("nodes").with_children(machines.iter().copied().map(node)),
        Element::new("resources").with_children(resources),
        Element::new("constraints").with_children(["site", "stores"].map(needs_attribute)),
        Element::new("rsc_defaults").with_child(defaults),
        Element::new("op_defaults").with_child(set("meta_attributes", "op-defaults", &[("timeout", "60s")])),
        Element::new("alerts")
            .with_child(element("alert", &[("id", "log"), ("path", "/usr/local/bin/alert")])),
    ])
}
