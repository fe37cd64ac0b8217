// SPDX-License-Identifier: GPL-2.0-or-later
//! Drain: holds a node in standby until its resources run elsewhere, and only then makes the standby permanent.

use super::environment::{Event, Guard};
use super::expectation::Expectation;
use super::hold::Hold;
use super::runner::Runner;
use super::snapshot::{Place, Snapshot};
use super::stage::Stage;
use super::standby::{self, is_in_standby};
use super::wait::{self, Wait};
use super::{listed, refusal, replicas};
use diagnostics::Failure;
use model::ExitCode;
use std::collections::BTreeSet;

/// Returns the stage that puts a node into standby, and its expected end.
pub(crate) fn prepare_drain(snapshot: &Snapshot, node: &str, force: bool) -> (Stage, Expectation) {
    let mut stage =
        Stage::new(snapshot, vec![Hold::Standby { node: node.to_owned() }], format!("the drain of {node}"));
    let held = stage.settled();
    let (before, baseline, after) = (snapshot.active(), snapshot.baseline(), held.active());
    let is_here = |place: &&Place| place.node == node;
    let roots: BTreeSet<&String> = before.iter().filter(is_here).map(|place| &place.root).collect();
    stage.named = before
        .iter()
        .filter(|place| roots.contains(&place.root))
        .map(|place| place.primitive.clone())
        .collect();

    let stuck: BTreeSet<&String> = after.iter().filter(is_here).map(|place| &place.unit).collect();
    let remaining: BTreeSet<(&String, bool)> =
        after.iter().map(|place| (&place.unit, place.is_promoted)).collect();
    let stranded = baseline
        .iter()
        .filter(|place| !place.is_fence_device && !remaining.contains(&(&place.unit, place.is_promoted)));
    let stranded: BTreeSet<&String> = stranded.map(|place| &place.unit).collect();
    let problem = if !is_in_standby(&held, node) {
        stage.refusal = Some(refusal(overridden(node)));
        None
    } else if !stuck.is_empty() {
        Some(format!("{} would stay on {node}, being unmanaged, in maintenance or blocked", listed(stuck)))
    } else if !stranded.is_empty() {
        Some(format!(
            "{} would stop or lose the promoted role, as no other node can take over",
            listed(stranded)
        ))
    } else if let Some(outage) = roots.iter().find_map(|root| replicas::outage(snapshot, &held, root)) {
        Some(outage)
    } else {
        // Commits that wait for a standby are an outage too, and the CIB does not tell whether they do.
        let mut left =
            roots.iter().filter(|root| replicas::useless_standbys(snapshot, snapshot, root).is_empty());
        left.find(|root| !replicas::useless_standbys(snapshot, &held, root).is_empty())
            .map(|root| format!("{root} would lose its last working replica"))
    };
    match problem {
        Some(problem) if force => stage.notes.push(problem),
        Some(problem) => {
            stage.refusal = Some(refusal(format_args!("{problem}; use --force to drain {node} all the same")))
        }
        None => {}
    }
    let mut drained = stage.expectation(snapshot, &held);
    drained.absent = (&before | baseline).difference(&after).filter(is_here).cloned().collect();
    (stage, drained)
}

/// Returns the stage that ends a node's standby, and its expected end.
pub(crate) fn prepare_undrain(snapshot: &Snapshot, node: &str) -> (Stage, Expectation) {
    let mut stage = Stage::new(snapshot, Vec::new(), format!("the return of {node}"));
    stage.amend(|cib| standby::ended(cib, node));
    let after = stage.settled();
    if is_in_standby(&after, node) {
        let text = format!(
            "{node} would stay in standby, because of a transient attribute ('crm_standby --node {node} --lifetime \
             reboot --delete' removes it), a failure, or a rule"
        );
        stage.refusal = Some(refusal(text));
    }
    let returned = stage.expectation(snapshot, &after);
    (stage, returned)
}

fn overridden(node: &str) -> String {
    format!(
        "a transient attribute keeps {node} out of standby; 'crm_standby --node {node} --lifetime reboot --delete' removes it"
    )
}

