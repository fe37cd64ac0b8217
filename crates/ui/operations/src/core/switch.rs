// SPDX-License-Identifier: GPL-2.0-or-later
//! Start and stop: lasting changes of `target-role`.

use super::runner::Runner;
use super::snapshot::{Selection, Snapshot};
use super::stage::Stage;
use super::{listed, marks, refusal, settle, wait};
use advice::health::{self, is_disabled};
use diagnostics::Failure;
use std::cell::LazyCell;
use std::collections::BTreeSet;
use xml::Element;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Direction {
    Start,
    Stop,
}

pub(crate) struct Switch {
    direction: Direction,
    subjects: Vec<Selection>,
    /// The resources whose `target-role` changes.
    holders: Vec<String>,
}

impl Switch {
    pub fn new(snapshot: &Snapshot, direction: Direction, names: &[String]) -> Result<Switch, Failure> {
        let subjects = names.iter().map(|name| snapshot.select(name)).collect::<Result<Vec<_>, _>>()?;
        settle::check_quorum(snapshot)?;
        let mut holders = Vec::new();
        for subject in &subjects {
            let all = marks::role_holders(&snapshot.raw, &subject.id);
            if marks::is_held(&snapshot.raw, &all) {
                return Err(refusal(format_args!("{} is being restarted; try again afterwards", subject.id)));
            }
            let is_off = |holder: &String| {
                let holder =
                    Selection { id: holder.clone(), root: subject.root.clone(), primitives: BTreeSet::new() };
                holder.resources(snapshot).any(|id| is_disabled(&snapshot.cluster, id))
            };
            holders
                .extend(all.into_iter().filter(|holder| is_off(holder) == (direction == Direction::Start)));
        }
        Ok(Switch { direction, subjects, holders })
    }

    pub fn edit(&self, cib: &Element) -> Element {
        match self.direction {
            Direction::Start => marks::with_role(cib, &self.holders, marks::STARTED),
            Direction::Stop => marks::disabled(cib, &self.holders),
        }
    }

    fn roots(&self) -> BTreeSet<String> {
        self.subjects.iter().map(|subject| subject.root.clone()).collect()
    }

    /// Returns the subjects that are not as wanted.
    fn unmet(&self, snapshot: &Snapshot) -> BTreeSet<String> {
        let places = match self.direction {
            Direction::Start => snapshot.running(),
            Direction::Stop => snapshot.active(),
        };
        let (health, stopping) =
            (LazyCell::new(|| health::health(&snapshot.cluster, &[])), snapshot.stopping());
        let is_unmet = |subject: &&Selection| {
            let is_active = places.iter().any(|place| subject.primitives.contains(&place.primitive));
            match self.direction {
                Direction::Start => {
                    !is_active || (subject.id == subject.root && settle::is_down(&health, &subject.root))
                }
                Direction::Stop => {
                    is_active || stopping.iter().any(|(name, _)| subject.primitives.contains(*name))
                }
            }
        };
        self.subjects.iter().filter(is_unmet).map(|subject| subject.id.clone()).collect()
    }

    /// Returns `None` if there is nothing to do.
    pub fn stage(&self, snapshot: &Snapshot) -> Option<Stage> {
        let is_busy = !self.roots().is_disjoint(&snapshot.work().busy);
        if self.holders.is_empty() && !is_busy && self.unmet(snapshot).is_empty() {
            return None;
        }
        let verb = if self.direction == Direction::Start { "start" } else { "stop" };
        let cause = format!("the {verb} of {}", listed(self.subjects.iter().map(|subject| &subject.id)));
        let mut stage = Stage::new(snapshot, Vec::new(), cause);
        stage.is_stop = self.direction == Direction::Stop;
        stage.amend(|cib| self.edit(cib));
        stage.named = self.subjects.iter().flat_map(|subject| subject.primitives.clone()).collect();
        let after = stage.settled();
        stage.refusal = self.subjects.iter().find_map(|subject| self.obstacle(&after, subject)).map(refusal);
        if self.direction == Direction::Stop {
            let devices =
                snapshot.active().into_iter().filter(|it| it.is_fence_device).map(|it| it.primitive);
            let devices = BTreeSet::from_iter(devices.filter(|it| stage.named.contains(it)));
            let risk = format!("no node can be fenced with {} while it is stopped", listed(&devices));
            stage.risks.extend((!devices.is_empty()).then_some(risk));
        } else {
            let running = after.running();
            let is_left =
                |it: &&Selection| !running.iter().any(|place| it.primitives.contains(&place.primitive));
            let left = self.subjects.iter().filter(is_left);
            stage
                .notes
                .extend(left.map(|it| format!("{} is enabled, but nothing in this plan starts it", it.id)));
        }
        Some(stage)
    }

    /// Says why the change would not have its effect.
    fn obstacle(&self, after: &Snapshot, subject: &Selection) -> Option<String> {
        let (cluster, Selection { id, root, .. }) = (&after.cluster, subject);
        let is_start = self.direction == Direction::Start;
        if is_start && id != root && cluster.resource_named(root).is_some_and(|it| is_disabled(cluster, it)) {
            return Some(format!("{id} is part of {root}, which is stopped; run 'systole start {root}'"));
        }
        let parts = || subject.parts(after).map(|part| (part, &cluster.resource(part).state));
        if parts().any(|(part, _)| is_disabled(cluster, part) == is_start) {
            return Some(format!(
                "a rule or a shared set decides the target-role of {id}; change that in the configuration"
            ));
        }
        let (_, state) =
            parts().find(|(_, state)| !state.managed && state.active_on.is_empty() == is_start)?;
        Some(match (state.blocked, state.maintenance) {
            (true, _) => format!("{id} is blocked; 'systole status' shows the way out"),
            (_, true) => format!("{id} is in maintenance; end that first, with 'systole maintenance off'"),
            _ => format!("{id} is unmanaged, so the cluster neither starts nor stops it"),
        })
    }
}

pub(super) fn run(runner: &mut Runner<'_>, direction: Direction, names: &[String]) -> Result<(), Failure> {
    let before = wait::known_state(runner)?;
    let switch = Switch::new(&before, direction, names)?;
    let Some(stage) = switch.stage(&before) else { return Ok(()) };
    let changed = settle::change(runner, &before, &stage, |cib| switch.edit(cib))?;
    let names = switch.subjects.iter().map(|it| it.id.as_str()).collect::<Vec<_>>().join(" ");
    let back = match direction {
        Direction::Start => format!("The change stays, and 'systole stop {names}' takes it back"),
        Direction::Stop => format!("The change stays, and 'systole start {names}' takes it back"),
    };
    follow(runner, &switch, &stage, [&before, &changed]).map_err(|failure| failure.with_detail(back))
}

fn follow(
    runner: &mut Runner<'_>,
    switch: &Switch,
    stage: &Stage,
    [before, changed]: [&Snapshot; 2],
) -> Result<(), Failure> {
    if switch.direction == Direction::Start {
        let reached = settle::until(runner, "start", [before, changed], |now| switch.unmet(now))?;
        return settle::confirm(runner, before, &reached, &switch.roots());
    }
    // The dependents that only restart, or move, have to be back too.
    let dependents = stage.expectation(before, &stage.settled());
    settle::until(runner, "stop", [before, changed], |now| match switch.unmet(now) {
        names if names.is_empty() => BTreeSet::from_iter(dependents.unmet(now)),
        names => names,
    })?;
    for Selection { id, .. } in &switch.subjects {
        runner.note(format!("{id} is stopped, and stays so until 'systole start {id}'"));
    }
    Ok(())
}
