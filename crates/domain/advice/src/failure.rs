// SPDX-License-Identifier: GPL-2.0-or-later
//! Describes failed operations with the agent's exit reason, and recognizes an agent that is not installed.

use crate::health::primitives;
use model::status::base_name;
use model::{ExecStatus, OcfCode};
use node_state::OpRecord;
use scheduler::{Agent, Cluster, FailedOperation, ResourceId};
use shell_quoting::quote;
use std::fmt;
use xml::Element;

/// Limits an agent's text in reports. The executor allows less, but a CIB can have anything.
const TEXT_CHARS_MAX: usize = 400;

/// Returns an agent's text as one line of limited length, without control characters.
pub fn one_line(text: &str) -> String {
    let printable = text.trim().chars().map(|c| if c.is_control() { ' ' } else { c });
    printable.take(TEXT_CHARS_MAX).chain(text.chars().nth(TEXT_CHARS_MAX).map(|_| '…')).collect()
}

fn status(operation: &Element) -> ExecStatus {
    OpRecord(operation).status().unwrap_or(ExecStatus::Done)
}

pub(crate) fn is_agent_missing(failed: &FailedOperation) -> bool {
    status(&failed.operation) == ExecStatus::NotInstalled
}

/// Returns the recorded exit code. The scheduler's own may be remapped, as for a probe that cannot run.
pub(crate) fn exit_code(failed: &FailedOperation) -> Option<i32> {
    failed.record().rc().map(OcfCode::value)
}

/// Returns the operation's name, `probe` for a monitor without an interval.
pub(crate) fn task(failed: &FailedOperation) -> &str {
    if failed.record().is_probe() { "probe" } else { failed.record().action().unwrap_or("an operation") }
}

pub fn exit_reason(failed: &FailedOperation) -> Option<String> {
    let masked = |reason| model::secret::mask_by_form(&one_line(reason), &['=']);
    failed.operation.attr("exit-reason").map(masked).filter(|reason| !reason.is_empty())
}

/// Returns the exit code with its meaning, or else why there is none.
pub fn result(failed: &FailedOperation) -> String {
    match (status(&failed.operation), exit_code(failed)) {
        (ExecStatus::Done | ExecStatus::Error, Some(rc)) => format!("{rc}: {}", OcfCode::new(rc)),
        (status, _) => status.to_string(),
    }
}

/// Describes a failure, as in "start of ip failed on n1 (6: Not configured): the ip parameter is mandatory".
pub fn describe(failed: &FailedOperation) -> String {
    let result = result(failed);
    let reason = exit_reason(failed).map(|reason| format!(": {reason}")).unwrap_or_default();
    format!("{} of {} failed on {} ({result}){reason}", task(failed), failed.resource, failed.node)
}

/// Returns the failures of a resource and its members, newest first. Those of a clone's instances are not told apart.
pub fn failures(cluster: &Cluster, id: ResourceId) -> Vec<&FailedOperation> {
    if cluster.failed.is_empty() {
        return Vec::new();
    }
    let mut all =
        cluster.failures_of(primitives(cluster, id).into_iter().map(|id| &*cluster.resource(id).id));
    all.sort_by_key(|failed| std::cmp::Reverse(failed.record().changed_at()));
    all
}

pub(crate) fn cleanup_command(resource: &str, node: &str) -> String {
    format!("systole cleanup {} --node {}", quote(resource), quote(node))
}

/// An agent that no node has found. Its name is probably misspelt, and a cleanup would change nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MissingAgent {
    /// The primitive's configured ID.
    pub resource: String,
    pub agent: Agent,
}

impl fmt::Display for MissingAgent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the agent {} of {} is not installed on any node", agent_name(&self.agent), self.resource)
    }
}

/// Formats an agent as `class:provider:type` or `class:type`.
pub fn agent_name(agent: &Agent) -> String {
    match &agent.provider {
        Some(provider) => format!("{}:{provider}:{}", agent.class, agent.name),
        None => format!("{}:{}", agent.class, agent.name),
    }
}

/// Finds a primitive in a resource whose agent is missing on every node that has tried to run it.
pub fn missing_agent(cluster: &Cluster, id: ResourceId) -> Option<MissingAgent> {
    let mut suspects = failures(cluster, id).into_iter().filter(|failed| is_agent_missing(failed));
    suspects.find_map(|failed| {
        let agent = cluster.resource(cluster.resource_named(&failed.resource)?).agent.as_ref()?;
        let name = base_name(&failed.resource);
        let lists =
            node_state::all(&cluster.cib).filter_map(|state| state.descend(&["lrm", "lrm_resources"]));
        let mut histories =
            lists.flat_map(Element::elements).filter(|history| history.id().map(base_name) == Some(name));
        // After the name is corrected, the history still has the old one for a moment.
        let is_missing = |history: &Element| {
            history.attr("type") == Some(&agent.name)
                && history
                    .elements()
                    .any(|one| matches!(status(one), ExecStatus::NotInstalled | ExecStatus::Pending))
        };
        histories.all(is_missing).then(|| MissingAgent { resource: name.to_owned(), agent: agent.clone() })
    })
}
