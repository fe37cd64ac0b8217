// SPDX-License-Identifier: GPL-2.0-or-later
//! Drain: holds a node in standby until its resources run elsewhere, and only then makes the standby permanent.

use crate::connection::Guard;
use crate::expectation::Expectation;
use crate::hold::{self, Hold, STANDBY};
use crate::preview::Stage;
use crate::runner::{Event, Runner, Until};
use crate::snapshot::{Place, Snapshot};
use crate::{listed, refusal};
use diagnostics::Failure;
use std::collections::BTreeSet;
use xml::Element;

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
    } else {
        None
    };
    match problem {
        Some(problem) if force => stage.notes.push(problem),
        Some(problem) => {
            stage.refusal = Some(refusal(format_args!("{problem}; use --force to drain {node} all the same")))
        }
        None => {}
    }
    let mut drained = Expectation::of_change(&baseline, &after);
    drained.absent = before.difference(&after).filter(is_here).cloned().collect();
    (stage, drained)
}

/// Returns the stage that ends a node's standby, and its expected end.
pub(crate) fn prepare_undrain(snapshot: &Snapshot, node: &str) -> (Stage, Expectation) {
    let mut stage = Stage::new(snapshot, Vec::new(), format!("the return of {node}"));
    stage.proposed = with_standby(&stage.proposed, node, false);
    let after = stage.settled();
    if is_in_standby(&after, node) {
        let text = format!(
            "{node} would stay in standby, because of a transient attribute ('crm_standby --node {node} --lifetime \
             reboot --delete' removes it), a failure, or an operation in progress"
        );
        stage.refusal = Some(refusal(text));
    }
    let (before, after) = (snapshot.baseline(), after.active());
    let mut returned = Expectation::of_change(&before, &after);
    returned.present =
        after.difference(&before).filter(|place| place.node == node && !place.is_promoted).cloned().collect();
    (stage, returned)
}

fn overridden(node: &str) -> String {
    format!(
        "a transient attribute keeps {node} out of standby; 'crm_standby --node {node} --lifetime reboot --delete' removes it"
    )
}

/// Returns whether a node is in standby, or will be when it is online.
pub(crate) fn is_in_standby(snapshot: &Snapshot, node: &str) -> bool {
    snapshot.cluster.node_named(node).map(|node| snapshot.cluster.node(node)).is_some_and(|node| {
        node.state.standby
            || node.attributes.get(STANDBY).and_then(|value| model::parse_bool(value)) == Some(true)
    })
}

/// Returns `cib` with a node's permanent standby set or deleted.
pub(crate) fn with_standby(cib: &Element, node: &str, is_standby: bool) -> Element {
    let mut changed = cib.clone();
    let Some(entry) = hold::node_entry(changed.child_or_insert("configuration"), node) else {
        return changed;
    };
    if is_standby {
        hold::set_standby(entry, "on");
        return changed;
    }
    let is_standby = |pair: &Element| pair.attr("name") == Some(STANDBY);
    let only_standby = |set: &Element| {
        !set.children().is_empty()
            && set.children().len() == set.elements().filter(|pair| is_standby(pair)).count()
    };
    let removed = entry.remove_elements(only_standby)
        + hold::plain_sets(entry).map(|set| set.remove_elements(is_standby)).sum::<usize>();
    if removed > 0 { changed } else { cib.clone() }
}

/// Holds a node in standby, and waits until its resources run elsewhere.
pub(crate) fn vacate(runner: &mut Runner<'_>, node: &str, force: bool) -> Result<(), Failure> {
    let before = runner.snapshot()?;
    let (stage, drained) = prepare_drain(&before, node, force);
    stage.check()?;
    runner.check_cancelled(Until::Idle)?;
    runner.hold(stage.holds)?;
    runner.report(Event::Begun);
    runner.expect(&format!("leave {node}"), &before, &drained).map(drop)
}

pub(crate) fn drain(runner: &mut Runner<'_>, node: &str, force: bool) -> Result<(), Failure> {
    let node = runner.snapshot()?.node_name(node)?;
    vacate(runner, &node, force)?;
    runner.hold_and_change(Vec::new(), Guard::Configuration, |cib| with_standby(cib, &node, true))?;
    runner.note(format!("{node} is drained; 'systole node undrain {node}' ends its standby"));
    Ok(())
}

pub(crate) fn undrain(runner: &mut Runner<'_>, node: &str) -> Result<(), Failure> {
    let before = runner.snapshot()?;
    let node = before.node_name(node)?;
    let (stage, returned) = prepare_undrain(&before, &node);
    stage.check()?;
    runner.change(Guard::Configuration, |cib| with_standby(cib, &node, false))?;
    runner.report(Event::Begun);
    runner.note(format!("{node} is no longer in standby"));
    runner.expect("settle", &before, &returned).map(drop)
}
