// SPDX-License-Identifier: GPL-2.0-or-later
//! Compares a run with the same plan on a cluster without Systole's ways to recover faster. They must get no further node fenced,
//! and leave no further service down.
//!
//! A fault meets a faster cluster at another step, and a monitor at another phase. So a harm counts only if, over several timings, the
//! other cluster never has it, or has it far less often.

use super::Run;
use crate::checks::{Kind, Violation};
use crate::machines::What;
use crate::scenario::Scenario;
use crate::workload::Workload;
use rng::Rng;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The time from the last fault to the comparison. It is longer than a boot, and shorter than `cluster-recheck-interval`.
const AFTERMATH: Duration = Duration::from_secs(14 * 60);

/// A service that keeps failing is down only if it has not run for this long.
const DOWN_AFTER: Duration = Duration::from_secs(120);

const TIMINGS: usize = 24;

/// The longest interval of a monitor.
const SHIFT_MAX: Duration = Duration::from_secs(30);

/// Overlapping transitions, triggered monitors, fencing retries and parking.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Additions {
    On,
    Off,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Harm {
    Fenced(String),
    Down(String),
}

/// Replaces the workload's short timeouts, which would hide a harm, by the defaults.
pub(super) fn configure(workload: &mut Workload, additions: Additions) {
    workload.set("crm_config", "cluster-recheck-interval", "15min");
    workload.set("rsc_defaults", "failure-timeout", "0");
    if additions == Additions::Off {
        workload.set("crm_config", "concurrent-transitions", "false");
        workload.set("crm_config", "fencing-retry-interval", "0");
        workload.set("crm_config", "node-park-threshold", "0");
    }
}

impl Run {
    /// Ends a run whose faults have been injected, without an administrator's help.
    pub(super) fn compare(&mut self, scenario: &Scenario) -> Vec<Violation> {
        let mut harms = self.aftermath();
        let mut samples = Samples { scenario, harms: BTreeMap::new() };
        harms.retain(|harm| samples.blames_additions(harm));
        let describe = |harm| {
            let (check, text) = match harm {
                Harm::Fenced(node) => ("no further fencing", format!("{node} is fenced")),
                Harm::Down(resource) => ("no further outage", format!("{resource} ends up down")),
            };
            Violation {
                kind: Kind::Liveness,
                check,
                text: format!("{text}, but not without Systole's additions"),
            }
        };
        self.broken().into_iter().chain(harms.into_iter().map(describe)).collect()
    }

    fn aftermath(&mut self) -> BTreeSet<Harm> {
        let since = self.clock();
        self.pass_to(since + AFTERMATH - DOWN_AFTER);
        let known = self.world.physics.facts().len();
        self.pass_to(since + AFTERMATH);
        self.trace_rest_if_quiet(since);
        let machines = &self.world.physics;
        let down = self.workload.wanted.iter().filter(|(id, wanted)| {
            let (nodes, begun) = match wanted.promoted {
                0 => (machines.runs_on(id), What::Started((*id).clone())),
                _ => (machines.promoted_on(id), What::Promoted((*id).clone())),
            };
            nodes.is_empty() && machines.facts().iter().skip(known).all(|fact| fact.what != begun)
        });
        down.map(|(id, _)| Harm::Down(id.clone()))
            .chain(machines.fence_targets.iter().cloned().map(Harm::Fenced))
            .collect()
    }
}

/// The outcomes of a plan's timings, each computed when it is first needed.
struct Samples<'a> {
    scenario: &'a Scenario,
    harms: BTreeMap<(Additions, usize), BTreeSet<Harm>>,
}

impl Samples<'_> {
    fn blames_additions(&mut self, harm: &Harm) -> bool {
        if self.has(Additions::Off, 0, harm) {
            return false;
        }
        let mut count = |additions, most| {
            (0..TIMINGS).filter(|&timing| self.has(additions, timing, harm)).take(most).count()
        };
        match count(Additions::Off, TIMINGS / 3) {
            0 => true,
            without if without == TIMINGS / 3 => false,
            without => count(Additions::On, TIMINGS) >= without + TIMINGS / 2,
        }
    }

    fn has(&mut self, additions: Additions, timing: usize, harm: &Harm) -> bool {
        let harms = self.harms.entry((additions, timing)).or_insert_with(|| {
            let mut run = Run::new(self.scenario, None, additions);
            run.inject(&retimed(self.scenario, timing));
            run.aftermath()
        });
        harms.contains(harm)
    }
}

/// Returns the plan with some pauses prolonged; unchanged for timing 0.
fn retimed(scenario: &Scenario, timing: usize) -> Scenario {
    let (mut retimed, mut rng, mut shift) = (scenario.clone(), Rng::new(timing as u64), Duration::ZERO);
    for moment in retimed.faults.iter_mut().filter(|_| timing > 0) {
        if shift.is_zero() || rng.one_in(3) {
            shift += rng.span(SHIFT_MAX);
        }
        moment.at += shift;
    }
    retimed
}
