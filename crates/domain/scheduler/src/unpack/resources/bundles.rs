// SPDX-License-Identifier: GPL-2.0-or-later
//! Expands a bundle into implicit resources and nodes (Pacemaker Explained, "Bundles"). Their parameters are compared
//! with recorded digests, so even whitespace matters.

use super::ResourceReader;
use super::connections::{Connection, block, operation};
use crate::parse::{integer, parse_bool};
use crate::plan::placement::{Allowed, NodeTable};
use crate::{Cause, ConfigIssue, Discovery, InstanceLimits, NodeId, NodeKind, Replica, ResourceId};
use model::Score;
use model::options::meta;
use std::sync::Arc;
use xml::{Element, Node};

/// The authentication key's path on the host and in the container.
const KEY_FILE: &str = "/etc/pacemaker/authkey";

/// The host directory for container logs.
const LOG_DIR: &str = "/var/log/pacemaker/bundles";

/// The default `run-command`.
const EXECUTOR: &str = "/usr/sbin/pacemaker-remoted";

/// The default `control-port`.
const PORT: &str = meta::REMOTE_PORT.default_text();

/// A bundled instance's score on its bundle node.
const INNER_SCORE: i32 = 500;

/// The limit on all bundles' replicas per configured node, clamped to `REPLICAS_WITHIN`. Each replica is also a node
/// with a score for every resource, so memory and time grow quadratically. Time grows faster still if replicas cannot
/// be placed, because each unrunnable start is checked against all others.
const REPLICAS_PER_NODE: usize = 5;

const REPLICAS_WITHIN: (usize, usize) = (100, 1_000);

/// Returns the limit on the total number of replicas.
pub(crate) fn replicas_max(cib: &Element) -> usize {
    let nodes = cib.descend(&["configuration", "nodes"]).map_or(0, |nodes| nodes.children().len());
    let (least, most) = REPLICAS_WITHIN;
    (nodes * REPLICAS_PER_NODE).clamp(least, most)
}

/// A storage mapping.
struct Mount<'a> {
    source: &'a str,
    target: &'a str,
    options: Option<&'a str>,
    /// Each replica has its own directory below the source.
    own: bool,
}

/// A bundle's container settings.
struct BundleConfig<'a> {
    prefix: &'a str,
    agent: &'static str,
    launcher: &'a Element,
    network: Option<&'a Element>,
    promoted_max: usize,
    replicas: usize,
    /// The configured number of replicas, before the limit.
    wanted: usize,
    per_host: usize,
    primitive: Option<&'a Element>,
}

/// Parses a count, with `least` as minimum and default.
fn at_least(value: Option<&str>, least: usize) -> usize {
    let value = value.and_then(integer).and_then(|n| usize::try_from(n).ok());
    value.unwrap_or(least).max(least)
}

/// Returns the next IPv4 address; `None` for IPv6 or at the end of the range.
fn next_address(address: &str) -> Option<String> {
    let mut parts = address.splitn(4, '.');
    let mut octet = || {
        let part = parts.next()?;
        let digits = part.find(|c: char| !c.is_ascii_digit()).unwrap_or(part.len());
        part.get(..digits)?.parse::<u32>().ok()
    };
    match (octet()?, octet()?, octet()?, octet()?) {
        (_, _, 254.., _) => None,
        (a, b, c, 254..) => Some(format!("{a}.{b}.{}.1", c + 1)),
        (a, b, c, d) => Some(format!("{a}.{b}.{c}.{}", d + 1)),
    }
}

fn sanitized(id: String) -> String {
    id.replace([':', '#'], ".")
}

impl<'a> BundleConfig<'a> {
    /// Parses a bundle and deducts its replicas from `left`. Returns `None` for an unknown container type.
    fn read(bundle: &'a Element, left: &mut usize) -> Option<BundleConfig<'a>> {
        let known = ["docker", "podman"];
        let (agent, launcher) = known.iter().find_map(|&agent| Some((agent, bundle.child(agent)?)))?;
        let promoted_max = at_least(launcher.attr("promoted-max"), 0);
        let wanted = match launcher.attr("replicas") {
            None if promoted_max > 0 => promoted_max,
            value => at_least(value, 1),
        };
        let prefix = bundle.id()?;
        let replicas = wanted.min(*left);
        *left -= replicas;
        Some(BundleConfig {
            prefix,
            agent,
            launcher,
            network: bundle.child("network"),
            promoted_max,
            replicas,
            wanted,
            per_host: at_least(launcher.attr("replicas-per-host"), 1),
            primitive: bundle.child("primitive"),
        })
    }

    fn network(&self, name: &str) -> Option<&'a str> {
        self.network?.attr(name)
    }

