// SPDX-License-Identifier: GPL-2.0-or-later
//! Restart: bans a resource until it and its dependents have stopped, then brings them back where they were.

use crate::connection::Guard;
use crate::expectation::Expectation;
use crate::hold::Hold;
use crate::preview::Stage;
use crate::request::Restart;
use crate::runner::{Event, Runner, START, STOP, Until};
use crate::snapshot::{Place, Places, Snapshot};
use crate::{listed, marks, refusal};
use diagnostics::Failure;
use model::ExitCode;
use scheduler::{Resource, Variant};
use status::find::{base_name, find_all};
use std::collections::BTreeSet;

/// The way in which a restart stops its subject.
#[derive(PartialEq, Eq)]
enum Means {
    /// Holds. `fallback` is the resource to disable if ACLs forbid them; `None` if that would stop more than the subject.
    Ban { fallback: Option<String> },
    /// Marks in the instances' history.
    Mark,
    /// The `target-role` of the request's `role_holders`.
    Role,
}

/// A restart that the scheduler would carry out.
pub(crate) struct Prepared {
    pub stage: Stage,
    /// The instances to restart.
    subject: Places,
    means: Means,
    stopped: Expectation,
    /// The holds during the start.
    pub pins: Vec<Hold>,
    started: Expectation,
}

