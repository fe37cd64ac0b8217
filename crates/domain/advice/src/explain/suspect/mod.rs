// SPDX-License-Identifier: GPL-2.0-or-later
//! Collects and ranks the suspected causes of a resource not running or not staying in place; `cause` verifies them.
//! This file covers cluster options and node states.

mod constraint;
mod failure;
mod setting;

pub(super) use constraint::removal;
pub(super) use failure::cleanup;

use super::View;
use super::change::Candidate;
use super::command::{self, Command};
use super::describe::shell_word;
use crate::{blocked, edit};
use model::options::cluster as option;
use model::status::base_name;
use scheduler::{NodeId, NodeKind, ResourceId};
use std::collections::BTreeMap;
use xml::Element;

/// Maximum number of unavailable nodes to try. With more, a single node is unlikely to be the cause.
const NODES_MAX: usize = 12;

/// The kind of cause, most likely first: temporary state ranks before permanent configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Class {
    /// A cluster option, or loss of quorum.
    Cluster,
    /// A resource's meta-attribute.
    Setting,
    /// A constraint from `crm_resource --move` or `--ban`.
    CliConstraint,
    Failure,
    /// A shutdown lock.
    Lock,
    /// A ticket is revoked or in standby.
    Ticket,
    /// A location rule on a node attribute.
    Attribute,
    /// A node cannot run anything.
    Node,
    /// A location constraint.
    Location,
    /// A constraint between resources.
    Relation,
}

/// An unverified cause.
pub(super) struct Suspect {
    pub class: Class,
    /// Number of constraints between the cause and the resource being explained.
    pub distance: usize,
    /// Description of the cause, as a clause.
    pub why: String,
    /// The change that undoes the cause.
    pub remedy: Candidate,
}

/// The part of the cluster that is searched for causes.
pub(super) struct Scope<'a> {
    pub view: View<'a>,
    pub cib: &'a Element,
    /// IDs of related resources, with their distances.
    pub related: BTreeMap<String, usize>,
}

/// Proposes releasing a parked node.
pub(super) fn release(cib: &Element, node: &str) -> Candidate {
    Candidate {
        text: format!("release the parked node {node}"),
        commands: vec![Command::Tool(scheduler::release_command(node))],
        cib: edit::without_parking(cib, node).into(),
        is_done_by_nodes: true,
    }
}

/// Proposes ending a node's standby. Only `crm_standby` ends one that lasts until a reboot.
pub(super) fn end_standby(cib: &Element, node: &str) -> Candidate {
    let word = shell_word(node);
    let tools = ["", " --lifetime forever", " --lifetime reboot"]
        .map(|lifetime| Command::Tool(format!("crm_standby --node {word}{lifetime} --delete")));
    Candidate {
        text: format!("take {node} out of standby"),
        commands: [Command::Operation(format!("systole node undrain {word}"))]
            .into_iter()
            .chain(tools)
            .collect(),
        cib: edit::without_node_attribute(cib, node, "standby").into(),
        is_done_by_nodes: false,
    }
}

