// SPDX-License-Identifier: GPL-2.0-or-later
//! The data types of a transition graph. Graphs can be large and repetitive, so common parts are shared
//! through `Arc`.

use std::sync::Arc;

/// The actions that take the cluster from its current state to the desired one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TransitionGraph {
    pub options: GraphOptions,
    /// The synapses, in document order.
    pub synapses: Vec<Synapse>,
}

/// The attributes of `<transition_graph>`. Durations and limits stay unparsed, because they are sent as
/// configured.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GraphOptions {
    /// The transition's number; the scheduler counts from 1.
    pub transition_id: i32,
    /// `cluster-delay`: the network round-trip allowance added to action timeouts.
    pub cluster_delay: String,
    /// The timeout for fencing actions.
    pub fencing_timeout: String,
    /// Whether that timeout is written as `stonith-timeout`, as before 3.0, instead of `fencing-timeout`.
    pub stonith_name: bool,
    /// The fail count increment for a failed stop: `INFINITY`.
    pub failed_stop_offset: String,
    /// The fail count increment for a failed start: `INFINITY`, or `1` with `start-failure-is-fatal=false`.
    pub failed_start_offset: String,
    /// `batch-limit`: how many actions may run at once; `0` lets the controller choose.
    pub batch_limit: String,
    /// `migration-limit`: how many migrations may run at once on a node; none if unlimited.
    pub migration_limit: Option<String>,
    /// The Unix time by which the scheduler should run again; `None` if no time-based change is due.
    pub recheck_by: Option<i64>,
    /// IDs of the actions that conflict with the input's [`crate::UnfinishedAction`]s; `None` if it listed none.
    pub held: Option<Vec<i32>>,
}

impl Default for GraphOptions {
    fn default() -> GraphOptions {
        GraphOptions {
            transition_id: 0,
            cluster_delay: "60s".to_owned(),
            fencing_timeout: "60s".to_owned(),
            stonith_name: false,
            failed_stop_offset: "INFINITY".to_owned(),
            failed_start_offset: "INFINITY".to_owned(),
            batch_limit: "0".to_owned(),
            migration_limit: None,
            recheck_by: None,
            held: None,
        }
    }
}

/// Actions that become due together (always one, as the scheduler makes them) once all inputs are confirmed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Synapse {
    /// The synapse's number in the graph, from 0.
    pub id: i32,
    /// An abort cancels the synapse only if the abort's priority is higher.
    pub priority: i32,
    pub actions: Vec<Action>,
    /// The actions that must be confirmed first.
    pub inputs: Vec<Arc<Input>>,
}

/// The kind of an action, which determines the daemon that executes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ActionKind {
    /// `rsc_op`: an executor runs an agent.
    Resource,
    /// `crm_event`: a controller does it (fencing, shutdown, clearing of history or fail counts).
    Cluster,
    /// `pseudo_event`: executes nothing, and only orders other actions.
    Pseudo,
}

impl ActionKind {
    /// The name of its XML element.
    pub const fn as_str(self) -> &'static str {
        match self {
            ActionKind::Resource => "rsc_op",
            ActionKind::Cluster => "crm_event",
            ActionKind::Pseudo => "pseudo_event",
        }
    }

    /// Parses an XML element name; `None` if it is not an action.
    pub fn from_element(name: &str) -> Option<ActionKind> {
        match name {
            "rsc_op" => Some(ActionKind::Resource),
            "crm_event" => Some(ActionKind::Cluster),
            "pseudo_event" => Some(ActionKind::Pseudo),
            _ => None,
        }
    }
}

/// The node an action is for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeRef {
    /// `on_node`: its name.
    pub name: String,
    /// `on_node_uuid`: its id.
    pub id: String,
}

/// An action's identity, as used in its confirmation and in the inputs of other synapses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Input {
    pub kind: ActionKind,
    /// The action's number, unique in the graph.
    pub id: i32,
    /// The task, such as `start`, `stonith` or `load_stopped_node1`.
    pub operation: String,
    /// The operation's key, such as `web_start_0`; that of the resource's history for instances of clones.
    pub operation_key: String,
    /// The key with the instance's own name, where it differs.
    pub internal_operation_key: Option<String>,
    /// `mode="cib"`: the CIB is changed, no executor is asked.
    pub mode: Option<String>,
    /// The target node, if the action has one.
    pub node: Option<NodeRef>,
    /// The cluster node through which a remote node is reached.
    pub router_node: Option<String>,
}

/// The resource definition that the executor needs for an action.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GraphResource {
    /// The element's name; `primitive` unless something odd is configured.
    pub element: String,
    /// The id under which its history is kept.
    pub id: String,
    /// The instance's id, where it differs.
    pub long_id: Option<String>,
    /// `ocf`, `systemd`, …
    pub class: Option<String>,
    /// The provider, for OCF agents.
    pub provider: Option<String>,
    /// The agent's name.
    pub agent: Option<String>,
}

/// An action with everything needed to execute it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Action {
    /// The action's ID, task and target node.
    pub identity: Arc<Input>,
    /// Seconds since the epoch of the shutdown for which the resource stays locked to the node.
    pub shutdown_lock: Option<i64>,
    /// The resource acted on, if any.
    pub resource: Option<Arc<GraphResource>>,
    /// Parameters and `CRM_meta_*`, sorted by name.
    pub attributes: Vec<(Arc<str>, Arc<str>)>,
    /// Ids of the nodes that are down once it has succeeded.
    pub downed: Option<Vec<String>>,
    /// Ids of remote nodes with whether they are in maintenance.
    pub maintenance: Option<Vec<(String, bool)>>,
}

impl Input {
    pub fn is_probe(&self) -> bool {
        self.kind == ActionKind::Resource
            && self.operation == "monitor"
            && self.operation_key.ends_with("_monitor_0")
    }
}

impl Action {
    /// Whether the action fences a node.
    pub fn is_fencing(&self) -> bool {
        self.identity.kind == ActionKind::Cluster && self.identity.operation == "stonith"
    }

    /// The value of an attribute.
    pub fn attribute(&self, name: &str) -> Option<&str> {
        self.attributes.iter().find(|(key, _)| **key == *name).map(|(_, value)| &**value)
    }

    /// The value of `CRM_meta_NAME`. Dashes of the name are underscores there.
    pub fn meta(&self, name: &str) -> Option<&str> {
        let dashed = |byte: u8| if byte == b'-' { b'_' } else { byte };
        let matches = |key: &str| {
            let key = key.strip_prefix("CRM_meta_");
            key.is_some_and(|key| key.bytes().map(dashed).eq(name.bytes().map(dashed)))
        };
        self.attributes.iter().find(|(key, _)| matches(key)).map(|(_, value)| &**value)
    }
}