pub(crate) fn prepare(snapshot: &Snapshot, request: &Restart) -> Result<Prepared, Failure> {
    let (cluster, name) = (&snapshot.cluster, request.resource.as_str());
    let node = request.node.as_deref().map(|node| snapshot.node_name(node)).transpose()?;
    let id = snapshot.resource(name)?;
    let (resource, root) = (cluster.resource(id), cluster.resource(snapshot.root_of(id)));
    let is_collective = matches!(root.variant, Variant::Clone | Variant::Bundle);
    let is_demotion = request.is_demotion && is_collective && node.is_some();

    // A bundled resource stands for its bundle.
    let named =
        if root.variant == Variant::Bundle { vec![snapshot.root_of(id)] } else { find_all(cluster, name) };
    let is_on_node = |place: &Place| node.as_ref().is_none_or(|node| place.node == *node);
    let on_node = |filter: fn(&Resource) -> bool| -> Places {
        snapshot.places(named.iter().copied(), filter).into_iter().filter(is_on_node).collect()
    };
    let mut subject = on_node(|_| true);
    if root.variant == Variant::Bundle {
        // The connections to the containers may be on any node.
        let containers: BTreeSet<&str> =
            root.replicas.iter().map(|it| &*cluster.resource(it.container).id).collect();
        subject.retain(|place| containers.contains(&*place.primitive));
    }
    if subject.is_empty() {
        let place = node.as_ref().map_or_else(|| "anywhere".to_owned(), |node| format!("on {node}"));
        let text = format!("{name} is not running {place} and so cannot be restarted");
        return Err(Failure::new(ExitCode::NOSUCH, text));
    }
    if !on_node(|primitive| !primitive.state.managed).is_empty() {
        return Err(refusal("Unmanaged resources cannot be restarted."));
    }
    if is_demotion {
        subject.retain(|place| place.is_promoted);
    }

    let is_in_group =
        resource.parent.is_some_and(|parent| cluster.resource(parent).variant == Variant::Group);
    let is_instance = base_name(name) != name;
    let configured = if is_collective && !is_in_group { &root.id } else { base_name(&resource.id) };
    // A member's own `target-role` can override that of a holder.
    let disabled = (!request.role_holders.is_empty())
        .then(|| marks::disabled(&cluster.cib, &request.role_holders))
        .filter(|cib| subject.is_disjoint(&Snapshot::settled(cib.clone(), cluster.now).active()));
    let means = if disabled.is_some() {
        Means::Role
    } else if root.variant == Variant::Clone && (is_in_group || is_instance) && !is_demotion {
        Means::Mark
    } else {
        let is_whole = !is_instance && (node.is_none() || !is_collective);
        Means::Ban { fallback: is_whole.then(|| configured.to_owned()) }
    };
    let holds = if means == Means::Role {
        Vec::new()
    } else if means == Means::Mark {
        // Changes nothing, but makes the DC schedule even if it ignores a history entry of its current transition.
        let node = subject.first().map(|place| place.node.clone());
        vec![Hold::Location { resource: root.id.to_string(), node, score: "0", is_promoted: false }]
    } else if is_collective {
        vec![Hold::ban(&root.id, node.as_deref(), is_demotion)]
    } else {
        // Without the stickiness of the stopped members, the rest of a group might move.
        let stays =
            subject.first().filter(|_| is_in_group).map(|place| Hold::pin(&root.id, &place.node, false));
        stays.into_iter().chain([Hold::ban(&resource.id, None, false)]).collect()
    };
    let mut stage = Stage::new(snapshot, holds, format!("the restart of {name}"));
    stage.is_restart = true;
    stage.named =
        snapshot.places(named.iter().copied(), |_| true).into_iter().map(|place| place.primitive).collect();

    let baseline = snapshot.baseline();
    let mut before = snapshot.active();
    before.retain(|place| baseline.contains(place) || subject.contains(place));
    let (lost, pins) = if let Some(disabled) = disabled {
        stage.proposed = disabled;
        (before.difference(&stage.settled().active()).cloned().collect(), Vec::new())
    } else if means == Means::Mark {
        stage.proposed = marks::with_marks(&stage.proposed, &subject, true);
        let restarted = stage.interrupted(snapshot);
        let is_restarted = |place: &Place| restarted.contains(&(place.primitive.clone(), place.node.clone()));
        (before.iter().filter(|place| is_restarted(place)).cloned().collect(), Vec::new())
    } else {
        let held = stage.settled();
        let lost: Places = before.difference(&held.active()).cloned().collect();
        let pins = pins(&lost, &held, &stage.released(&held).active(), &root.id);
        (lost, pins)
    };
    if !subject.is_subset(&lost) {
        let text =
            format!("the cluster would not restart {name} now; 'systole explain {name}' shows its state");
        stage.refusal = Some(refusal(text));
    }
    let affected: BTreeSet<&str> = lost.iter().map(|place| &*place.primitive).collect();
    let is_awaited = |place: &&Place| {
        affected.contains(&*place.primitive) && (request.awaits_promotion || !place.is_promoted)
    };
    let started = Expectation {
        present: subject.iter().filter(|place| node.is_some() && !place.is_promoted).cloned().collect(),
        anywhere: snapshot.running().iter().chain(&subject).filter(is_awaited).cloned().collect(),
        ..Expectation::default()
    };
    let stopped = Expectation { absent: lost, ..Expectation::default() };
    Ok(Prepared { stage, subject, means, stopped, pins, started })
}

/// Returns the pins that bring back the resources that would start elsewhere, since stickiness ends with the stop.
/// Dependents that keep running elsewhere meanwhile are not interrupted again.
fn pins(lost: &Places, held: &Snapshot, released: &Places, subject: &str) -> Vec<Hold> {
    let active: BTreeSet<String> = held.active().into_iter().map(|place| place.root).collect();
    let strayed = lost.difference(released).filter(|place| !place.is_promoted);
    let strayed = strayed.filter(|place| place.root == subject || !active.contains(&place.root));
    // A pin would draw further instances to the node.
    let cluster = &held.cluster;
    let is_crowding =
        |root| cluster.resource_named(root).is_some_and(|id| cluster.resource(id).instances.per_node > 1);
    let strayed = strayed.filter(|place| !is_crowding(&place.root));
    let pins: BTreeSet<(&str, &str)> = strayed.map(|place| (&*place.root, &*place.node)).collect();
    pins.into_iter().map(|(root, node)| Hold::pin(root, node, false)).collect()
}