    /// Returns whether the containers have their own addresses or a control port on the host.
    fn is_reachable(&self) -> bool {
        self.network("ip-range-start").is_some() || self.network("control-port").is_some()
    }

    fn addresses(&self) -> Vec<Option<String>> {
        let Some(start) = self.network("ip-range-start") else { return vec![None; self.replicas] };
        let mut last: Option<String> = None;
        let mut next = || {
            last = last.as_deref().map_or_else(|| Some(start.to_owned()), next_address);
            last.clone()
        };
        (0..self.replicas).map(|_| next()).collect()
    }

    /// Returns the options that give each container the names and addresses of all replicas.
    fn host_options(&self, addresses: &[Option<String>]) -> String {
        let add = self.network("add-host").and_then(parse_bool).unwrap_or(true);
        let known = addresses.iter().enumerate().filter_map(|(n, address)| Some((n, address.as_deref()?)));
        let one = |(n, address): (usize, &str)| match add {
            true => format!(" --add-host={}-{n}:{address}", self.prefix),
            false => format!(" --hosts-entry={address}={}-{n}", self.prefix),
        };
        known.map(one).collect()
    }

    /// Returns a replica's node name, or an internal name if that is taken.
    fn node_name(&self, number: usize, instance: &str, taken: impl Fn(&str) -> bool) -> String {
        let name = format!("{}-{number}", self.prefix);
        if taken(&name) { format!("pcmk-internal-{instance}-remote-{number}") } else { name }
    }

    /// Builds the implicit clone of the bundled primitive.
    fn clone_xml(&self, primitive: &Element) -> Element {
        // A promotable clone's ID keeps the legacy suffix.
        let suffix = if self.promoted_max > 0 { "master" } else { "clone" };
        let (replicas, per_host) = (self.replicas.to_string(), self.per_host.to_string());
        let promoted_max = self.promoted_max.to_string();
        let promotable = self.promoted_max > 0;
        let meta = [
            (meta::CLONE_ORDERED.name(), Some("true")),
            (meta::CLONE_MAX.name(), Some(&*replicas)),
            (meta::CLONE_NODE_MAX.name(), Some(&*per_host)),
            (meta::GLOBALLY_UNIQUE.name(), Some(if self.per_host > 1 { "true" } else { "false" })),
            (meta::PROMOTABLE.name(), promotable.then_some("true")),
            (meta::PROMOTED_MAX.name(), promotable.then_some(&*promoted_max)),
        ];
        let mut clone = Element::new("clone").with_attr("id", format!("{}-{suffix}", self.prefix));
        clone.push(block("meta_attributes", &format!("{}-clone-meta", self.prefix), &meta));
        clone.push(primitive.clone());
        clone
    }