/// Whether a node is in a lasting standby, and known to run nothing.
pub(crate) fn is_drained(snapshot: &Snapshot, node: &str) -> bool {
    standby::value(&snapshot.raw, node) == Some(standby::ON)
        && is_in_standby(snapshot, node)
        && occupants(snapshot, node).is_empty()
}

/// Returns the top-level resources that may be active on a node, or the node itself if nothing is known of it.
fn occupants(snapshot: &Snapshot, node: &str) -> BTreeSet<String> {
    if snapshot.cluster.node_named(node).is_some_and(|node| snapshot.cluster.node(node).state.unclean) {
        return BTreeSet::from([node.to_owned()]);
    }
    let active = snapshot.active().into_iter().filter(|place| place.node == node).map(|place| place.root);
    let stopping = snapshot.stopping().into_iter().filter(|(_, on)| *on == node);
    let stopping = stopping.filter_map(|(primitive, _)| snapshot.root_named(primitive)).map(str::to_owned);
    active.chain(stopping).chain(snapshot.work().unknown.clone()).collect()
}

/// A node that is held in standby.
pub(crate) struct Vacated {
    pub drained: Expectation,
    /// The resources that a forced drain leaves on the node.
    stuck: BTreeSet<String>,
    node: String,
}

impl Vacated {
    /// Returns the resources that keep the drain from being complete, also those that have turned up since its plan.
    pub fn unmet(&self, snapshot: &Snapshot) -> Vec<String> {
        match wait::unsettled(&self.drained, snapshot) {
            unmet if unmet.is_empty() => Vec::from_iter(&occupants(snapshot, &self.node) - &self.stuck),
            unmet => unmet,
        }
    }
}

/// Holds a node in standby, and waits until its resources run elsewhere.
pub(crate) fn vacate(
    runner: &mut Runner<'_>,
    before: &Snapshot,
    node: &str,
    force: bool,
) -> Result<Vacated, Failure> {
    let (stage, drained) = prepare_drain(before, node, force);
    stage.check()?;
    let stuck = stage.settled().active().into_iter().filter(|place| place.node == node);
    let vacated = Vacated { drained, stuck: stuck.map(|place| place.root).collect(), node: node.to_owned() };
    runner.check_cancelled()?;
    runner.watch(before, stage.roots(before));
    runner.hold(stage.holds)?;
    runner.report(Event::Begun);
    Wait::new(&format!("leave {node}"), before).until(runner, |snapshot| Ok(vacated.unmet(snapshot)))?;
    Ok(vacated)
}

pub(crate) fn drain(runner: &mut Runner<'_>, node: &str, force: bool) -> Result<(), Failure> {
    let before = wait::known_state(runner)?;
    let node = before.node_name(node)?;
    let Vacated { drained, stuck, .. } = vacate(runner, &before, &node, force)?;
    let lasting = |cib: &_| standby::with_value(cib, &node, Some(standby::ON));
    runner.hold_and_change(Vec::new(), Guard::Configuration, lasting)?;
    if !is_in_standby(&wait::conclude(runner, &before, &drained)?, &node) {
        return Err(Failure::new(
            ExitCode::ERROR,
            format_args!("another setting keeps {node} out of standby"),
        ));
    }
    let state = match stuck.is_empty() {
        true => "drained".to_owned(),
        false => format!("in standby, but still runs {}", listed(stuck)),
    };
    runner.note(format!("{node} is {state}; 'systole node undrain {node}' ends its standby"));
    Ok(())
}

pub(crate) fn undrain(runner: &mut Runner<'_>, node: &str) -> Result<(), Failure> {
    let before = wait::known_state(runner)?;
    let node = before.node_name(node)?;
    let (stage, returned) = prepare_undrain(&before, &node);
    stage.check()?;
    runner.watch(&before, stage.roots(&before));
    runner.change(Guard::Configuration, |cib| standby::ended(cib, &node))?;
    runner.report(Event::Begun);
    runner.note(format!("{node} is no longer in standby"));
    Wait::new("settle", &before).until(runner, |snapshot| Ok(wait::unsettled(&returned, snapshot)))?;
    wait::conclude(runner, &before, &returned).map(drop)
}
