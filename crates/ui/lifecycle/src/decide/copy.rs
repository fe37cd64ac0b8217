// SPDX-License-Identifier: GPL-2.0-or-later
//! The plan of `copy`.

use super::facts::Survey;
use super::plan::{Plan, Step};
use super::request::{File, Request, Stamp};
use super::sbd;
use model::NodeName;
use std::collections::BTreeMap;

/// `bundles` has each file after its folders, and `stamps` each node's present version of each file.
pub fn plan(bundles: &[Vec<File>], stamps: &BTreeMap<NodeName, Vec<Option<Stamp>>>, survey: &Survey) -> Plan {
    let mut plan = Plan::default();
    plan.warnings.extend(survey.unreachable.keys().filter_map(|name| survey.reached(name).err()));
    let mut is_lossy = false;
    for machine in survey.machines.iter().filter(|it| survey.local.as_ref() != Some(&it.name)) {
        let name = &machine.name;
        for (bundle, present) in bundles.iter().zip(stamps.get(name).into_iter().flatten()) {
            let mut bundle = bundle.clone();
            let Some(file) = bundle.last_mut() else { continue };
            if let Some(content) = file.content.as_mut().filter(|_| sbd::FILES.contains(&file.path.as_str()))
            {
                *content = sbd::for_machine(&String::from_utf8_lossy(content), machine).into_bytes();
            }
            if !present.as_ref().is_some_and(|stamp| stamp.is_of(file)) {
                is_lossy |= present.is_some();
                let title = format!(
                    "{} {} on {name}",
                    if present.is_some() { "replace" } else { "create" },
                    file.path
                );
                let guarded = bundle.iter().rfind(|it| it.attributes.are_needed());
                if let Some(file) = guarded.filter(|_| drops_attributes(&machine.facts.version)) {
                    plan.obstacles.push(format!(
                        "{name} has Systole {}, which would drop the ACL or other attributes of {}: upgrade it first",
                        machine.facts.version, file.path
                    ));
                }
                plan.add(Step::new(title).ask([name], Request::Write(bundle)));
            }
        }
    }
    if is_lossy {
        plan.risk = "this overwrites files that differ, and keeps no copy of them".to_owned();
    }
    if bundles.iter().flatten().any(|file| file.path == corosync_conf::FILE) {
        plan.afterwards.push("To bring corosync.conf into effect, run: corosync-cfgtool -R".to_owned());
    }
    plan
}

/// Releases before 0.5 ignore that part of a request, and would give an ACL's mask to the file's group.
fn drops_attributes(version: &str) -> bool {
    version.split('.').map_while(|number| number.parse::<u32>().ok()).lt([0, 5])
}
