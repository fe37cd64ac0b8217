// SPDX-License-Identifier: GPL-2.0-or-later
//! Clean-up: the nodes forget failures, and probe those resources again.

use super::environment::Event;
use super::runner::Runner;
use super::snapshot::{Selection, Snapshot};
use super::stage::Stage;
use super::vigil::is_member;
use super::wait::{self, Seen};
use super::{listed, refusal, settle};
use advice::health;
use diagnostics::Failure;
use messages::attrd::{Body, ClearFailure};
use messages::failures::is_failure;
use model::status::base_name;
use scheduler::{Node, NodeKind};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::time::Duration;
use xml::Element;

/// The time without progress after which [`find_again`] gives up.
const PROBE_PATIENCE: Duration = Duration::from_secs(30);

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CleanUp {
    /// `None` for all resources.
    pub resource: Option<String>,
    /// `None` for all nodes.
    pub node: Option<String>,
    /// Probes the resource also where it has not failed.
    pub is_refresh: bool,
}

/// The fail counts and operation histories that a clean-up removes.
pub(super) struct Traces {
    counts: Vec<ClearFailure>,
    /// Each `lrm_resource` with its node.
    histories: Vec<(String, Element)>,
    /// The nodes that have failures, but cannot be asked. Only their history tells what a lost one may still run.
    absent: Vec<String>,
}

fn clearing(node: &Node, resource: Option<&str>) -> ClearFailure {
    ClearFailure {
        resource: resource.map(str::to_owned),
        host: Some(node.name.to_string()),
        is_remote: node.kind != NodeKind::Cluster,
        ..ClearFailure::default()
    }
}

fn has_count(node: &Node, clear: &ClearFailure) -> bool {
    node.attributes.keys().any(|name| is_failure(name, clear))
}

/// Returns what identifies the results of a history that only a new action replaces.
fn results(history: &Element) -> impl Iterator<Item = [Option<&str>; 3]> {
    let last = history.elements().filter(|record| record.id().is_some_and(|id| id.contains("_last_")));
    last.map(|record| ["id", "call-id", "transition-key"].map(|name| record.attr(name)))
}

impl Traces {
    pub fn find(snapshot: &Snapshot, request: &CleanUp) -> Result<Traces, Failure> {
        let cluster = &snapshot.cluster;
        let subject = request.resource.as_deref().map(|name| snapshot.select(name)).transpose()?;
        let only = request.node.as_deref().map(|name| snapshot.node_name(name)).transpose()?;
        let is_meant = |id: &str| {
            let has = |it: &Selection| it.primitives.contains(id) || it.primitives.contains(base_name(id));
            subject.as_ref().is_none_or(has)
        };
        let names =
            subject.as_ref().map_or(vec![None], |it| it.primitives.iter().map(|it| Some(&**it)).collect());
        let failed =
            BTreeSet::from_iter(cluster.failed.iter().map(|it| (&*it.node, base_name(&it.resource))));
        let mut traces = Traces { counts: Vec::new(), histories: Vec::new(), absent: Vec::new() };
        for node in cluster.nodes.iter().filter(|node| only.as_ref().is_none_or(|only| node.name == **only)) {
            let has_failed = |id: &str| {
                failed.contains(&(&*node.name, base_name(id))) || has_count(node, &clearing(node, Some(id)))
            };
            let mut histories = cluster.node_history(&node.name).filter(|history| {
                history.id().is_some_and(|id| is_meant(id) && (request.is_refresh || has_failed(id)))
            });
            if !is_member(node) {
                traces.absent.extend(histories.next().map(|_| node.name.to_string()));
                continue;
            }
            traces.histories.extend(histories.map(|history| (node.name.to_string(), history.clone())));
            traces
                .counts
                .extend(names.iter().map(|name| clearing(node, *name)).filter(|it| has_count(node, it)));
        }
        Ok(traces)
    }

    fn roots(&self, snapshot: &Snapshot) -> BTreeSet<String> {
        let ids = self.histories.iter().filter_map(|(_, history)| history.id());
        ids.filter_map(|id| snapshot.root_named(id)).map(str::to_owned).collect()
    }

    /// Returns the resources and nodes of which a trace is left.
    fn left(&self, snapshot: &Snapshot) -> BTreeSet<String> {
        let cluster = &snapshot.cluster;
        let is_kept = |(node, old): &&(String, Element)| {
            let mut same = cluster.node_history(node).filter(|new| new.id() == old.id()).flat_map(results);
            same.any(|result| results(old).any(|it| it == result))
        };
        let is_counted = |clear: &&ClearFailure| {
            let node = clear.host.as_deref().and_then(|name| cluster.node_named(name));
            node.is_some_and(|node| has_count(cluster.node(node), clear))
        };
        let histories = self.histories.iter().filter(is_kept).filter_map(|(_, history)| history.id());
        let counts = self.counts.iter().filter(is_counted);
        histories
            .chain(counts.filter_map(|it| it.resource.as_deref().or(it.host.as_deref())))
            .map(str::to_owned)
            .collect()
    }

