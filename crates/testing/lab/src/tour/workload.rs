// SPDX-License-Identifier: GPL-2.0-or-later
//! The workloads of test clusters: their image, set-up scripts, configuration and expected placement.

/// The resources of a test cluster, and their set-up.
pub struct Workload {
    pub name: &'static str,
    /// Whether the image with databases and containers is needed.
    pub is_large: bool,
    pub disk_mb: u32,
    /// A script to run on every machine, member or not, before the cluster is configured.
    pub on_each: &'static str,
    /// A script to run on the first machine after `on_each`.
    pub on_first: &'static str,
    /// Input for `crm configure`. `NODES` is replaced by the names of the members.
    pub configuration: &'static str,
    /// XML that crmsh does not support, applied afterwards with `cibadmin --modify`. May be empty.
    pub addition: &'static str,
    /// Primitives that are colocated on the node that serves the client.
    pub together: &'static [&'static str],
    /// Primitives that may run on any node.
    pub alone: &'static [&'static str],
    pub copies: &'static [Copies],
    /// Resources that stop with their container, each with the name prefix of its containers.
    pub contained: &'static [(&'static str, &'static str)],
}

/// A resource that runs on several nodes.
pub struct Copies {
    pub name: &'static str,
    /// The number of instances; `None` for one per member.
    pub number: Option<usize>,
    /// Whether one instance is promoted.
    pub has_promoted: bool,
}

/// A web site on a shared disk, and a promotable clone.
pub static SITE: Workload = Workload {
    name: "site",
    is_large: false,
    disk_mb: 64,
    on_each: "",
    on_first: include_str!("site.sh"),
    configuration: include_str!("site.crm"),
    addition: "",
    together: &["disk", "address", "web"],
    alone: &[],
    copies: &[Copies { name: "store", number: None, has_promoted: true }],
    contained: &[],
};

/// A web site with a database, a second database that is replicated, and an init script.
pub static DATABASE: Workload = Workload {
    name: "database",
    is_large: true,
    disk_mb: 256,
    on_each: "",
    on_first: include_str!("scenes/database.sh"),
    configuration: include_str!("scenes/database.crm"),
    addition: "",
    together: &["disk", "data", "web", "address"],
    alone: &["counter", "pair-address"],
    copies: &[Copies { name: "pair", number: Some(2), has_promoted: true }],
    contained: &[],
};

/// A bundle that serves a web site, a guest and two remote nodes with a service each.
pub static CONTAINERS: Workload = Workload {
    name: "containers",
    is_large: true,
    disk_mb: 64,
    on_each: include_str!("scenes/containers.sh"),
    on_first: "",
    configuration: include_str!("scenes/containers.crm"),
    addition: include_str!("scenes/farm.xml"),
    together: &["address"],
    alone: &["guest-address", "box", "inside", "far", "farther"],
    copies: &[Copies { name: "web", number: None, has_promoted: false }],
    contained: &[("web", "farm-podman-"), ("inside", "box")],
};

/// The resources of `lab procedures`, which generates their configuration for each topology.
pub static PROCEDURES: Workload = Workload {
    name: "procedures",
    is_large: false,
    disk_mb: 8,
    on_each: "",
    on_first: "",
    configuration: "",
    addition: "",
    together: &[],
    alone: &["data"],
    copies: &[Copies { name: "store", number: None, has_promoted: true }],
    contained: &[("data", "farm-podman-"), ("data", "box")],
};

/// No resources, for clusters whose agents are not traced.
pub static UNTRACED: Workload = Workload {
    name: "untraced",
    is_large: false,
    disk_mb: 0,
    on_each: "",
    on_first: "",
    configuration: "",
    addition: "",
    together: &[],
    alone: &[],
    copies: &[],
    contained: &[],
};
