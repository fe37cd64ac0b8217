// SPDX-License-Identifier: GPL-2.0-or-later
//! Tells whether the record of a real fencing test still speaks of today's devices.

use super::{TargetPlan, WATCHDOG};
use fencing_topology::plugs::host_map;
use model::options::fencing::{PCMK_HOST_LIST, PCMK_HOST_MAP};
use model::proof::{FenceTest, Pass};
use model::{fnv, secret};
use scheduler::{Cluster, Node, NodeId, NodeKind, Parameters, ResourceId};
use std::collections::{BTreeMap, BTreeSet};

pub fn last_test(node: &Node) -> Option<FenceTest> {
    FenceTest::read(|name| node.attributes.get(name).map(|value| &**value))
}

/// Returns the last test of the plan's target, if that has passed with the present settings. Its machine may be another.
pub fn current_pass(cluster: &Cluster, plan: &TargetPlan) -> Option<Pass> {
    match last_test(cluster.node(cluster.node_named(&plan.target)?))? {
        FenceTest::Passed(pass) if pass.settings == Some(settings_digest(cluster, plan)) => Some(pass),
        _ => None,
    }
}

/// Returns the command that tests a node's fencing for real. `systole cluster` does not reach a remote node.
pub(crate) fn test_command(cluster: &Cluster, node: &str) -> String {
    let is_remote = cluster.node_named(node).is_some_and(|id| cluster.node(id).kind != NodeKind::Cluster);
    let node = shell_quoting::quote(node);
    match is_remote {
        true => format!("systole node drain {node} && systole rehearse --for-real {node}"),
        false => format!("systole cluster prove {node}"),
    }
}

/// Hashes the target's levels, and the agents and parameters of their devices. Records store the value, so its input must not change.
pub fn settings_digest(cluster: &Cluster, plan: &TargetPlan) -> u64 {
    let mut words = Vec::new();
    for step in plan.steps.iter().filter(|step| !step.is_watchdog()) {
        words.push("step".to_owned());
        for device in step.devices.iter().filter(|device| device.id != WATCHDOG) {
            words.extend([device.id.clone(), device.agent.clone()]);
            let id = cluster.resource_named(&device.id).or_else(|| cluster.resource_known_as(&device.id));
            words.extend(id.into_iter().flat_map(|id| variants(cluster, id, &plan.target)).flatten());
        }
    }
    fnv::hash_64(fnv::BASIS_64, words.iter().flat_map(|word| word.bytes().chain([0])))
}

/// Returns the distinct settings of a device, which rules can vary by the node that uses it.
fn variants(cluster: &Cluster, device: ResourceId, target: &str) -> BTreeSet<Vec<String>> {
    let has_rules = cluster.resource(device).xml.descendants().any(|it| it.name() == "rule");
    let mut hosts = vec![None];
    if has_rules {
        hosts.extend((0..cluster.nodes.len()).map(|index| Some(NodeId::new(index))));
    }
    hosts.into_iter().map(|host| settings(&cluster.parameters_on(device, host), target)).collect()
}

/// Leaves out the other targets, and the secrets: those do not choose the machine, and readers of the digest could guess them.
fn settings(parameters: &Parameters, target: &str) -> Vec<String> {
    let mut kept = BTreeMap::new();
    for (name, value) in parameters.iter() {
        if **name == *PCMK_HOST_MAP.name() {
            let mut plugs = host_map(value).into_iter();
            kept.extend(
                plugs.find(|(host, _)| host.eq_ignore_ascii_case(target)).map(|(_, plug)| (name, plug)),
            );
        } else if **name != *PCMK_HOST_LIST.name() && !secret::is_secret(name) {
            kept.insert(name, secret::mask_by_form(value, &['=', ':']));
        }
    }
    kept.into_iter().map(|(name, value)| format!("{name}={value}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_within_a_value_is_no_setting() {
        let of = |url: &str| settings(&Parameters::from_iter([("url".into(), url.into())]), "n1");
        assert_eq!(of("https://admin:sesame@bmc1/"), of("https://admin:****@bmc1/"));
        assert_ne!(of("https://admin:sesame@bmc1/"), of("https://admin:sesame@bmc2/"));
    }
}
