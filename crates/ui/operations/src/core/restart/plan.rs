// SPDX-License-Identifier: GPL-2.0-or-later
//! Chooses the means of a restart, and simulates it.

use crate::core::expectation::{Expectation, counts};
use crate::core::handover::Handover;
use crate::core::hold::Hold;
use crate::core::request::{Care, Restart};
use crate::core::snapshot::{Place, Places, Snapshot};
use crate::core::stage::{Stage, settled_with};
use crate::core::{marks, refusal, replicas};
use diagnostics::Failure;
use model::ExitCode;
use model::status::base_name;
use scheduler::{Resource, Variant};
use status::find::find_all;
use std::collections::BTreeSet;

/// The way in which a restart stops its subject.
#[derive(PartialEq, Eq)]
pub(crate) enum Means {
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
    pub subject: Places,
    pub means: Means,
    /// The handover that comes first, and its end.
    pub handover: Option<(Handover, Expectation)>,
    pub stop_holds: Vec<Hold>,
    pub stopped: Expectation,
    pub start_holds: Vec<Hold>,
    pub started: Expectation,
}

/// Plans a restart. An instance that is promoted hands its role over first, if another can take it.
pub(crate) fn prepare(snapshot: &Snapshot, request: &Restart) -> Result<Prepared, Failure> {
    let mut direct = prepare_direct(snapshot, request, &[])?;
    let (Some(node), Some(place), Care::Full) = (&request.node, direct.subject.first(), request.care) else {
        return Ok(direct);
    };
    let (node, root) = (snapshot.node_name(node)?, place.root.clone());
    let promoted = snapshot.hosts(&root, true);
    if !promoted.contains(&node) || direct.stage.refusal.is_some() {
        return Ok(direct);
    }
    let handover = Handover::new(snapshot, &root, &node, None);
    let mut stage =
        Stage::new(snapshot, handover.holds.clone(), format!("the restart of {}", request.resource));
    let held = stage.settled();
    let obstacle = match handover.veto(snapshot) {
        // The scheduler ignores a mark on a demotion.
        None if direct.means == Means::Mark => {
            Some("only a restart of the whole instance can hand the role over".to_owned())
        }
        None if held.hosts(&root, true).len() < promoted.len() => {
            Some("no other instance can be promoted".to_owned())
        }
        veto => veto,
    };
    if let Some(obstacle) = obstacle {
        let risk =
            format!("{root} has no promoted instance during its restart on {node}, because {obstacle}");
        direct
            .stage
            .risks
            .extend((promoted.len() == 1 && snapshot.hosts(&root, false).len() > 1).then_some(risk));
        return Ok(direct);
    }
    let mut moved = stage.expectation(snapshot, &held);
    moved.absent = (&snapshot.active() - &held.active()).into_iter().filter(|it| it.root == root).collect();
    let handed_over = Snapshot::settled(&replicas::rescored(snapshot, &held), snapshot.cluster.now);
    let mut rest = prepare_direct(&handed_over, request, &handover.holds)?;
    rest.started
        .anywhere
        .extend(handed_over.running().into_iter().filter(|it| moved.roots().contains(&it.root)));
    stage.then_follow(&rest.stage);
    (stage.is_restart, stage.named, stage.refusal) = (true, direct.stage.named, rest.stage.refusal);
    Ok(Prepared { stage, handover: Some((handover, moved)), ..rest })
}

