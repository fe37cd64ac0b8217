// SPDX-License-Identifier: GPL-2.0-or-later
//! Unpacks nodes and their attributes.
//!
//! Nodes of bundles and removed connections are discovered later. Their slots are reserved here, so that node IDs are
//! stable and in name order.

use super::resources::bundles::{node_names, replicas_max};
use super::resources::connections::{guest_connection, is_connection};
use crate::handler::handler;
use crate::parse::{RuleEffects, compare_names, rule_input, score_attr, unpack_blocks};
use crate::{ConfigIssue, Node, NodeId, NodeKind, NodeState, Parameters};
use model::NodeName;
use std::borrow::Cow;
use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;
use xml::Element;

/// The remote and guest nodes that resources define.
#[derive(Debug, Default)]
pub(super) struct RemoteNodes {
    /// Nodes known before resources are unpacked.
    pub early: Vec<String>,
    /// Nodes of bundles (`true`) and of removed connections (`false`).
    pub late: Vec<(String, bool)>,
    /// Implicit guest connections, to be unpacked as resources.
    pub implicit: Vec<Element>,
}

handler! {
    struct NodeReader { cluster: &mut, status: &mut, report: &mut }
}

impl NodeReader<'_> {
    /// Unpacks configured and resource-defined nodes. Returns the implicit connection resources.
    pub(super) fn unpack_nodes(&mut self, excluded: &BTreeSet<String>) -> Vec<Element> {
        let mut found: Vec<(Node, Option<Element>)> = Vec::new();
        for element in self.cluster.section("nodes").iter().flat_map(|nodes| nodes.elements_named("node")) {
            let (Some(id), Some(name)) = (element.id(), element.attr("uname")) else {
                self.report.add_issue(ConfigIssue::error(
                    "Ignoring <node> entry in configuration without id and uname",
                ));
                continue;
            };
            let kind = match element.attr("type").map(str::to_ascii_lowercase).as_deref() {
                None | Some("member") => NodeKind::Cluster,
                Some("remote") => NodeKind::Remote,
                Some(other) => {
                    let issue = format!("Ignoring node {name} with unrecognized type '{other}'");
                    self.report.add_issue(ConfigIssue::error(issue));
                    continue;
                }
            };
            let state = NodeState {
                score: score_attr(element, "score"),
                unclean: self.cluster.options.startup_fencing && kind == NodeKind::Cluster,
                unseen: true,
                ..NodeState::default()
            };
            let taken = found.iter().any(|(node, _)| node.name == name);
            if taken {
                let issue = format!("More than one node entry has name '{name}'");
                self.report.add_issue(ConfigIssue::warning(issue).logged_by("pe__create_node"));
            }
            insert_node(&mut found, name, id, kind, Some(element.clone())).state = state;
        }
        let remote = self.find_remote_nodes(excluded);
        let early = remote.early.iter().map(|name| (name, false));
        let late = remote.late.iter().map(|(name, _)| (name, true));
        for (name, reserved) in early.chain(late) {
            if !found.iter().any(|(node, _)| node.name == name) {
                let node = insert_node(&mut found, name, name, NodeKind::Remote, None);
                node.reserved = reserved;
                node.state.unseen = true;
            }
        }
        let elements: Vec<Option<Element>> = found.iter().map(|(_, element)| element.clone()).collect();
        self.cluster.nodes = found.into_iter().map(|(node, _)| node).collect();
        self.status.nodes =
            self.cluster.nodes.iter_mut().map(|node| std::mem::take(&mut node.state)).collect();
        for (index, element) in elements.iter().enumerate() {
            let node = NodeId::new(index);
            let kind = if self.cluster.node(node).kind == NodeKind::Cluster { "cluster" } else { "remote" };
            self.cluster.node_mut(node).attributes.insert(Arc::from("#kind"), Arc::from(kind));
            if element.is_some() {
                self.add_node_attributes(node, element.as_ref(), false);
            }
        }
        remote.implicit
    }

    /// Adds node attributes. Transient ones (`overwrite`) replace permanent ones.
    pub(super) fn add_node_attributes(&mut self, id: NodeId, holder: Option<&Element>, overwrite: bool) {
        let mut read = Parameters::new();
        let mut utilization = Parameters::new();
        let mut effects = RuleEffects::since(self.report.recheck_by);
        if let Some(holder) = holder.map(without_deleted_values).as_ref() {
            let input = rule_input(self.cluster.now, &self.cluster.cib);
            unpack_blocks(holder, "instance_attributes", &input, &mut effects, &mut read);
            unpack_blocks(holder, "utilization", &input, &mut effects, &mut utilization);
        }
        self.report.absorb(effects);
        let is_dc_by_id = self
            .cluster
            .cib
            .attr("dc-uuid")
            .is_some_and(|dc| dc.eq_ignore_ascii_case(&self.cluster.node(id).id));
        if self.cluster.dc.is_none() && is_dc_by_id {
            self.cluster.dc = Some(id);
            self.status.node_mut(id).is_dc = true;
        }
        let is_dc = if self.cluster.dc == Some(id) { "true" } else { "false" };
        let cluster_name = self.cluster.options.cluster_name.clone();
        let node = self.cluster.node_mut(id);
        let own =
            [("#uname", node.name.clone().into()), ("#id", node.id.clone()), ("#is_dc", Arc::from(is_dc))];
        let own = own.into_iter().chain(cluster_name.clone().map(|name| ("#cluster-name", name)));
        node.attributes.extend(own.map(|(name, value)| (Arc::from(name), value)));
        node.has_uname = true;
        for (name, value) in read {
            if overwrite || !node.attributes.contains_key(&name) {
                node.attributes.insert(name, value);
            }
        }
        for (name, value) in utilization {
            node.utilization.entry(name).or_insert(value);
        }
        if !node.attributes.contains_key("#site-name") {
            let site = node.attributes.get("site-name").cloned().or(cluster_name);
            node.attributes.extend(site.map(|site| (Arc::from("#site-name"), site)));
        }
    }

    /// Finds the nodes that resources define, except those named in `excluded`.
    fn find_remote_nodes(&self, excluded: &BTreeSet<String>) -> RemoteNodes {
        let mut remote = RemoteNodes::default();
        let mut replicas_left = replicas_max(&self.cluster.cib);
        let section = self.cluster.section("resources");
        let mut ids = HashSet::<Cow<'_, str>, foldhash::fast::RandomState>::default();
        for element in section.iter().flat_map(Element::elements) {
            if is_connection(element) {
                remote.early.extend(element.id().map(str::to_owned));
            } else {
                let guests: Vec<Element> = match element.name() {
                    "primitive" => guest_connection(element).into_iter().collect(),
                    "group" => element.elements().filter_map(guest_connection).collect(),
                    _ => Vec::new(),
                };
                remote.early.extend(guests.iter().filter_map(|guest| guest.id().map(str::to_owned)));
                remote.implicit.extend(guests);
            }
            if element.name() == "bundle" {
                let names = node_names(element, |name| ids.contains(name), &mut replicas_left);
                ids.extend(names.iter().cloned().map(Cow::Owned));
                remote.late.extend(names.into_iter().map(|name| (name, true)));
            }
            let resources = element.descendants().filter(|e| matches!(e.name(), "primitive" | "group"));
            let own = element.id().into_iter().chain(resources.filter_map(Element::id));
            ids.extend(own.map(Cow::Borrowed));
        }
        ids.extend(remote.early.iter().cloned().map(Cow::Owned));
        ids.extend(remote.late.iter().map(|(name, _)| Cow::Owned(name.clone())));
        let lists =
            node_state::all(&self.cluster.cib).filter_map(|state| state.descend(&["lrm", "lrm_resources"]));
        for entry in lists.flat_map(|list| list.elements_named("lrm_resource")) {
            if is_connection(entry)
                && let Some(id) = entry.id()
                && ids.insert(Cow::Borrowed(id))
            {
                remote.late.push((id.to_owned(), false));
            }
        }
        remote.early.retain(|name| !excluded.contains(name));
        remote.late.retain(|(name, _)| !excluded.contains(name));
        remote
    }
}

/// Leaves out the values that Pacemaker 2.1 had deleted, but an earlier Systole stored as empty. The marker stays on
/// a value that was set again.
fn without_deleted_values(holder: &Element) -> Element {
    let is_deleted =
        |pair: &Element| pair.attr(model::DELETE_MARKER).is_some() && pair.attr("value") == Some("");
    let mut holder = holder.clone();
    if holder.elements().any(|set| set.elements().any(is_deleted)) {
        for set in holder.elements_mut() {
            set.remove_elements(is_deleted);
        }
    }
    holder
}

/// Inserts a node in name order.
fn insert_node<'a>(
    found: &'a mut Vec<(Node, Option<Element>)>,
    name: &str,
    id: &str,
    kind: NodeKind,
    element: Option<Element>,
) -> &'a mut Node {
    let node = Node { name: NodeName::from(name), id: Arc::from(id), kind, ..Node::default() };
    let place = found.partition_point(|(other, _)| compare_names(name, &other.name).is_gt());
    found.insert(place, (node, element));
    &mut found[place].0
}
