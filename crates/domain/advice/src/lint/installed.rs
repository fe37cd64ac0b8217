// SPDX-License-Identifier: GPL-2.0-or-later
//! The agents on the machine that runs the checks, as input for the rules.

use std::collections::BTreeMap;

/// An agent's (class, provider, type).
pub type AgentName = (String, Option<String>, String);

/// Formats a name as `CLASS:PROVIDER:TYPE` or `CLASS:TYPE`.
pub fn agent_label((class, provider, agent): &AgentName) -> String {
    match provider {
        Some(provider) => format!("{class}:{provider}:{agent}"),
        None => format!("{class}:{agent}"),
    }
}

/// The results of looking up a configuration's agents. Rules skip an agent that is in neither map.
#[derive(Clone, Debug, Default)]
pub struct Agents {
    /// The meta-data of the installed agents.
    pub described: BTreeMap<AgentName, Agent>,
    /// The agents that are not installed, each with the installed agents of its class.
    pub missing: BTreeMap<AgentName, Vec<AgentName>>,
    /// This machine is a node of the cluster, so it should have the cluster's agents.
    pub is_cluster_node: bool,
    /// See [`crate::replicated::local_settings`].
    pub settings: BTreeMap<String, String>,
    /// Those of this node's corosync.conf.
    pub corosync_obstacles: Vec<corosync_conf::Obstacle>,
}

/// An agent's meta-data.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Agent {
    pub recommendations: Vec<Recommendation>,
    pub parameters: Vec<Parameter>,
}

impl Agent {
    pub(super) fn parameter(&self, name: &str) -> Option<&Parameter> {
        self.parameters.iter().find(|parameter| parameter.name == name)
    }
}

/// An agent's recommendation for one action.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Recommendation {
    pub action: String,
    /// Recommended minimum timeout.
    pub timeout_ms: Option<i64>,
    /// Recommended minimum interval.
    pub interval_ms: Option<i64>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Parameter {
    pub name: String,
    /// The parameter is required, has no default, and is not deprecated.
    pub is_required: bool,
    pub is_private: bool,
    /// Deprecated parameters that this one replaces; any of them satisfies `is_required`.
    pub replaces: Vec<String>,
    /// The allowed values of a `select`; empty for other types.
    pub choices: Vec<String>,
    /// The `type` of its `<content>`, such as `integer`.
    pub kind: String,
    pub default: Option<String>,
    /// The long and the short description.
    pub description: String,
}
