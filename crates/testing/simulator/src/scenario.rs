// SPDX-License-Identifier: GPL-2.0-or-later
//! Scenarios: fault plans in an editable text format.
//!
//! ```text
//! # A node that was cut off does not win with its own CIB.
//! nodes 3
//! seed 17
//! absent n3
//!     12.500 split n1 n2
//!     13.000 crash n1
//! ```
//!
//! The first line states the property that the scenario guards. The seed determines the configuration. All nodes except
//! the `absent` ones start at time zero. Each fault is preceded by its time in seconds.

use crate::fault::{Fault, Seconds, span};
use crate::topology::Topology;
use model::CompatLevel;
use std::fmt;
use std::str::FromStr;
use std::time::Duration;

/// The maximum cluster size.
pub const NODES_MAX: usize = 32;

/// A fault and when it happens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Moment {
    /// The time since the start of the run.
    pub at: Duration,
    /// The fault to inject.
    pub fault: Fault,
}

/// The complete input of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Scenario {
    /// The property that the scenario guards, in a sentence.
    pub guards: String,
    /// The number of nodes, named `n1`, `n2`, ...
    pub nodes: usize,
    /// The seed for the generated configuration.
    pub seed: u64,
    /// The cluster's compatibility level.
    pub level: CompatLevel,
    /// The set-up beyond nodes and a power switch.
    pub topology: Topology,
    /// Nodes that do not start by themselves.
    pub absent: Vec<String>,
    /// The normal duration of starts, stops, promotions and demotions; `None` for 20 ms.
    pub agents_take: Option<Duration>,
    /// Whether the outcome is compared with that of a cluster without Systole's ways to recover faster.
    pub is_differential: bool,
    /// The checks that fail because of a known problem.
    pub expected: Vec<String>,
    /// The faults, in order.
    pub faults: Vec<Moment>,
}

impl Scenario {
    /// Creates the scenario of a plain cluster without faults.
    pub fn new(guards: String, nodes: usize, seed: u64) -> Scenario {
        Scenario {
            guards,
            nodes,
            seed,
            level: CompatLevel::NEWEST,
            topology: Topology::default(),
            absent: Vec::new(),
            agents_take: None,
            is_differential: false,
            expected: Vec::new(),
            faults: Vec::new(),
        }
    }

    /// The nodes' names.
    pub fn names(&self) -> Vec<String> {
        (1..=self.nodes).map(|number| format!("n{number}")).collect()
    }
}

impl fmt::Display for Scenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "# {}\nnodes {}\nseed {}", self.guards, self.nodes, self.seed)?;
        if self.level != CompatLevel::NEWEST {
            writeln!(f, "level {}", self.level)?;
        }
        if !self.topology.is_plain() {
            writeln!(f, "topology {}", self.topology)?;
        }
        if !self.absent.is_empty() {
            writeln!(f, "absent {}", self.absent.join(" "))?;
        }
        if let Some(takes) = self.agents_take {
            writeln!(f, "agents-take {}", Seconds(takes))?;
        }
        if self.is_differential {
            writeln!(f, "differential")?;
        }
        self.expected.iter().try_for_each(|check| writeln!(f, "expect {check}"))?;
        for Moment { at, fault } in &self.faults {
            writeln!(f, "{:>10} {fault}", Seconds(*at))?;
        }
        Ok(())
    }
}

impl FromStr for Scenario {
    type Err = String;

    fn from_str(text: &str) -> Result<Scenario, String> {
        let first = text.lines().next().and_then(|line| line.strip_prefix('#')).map(str::trim);
        let guards = first.filter(|line| !line.is_empty());
        let guards = guards.ok_or("line 1: should be '# ' and what the scenario guards")?.to_owned();
        let mut scenario = Scenario::new(guards, 3, 0);
        for (number, line) in (1..).zip(text.lines()) {
            let said = line.split('#').next().unwrap_or_default().trim();
            if !said.is_empty() {
                scenario.read(said).map_err(|problem| format!("line {number}: {problem}"))?;
            }
        }
        if scenario.topology.is_pair() && scenario.nodes != 2 {
            return Err(format!("topology '{}' needs 'nodes 2', not {}", scenario.topology, scenario.nodes));
        }
        scenario.faults.sort_by_key(|moment| moment.at);
        Ok(scenario)
    }
}

impl Scenario {
    fn read(&mut self, line: &str) -> Result<(), String> {
        let (word, rest) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
        match word {
            "nodes" => {
                let nodes = rest.trim().parse().ok().filter(|nodes| (2..=NODES_MAX).contains(nodes));
                self.nodes = nodes.ok_or(format!("a cluster has 2 to {NODES_MAX} nodes, not '{rest}'"))?;
            }
            "seed" => {
                self.seed =
                    rest.trim().parse().map_err(|_| format!("invalid seed '{rest}': expected a number"))?;
            }
            "level" => self.level = rest.trim().parse().map_err(|unknown| format!("{unknown}"))?,
            "topology" => self.topology = rest.parse()?,
            "absent" => self.absent = rest.split_whitespace().map(str::to_owned).collect(),
            "agents-take" => self.agents_take = Some(span(rest.trim())?),
            "differential" => self.is_differential = true,
            "expect" => self.expected.push(rest.trim().to_owned()),
            at => self.faults.push(Moment { at: span(at)?, fault: rest.parse()? }),
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "\
# Nobody starts what a node that stands still may have.
nodes 5
seed 17
topology levels,remote
absent n3 n4
agents-take 2.500
expect true status
     0.250 kill pacemaker-controld n1 1.000
    12.000 split n1 n2
    12.345 slow db stop 61.500
  3600.000 calendar n2 -86400
";

    #[test]
    fn it_is_written_as_it_is_read() {
        let scenario: Scenario = TEXT.parse().unwrap();
        assert_eq!(scenario.to_string(), TEXT);
        assert_eq!((scenario.nodes, scenario.seed, scenario.absent.len()), (5, 17, 2));
    }

    #[test]
    fn what_is_wrong_is_said_with_its_line() {
        let said = |text: &str| text.parse::<Scenario>().unwrap_err();
        assert!(said("nodes 3").starts_with("line 1: should be '# '"));
        assert!(said("# x\nnodes 99").starts_with("line 2: a cluster has 2 to 32 nodes"));
        assert!(said("# x\n1.0 crash").starts_with("line 2: 'crash' is no fault"));
        assert!(said("# x\nsoon crash n1").contains("'soon' are no seconds"));
        assert!(said("# x\n1 lag n1 1e15").contains("at most a year"));
        assert!(said("# x\n1 kill crond n1 1").contains("no daemon is called 'crond'"));
    }

    #[test]
    fn whatever_seeds_make_can_be_read_again() {
        for scenario in (0..20).map(|seed| crate::generate::scenario(seed, 5, 200)) {
            assert_eq!(scenario.to_string().parse(), Ok(scenario));
        }
    }
}
