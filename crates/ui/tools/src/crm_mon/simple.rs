// SPDX-License-Identifier: GPL-2.0-or-later
//! `--simple-status`: Pacemaker 2.1's line for monitoring systems. It judges only the nodes and the DC.

use super::source::Answer;
use diagnostics::Failure;
use model::ExitCode;
use scheduler::{Cluster, NodeState};

/// The exit codes of Nagios plugins.
const WARNING: ExitCode = ExitCode::new(1);
const CRITICAL: ExitCode = ExitCode::new(2);

pub(super) fn status(answer: Result<&Answer, Failure>) -> (ExitCode, String) {
    let cause = match answer {
        Ok(Answer::Status(snapshot)) => return of_cluster(&snapshot.cluster),
        Ok(Answer::Unusable(why)) => why.clone(),
        Ok(Answer::Health(_) | Answer::Away) => ExitCode::DISCONNECT.to_string(),
        Ok(Answer::NoCib(failure)) => failure.code.to_string(),
        Err(failure) => failure.code.to_string(),
    };
    (CRITICAL, format!("CLUSTER CRIT: Connection to cluster failed: {cause}"))
}

fn of_cluster(cluster: &Cluster) -> (ExitCode, String) {
    let offline = cluster.nodes.iter().filter(|node| !node.state.online);
    let offline = offline.map(|node| format!("offline node: {}", node.name)).collect::<Vec<_>>().join(" ");
    let mut problems = vec![if cluster.dc.is_none() { "No DC" } else { "" }, &offline];
    problems.retain(|problem| !problem.is_empty());
    if !problems.is_empty() {
        return (WARNING, format!("CLUSTER WARN: {}", problems.join(", ")));
    }
    let count = |is_counted: fn(&NodeState) -> bool| {
        cluster.nodes.iter().filter(|node| is_counted(&node.state)).count()
    };
    let counted = |count: usize, noun: &str| format!("{count} {noun}{}", if count == 1 { "" } else { "s" });
    let mut parts = vec![counted(count(|node| !node.standby && !node.maintenance), "node") + " online"];
    let resting = [
        (count(|node| node.standby), "standby node"),
        (count(|node| node.maintenance && !node.standby), "maintenance node"),
    ];
    parts.extend(
        resting.into_iter().filter(|(count, _)| *count > 0).map(|(count, noun)| counted(count, noun)),
    );
    parts.push(counted(status::Counts::of(cluster).instances, "resource instance") + " configured");
    (ExitCode::OK, format!("CLUSTER OK: {}", parts.join(", ")))
}
