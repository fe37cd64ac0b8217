// SPDX-License-Identifier: GPL-2.0-or-later
//! What clusters of the tour run: the packages they need, how their machines are prepared, and what has to run where for all of
//! it to run once.

/// What a cluster runs.
pub struct Scene {
    pub name: &'static str,
    /// It needs the image that also has databases and containers.
    pub is_large: bool,
    pub disk_mb: u32,
    /// Run on each machine before there is a cluster, of whatever kind.
    pub on_each: &'static str,
    /// Run on the first one after that.
    pub on_first: &'static str,
    /// For `crm configure`; `NODES` is the members.
    pub configuration: &'static str,
    /// For `cibadmin --modify`, after that: what crmsh does not know. Empty if there is nothing.
    pub addition: &'static str,
    /// Resources of which there is one each, all on the same node, which serves the client.
    pub together: &'static [&'static str],
    /// Resources of which there is one each, anywhere.
    pub alone: &'static [&'static str],
    pub copies: &'static [Copies],
    /// Resources that end with the container they are in; containers are known by how their names begin.
    pub contained: &'static [(&'static str, &'static str)],
}

/// A resource that runs on several nodes.
pub struct Copies {
    pub name: &'static str,
    /// On how many, if not on every member.
    pub number: Option<usize>,
    /// One of them is promoted.
    pub has_promoted: bool,
}

/// A web site on a shared disk, and a promotable clone.
pub static SITE: Scene = Scene {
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

/// The same with a database below it; another database that is replicated; a script.
pub static DATABASE: Scene = Scene {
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
pub static CONTAINERS: Scene = Scene {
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
pub static PROCEDURES: Scene = Scene {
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