/// Plans the stop and the start. The holds `kept` last through both.
fn prepare_direct(snapshot: &Snapshot, request: &Restart, kept: &[Hold]) -> Result<Prepared, Failure> {
    let (cluster, name) = (&snapshot.cluster, request.resource.as_str());
    let node = request.node.as_deref().map(|node| snapshot.node_name(node)).transpose()?;
    let id = snapshot.resource(name)?;
    let (resource, root) = (cluster.resource(id), cluster.resource(snapshot.cluster.root_of(id)));
    let is_collective = matches!(root.variant, Variant::Clone | Variant::Bundle);
    let is_demotion = request.is_demotion && is_collective && node.is_some();

    // A bundled resource stands for its bundle.
    let named = if root.variant == Variant::Bundle {
        vec![snapshot.cluster.root_of(id)]
    } else {
        find_all(cluster, name)
    };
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
        .filter(|cib| subject.is_disjoint(&Snapshot::settled(cib, cluster.now).active()));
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
        // The history names the operation after its first hold.
        [Hold::ban(&resource.id, None, false)].into_iter().chain(stays).collect()
    };
    let stop_holds = [kept, &holds].concat();
    let mut stage = Stage::new(snapshot, stop_holds.clone(), format!("the restart of {name}"));
    stage.is_restart = true;
    stage.named =
        snapshot.places(named.iter().copied(), |_| true).into_iter().map(|place| place.primitive).collect();

    let baseline = snapshot.baseline();
    let mut before = snapshot.active();
    before.retain(|place| baseline.contains(place) || subject.contains(place));
    let (lost, pins) = if let Some(disabled) = disabled {
        stage.amend(|_| disabled);
        (before.difference(&stage.settled().active()).cloned().collect(), Vec::new())
    } else if means == Means::Mark {
        stage.amend(|cib| marks::with_marks(cib, &subject, true));
        let restarted = stage.interrupted();
        let is_restarted = |place: &Place| restarted.contains(&(place.primitive.clone(), place.node.clone()));
        (before.iter().filter(|place| is_restarted(place)).cloned().collect(), Vec::new())
    } else {
        let held = stage.settled();
        let lost: Places = before.difference(&held.active()).cloned().collect();
        let mut back = settled_with(&held.raw, kept, cluster.now).active();
        let pins = without_late_pins(pins(&lost, &held, &back, &root.id), &lost, &held, kept);
        if !pins.is_empty() {
            back = settled_with(&held.raw, &[kept, &pins].concat(), cluster.now).active();
        }
        let (returning, running) = (counts(&back), counts(&before));
        let stranded = lost.iter().find(|it| {
            let started = (&*it.primitive, false);
            returning.get(&started) < running.get(&started)
        });
        if let (Some(Place { unit, .. }), Care::Full) = (stranded, request.care) {
            stage.refusal = Some(refusal(format_args!(
                "{unit} would not start again; 'systole explain' shows the cluster's state"
            )));
        }
        (lost, pins)
    };
    if !subject.is_subset(&lost) {
        let text =
            format!("the cluster would not restart {name} now; 'systole explain {name}' shows its state");
        stage.refusal = Some(refusal(text));
    }
    let affected: BTreeSet<&str> = lost.iter().map(|place| &*place.primitive).collect();
    let is_awaited = |place: &&Place| {
        affected.contains(&*place.primitive) && (request.care == Care::Full || !place.is_promoted)
    };
    let started = Expectation {
        present: subject.iter().filter(|place| node.is_some() && !place.is_promoted).cloned().collect(),
        anywhere: snapshot.running().iter().chain(&subject).filter(is_awaited).cloned().collect(),
        ..Expectation::default()
    };
    let stopped = Expectation { absent: lost, ..Expectation::default() };
    let start_holds = [kept, &pins].concat();
    stage.then_hold(start_holds.clone());
    stage.then_release();
    Ok(Prepared { stage, subject, means, handover: None, stop_holds, stopped, start_holds, started })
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

/// Leaves out the pins that would move a resource after its start. The agent decides which instance is promoted first, and what is
/// colocated with the role starts there.
fn without_late_pins(mut pins: Vec<Hold>, lost: &Places, held: &Snapshot, kept: &[Hold]) -> Vec<Hold> {
    for promoted in lost.iter().filter(|place| place.is_promoted) {
        let pin = |root: &str| Hold::pin(root, &promoted.node, false);
        let is_pinned = |place: &Place| place.root != promoted.root && pins.contains(&pin(&place.root));
        if !lost.iter().any(is_pinned) {
            continue;
        }
        let delay = [Hold::ban(&promoted.root, Some(&promoted.node), true)];
        let early = settled_with(&held.raw, &[kept, &pins, &delay].concat(), held.cluster.now).active();
        let here: BTreeSet<&str> =
            early.iter().filter(|place| place.node == promoted.node).map(|place| &*place.root).collect();
        let strayed = early.iter().filter(|place| !here.contains(&*place.root) && is_pinned(place));
        let late: Vec<Hold> = strayed.map(|place| pin(&place.root)).collect();
        pins.retain(|pin| !late.contains(pin));
    }
    pins
}
