// SPDX-License-Identifier: GPL-2.0-or-later
//! The plan of `copy`.

use super::facts::{Machine, Survey};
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
            match present {
                Some(stamp) if stamp.is_of(file) => continue,
                Some(_) if file.is_folder() => {
                    plan.warnings.push(format!(
                        "{} exists on {name} with another owner or other rights, which stay",
                        file.path
                    ));
                    continue;
                }
                _ => is_lossy |= present.is_some(),
            }
            let title =
                format!("{} {} on {name}", if present.is_some() { "replace" } else { "create" }, file.path);
            plan.obstacles.extend(check_release(machine, &bundle));
            plan.add(Step::new(title).ask([name], Request::Write(bundle)));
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

/// Releases before 0.5 would give an ACL's mask to the file's group, and make a folder of a link.
fn check_release(machine: &Machine, bundle: &[File]) -> Option<String> {
    let file = bundle.iter().rfind(|it| it.attributes.are_needed() || it.link.is_some())?;
    let harm = if file.link.is_some() {
        "cannot create the link"
    } else {
        "would drop the ACL or other attributes of"
    };
    machine.is_before_0_5().then(|| {
        format!(
            "{} has Systole {}, which {harm} {}: upgrade it first",
            machine.name, machine.facts.version, file.path
        )
    })
}
