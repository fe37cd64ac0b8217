// SPDX-License-Identifier: GPL-2.0-or-later
//! Stops the resources that a change deletes while their definitions still apply. The cluster would stop them too, but in any order, and
//! with the default timeout, after which their node is fenced.

use crate::service::find::{self, part_mut};
use advice::plan::{Effect, Plan};
use diagnostics::Failure;
use model::status::base_name;
use operations::{Equipment, Operation, listed};
use std::collections::BTreeSet;
use xml::Element;

pub(super) fn stop(resources: &[Element]) -> Operation {
    Operation::Stop { resources: resources.iter().filter_map(Element::id).map(str::to_owned).collect() }
}

/// Returns the running resources that `new` lacks as a whole. If their stop would interrupt others, it returns none, and a note.
pub(super) fn to_stop(
    plan: &Plan,
    current: &Element,
    new: &Element,
) -> Result<(Vec<Element>, Option<String>), Failure> {
    let stopped =
        plan.outcomes.iter().filter(|it| it.effect == Effect::Stopped && it.is_interrupted_by_change());
    let stopped = BTreeSet::from_iter(stopped.map(|it| base_name(&it.resource)));
    let kept = BTreeSet::from_iter(find::resources(new).filter_map(Element::id));
    let (mut doomed, mut open) =
        (Vec::new(), Vec::from_iter(current.descend(&["configuration", "resources"])));
    while let Some(parent) = open.pop() {
        for resource in parent.elements().filter(|it| merge::is_resource(it)) {
            let ids = || resource.descendants().filter_map(Element::id);
            if ids().any(|id| kept.contains(id)) {
                open.push(resource);
            } else if ids().any(|id| stopped.contains(id)) {
                doomed.push(resource.clone());
            }
        }
    }
    if doomed.is_empty() {
        return Ok((doomed, None));
    }
    let preview = match operations::preview(&stop(&doomed).into(), &mut Equipment::default()) {
        // As without quorum.
        Err(failure) if failure.code == model::ExitCode::UNSATISFIED => return Ok((Vec::new(), None)),
        preview => preview?,
    };
    if preview.refusal.is_none() && preview.collateral.iter().all(|id| stopped.contains(base_name(id))) {
        return Ok((doomed, None));
    }
    let names = listed(doomed.iter().filter_map(Element::id));
    let note = format!(
        "{names} would be stopped without regard to its order and timeouts; to avoid that, first use 'systole stop', which also \
         interrupts what depends on it"
    );
    Ok((Vec::new(), Some(note)))
}

/// Returns `cib` with these resources as they were before their stop, which a merge would take for a conflict with their deletion.
pub(super) fn as_before(cib: &Element, resources: &[Element]) -> Element {
    let mut cib = cib.clone();
    for resource in resources {
        let section = cib.child_or_insert("configuration").child_or_insert("resources");
        if let Some(now) = resource.id().and_then(|id| part_mut(section, id)) {
            *now = resource.clone();
        }
    }
    cib
}
