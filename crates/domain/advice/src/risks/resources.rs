// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds the risks in the definitions of single resources.

use super::{Hazard, Risk, Subject};
use crate::lint::facts::{Facts, Operation, at, is_true, name};
use crate::lint::rules::agents::known;
use crate::lint::rules::operations::{interval, with_on_fail};
use crate::lint::rules::values::{self, Typing};
use model::known_agents::Provides;
use model::options::meta;
use std::collections::BTreeMap;
use xml::Element;

pub(super) fn find(facts: &Facts<'_>, found: &mut Vec<Hazard>) {
    for find in [duplicate_monitor, ignored_stops, fence_without_fencing, not_notified, local_cloned] {
        find(facts, found);
    }
    let invalid = values::violations(facts, Typing::Strict).into_iter();
    found.extend(invalid.map(|(definition, place)| Risk::InvalidValue.at(facts.subject(definition), place)));
}

fn duplicate_monitor(facts: &Facts<'_>, found: &mut Vec<Hazard>) {
    for primitive in facts.primitives() {
        let mut seen: BTreeMap<(&str, i64), &Element> = BTreeMap::new();
        for operation in facts.operations(primitive).iter().filter(|operation| interval(operation.xml) > 0) {
            let key = (operation.xml.attr("name").unwrap_or_default(), interval(operation.xml));
            if let Some(other) = seen.insert(key, operation.xml) {
                let text = format!(
                    "{}: {} and {} are both {} every {} s",
                    name(primitive),
                    name(other),
                    name(operation.xml),
                    key.0,
                    key.1 / 1000
                );
                found.push(Risk::DuplicateMonitor.at(facts.subject(primitive), at(operation.xml, text)));
            }
        }
    }
}

/// Asks the scheduler, since the setting can come from the operation, its meta-attributes, or `op_defaults` under a rule.
fn ignored_stops(facts: &Facts<'_>, found: &mut Vec<Hazard>) {
    let is_ignore = |value: Option<&str>| value.is_some_and(|it| it.eq_ignore_ascii_case("ignore"));
    let sets_it = |it: &&Element| {
        is_ignore(it.attr("on-fail")) || it.attr("name") == Some("on-fail") && is_ignore(it.attr("value"))
    };
    let default = facts.section("op_defaults").and_then(|section| section.descendants().find(sets_it));
    if default.is_none()
        && !facts.section("resources").is_some_and(|all| all.descendants().any(|it| sets_it(&it)))
    {
        return;
    }
    let (cluster, mut inherited) = (&facts.cluster, None);
    // The fencer's registration is all that runs of a fence device.
    for primitive in facts.primitives().filter(|it| facts.class(it) != "stonith") {
        let Some(id) = cluster.resource_known_as(name(primitive)) else { continue };
        if !is_ignore(cluster.meta_of(id, "stop").get("on-fail").map(|it| &**it)) {
            continue;
        }
        let stop = facts
            .operations(primitive)
            .into_iter()
            .map(|it| it.xml)
            .find(|it| it.attr("name") == Some("stop"));
        match stop.filter(|xml| default.is_none() || sets_it(xml) || xml.descendants().any(|it| sets_it(&it)))
        {
            Some(xml) => {
                let text = format!("{}: stop with on-fail=ignore", name(primitive));
                found.push(Risk::FailedStopIgnored.at(facts.subject(primitive), at(xml, text)));
            }
            None => inherited = default,
        }
    }
    let text = "op_defaults has on-fail=ignore, which also applies to stops";
    found.extend(inherited.map(|pair| Risk::FailedStopIgnored.at(Subject::Cluster, at(pair, text))));
}

fn fence_without_fencing(facts: &Facts<'_>, found: &mut Vec<Hazard>) {
    if !facts.is_fencing_enabled() {
        for Operation { resource, xml } in with_on_fail(facts, "fence") {
            let task = xml.attr("name").unwrap_or_default();
            let text = format!("{}: {task} has on-fail=fence, but fencing is disabled", name(resource));
            found.push(Risk::FenceWithoutFencing.at(facts.subject(resource), at(xml, text)));
        }
    }
}

fn clone_of<'a>(facts: &Facts<'a>, primitive: &Element) -> Option<&'a Element> {
    let holders = facts.holders(name(primitive));
    holders.into_iter().find(|holder| matches!(holder.name(), "clone" | "master"))
}

fn not_notified(facts: &Facts<'_>, found: &mut Vec<Hazard>) {
    for primitive in facts.primitives() {
        let agent = known(facts, primitive);
        if !agent.needs_notifications || is_true(facts.parameter(primitive, "ignore_missing_notifications")) {
            continue;
        }
        let notifies = |resource| {
            let default = || facts.default_in("rsc_defaults", meta::NOTIFY.name())?.attr("value");
            is_true(facts.meta(resource, meta::NOTIFY.name()).or_else(default))
        };
        let is_promotable =
            |clone: &Element| clone.name() == "master" || is_true(facts.meta(clone, meta::PROMOTABLE.name()));
        let is_bundled = facts.holders(name(primitive)).iter().any(|holder| holder.name() == "bundle");
        let missing = match clone_of(facts, primitive) {
            // A bundle takes the setting from its primitive.
            None if is_bundled && notifies(primitive) => continue,
            None => "not in a clone",
            Some(clone) if !is_promotable(clone) => "in a clone that is not promotable",
            Some(clone) if !notifies(clone) => "in a clone without notify=true",
            Some(_) => continue,
        };
        found.push(Risk::NotNotified.at(
            facts.subject(primitive),
            at(primitive, format!("{} ({}) is {missing}", name(primitive), agent.name)),
        ));
    }
}

/// File systems that only one node may mount at a time.
const LOCAL: [&str; 10] = ["ext2", "ext3", "ext4", "xfs", "btrfs", "reiserfs", "jfs", "vfat", "f2fs", "zfs"];

fn local_cloned(facts: &Facts<'_>, found: &mut Vec<Hazard>) {
    for primitive in
        facts.primitives().filter(|primitive| matches!(known(facts, primitive).provides, Provides::Mount(_)))
    {
        let Some(clone) = clone_of(facts, primitive) else { continue };
        let kind = facts.parameter(primitive, "fstype").unwrap_or_default();
        let forced = is_true(facts.parameter(primitive, "force_clones"));
        let one = facts.meta(clone, meta::CLONE_MAX.name()) == Some("1");
        if LOCAL.contains(&kind) && !forced && !one {
            found.push(Risk::LocalFilesystemCloned.at(
                facts.subject(primitive),
                at(
                    primitive,
                    format!("{} has fstype={kind} but is in clone {}", name(primitive), name(clone)),
                ),
            ));
        }
    }
}
