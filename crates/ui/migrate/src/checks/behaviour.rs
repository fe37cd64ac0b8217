// SPDX-License-Identifier: GPL-2.0-or-later
//! Names the deliberate differences that an unchanged configuration would meet. Each has a line in docs/pacemaker.md.
//!
//! A warning is for one that can break what works today, and that the administrator can avoid.

use crate::finding::Severity::{Note, Warning};
use crate::finding::{Finding, Severity};
use crate::source::{Facts, release_numbers};
use advice::names::listed;
use model::CompatLevel;
use model::known_agents::{self, Process, Provides};
use model::options::{cluster as option, meta};
use model::status::base_name;
use model::unit::is_unit_class;
use scheduler::{Cluster, Resource, ResourceId};
use std::collections::BTreeSet;

struct Site<'a> {
    cluster: &'a Cluster,
    /// The release of Pacemaker that is replaced.
    release: [u32; 3],
}

struct Difference {
    check: &'static str,
    severity: Severity,
    applies: Scope,
    /// `{}` stands for the resources.
    text: &'static str,
    remedy: &'static str,
}

enum Scope {
    Cluster(fn(&Site<'_>) -> bool),
    /// The primitives other than fence devices for which it holds.
    Resources(fn(&Site<'_>, ResourceId) -> bool),
}

const DIFFERENCES: &[Difference] = &[
    Difference {
        check: "unit-guard",
        severity: Warning,
        applies: Scope::Resources(is_guarded),
        text: "A start of the unit of {} is refused, or stopped again, on a node where the cluster does not run it",
        remedy: "If a script, a hook or another unit has to start it there, set refuse-manual-start=false on the resource",
    },
    Difference {
        check: "unit-jobs",
        severity: Warning,
        applies: Scope::Resources(is_trigger),
        text: "A stop of {} also stops the services that its unit has started, which Pacemaker lets run on",
        remedy: "If such a job must not be interrupted, give its unit RefuseManualStop=yes",
    },
    Difference {
        check: "unit-start",
        severity: Warning,
        applies: Scope::Resources(|site, id| !waits_after_units(site.release) && site.unit(id).is_some()),
        text: "If the unit of {} dies within 2 s of its start, Systole bans it from the node, where this Pacemaker restarts it",
        remedy: "To keep the restart, set start-failure-is-fatal=false",
    },
    Difference {
        check: "new-meta-attribute",
        severity: Warning,
        applies: Scope::Resources(has_our_settings),
        text: "Pacemaker ignores check, tolerated-failures, monitor-pid-file and notifications; Systole applies them to {}",
        remedy: "Rename the meta-attribute if it has another purpose. Otherwise set it only after the change-over",
    },
    Difference {
        check: "unit-readiness",
        severity: Note,
        applies: Scope::Resources(|site, id| waits_after_units(site.release) && site.unit(id).is_some()),
        text: "Systole reports the start of {} without this Pacemaker's wait of 2 s, unless another resource is ordered after it",
        remedy: "If a script uses the service right after its start, give the resource a check",
    },
    Difference {
        check: "monitor-events",
        severity: Note,
        applies: Scope::Resources(is_watched),
        text: "Systole notices a crash of {} at once, and not at its next monitor",
        remedy: "To leave a resource to its regular monitor, set monitor-events=false on it",
    },
    Difference {
        check: "remembered-definitions",
        severity: Note,
        applies: Scope::Resources(|site, id| {
            site.cluster.resource(id).xml.child("instance_attributes").is_some()
        }),
        text: "After an edit of {}, Systole goes on using the old parameters until the stop, also in maintenance mode",
        remedy: "",
    },
    Difference {
        check: "concurrent-transitions",
        severity: Note,
        applies: Scope::Cluster(|site| {
            site.services() > 1 && site.is_on(option::CONCURRENT_TRANSITIONS.name())
        }),
        text: "Systole does not delay a recovery for the slow action of a resource that no constraint connects with it",
        remedy: "Add constraints between resources that depend on each other, or set concurrent-transitions=false",
    },
    Difference {
        check: "orderings",
        severity: Note,
        applies: Scope::Cluster(|site| site.has_constraint("rsc_order")),
        text: "Systole keeps mandatory orderings also where Pacemaker breaks them, so it may restart more resources",
        remedy: "",
    },
    Difference {
        check: "fencing",
        severity: Note,
        applies: Scope::Cluster(|site| site.cluster.options.fencing_enabled),
        text: "Systole fences whichever node may still run resources, retries a failed fencing, and parks a node that needs \
               fencing twice for one resource",
        remedy: "To turn the last two off, set fencing-retry-interval=0 and node-park-threshold=0",
    },
    Difference {
        check: "sbd",
        severity: Note,
        applies: Scope::Cluster(|site| site.cluster.options.have_watchdog),
        text: "Systole lets SBD reset a node that has lost the cluster with resources active, and waits longer than a timeout \
               that is too short",
        remedy: "",
    },
    Difference {
        check: "every-cluster",
        severity: Note,
        applies: Scope::Cluster(|_| true),
        text: "When partitions merge, the configuration that was changed with quorum wins. Only root and hacluster can read \
               pacemaker.log",
        remedy: "",
    },
];

pub fn check(cluster: &Cluster, facts: &Facts, level: Option<CompatLevel>, findings: &mut Vec<Finding>) {
    // Several releases share a level.
    let installed = facts.software.iter().filter(|it| !it.is_systole).find_map(|it| it.pacemaker.as_deref());
    let site =
        Site { cluster, release: release_numbers(installed.unwrap_or(level.unwrap_or_default().release())) };
    for Difference { check, severity, applies, text, remedy } in DIFFERENCES {
        let text = match applies {
            Scope::Cluster(applies) => applies(&site).then(|| (*text).to_owned()),
            Scope::Resources(applies) => {
                let affected = site.primitives().filter(|&id| applies(&site, id));
                let names = BTreeSet::from_iter(affected.map(|id| base_name(&cluster.resource(id).id)));
                (!names.is_empty()).then(|| text.replace("{}", &listed(names)))
            }
        };
        findings.extend(text.map(|text| severity.finding(check, text, *remedy)));
    }
}

impl Site<'_> {
    fn primitives(&self) -> impl Iterator<Item = ResourceId> {
        let all = (0..).map(ResourceId::new).zip(&self.cluster.resources);
        all.filter(|(_, it)| it.agent.is_some() && is_service(it)).map(|(id, _)| id)
    }

    fn services(&self) -> usize {
        self.cluster.top.iter().filter(|&&id| is_service(self.cluster.resource(id))).count()
    }

    /// An agent of the class `service` may also be an init script.
    fn unit(&self, id: ResourceId) -> Option<&str> {
        let agent = self.cluster.resource(id).agent.as_ref()?;
        is_unit_class(&agent.class).then_some(&*agent.name)
    }

    fn is_on(&self, option: &str) -> bool {
        self.cluster.options.value(option).and_then(model::parse_bool) != Some(false)
    }

    fn has_constraint(&self, tag: &str) -> bool {
        self.cluster.cib.descend(&["configuration", "constraints", tag]).is_some()
    }
}

const fn is_service(resource: &Resource) -> bool {
    !resource.state.fence_device && !resource.state.removed
}

/// By `action_complete` in `execd_commands.c`, these releases repeat a monitor 2 s after a unit's start before they report it.
/// [`CompatLevel::waits_after_units`] cannot tell 2.1.10 from its predecessors, and waits there too.
fn waits_after_units(release: [u32; 3]) -> bool {
    release < [2, 1, 10] || release == [3, 0, 0]
}

/// See rule T21.
fn is_guarded(site: &Site<'_>, id: ResourceId) -> bool {
    site.unit(id).is_some_and(|unit| !unit.ends_with(".mount")) && site.cluster.refuses_manual_start(id)
}

fn is_trigger(site: &Site<'_>, id: ResourceId) -> bool {
    let suffix = site.unit(id).and_then(|unit| unit.rsplit_once('.'));
    matches!(suffix, Some((_, "timer" | "socket" | "path")))
}

fn has_our_settings(site: &Site<'_>, id: ResourceId) -> bool {
    let (supervision, settings) = (site.cluster.supervision_of(id), &site.cluster.resource(id).meta);
    supervision.check.is_some()
        || supervision.tolerated_monitors() > 0
        || meta::MONITOR_PID_FILE.configured(settings).is_some()
        || meta::NOTIFICATIONS.configured(settings).is_some()
}

fn is_watched(site: &Site<'_>, id: ResourceId) -> bool {
    let resource = site.cluster.resource(id);
    let known = resource.agent.as_ref().map(|it| known_agents::named(it.provider.as_deref(), &it.name));
    let has_events = known.is_some_and(|it| {
        it.process != Process::Unknown || matches!(it.provides, Provides::Address(_) | Provides::Mount(_))
    });
    (has_events || site.unit(id).is_some()) && meta::MONITOR_EVENTS.get(&resource.meta)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_difference_has_a_line_in_the_manual() {
        let page = std::fs::read_to_string(dev_support::root().join("docs/pacemaker.md")).unwrap();
        for Difference { check, severity, .. } in DIFFERENCES {
            assert!(page.contains(&format!("| {} `{check}` |", severity.as_str())), "{check}");
        }
    }
}