impl Scope<'_> {
    /// Returns the distance of a resource or clone instance; `None` if it is unrelated.
    fn distance(&self, id: ResourceId) -> Option<usize> {
        let name = self.view.resource_id(id);
        let base = base_name(&name);
        self.related.get(&name).or_else(|| self.related.get(base)).copied()
    }

    /// Returns all suspected causes, most likely first.
    pub fn suspects(&self) -> Vec<Suspect> {
        let mut all = self.of_cluster();
        all.extend(self.of_nodes());
        all.extend(self.locks());
        all.extend(self.settings());
        all.extend(self.failures());
        all.extend(self.constraints());
        all.sort_by_key(|suspect| (suspect.distance > 1, suspect.class, suspect.distance));
        all
    }

    fn of_cluster(&self) -> Vec<Suspect> {
        let cluster = self.view.cluster;
        let suspect = |why: String, remedy| Suspect { class: Class::Cluster, distance: 0, why, remedy };
        let mut found = Vec::new();
        for (option, what, own) in [
            ("maintenance-mode", "nothing is started or stopped", Some(command::end_maintenance(None))),
            ("stop-all-resources", "nothing may run", None),
        ] {
            if cluster.options.value(option).and_then(model::parse_bool) != Some(true) {
                continue;
            }
            let remedy = Candidate {
                text: format!("remove the cluster option {option}=true"),
                commands: own
                    .into_iter()
                    .chain([Command::Tool(format!("crm_attribute --name {option} --delete"))])
                    .collect(),
                cib: edit::without_option(self.cib, option).into(),
                is_done_by_nodes: false,
            };
            found.push(suspect(format!("{option} is set: {what}"), remedy));
        }
        if cluster.options.fencing_enabled && !cluster.has_fencing() {
            let name = edit::option_name(self.cib, &option::FENCING_ENABLED.info);
            let device = Candidate {
                text: "configure a fence device for every node".to_owned(),
                commands: Vec::new(),
                cib: edit::with_device(self.cib).into(),
                is_done_by_nodes: false,
            };
            let off = Candidate {
                text: format!("set {name}=false (test clusters only)"),
                commands: vec![Command::Tool(format!("crm_attribute --name {name} --update false"))],
                cib: edit::with_option(self.cib, name, "false").into(),
                is_done_by_nodes: false,
            };
            found.push(suspect(super::describe::NO_DEVICE.to_owned(), device));
            found.push(suspect(super::describe::NO_DEVICE.to_owned(), off));
        }
        if !cluster.quorate {
            let policy = option::NO_QUORUM_POLICY.text(&cluster.options);
            let mut cib = self.cib.clone();
            cib.set_attr("have-quorum", "1");
            let text = format!("restore quorum: {}", blocked::quorum_remedy(cluster));
            let remedy =
                Candidate { text, commands: Vec::new(), cib: Some(cib).into(), is_done_by_nodes: false };
            found.push(suspect(format!("the partition has no quorum (no-quorum-policy={policy})"), remedy));
        }
        found
    }

    /// Finds the shutdown locks of related resources.
    fn locks(&self) -> Vec<Suspect> {
        let cluster = self.view.cluster;
        let locked = (0..cluster.resources.len()).map(ResourceId::new).filter_map(|id| {
            let (distance, why) = self.distance(id).zip(blocked::shutdown_lock(cluster, id))?;
            let (name, node) =
                (&cluster.resource(id).id, cluster.node(cluster.resource(id).state.lock_node?));
            let remedy = Candidate {
                text: format!("release the shutdown lock of {name}"),
                commands: vec![Command::Tool(blocked::unlock_command(cluster, id, node))],
                cib: edit::without_failures(self.cib, name, &node.name).into(),
                is_done_by_nodes: true,
            };
            Some(Suspect { class: Class::Lock, distance, why, remedy })
        });
        locked.take(NODES_MAX).collect()
    }

    fn of_nodes(&self) -> Vec<Suspect> {
        let cluster = self.view.cluster;
        let nodes = (0..cluster.nodes.len()).map(NodeId::new);
        let gone = nodes.filter(|&id| cluster.node(id).kind == NodeKind::Cluster);
        let gone = gone.filter(|&id| self.view.unavailable(id).is_some());
        gone.take(NODES_MAX).flat_map(|id| self.of_node(id)).collect()
    }

    fn of_node(&self, id: NodeId) -> Vec<Suspect> {
        let node = self.view.cluster.node(id);
        let name = &*node.name;
        let word = shell_word(name);
        let suspect = |why: String, text: String, commands: Vec<Command>, cib: Option<Element>| Suspect {
            class: Class::Node,
            distance: 0,
            why,
            remedy: Candidate { text, commands, cib: cib.into(), is_done_by_nodes: false },
        };
        let mut found = Vec::new();
        let state = &node.state;
        if let Some(series) = &state.parked {
            let why = format!("{name} is parked: {}", series.reason());
            found.push(Suspect { class: Class::Node, distance: 0, why, remedy: release(self.cib, name) });
        } else if state.standby && !state.standby_on_fail && state.watchdog_problem.is_none() {
            let why = format!("{name} is in standby");
            found.push(Suspect { class: Class::Node, distance: 0, why, remedy: end_standby(self.cib, name) });
        }
        if state.maintenance {
            let tool = |lifetime: &str| {
                Command::Tool(format!(
                    "crm_attribute --node {word} --name maintenance --lifetime {lifetime} --delete"
                ))
            };
            found.push(suspect(
                format!("{name} is in maintenance: nothing is started or stopped there"),
                format!("take {name} out of maintenance"),
                vec![command::end_maintenance(Some(name)), tool("forever"), tool("reboot")],
                edit::without_node_attribute(self.cib, name, "maintenance"),
            ));
        }
        if !state.online || state.unclean || state.shutdown {
            let cluster = self.view.cluster;
            let mut related =
                (0..cluster.resources.len()).map(ResourceId::new).filter(|&it| self.distance(it).is_some());
            let locked = related.find(|&it| cluster.resource(it).state.lock_node == Some(id));
            let why = locked.and_then(|it| blocked::shutdown_lock(cluster, it));
            found.push(suspect(
                why.unwrap_or_else(|| format!("{name}: {}", self.view.unavailable(id).unwrap_or_default())),
                format!("bring {name} back into the cluster"),
                Vec::new(),
                edit::with_node_up(self.cib, &node.id),
            ));
        }
        found
    }
}
