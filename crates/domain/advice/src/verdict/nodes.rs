// SPDX-License-Identifier: GPL-2.0-or-later
//! Concerns about the cluster as a whole, and about its nodes.

use super::{Concern, Kind, Subject};
use crate::blocked;
use crate::failure::one_line;
use crate::health::{Health, ProblemKind, bundle_of};
use model::Score;
use model::options::cluster::MAINTENANCE_MODE;
use scheduler::disarming::Progress;
use scheduler::{Cluster, Node, NodeKind};

pub(super) fn concerns(cluster: &Cluster, health: &Health) -> Vec<Concern> {
    let mut found = of_cluster(cluster, health);
    found.extend(node_state::set_aside::open(&cluster.cib).map(|entry| {
        Concern::new(Kind::SetAside, Subject::Cluster, entry.title()).with_detail(entry.remedy())
    }));
    found.extend(super::tickets::concerns(cluster));
    for node in cluster.nodes.iter().filter(|node| bundle_of(cluster, node).is_none()) {
        found.extend(membership(cluster, node, health));
        found.extend(restrictions(node));
    }
    found
}

fn of_cluster(cluster: &Cluster, health: &Health) -> Vec<Concern> {
    let mut found = Vec::new();
    let mut add = |kind, title: &str, detail: &str| {
        found.push(Concern::new(kind, Subject::Cluster, title).with_detail(detail))
    };
    let options = &cluster.options;
    if let Some(problem) = health.problems.iter().find(|problem| problem.kind == ProblemKind::NoQuorum) {
        add(
            Kind::NoQuorum,
            &problem.to_string(),
            &format!(
                "no resources are started, so that none runs twice; {}",
                blocked::quorum_remedy(cluster)
            ),
        );
    }
    if cluster.dc.is_none() {
        add(Kind::NoDc, "the cluster has no DC", "nothing is recovered until the nodes have elected one");
    }
    if let Some(request) = options.disarmed {
        let title = if Progress::of(cluster).is_complete() {
            "watchdogs, fencing and recovery are suspended"
        } else {
            "disarming is requested, but not all nodes confirm it"
        };
        let end = match request.left(cluster.now).as_secs().div_ceil(60) {
            0 => "the time is over, and this ends once the nodes have quorum and have settled".to_owned(),
            minutes => format!("this ends in {minutes} min, or with 'systole disarm --end'"),
        };
        add(Kind::Disarmed, title, &end);
    }
    if MAINTENANCE_MODE.get(options) {
        add(
            Kind::Maintenance,
            "the cluster is in maintenance mode",
            "resources are not started, stopped or recovered",
        );
    }
    if options.stop_all {
        add(Kind::Disabled, "all resources are stopped", "the option stop-all-resources is set");
    }
    found
}

fn about(node: &Node, kind: Kind, predicate: &str) -> Concern {
    Concern::new(kind, Subject::Node(node.name.to_string()), format!("{} {predicate}", node.name))
}

fn membership(cluster: &Cluster, node: &Node, health: &Health) -> Option<Concern> {
    let problem = health.of_node(&node.name)?;
    Some(match problem.kind {
        ProblemKind::Unclean if node.state.online => about(node, Kind::Unclean, "must be fenced")
            .with_detail("the node is unclean, for example after a failed stop; its resources are recovered after fencing"),
        // That includes this node, until a DC has been elected.
        ProblemKind::Unclean if node.state.unseen && node.kind == NodeKind::Cluster => about(node, Kind::Lost, "has not joined yet")
            .with_detail("nothing is known about its resources; unless it joins, it is fenced, so that none runs twice"),
        ProblemKind::Unclean => about(node, Kind::Lost, "is lost")
            .with_detail("a lost node is fenced before its resources are recovered elsewhere, so that none runs twice"),
        _ if node.state.parked.is_some() => return None,
        _ if node.state.corosync_only.is_some() => Concern {
            detail: Some(blocked::pending_node(cluster)),
            command: Some(blocked::start_cluster_command(node)),
            ..Concern::new(Kind::Unavailable, problem.subject.clone(), problem.to_string())
        },
        _ => Concern::new(Kind::Unavailable, problem.subject.clone(), problem.to_string()),
    })
}

/// Lists the reasons why a node may not take over resources although it is a member.
fn restrictions(node: &Node) -> Vec<Concern> {
    let (state, mut found) = (&node.state, Vec::new());
    if let Some(series) = &state.parked {
        let command = Some(scheduler::release_command(&node.name));
        found
            .push(Concern { command, ..about(node, Kind::Parked, "is parked").with_detail(series.reason()) });
    } else if state.standby_on_fail {
        let concern = about(node, Kind::Banned, "is in standby after a failure");
        let command = Some(blocked::end_standby_command(node));
        found.push(Concern { command, ..concern.with_detail("the operation has on-fail=standby") });
    } else if state.standby && state.watchdog_problem.is_none() && !state.pending {
        found.push(about(node, Kind::Standby, "is in standby"));
    }
    if state.maintenance {
        let detail = "its resources are not started, stopped or recovered";
        found.push(about(node, Kind::Maintenance, "is in maintenance mode").with_detail(detail));
    }
    let is_alarm = |value: &str| match value.to_ascii_lowercase().as_str() {
        "red" | "yellow" => true,
        _ => value.parse().is_ok_and(|score: Score| score < Score::ZERO),
    };
    let alarms =
        node.attributes.iter().filter(|(name, value)| name.starts_with("#health") && is_alarm(value));
    let alarms: Vec<String> = alarms.map(|(name, value)| format!("{name} is {value}")).collect();
    if state.online && !alarms.is_empty() {
        let effect = if state.health < 0 { ", so resources avoid it" } else { "" };
        found.push(
            about(node, Kind::NodeHealth, "is unhealthy").with_detail(one_line(&alarms.join(", ")) + effect),
        );
    }
    found
}
