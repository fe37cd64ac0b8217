// SPDX-License-Identifier: GPL-2.0-or-later
//! Resolves the target node and its CIB ID.

use super::ToolEnvironment;
use super::reader::Reader;
use super::request::Request;
use crate::attrd_updater::local_node;
use diagnostics::Failure;
use model::options::meta;
use model::{ExitCode, NodeName};
use operations::controller::{Controller, REPLY_TIMEOUT};
use xml::Element;

/// A node in the CIB.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Node {
    pub name: String,
    /// The ID of the node's CIB elements.
    pub id: String,
    /// True for remote and guest nodes.
    pub is_remote: bool,
}

impl Node {
    /// Resolves the target: the named node, the calling agent's node, or else the local node.
    pub(super) fn of(
        request: &Request,
        reader: &mut Reader,
        around: &ToolEnvironment<'_>,
    ) -> Result<Node, Failure> {
        let given = request.node.as_ref();
        let given = given.filter(|node| !matches!(&*node.to_ascii_lowercase(), "localhost" | "auto"));
        let name = match given.cloned().or_else(|| local_node(around.env)) {
            Some(name) => name,
            None if reader.session.is_file() && (around.env)("CIB_shadow").is_none() => compat::host_name(),
            None => asked(around.program)?,
        };
        reader.node(&name)
    }
}

/// Queries the controller for the local node name.
fn asked(program: &str) -> Result<String, Failure> {
    let mut controller = Controller::connect(program)?;
    controller.send("node-info", "crmd", None, None)?;
    let reply = controller.reply(REPLY_TIMEOUT)?.and_then(|reply| reply.payload);
    let name = reply.and_then(|node| node.attr("uname").map(str::to_owned));
    name.ok_or_else(|| Failure::new(ExitCode::TIMEOUT, "The controller did not report the local node name"))
}

/// Finds a node by name, ignoring case: among configured nodes, remote connections, guest nodes and the status section.
pub(super) fn find(cib: &Element, name: &str) -> Option<Node> {
    let is = |text: Option<&str>| text.is_some_and(|text| NodeName::same(text, name));
    let node = |id: &str, is_remote| Node { name: name.to_owned(), id: id.to_owned(), is_remote };
    let children = |path: &'static [&str]| cib.descend(path).into_iter().flat_map(Element::elements);
    let configured = children(&["configuration", "nodes"])
        .find(|element| element.name() == "node" && is(element.attr("uname")));
    if let Some(configured) = configured {
        return match configured.attr("type") {
            Some(kind) if kind.eq_ignore_ascii_case("remote") => Some(node(configured.attr("uname")?, true)),
            _ => Some(node(configured.id()?, false)),
        };
    }
    for primitive in children(&["configuration", "resources"]).filter(|e| e.name() == "primitive") {
        let agent = ["class", "provider", "type"].map(|part| primitive.attr(part));
        if agent == [Some("ocf"), Some("pacemaker"), Some("remote")] && is(primitive.id()) {
            return Some(node(primitive.id()?, true));
        }
        let metas = primitive.elements_named("meta_attributes").flat_map(|set| set.elements_named("nvpair"));
        let mut guests = metas.filter(|pair| pair.attr("name") == Some(meta::REMOTE_NODE.name()));
        if let Some(guest) = guests.find_map(|pair| pair.attr("value").filter(|value| is(Some(value)))) {
            return Some(node(guest, true));
        }
    }
    let left = children(&["status"])
        .find(|state| state.name() == node_state::TAG && node_state::is_remote(state) && is(state.id()))?;
    Some(node(left.attr("uname")?, true))
}

#[cfg(test)]
mod tests {
    use super::*;

    const CIB: &str = r#"<cib><configuration>
<nodes><node id="1" uname="Alpha"/><node id="r1" uname="r1" type="remote"/></nodes>
<resources><primitive id="R2" class="ocf" provider="pacemaker" type="remote"/>
<primitive id="vm" class="ocf" provider="x" type="y"><meta_attributes id="m">
<nvpair id="g" name="remote-node" value="guest"/></meta_attributes></primitive></resources></configuration>
<status><node_state id="gone" uname="gone" remote_node="true"/><node_state id="9" uname="nine"/></status></cib>"#;

    #[test]
    fn nodes_are_where_they_are_configured_or_left() {
        let cib = xml::parse(CIB).unwrap();
        let found = |name| find(&cib, name).map(|node| (node.id, node.is_remote));
        assert_eq!(found("alpha"), Some(("1".to_owned(), false)));
        assert_eq!(found("r1"), Some(("r1".to_owned(), true)));
        assert_eq!(found("r2"), Some(("R2".to_owned(), true)));
        assert_eq!(found("GUEST"), Some(("guest".to_owned(), true)));
        assert_eq!(found("gone"), Some(("gone".to_owned(), true)));
        assert_eq!((found("nine"), found("vm"), found("")), (None, None, None));
    }
}