    /// Returns the configured mounts, plus the key and log mounts that a bundled primitive needs.
    fn mounts(&self, bundle: &'a Element, issues: &mut Vec<ConfigIssue>) -> Vec<Mount<'a>> {
        let mut mounts = Vec::new();
        let mut log = true;
        for mapping in bundle.child("storage").into_iter().flat_map(|s| s.elements_named("storage-mapping")) {
            let shared = mapping.attr("source-dir");
            let source = shared.or_else(|| mapping.attr("source-dir-root"));
            let (Some(source), Some(target)) = (source, mapping.attr("target-dir")) else {
                let id = mapping.id().unwrap_or_default();
                issues.push(ConfigIssue::error(format!("Invalid mount directive {id}")));
                continue;
            };
            log &= target != "/var/log";
            mounts.push(Mount { source, target, options: mapping.attr("options"), own: shared.is_none() });
        }
        if self.primitive.is_some() {
            mounts.push(Mount { source: KEY_FILE, target: KEY_FILE, options: None, own: false });
            if log {
                mounts.push(Mount { source: LOG_DIR, target: "/var/log", options: None, own: true });
            }
        }
        mounts
    }

    /// Returns the port mappings as (host, container).
    fn ports(&self, issues: &mut Vec<ConfigIssue>) -> Vec<(&'a str, &'a str)> {
        let mut ports = Vec::new();
        for mapping in self.network.into_iter().flat_map(|n| n.elements_named("port-mapping")) {
            let (source, target) = match mapping.attr("port") {
                Some(port) => (Some(port), mapping.attr("internal-port")),
                None => (mapping.attr("range"), None),
            };
            match source.filter(|source| !source.is_empty()) {
                Some(source) => ports.push((source, target.unwrap_or(source))),
                None => {
                    let id = mapping.id().unwrap_or_default();
                    issues.push(ConfigIssue::error(format!("Invalid port directive {id}")));
                }
            }
        }
        if self.primitive.is_some() {
            let port = self.network("control-port").unwrap_or(PORT);
            ports.push((port, port));
        }
        ports
    }

    /// Returns the container's `run_opts` and `mount_points`.
    fn run_options(&self, shared: &Shared<'_>, number: usize, address: Option<&str>) -> (String, String) {
        let mut options = String::new();
        let mut directories: Vec<String> = Vec::new();
        if self.agent == "docker" {
            options.push_str(" --restart=no");
        }
        if self.network("ip-range-start").is_some() {
            options.push_str(&format!(" -h {}-{number}", self.prefix));
        }
        options.push_str(" -e PCMK_stderr=1");
        let network = self.launcher.attr("network");
        if let Some(network) = network {
            options.push_str(&format!(" --net={network}"));
        }
        let port = self.network("control-port").unwrap_or(PORT);
        options.push_str(&format!(" -e PCMK_remote_port={port}"));
        for mount in &shared.mounts {
            let source = match mount.own {
                true => format!("{}/{}-{number}", mount.source, self.prefix),
                false => mount.source.to_owned(),
            };
            options.push_str(&format!(" -v {source}:{}", mount.target));
            if let Some(with) = mount.options {
                options.push_str(&format!(":{with}"));
            }
            if mount.own {
                directories.push(source);
            }
        }
        for (source, target) in &shared.ports {
            match address {
                Some(address) => options.push_str(&format!(" -p {address}:{source}:{target}")),
                None if network == Some("host") => {}
                None => options.push_str(&format!(" -p {source}:{target}")),
            }
        }
        for more in [self.launcher.attr("options"), Some(&*shared.hosts)].into_iter().flatten() {
            // An empty value still adds a space, which recorded digests depend on.
            options.push_str(&format!(" {more}"));
        }
        (options, directories.join(","))
    }

    fn container_xml(&self, shared: &Shared<'_>, number: usize, address: Option<&str>) -> Element {
        let id = sanitized(format!("{}-{}-{number}", self.prefix, self.agent));
        let (options, directories) = self.run_options(shared, number, address);
        let command = self.launcher.attr("run-command");
        let parameters = [
            ("image", Some(self.launcher.attr("image").unwrap_or_default())),
            ("allow_pull", Some("true")),
            ("force_kill", Some("false")),
            ("reuse", Some("false")),
            ("run_opts", Some(&*options)),
            ("mount_points", Some(&*directories)),
            ("run_cmd", command.or(self.primitive.map(|_| EXECUTOR))),
            ("monitor_cmd", Some("/bin/true")),
        ];
        self.implicit(&id, self.agent, number, &parameters)
    }

    fn address_xml(&self, number: usize, address: &str) -> Element {
        let id = sanitized(format!("{}-ip-{address}", self.prefix));
        let parameters = [
            ("ip", Some(address)),
            ("nic", self.network("host-interface")),
            ("cidr_netmask", Some(self.network("host-netmask").unwrap_or("32"))),
        ];
        self.implicit(&id, "IPaddr2", number, &parameters)
    }

    fn implicit(&self, id: &str, agent: &str, number: usize, parameters: &[(&str, Option<&str>)]) -> Element {
        let primitive = Element::new("primitive").with_attr("id", id).with_attr("class", "ocf");
        let mut primitive = primitive.with_attr("provider", "heartbeat").with_attr("type", agent);
        let set = format!("{}-attributes-{number}", self.prefix);
        primitive.push(block("instance_attributes", &set, parameters));
        let monitor = operation(id, "monitor", "60s", None);
        primitive.push(Element::new("operations").with_children([Node::from(monitor)]));
        primitive
    }

    fn connection_xml(&self, name: &str, container: &str, address: Option<&str>) -> Element {
        let connection = Connection {
            name,
            container,
            // Without its own address, the replica is reached through the container's host.
            address: Some(address.unwrap_or("#uname")),
            port: Some(self.network("control-port").unwrap_or(PORT)),
            ..Connection::default()
        };
        connection.to_xml()
    }
}

/// Settings shared by all replicas.
struct Shared<'a> {
    mounts: Vec<Mount<'a>>,
    ports: Vec<(&'a str, &'a str)>,
    hosts: String,
}