pub(crate) fn run(runner: &mut Runner<'_>, request: &Restart) -> Result<(), Failure> {
    let before = runner.snapshot()?;
    let prepared = prepare(&before, request)?;
    prepared.stage.check()?;
    runner.check_cancelled(Until::Idle)?;
    let holds = prepared.stage.holds.clone();
    let stopped = match &prepared.means {
        Means::Role => stop_disabled(runner, &before, &prepared.stopped, &request.role_holders, true)?,
        Means::Mark => {
            let marked = |cib: &_| marks::with_marks(cib, &prepared.subject, true);
            runner.hold_and_change(holds, Guard::Everything, marked)?;
            stop_marked(runner, &before, &prepared.subject)?
        }
        Means::Ban { fallback } => match (runner.hold(holds), fallback) {
            (Ok(()), _) => {
                runner.report(Event::Begun);
                let stopped = runner.expect(STOP, &before, &prepared.stopped)?;
                runner.hold(prepared.pins.clone())?;
                stopped
            }
            (Err(failure), Some(resource)) if failure.code == ExitCode::INSUFFICIENT_PRIV => {
                let holders = marks::role_holders(&before.raw, resource);
                stop_disabled(runner, &before, &prepared.stopped, &holders, false)?
            }
            (Err(failure), _) => return Err(failure),
        },
    };
    runner.expect(START, &stopped, &prepared.started)?;
    runner.hold(Vec::new())
}

/// Disables `holders` until the expectation is met or given up. `is_requested` says that they are the request's.
fn stop_disabled(
    runner: &mut Runner<'_>,
    before: &Snapshot,
    expectation: &Expectation,
    holders: &[String],
    is_requested: bool,
) -> Result<Snapshot, Failure> {
    let failed = |verb: &str, failure: Failure| {
        let text = format!("Could not {verb} target-role for {}: {}", listed(holders), failure.code);
        Failure { details: failure.text.into_iter().collect(), ..Failure::new(failure.code, text) }
    };
    if let Err(failure) = runner.change(Guard::Configuration, |cib| marks::disabled(cib, holders)) {
        // After a lost reply, the change may have been made.
        let _ = enable(runner, before, holders);
        return Err(failed("set", failure));
    }
    runner.report(Event::Begun);
    if is_requested {
        runner.report(Event::Disabled);
    }
    let stopped = runner.expect(STOP, before, expectation);
    enable(runner, before, holders).map_err(|failure| failed("unset", failure))?;
    if is_requested {
        runner.report(Event::Enabled);
    }
    stopped
}

/// Restores the `target-role` of `holders`.
fn enable(runner: &mut Runner<'_>, before: &Snapshot, holders: &[String]) -> Result<(), Failure> {
    let mut restore = |keeps_sets| {
        runner.change(Guard::Nothing, |cib| marks::enabled(cib, holders, &before.raw, keeps_sets))
    };
    match restore(false) {
        // The right to write an nvpair covers the creation of its set, but not the removal.
        Err(failure) if failure.code == ExitCode::INSUFFICIENT_PRIV => restore(true),
        result => result,
    }
}

/// Waits until the stops have replaced the marks, and removes those that remain otherwise.
fn stop_marked(runner: &mut Runner<'_>, before: &Snapshot, subject: &Places) -> Result<Snapshot, Failure> {
    runner.report(Event::Begun);
    let marked = Snapshot { raw: marks::with_marks(&before.raw, subject, true), ..before.clone() };
    let stopped = runner.wait(STOP, &marked, Until::Idle, None, |_, snapshot| {
        let left = snapshot.map(|snapshot| marks::still_marked(&snapshot.raw, subject));
        let units = left.map(|left| left.into_iter().map(|place| place.unit).collect::<BTreeSet<_>>());
        Ok(units.map(Vec::from_iter))
    });
    if stopped.is_err() {
        runner
            .hold_and_change(Vec::new(), Guard::Everything, |cib| marks::with_marks(cib, subject, false))?;
    }
    stopped
}
