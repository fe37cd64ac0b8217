// SPDX-License-Identifier: GPL-2.0-or-later
//! Builds implicit connection resources, and links connections to their remote and guest nodes.

use super::ResourceReader;
use crate::{ConfigIssue, NodeId, NodeKind, ResourceId};
use model::options::meta;
use std::sync::Arc;
use xml::Element;

/// Whether an element is the connection to a remote node.
pub(crate) fn is_connection(xml: &Element) -> bool {
    let is = |name: &str, value: &str| xml.attr(name).is_some_and(|v| v.eq_ignore_ascii_case(value));
    is("type", "remote") && is("class", "ocf") && is("provider", "pacemaker")
}

/// The settings of an implicit connection to a guest or bundle node.
#[derive(Default)]
pub(super) struct Connection<'a> {
    pub name: &'a str,
    pub container: &'a str,
    pub allow_migrate: Option<&'a str>,
    pub managed: Option<&'a str>,
    pub start_timeout: Option<&'a str>,
    pub address: Option<&'a str>,
    pub port: Option<&'a str>,
}

fn pair(holder: &str, name: &str, value: &str) -> Element {
    let nvpair = Element::new("nvpair").with_attr("id", format!("{holder}-{name}"));
    nvpair.with_attr("name", name).with_attr("value", value)
}

/// Builds a name/value set, skipping unset values.
pub(super) fn block(element: &str, id: &str, pairs: &[(&str, Option<&str>)]) -> Element {
    let given = pairs.iter().filter_map(|&(name, value)| Some(pair(id, name, value?)));
    Element::new(element.to_owned()).with_attr("id", id).with_children(given)
}

/// Builds an `<op>`.
pub(super) fn operation(resource: &str, name: &str, interval: &str, timeout: Option<&str>) -> Element {
    let mut op = Element::new("op").with_attr("id", format!("{resource}-{name}-{interval}"));
    op.set_attr("interval", interval);
    op.set_attr("name", name);
    op.set_attr_opt("timeout", timeout);
    op
}

impl Connection<'_> {
    /// Builds the equivalent `<primitive>`.
    pub(crate) fn to_xml(&self) -> Element {
        let primitive = Element::new("primitive").with_attr("id", self.name).with_attr("class", "ocf");
        let mut primitive = primitive.with_attr("provider", "pacemaker").with_attr("type", "remote");
        let meta = [
            ("internal_rsc", Some("true")),
            (meta::CONTAINER.name(), Some(self.container)),
            (meta::ALLOW_MIGRATE.name(), self.allow_migrate),
            (meta::IS_MANAGED.name(), self.managed),
        ];
        primitive.push(block("meta_attributes", &format!("{}-meta_attributes", self.name), &meta));
        if self.address.is_some() || self.port.is_some() {
            let parameters = [("addr", self.address), ("port", self.port)];
            primitive.push(block(
                "instance_attributes",
                &format!("{}-instance_attributes", self.name),
                &parameters,
            ));
        }
        let start = self.start_timeout.map(|timeout| operation(self.name, "start", "0", Some(timeout)));
        let monitor = operation(self.name, "monitor", "30s", Some("30s"));
        let operations = std::iter::once(monitor).chain(start);
        primitive.push(Element::new("operations").with_children(operations));
        primitive
    }
}

/// Builds the implicit connection for a primitive with `remote-node`.
pub(crate) fn guest_connection(xml: &Element) -> Option<Element> {
    let mut guest = Connection {
        container: xml.id()?,
        start_timeout: Some(meta::REMOTE_CONNECT_TIMEOUT.default_text()),
        ..Connection::default()
    };
    let blocks = xml.elements_named("meta_attributes");
    for nvpair in blocks.flat_map(Element::elements) {
        let value = nvpair.attr("value");
        match nvpair.attr("name") {
            Some(name) if name == meta::REMOTE_NODE.name() => guest.name = value.unwrap_or_default(),
            Some(name) if name == meta::REMOTE_ADDR.name() => guest.address = value,
            Some(name) if name == meta::REMOTE_PORT.name() => guest.port = value,
            Some(name) if name == meta::REMOTE_CONNECT_TIMEOUT.name() => guest.start_timeout = value,
            Some(name) if name == meta::REMOTE_ALLOW_MIGRATE.name() => guest.allow_migrate = value,
            Some(name) if name == meta::IS_MANAGED.name() => guest.managed = value,
            _ => {}
        }
    }
    (!guest.name.is_empty()).then(|| guest.to_xml())
}

impl ResourceReader<'_> {
    /// Links resources to their launchers, and connections to their nodes.
    pub(super) fn link_containers_and_nodes(&mut self) {
        for id in self.cluster.top.clone() {
            self.link_container(id);
            self.link_node(id);
        }
    }

    fn link_container(&mut self, id: ResourceId) {
        let resource = self.cluster.resource(id);
        if !resource.children.is_empty() {
            for child in resource.children.clone() {
                self.link_container(child);
            }
            return;
        }
        let Some(container) =
            resource.meta.get(meta::CONTAINER.name()).filter(|c| **c != resource.id).cloned()
        else {
            return;
        };
        let name = resource.id.clone();
        match self.cluster.resource_named(&container) {
            Some(launcher) => {
                self.cluster.resource_mut(id).launcher = Some(launcher);
                self.cluster.resource_mut(launcher).launched.push(id);
            }
            None => {
                let issue = format!("Resource {name}: Unknown container {container}");
                self.report.add_issue(ConfigIssue::error(issue));
            }
        }
    }

    /// Links a connection to the node of the same name. With startup fencing, a remote node is unclean until seen.
    fn link_node(&mut self, id: ResourceId) {
        if !self.cluster.resource(id).remote_connection {
            return;
        }
        let name = self.cluster.resource(id).id.clone();
        let Some(node) = self.cluster.node_named(&name) else { return };
        self.cluster.node_mut(node).connection = Some(id);
        if self.cluster.resource(id).launcher.is_some() {
            self.make_guest(node);
        } else {
            let unclean = self.cluster.options.startup_fencing;
            self.status.node_mut(node).unclean = unclean;
        }
    }

    pub(super) fn make_guest(&mut self, node: NodeId) {
        let node = self.cluster.node_mut(node);
        node.kind = NodeKind::Guest;
        node.attributes.insert(Arc::from("#kind"), Arc::from("container"));
    }

    /// Activates the node of a removed connection that still has history, so that it is shut down.
    pub(super) fn activate_removed_node(&mut self, connection: ResourceId) {
        if !self.cluster.resource(connection).remote_connection {
            return;
        }
        let name = self.cluster.resource(connection).id.clone();
        if self.cluster.node_named(&name).is_none()
            && let Some(reserved) = self.cluster.reserved_node_named(&name)
        {
            self.cluster.node_mut(reserved).reserved = false;
        }
        self.link_node(connection);
        if let Some(node) = self.cluster.node_named(&name) {
            self.status.node_mut(node).shutdown = true;
        }
    }
}
