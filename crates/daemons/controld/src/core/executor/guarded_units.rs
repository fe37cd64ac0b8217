// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds the systemd units that only the cluster may start (rule T21).

use model::unit::is_unit_class;
use scheduler::{Cluster, ResourceId};
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// The elements whose removal or change can remove or change a primitive.
const HOLDERS: [&str; 8] =
    ["configuration", "resources", "bundle", "clone", "master", "group", "primitive", "template"];

/// Whether a part of the CIB, or a change of it, defines a unit.
pub(super) fn has_units(element: &Element) -> bool {
    let mut definitions = element.descendants().filter(|it| matches!(it.name(), "primitive" | "template"));
    definitions.any(|it| it.attr("class").is_some_and(is_unit_class))
}

/// Whether a `<change>` may add a use of a template, or remove or alter a resource.
pub(super) fn alters_resources(change: &Element) -> bool {
    if change.attr("operation") == Some("create") {
        return change.descendants().any(|it| it.name() == "primitive" && it.attr("template").is_some());
    }
    let last_step = change.attr("path").and_then(|path| path.rsplit('/').next()).unwrap_or_default();
    HOLDERS.contains(&last_step.split_once('[').map_or(last_step, |(name, _)| name))
}

/// Returns the units of which every resource is managed, and is meant to run once. Each has the IDs of its resources.
pub(super) fn of(cluster: &Cluster) -> BTreeMap<String, Vec<String>> {
    let (mut guarded, mut exempt) = (BTreeMap::<_, Vec<_>>::new(), BTreeSet::new());
    for (id, resource) in (0..).map(ResourceId::new).zip(&cluster.resources) {
        let Some(agent) = resource.agent.as_ref().filter(|agent| is_unit_class(&agent.class)) else {
            continue;
        };
        let is_guarded = resource.state.managed && cluster.refuses_manual_start(id);
        // Only with its suffix does a template stand for its instance `pacemaker`.
        let unit = agent.name.strip_suffix(".service").filter(|it| !it.ends_with('@')).unwrap_or(&agent.name);
        if is_guarded {
            guarded.entry(unit.to_owned()).or_default().push(resource.id.to_string());
        } else {
            exempt.insert(unit);
        }
    }
    guarded.retain(|unit, _| !exempt.contains(unit.as_str()));
    guarded
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_unit_has_all_its_resources_and_no_guard_if_one_is_cloned() {
        let unit = |id: &str, name: &str| format!("<primitive id='{id}' class='systemd' type='{name}'/>");
        let resources = [unit("a", "shop"), unit("b", "shop.service"), unit("c", "time")].concat();
        let text = format!(
            "<cib><configuration><resources>{resources}<clone id='all'>{}</clone></resources></configuration></cib>",
            unit("d", "time")
        );
        let cluster = scheduler::unpack(&xml::parse(&text).unwrap(), model::WallTime::from_secs(0)).0;
        assert_eq!(of(&cluster), [("shop".to_owned(), vec!["a".to_owned(), "b".to_owned()])].into());
    }
}
