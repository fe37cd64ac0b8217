// SPDX-License-Identifier: GPL-2.0-or-later
//! Move: holds a resource on its new node until it runs there. Stickiness has to keep it there afterwards.

use crate::expectation::Expectation;
use crate::hold::Hold;
use crate::preview::Stage;
use crate::runner::{Event, Runner, Until};
use crate::snapshot::Snapshot;
use crate::{listed, refusal};
use diagnostics::Failure;
use model::{ExitCode, Score};
use scheduler::{Cluster, ResourceId, Variant};
use std::collections::BTreeSet;

pub(crate) struct Prepared {
    pub stage: Stage,
    /// The top-level resource, which moves as a whole.
    root: String,
    /// Only the promoted role moves.
    is_promoted: bool,
    source: String,
    moved: Expectation,
}

/// Returns `None` if the resource is on the node `to` already.
pub(crate) fn prepare(
    snapshot: &Snapshot,
    name: &str,
    to: Option<&str>,
    from: Option<&str>,
    force: bool,
) -> Result<Option<Prepared>, Failure> {
    let cluster = &snapshot.cluster;
    let [to, from] = [to, from].map(|node| node.map(|node| snapshot.node_name(node)).transpose());
    let (to, from) = (to?, from?);
    let id = snapshot.root_of(snapshot.resource(name)?);
    let root = cluster.resource(id).id.to_string();
    let promoted_on = snapshot.hosts(&root, true);
    let is_promoted = from.as_ref().map_or(!promoted_on.is_empty(), |from| promoted_on.contains(from));
    let hosts = snapshot.hosts(&root, is_promoted);
    if to.as_ref().is_some_and(|to| hosts.contains(to))
        && from.as_ref().is_none_or(|from| !hosts.contains(from))
    {
        return Ok(None);
    }
    let source = match (from, hosts.first()) {
        (Some(from), _) if hosts.contains(&from) => from,
        (Some(from), _) => return Err(refusal(format_args!("{root} is not running on {from}"))),
        (None, None) => return Err(refusal(format_args!("{root} is not running, so it cannot be moved"))),
        (None, Some(only)) if hosts.len() == 1 => only.clone(),
        (None, Some(_)) => {
            return Err(Failure::usage(format_args!(
                "{root} runs on {}; name one of them with --from",
                listed(&hosts)
            )));
        }
    };
    let addressed = |host| if is_promoted { promotion_node(cluster, id, host) } else { host };
    let ban = Hold::ban(&root, Some(addressed(&source)), is_promoted);
    let pin = to.as_deref().map(|to| Hold::pin(&root, addressed(to), is_promoted));
    let has_arrived = |after: &BTreeSet<String>| {
        !after.contains(&source)
            && after.len() >= hosts.len()
            && to.as_ref().is_none_or(|to| after.contains(to))
    };
    // Without a ban, the resource returns at once if it fails to start on the new node.
    let cause = format!("the move of {name}");
    let gentle = pin.clone().map(|pin| Stage::new(snapshot, vec![pin], cause.clone()));
    let gentle = gentle.filter(|stage| has_arrived(&stage.settled().hosts(&root, is_promoted)));
    let mut stage =
        gentle.unwrap_or_else(|| Stage::new(snapshot, pin.into_iter().chain([ban]).collect(), cause));
    stage.named = snapshot.places([id], |_| true).into_iter().map(|place| place.primitive).collect();

    let held = stage.settled();
    let arrived = held.hosts(&root, is_promoted);
    let finally = stage.released(&held).hosts(&root, is_promoted);
    if !has_arrived(&arrived) {
        let verb = if is_promoted { "be promoted" } else { "run" };
        let (place, option) = match &to {
            Some(to) => (format!("on {to}"), format!(" --node {to}")),
            None => ("on another node".to_owned(), String::new()),
        };
        let text = format!("{root} cannot {verb} {place}; 'systole explain {root}{option}' shows why");
        return Err(refusal(text));
    }
    if finally != arrived {
        let text = return_warning(snapshot, &root, &source, &finally);
        if force {
            stage.notes.push(text);
        } else {
            let remedy =
                "raise its resource-stickiness, keep it away with 'crm_resource --move', or use --force";
            stage.refusal = Some(refusal(format_args!("{text}; {remedy}")));
        }
    }
    let (before, after) = (snapshot.active(), held.active());
    let mut moved = Expectation::of_change(&snapshot.baseline(), &after);
    // A bundle's primitive and connection come back under the same names.
    let is_fixed = cluster.resource(id).variant != Variant::Bundle && to.is_some();
    moved.absent = before.difference(&after).filter(|place| place.root == root).cloned().collect();
    moved.present =
        after.difference(&before).filter(|place| place.root == root && is_fixed).cloned().collect();
    moved.anywhere.extend(after.into_iter().filter(|place| place.root == root));
    Ok(Some(Prepared { stage, root, is_promoted, source, moved }))
}

