// SPDX-License-Identifier: GPL-2.0-or-later
//! Makes a slow agent a cause when it runs into its timeout, and only of what follows from that timeout.

use super::Run;
use crate::fault::Fault;
use checker::{Action, Call};
use std::collections::BTreeSet;
use std::time::Duration;

/// The timeout of the workloads' operations, which is the default.
const TIMEOUT: Duration = Duration::from_secs(20);

/// What an action's timeout may lead to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Consequence {
    /// The resource is stopped, and with it those that depend on it.
    Recovery,
    /// A stop fails, so the action's node is fenced as well.
    Fencing,
}

/// Judges an action that `takes` this long. `survives_for` is the time for which a start goes on after it was killed.
fn consequence(action: Action, takes: Duration, survives_for: Option<Duration>) -> Option<Consequence> {
    match (action, survives_for) {
        // The stop waits for that start.
        (Action::Start, Some(late)) if late >= TIMEOUT => Some(Consequence::Fencing),
        (Action::Start, Some(_)) => Some(Consequence::Recovery),
        _ if takes <= TIMEOUT => None,
        (Action::Stop, _) => Some(Consequence::Fencing),
        _ => Some(Consequence::Recovery),
    }
}

impl Run {
    /// Records the running agents that will time out as causes. Each counts once, until the agents are mended.
    pub(super) fn note_timeouts(&mut self) {
        let (now, physics) = (self.clock(), &self.world.physics);
        if physics.slow.is_empty() && physics.unkillable.is_empty() {
            return self.timed_out.clear();
        }
        for call in physics.running_agents() {
            let Call { node, resource, action } = call;
            let name = if *action == Action::Probe { Action::Monitor } else { *action }.to_string();
            let takes = physics.slow.get(&(resource.clone(), name)).copied().unwrap_or_default();
            let Some(found) = consequence(*action, takes, physics.unkillable.get(resource).copied()) else {
                continue;
            };
            if !self.timed_out.insert((call.clone(), found == Consequence::Fencing)) {
                continue;
            }
            self.causes.add_plan(now, &BTreeSet::from([resource.clone()]));
            let equivalent = match found {
                Consequence::Recovery => Fault::Clear(resource.clone()),
                Consequence::Fencing => Fault::NoStop(resource.clone(), node.clone()),
            };
            self.causes.add(now, &equivalent);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machines::{Fact, What};
    use crate::run::Additions;
    use crate::scenario::Scenario;

    const CLONE: &str = "c9-r";

    /// Runs the faults in a settled cluster, and returns which of some invented events they explain 25 s later: the fencing of n1
    /// and of n2, and on n2 the stop of `edge` and of an independent clone.
    fn explained(faults: &[&str]) -> [bool; 4] {
        let scenario: Scenario = "# Slow agents.\nnodes 3\nseed 2\ntopology remote\n".parse().unwrap();
        let mut run = Run::new(&scenario, None, Additions::On);
        run.pass_to(Duration::from_secs(200));
        assert!(!run.causes.is_any_open());
        faults.iter().for_each(|fault| run.apply(&fault.parse().unwrap()));
        run.pass_to(Duration::from_secs(225));
        assert_eq!(run.causes.violations, []);
        let stopped = |resource: &str| What::Stopped(resource.to_owned());
        let mut facts = run.world.physics.facts().to_vec();
        [("n1", What::Fenced), ("n2", What::Fenced), ("n2", stopped("edge")), ("n2", stopped(CLONE))].map(
            |(node, what)| {
                facts.push(Fact { at: run.world.now().instant, node: node.to_owned(), what });
                run.causes.observe(run.clock(), &facts, Vec::new(), false);
                std::mem::take(&mut run.causes.violations).is_empty()
            },
        )
    }

    #[test]
    fn an_agent_that_meets_its_timeout_or_does_not_run_explains_nothing() {
        assert_eq!(
            explained(&["slow edge monitor 19", "slow c9-r stop 25", "unkillable edge 60"]),
            [false; 4]
        );
    }

    #[test]
    fn a_monitors_timeout_explains_a_recovery_but_no_fencing() {
        assert_eq!(explained(&["slow edge monitor 25"]), [false, false, true, false]);
        assert_eq!(explained(&["slow c9-r monitor 25"]), [false, false, true, true]);
    }

    #[test]
    fn a_stops_timeout_explains_the_fencing_of_its_own_node() {
        assert_eq!(explained(&["slow c9-r stop 19", "standby n1"])[..2], [false, false]);
        assert_eq!(explained(&["slow c9-r stop 25", "standby n1"])[..2], [true, false]);
    }

    #[test]
    fn a_surviving_start_explains_fencing_only_if_it_outlasts_the_stop() {
        let after = |late_s| consequence(Action::Start, Duration::ZERO, Some(Duration::from_secs(late_s)));
        assert_eq!([after(19), after(20)], [Some(Consequence::Recovery), Some(Consequence::Fencing)]);
    }
}
