// SPDX-License-Identifier: GPL-2.0-or-later
//! Coverage of the daemons' states ([`MachineState`]). A fault covers a state if a daemon on any node is in that state
//! when the fault is injected.

use crate::timeline::{Entry, Event, Journal};
use crate::{Fault, Outcome, Scenario};
use messages::core::Service;
use model::MachineState;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// A count per state.
#[derive(Clone, Debug, Default)]
struct Counts(BTreeMap<MachineState, usize>);

impl Counts {
    fn count<'a>(&mut self, states: impl Iterator<Item = &'a BTreeSet<MachineState>>) {
        for state in states.flatten().collect::<BTreeSet<_>>() {
            *self.0.entry(*state).or_default() += 1;
        }
    }

    fn merge(&mut self, others: &Counts) {
        for (state, count) in &others.0 {
            *self.0.entry(*state).or_default() += count;
        }
    }

    fn of(&self, state: MachineState) -> usize {
        self.0.get(&state).copied().unwrap_or(0)
    }

    fn row(&self, f: &mut fmt::Formatter<'_>, name: &str, states: &[MachineState]) -> fmt::Result {
        write!(f, "| {name} |")?;
        states.iter().try_for_each(|state| write!(f, " {} |", self.of(*state)))?;
        writeln!(f)
    }
}

/// Per state, the number of runs that reached it and the number of faults of each kind injected in it.
#[derive(Clone, Debug, Default)]
pub struct Coverage {
    reached: Counts,
    met: BTreeMap<String, Counts>,
}

impl Coverage {
    /// Adds a run's coverage. Does nothing if the run has no journal.
    pub fn add(&mut self, scenario: &Scenario, outcome: &Outcome) {
        let Some(Journal { entries }) = &outcome.journal else { return };
        self.reached.count(entries.iter().filter_map(|entry| match &entry.event {
            Event::States(_, states) => Some(states),
            _ => None,
        }));
        let mut entries = entries.iter().peekable();
        let mut daemons: BTreeMap<(u32, Service), &BTreeSet<MachineState>> = BTreeMap::new();
        for moment in &scenario.faults {
            // Exclude events at the time of the fault: they are its effects.
            while let Some(Entry { node, event, .. }) = entries.next_if(|entry| entry.at < moment.at) {
                match event {
                    Event::States(service, states) => _ = daemons.insert((*node, *service), states),
                    Event::Ended(service) => _ = daemons.remove(&(*node, *service)),
                    Event::PowerLost => daemons.retain(|(on, _), _| on != node),
                    _ => {}
                }
            }
            self.met.entry(kind(&moment.fault)).or_default().count(daemons.values().copied());
        }
    }

    /// Adds the coverage of other runs.
    pub fn merge(&mut self, others: &Coverage) {
        self.reached.merge(&others.reached);
        for (fault, counts) in &others.met {
            self.met.entry(fault.clone()).or_default().merge(counts);
        }
    }

    /// Returns the kinds of faults never injected in a state.
    fn strangers(&self, state: MachineState) -> Vec<&str> {
        self.met.iter().filter(|(_, met)| met.of(state) == 0).map(|(fault, _)| fault.as_str()).collect()
    }
}

/// Returns the fault's scenario keyword. Killing each daemon counts as a separate kind.
fn kind(fault: &Fault) -> String {
    let words = if matches!(fault, Fault::Kill(..) | Fault::Doom(..)) { 2 } else { 1 };
    fault.to_string().split(' ').take(words).collect::<Vec<_>>().join(" ")
}

/// Prints a table per state machine, then the gaps in coverage.
impl fmt::Display for Coverage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut all = Vec::new();
        for &(machine, states) in MachineState::MACHINES {
            let names: Vec<&str> = states.iter().map(|state| state.name()).collect();
            writeln!(f, "| {machine} | {} |\n|---|{}", names.join(" | "), "--:|".repeat(names.len()))?;
            self.reached.row(f, "*runs that reached it*", states)?;
            self.met.iter().try_for_each(|(fault, met)| met.row(f, fault, states))?;
            writeln!(f)?;
            all.extend(states.iter().map(|state| (*state, format!("{machine}, {}", state.name()))));
        }
        let (reached, never): (Vec<_>, Vec<_>) =
            all.iter().partition(|(state, _)| self.reached.of(*state) > 0);
        writeln!(f, "{} of {} states were reached.", reached.len(), all.len())?;
        never.iter().try_for_each(|(_, name)| writeln!(f, "- {name}: never"))?;
        let gaps: Vec<_> = reached.iter().map(|(state, name)| (name, self.strangers(*state))).collect();
        let pairs = reached.len() * self.met.len();
        let missing: usize = gaps.iter().map(|(_, faults)| faults.len()).sum();
        writeln!(
            f,
            "\n{} of {pairs} pairs of a fault and one of those states were reached.",
            pairs - missing
        )?;
        for (name, faults) in gaps.iter().filter(|(_, faults)| !faults.is_empty()) {
            let faults =
                if faults.len() == self.met.len() { "any fault".to_owned() } else { faults.join(", ") };
            writeln!(f, "- {name}: never with {faults}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch;

    fn coverage(faults: &str) -> Coverage {
        let scenario: Scenario = format!("# A test.\nnodes 3\nseed 2\n{faults}").parse().unwrap();
        let mut coverage = Coverage::default();
        coverage.add(&scenario, &watch(&scenario));
        coverage
    }

    #[test]
    fn a_fault_meets_what_was_before_it_and_not_what_it_has_caused() {
        let met = coverage("60 crash n1\n60 crash n2\n60 crash n3\n61 start n1\n").met;
        for state in [MachineState::Leads, MachineState::Idle, MachineState::Follows, MachineState::WriterWon]
        {
            assert_eq!((met["crash"].of(state), met["start"].of(state)), (3, 0), "{state:?}");
        }
    }

    #[test]
    fn a_fault_during_a_fencing_meets_the_machines_of_both_daemons() {
        let found = coverage("59 slow-switch n3 20\n60 crash n3\n70 kill pacemaker-attrd n1 0\n");
        for state in [MachineState::Exec, MachineState::FencingAwaited, MachineState::Walks] {
            assert_eq!(found.strangers(state), ["crash", "slow-switch"], "{state:?}");
        }
    }

    #[test]
    fn what_no_fault_has_met_is_told_apart_from_what_was_never_reached() {
        let (mut both, one) = (Coverage::default(), coverage("60 standby n1\n"));
        both.merge(&one);
        both.merge(&one);
        assert_eq!(both.reached.of(MachineState::Welcomed), 2);
        let text = both.to_string();
        for line in
            ["- node in a join, welcomed: never with any fault", "- fencing, executes on a device: never"]
        {
            assert!(text.lines().any(|told| told == line), "{line}\n{text}");
        }
        assert!(!text.contains("- planning, idle"), "{text}");
    }
}