/// Returns the node to name in a constraint on the promoted role. For a bundle that is the container on `host`: like
/// Pacemaker's, the scheduler ignores such a constraint if it names the host.
fn promotion_node<'c>(cluster: &'c Cluster, root: ResourceId, host: &'c str) -> &'c str {
    let replicas = cluster.resource(root).replicas.iter();
    let on_host = replicas.filter(|replica| cluster.node_of(replica.container) == cluster.node_named(host));
    let best = on_host.max_by_key(|replica| replica.child.map(|child| cluster.role_of(child)));
    best.and_then(|replica| replica.node).map_or(host, |node| &cluster.node(node).name)
}

/// Describes where a resource would go after the move, and the constraints that draw it there.
fn return_warning(snapshot: &Snapshot, root: &str, source: &str, finally: &BTreeSet<String>) -> String {
    let cluster = &snapshot.cluster;
    let own =
        cluster.locations.iter().filter(|it| *cluster.resource(snapshot.root_of(it.resource)).id == *root);
    let attracting = own.filter(|location| {
        location
            .nodes
            .iter()
            .any(|&(node, score)| score > Score::ZERO && finally.contains(&*cluster.node(node).name))
    });
    let constraints: BTreeSet<&str> =
        attracting.filter_map(|location| location.constraint.as_deref()).collect();
    let reason = match constraints.is_empty() {
        true => "nothing keeps it on the new node".to_owned(),
        false => format!("of {}", listed(constraints)),
    };
    match finally.contains(source) {
        true => format!("{root} would move back to {source} because {reason}"),
        false => format!("{root} would move on to {} because {reason}", listed(finally)),
    }
}

pub(crate) fn run(
    runner: &mut Runner<'_>,
    name: &str,
    to: Option<&str>,
    from: Option<&str>,
    force: bool,
) -> Result<(), Failure> {
    let before = runner.snapshot()?;
    let Some(Prepared { stage, root, is_promoted, source, moved }) = prepare(&before, name, to, from, force)?
    else {
        return Ok(());
    };
    stage.check()?;
    runner.check_cancelled(Until::Idle)?;
    runner.hold(stage.holds)?;
    runner.report(Event::Begun);
    runner.expect("move", &before, &moved)?;
    runner.hold(Vec::new())?;

    // Agents may have changed scores that the first simulation could not know.
    let after = runner.snapshot()?;
    let hosts = after.hosts(&root, is_promoted);
    let finally = Snapshot::settled(after.cluster.cib.clone(), after.cluster.now).hosts(&root, is_promoted);
    runner.note(format!("{root} {} on {}", if is_promoted { "is promoted" } else { "runs" }, listed(&hosts)));
    if finally != hosts && !force {
        return Err(Failure::new(ExitCode::ERROR, return_warning(&after, &root, &source, &finally)));
    }
    Ok(())
}