    /// Returns `None` if there is nothing to do. The plan assumes that each probe finds what the CIB shows.
    pub fn stage(&self, snapshot: &Snapshot) -> Result<Option<Stage>, Failure> {
        let absent = listed(&self.absent);
        if self.histories.is_empty() && self.counts.is_empty() {
            return match self.absent.is_empty() {
                true => Ok(None),
                false => Err(refusal(format_args!(
                    "{absent} cannot be asked for a clean-up; see 'systole status'"
                ))),
            };
        }
        let mut stage = Stage::new(snapshot, Vec::new(), "the clean-up".to_owned());
        let running = BTreeSet::from_iter(snapshot.running().into_iter().map(|it| (it.node, it.primitive)));
        stage.amend(|cib| {
            self.histories.iter().fold(cib.clone(), |cib, (node, history)| {
                let id = history.id().unwrap_or_default();
                let is_running = running.contains(&(node.clone(), id.to_owned()));
                advice::edit::cleaned_up(&cib, id, node, is_running).unwrap_or(cib)
            })
        });
        stage
            .notes
            .extend((!absent.is_empty()).then(|| format!("{absent} cannot be asked, and is left out")));
        Ok(Some(stage))
    }
}

pub(super) fn run(runner: &mut Runner<'_>, request: &CleanUp) -> Result<(), Failure> {
    let before = runner.snapshot()?;
    let traces = Traces::find(&before, request)?;
    let Some(stage) = traces.stage(&before)? else { return Ok(()) };
    let roots = traces.roots(&before);
    runner.check_cancelled()?;
    runner.watch(&before, &roots | &stage.roots(&before));
    // A count that outlasted its history would ban the resource without a visible reason.
    for clear in &traces.counts {
        runner.environment.change_attributes(Body::ClearFailure(clear.clone()))?;
    }
    for (node, history) in &traces.histories {
        runner.environment.forget_history(&before.cluster, node, history)?;
    }
    runner.report(Event::Begun);
    let reached = settle::until(runner, "be probed", [&before; 2], |now| traces.left(now))?;
    // Another cause may keep a resource down, which a clean-up has not promised to end.
    let health = health::health(&reached.cluster, &[]);
    let (down, up) = roots.into_iter().partition::<BTreeSet<_>, _>(|root| settle::is_down(&health, root));
    settle::confirm(runner, &before, &reached, &up)?;
    for (root, problem) in down.iter().filter_map(|root| Some((root, health.of_resource(root)?))) {
        runner.note(format!("warning: {problem}; 'systole explain {root}' shows why"));
    }
    Ok(())
}

/// Has the cluster find out where these top-level resources run, after a time in which a person may have moved them.
///
/// A probe replaces the record of the parameters with which a resource was started, and so would hide an edit. So a node that runs one is
/// only asked if another is found to run it too. Failures stay.
pub(super) fn find_again(runner: &mut Runner<'_>, roots: &BTreeSet<String>) -> Result<(), Failure> {
    let places =
        |it: &Snapshot| BTreeSet::from_iter(it.active().into_iter().map(|it| (it.node, it.primitive)));
    let before = runner.snapshot()?;
    let (known, cluster) = (places(&before), &before.cluster);
    let failed = BTreeSet::from_iter(cluster.failed.iter().map(|it| (&*it.node, base_name(&it.resource))));
    let mut histories = Traces::find(&before, &CleanUp { is_refresh: true, ..CleanUp::default() })?.histories;
    histories.retain(|(node, history)| {
        let id = history.id().unwrap_or_default();
        history.attr("class") != Some("stonith")
            && before.root_named(id).is_some_and(|root| roots.contains(root))
            && !failed.contains(&(node.as_str(), base_name(id)))
    });
    let primitive = |history: &Element| base_name(history.id().unwrap_or_default()).to_owned();
    let (mut active, idle): (Vec<_>, Vec<_>) = histories
        .into_iter()
        .partition(|(node, history)| known.contains(&(node.clone(), primitive(history))));
    let found = &places(&probe(runner, &before, idle)?) - &known;
    let moved = BTreeSet::from_iter(found.into_iter().map(|(_, primitive)| primitive));
    active.retain(|(_, history)| moved.contains(&primitive(history)));
    probe(runner, &before, active).map(drop)
}

/// Returns the state once these histories are made anew.
fn probe(
    runner: &mut Runner<'_>,
    before: &Snapshot,
    histories: Vec<(String, Element)>,
) -> Result<Snapshot, Failure> {
    for (node, history) in &histories {
        runner.check_cancelled()?;
        runner.environment.forget_history(&before.cluster, node, history)?;
    }
    let (traces, mut fewest) = (Traces { counts: Vec::new(), histories, absent: Vec::new() }, usize::MAX);
    let roots = traces.roots(before);
    let probed = wait::poll(runner, PROBE_PATIENCE, |_, now| {
        let open = traces.left(now).len() + roots.intersection(&now.work().unknown).count();
        Ok(match std::mem::replace(&mut fewest, open) {
            _ if open == 0 => Seen::Reached,
            last if open < last => Seen::Progress,
            _ => Seen::Nothing,
        })
    })?;
    probed.map_err(|_| Failure::new(model::ExitCode::TIMEOUT, "a probe does not end"))
}
