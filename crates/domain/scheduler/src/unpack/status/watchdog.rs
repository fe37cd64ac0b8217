// SPDX-License-Identifier: GPL-2.0-or-later
//! Keeps resources off remote nodes that can be fenced only by a watchdog that may not fire.

use super::StatusReader;
use crate::{ConfigIssue, NodeId, NodeKind, ResourceId, static_targets};
use model::Role;

/// The transient node attribute in which a controller records why a remote node's watchdog may not fire.
pub const WATCHDOG_PROBLEM: &str = "#watchdog-problem";

/// The agent of the device that restricts watchdog fencing to some nodes.
const WATCHDOG_AGENT: &str = "fence_watchdog";

impl StatusReader<'_> {
    /// Puts a remote node into standby if its only fencing is a watchdog that may not fire.
    pub(super) fn check_remote_watchdog(&mut self, id: NodeId) {
        let node = self.cluster.node(id);
        let Some(problem) = node.attributes.get(WATCHDOG_PROBLEM).cloned() else { return };
        if node.kind == NodeKind::Remote
            && self.cluster.options.fencing_enabled
            && self.has_only_a_watchdog(&node.name)
        {
            let text = format!(
                "Remote node {} cannot run resources: its only fencing is a watchdog, and {problem}",
                node.name
            );
            self.report.add_issue(ConfigIssue::warning(text));
            let state = self.status.node_mut(id);
            (state.standby, state.watchdog_problem) = (true, Some(problem));
        }
    }

    fn has_only_a_watchdog(&self, node: &str) -> bool {
        let is_device = |id: &ResourceId| {
            self.status.resource(*id).fence_device && self.status.resource(*id).next_role != Role::Stopped
        };
        // The watchdog's device has to include the node, and all others have to exclude it.
        let agrees = |id: ResourceId| {
            let parameters = self.cluster.parameters_on(id, None);
            let targets = static_targets(|name| parameters.get(name).map(|value| &**value));
            let may_fence = targets.is_none_or(|targets| targets.contains(&node.to_lowercase()));
            may_fence
                == self
                    .cluster
                    .resource(id)
                    .agent
                    .as_ref()
                    .is_some_and(|agent| &*agent.name == WATCHDOG_AGENT)
        };
        self.cluster.watchdog_timeout().is_some()
            && (0..self.cluster.resources.len()).map(ResourceId::new).filter(is_device).all(agrees)
    }
}

#[cfg(test)]
mod tests {
    use model::WallTime;

    fn is_in_standby(timeout: &str, agent: &str, hosts: &str) -> bool {
        let text = format!(
            "<cib have-quorum='1'><configuration><crm_config><cluster_property_set id='o'>
             <nvpair id='w' name='stonith-watchdog-timeout' value='{timeout}'/></cluster_property_set></crm_config><nodes/>
             <resources><primitive id='r1' class='ocf' provider='pacemaker' type='remote'/>
             <primitive id='device' class='stonith' type='{agent}'><instance_attributes id='p'>{hosts}</instance_attributes>
             </primitive></resources><constraints/></configuration><status>
             <node_state id='r1' uname='r1' remote_node='true'><transient_attributes id='r1'><instance_attributes id='s'>
             <nvpair id='a' name='#watchdog-problem' value='SBD does not run there'/></instance_attributes>
             </transient_attributes></node_state></status></cib>"
        );
        let (cluster, _) = crate::unpack(&xml::parse(&text).unwrap(), WallTime::from_secs(1));
        cluster.node(cluster.node_named("r1").unwrap()).state.standby
    }

    #[test]
    fn an_unverified_watchdog_matters_only_without_another_device() {
        let list = |hosts: &str| format!("<nvpair id='l' name='pcmk_host_list' value='{hosts}'/>");
        assert!(is_in_standby("10s", "fence_ipmilan", &list("n1 n2")));
        assert!(is_in_standby("-1", "fence_watchdog", &list("n1 R1")));
        assert!(!is_in_standby("10s", "fence_watchdog", &list("n1")));
        assert!(!is_in_standby("10s", "fence_ipmilan", &list("n1,r1")));
        assert!(!is_in_standby("10s", "fence_xvm", ""), "the device may know the node");
        assert!(!is_in_standby("0", "fence_ipmilan", &list("n1 n2")));
    }
}