/// Returns a bundle's node names. `is_taken` knows the IDs of earlier resources, and `left` is the remaining replica
/// budget.
pub(crate) fn node_names(bundle: &Element, is_taken: impl Fn(&str) -> bool, left: &mut usize) -> Vec<String> {
    let Some(config) = BundleConfig::read(bundle, left).filter(BundleConfig::is_reachable) else {
        return Vec::new();
    };
    let Some(inner) = config.primitive.and_then(Element::id) else { return Vec::new() };
    let name = |number| config.node_name(number, &format!("{inner}:{number}"), &is_taken);
    (0..config.replicas).map(name).collect()
}

impl ResourceReader<'_> {
    /// Creates a bundle's resources and nodes. Returns false if it is invalid.
    pub(super) fn unpack_bundle(&mut self, bundle: ResourceId, xml: &Element) -> bool {
        let Some(mut config) = BundleConfig::read(xml, &mut self.replicas_left) else { return false };
        if config.replicas < config.wanted {
            let issue = format!(
                "Limiting replicas of {} for {} to {} because the limit for all bundles is {}",
                config.wanted,
                config.prefix,
                config.replicas,
                replicas_max(&self.cluster.cib)
            );
            self.report.add_issue(ConfigIssue::error(issue));
        }
        if let Some(inner) = config.primitive {
            if !config.is_reachable() {
                let issue = format!(
                    "Cannot control {} inside {} without either ip-range-start or control-port",
                    config.prefix,
                    inner.id().unwrap_or_default()
                );
                self.report.add_issue(ConfigIssue::error(issue));
                return false;
            }
            if config.network("ip-range-start").is_none() && config.per_host > 1 {
                let issue = format!(
                    "Specifying the 'control-port' for {} requires 'replicas-per-host=1'",
                    config.prefix
                );
                self.report.add_issue(ConfigIssue::error(issue));
                config.per_host = 1;
            }
        }
        let resource = self.cluster.resource_mut(bundle);
        self.status.resource_mut(bundle).unique = at_least(config.launcher.attr("replicas-per-host"), 1) > 1;
        resource.instances = InstanceLimits {
            max: config.replicas,
            per_node: config.per_host,
            promoted_max: config.promoted_max,
            ..InstanceLimits::default()
        };
        let inner = match config.primitive {
            Some(primitive) => match self.unpack_resource(&config.clone_xml(primitive), Some(bundle)) {
                Some(clone) => Some(clone),
                None => return false,
            },
            None => None,
        };
        let mut issues = Vec::new();
        let (mounts, ports) = (config.mounts(xml, &mut issues), config.ports(&mut issues));
        for issue in issues {
            self.report.add_issue(issue);
        }
        let addresses = config.addresses();
        let hosts = config.host_options(&addresses);
        let shared = Shared { mounts, ports, hosts };
        self.prepare_inner(bundle, inner);
        let children = inner.map(|clone| self.cluster.resource(clone).children.clone()).unwrap_or_default();
        for (number, address) in addresses.iter().enumerate() {
            let child = children.get(number).copied();
            if self.make_replica(bundle, &config, &shared, number, address.as_deref(), child).is_none() {
                let issue = format!("Failed unpacking resource {}", config.prefix);
                self.report.add_issue(ConfigIssue::error(issue));
                return false;
            }
        }
        self.cluster.resource_mut(bundle).children.extend(inner);
        true
    }

    /// Propagates settings from the bundled primitive to its clone and bundle.
    fn prepare_inner(&mut self, bundle: ResourceId, inner: Option<ResourceId>) {
        let Some(clone) = inner else { return };
        let mut target = None;
        for child in self.cluster.resource(clone).children.clone() {
            self.placement.resource_mut(child).exclusive_probes = true;
            if self.cluster.resource(child).notify {
                self.cluster.resource_mut(clone).notify = true;
            }
            target = self.cluster.resource(child).meta.get(meta::CONTAINER_ATTRIBUTE_TARGET.name()).cloned();
        }
        if let Some(target) = target {
            for id in [bundle, clone] {
                let name = Arc::from(meta::CONTAINER_ATTRIBUTE_TARGET.name());
                self.cluster.resource_mut(id).meta.insert(name, target.clone());
            }
        }
    }

    fn make_replica(
        &mut self,
        bundle: ResourceId,
        config: &BundleConfig<'_>,
        shared: &Shared<'_>,
        number: usize,
        address: Option<&str>,
        child: Option<ResourceId>,
    ) -> Option<()> {
        let container = self.make_implicit(bundle, number, &config.container_xml(shared, number, address))?;
        let ip = match address {
            Some(address) => {
                Some(self.make_implicit(bundle, number, &config.address_xml(number, address))?)
            }
            None => None,
        };
        let mut replica = Replica { container, ip, remote: None, child, node: None, address: None };
        replica.address = address.map(Arc::from);
        if let Some(child) = child {
            let instance = self.cluster.resource(child).id.clone();
            let name = config.node_name(number, &instance, |name| self.cluster.by_id.contains_key(name));
            let node = self.activate_bundle_node(&name)?;
            self.confine(bundle, child, node);
            let container_id = self.cluster.resource(container).id.clone();
            let xml = config.connection_xml(&name, &container_id, address);
            let remote = self.make_implicit(bundle, number, &xml)?;
            self.connect_replica(remote, container, node);
            replica.remote = Some(remote);
            replica.node = Some(node);
            if let Some(address) = address {
                self.cluster.resource_mut(child).meta.insert(Arc::from("external-ip"), Arc::from(address));
            }
            // The container takes over the instance's utilization, since it runs nothing else.
            let needs = std::mem::take(&mut self.cluster.resource_mut(child).utilization);
            self.cluster.resource_mut(child).utilization =
                std::mem::replace(&mut self.cluster.resource_mut(container).utilization, needs);
            self.cluster.resource_mut(child).replica = Some(number);
        }
        self.cluster.resource_mut(bundle).replicas.push(replica);
        Some(())
    }

    fn make_implicit(&mut self, bundle: ResourceId, number: usize, xml: &Element) -> Option<ResourceId> {
        let id = self.unpack_resource(xml, Some(bundle))?;
        self.cluster.resource_mut(id).replica = Some(number);
        self.cluster.resource_mut(bundle).children.push(id);
        Some(id)
    }

    /// Activates the reserved node of a replica, closed to other resources.
    fn activate_bundle_node(&mut self, name: &str) -> Option<NodeId> {
        let node = self.cluster.node_named(name).or_else(|| self.cluster.reserved_node_named(name))?;
        self.cluster.node_mut(node).reserved = false;
        let state = self.status.node_mut(node);
        state.score = Score::MINUS_INFINITY;
        state.never_probed = true;
        Some(node)
    }

    /// Confines a bundled instance to its node, and bans other resources from it.
    fn confine(&mut self, bundle: ResourceId, child: ResourceId, node: NodeId) {
        let before = bundle.index();
        for entry in self.placement.resources.iter_mut().take(before) {
            if let Some(Some(allowed)) = entry.allowed.get_mut(node.index()) {
                allowed.score = Score::MINUS_INFINITY.value();
                allowed.probe = Discovery::Never;
            }
        }
        let entry = |score| Allowed { score, probe: Discovery::Exclusive, count: 0 };
        let mut own: NodeTable = vec![None; self.cluster.nodes.len()];
        if let Some(slot) = own.get_mut(node.index()) {
            *slot = Some(entry(INNER_SCORE));
        }
        self.placement.resource_mut(child).allowed = own;
        self.placement.record_changes(child, || Cause::Container);
        for index in 0..before {
            self.placement.record_changes(ResourceId::new(index), || Cause::BundleNode);
        }
        if let Some(clone) = self.cluster.resource(child).parent
            && let Some(slot) = self.placement.resource_mut(clone).allowed.get_mut(node.index())
        {
            *slot = Some(entry(Score::MINUS_INFINITY.value()));
            self.placement.record_changes(clone, || Cause::BundleNode);
        }
    }

    fn connect_replica(&mut self, remote: ResourceId, container: ResourceId, node: NodeId) {
        for other in self.cluster.node_ids() {
            let reached = self.cluster.node(other).kind != NodeKind::Cluster;
            if let Some(Some(allowed)) = self.placement.resource_mut(remote).allowed.get_mut(other.index())
                && reached
            {
                allowed.score = Score::MINUS_INFINITY.value();
            }
        }
        self.placement.record_changes(remote, || Cause::ClusterNodesOnly);
        self.cluster.node_mut(node).connection = Some(remote);
        let config = self.cluster.resource_mut(remote);
        config.launcher = Some(container);
        // The container may be on a remote node, the connection cannot.
        config.nested = true;
        self.make_guest(node);
    }
}

#[cfg(test)]
mod tests {
    use super::next_address;

    #[test]
    fn addresses_are_counted_up() {
        assert_eq!(next_address("10.0.0.9").as_deref(), Some("10.0.0.10"));
        assert_eq!(next_address("10.0.0.254").as_deref(), Some("10.0.1.1"));
        assert_eq!(next_address("10.0.254.1"), None);
        assert_eq!(next_address("fd00::1"), None);
        assert_eq!(next_address("10.0.0"), None);
    }
}
