// SPDX-License-Identifier: GPL-2.0-or-later
//! The second copies of units, as an executor's shell notices and ends them (rule T21). No start is refused: one by hand stands for the
//! units that have no guard.

use super::Signal;
use execd::core::Run;
use model::unit::END_COPY_ACTION;
use std::collections::{BTreeMap, BTreeSet};

/// The units of each node.
#[derive(Debug, Default)]
pub(super) struct SecondCopies {
    managed: BTreeMap<String, BTreeSet<String>>,
    running: BTreeMap<String, BTreeSet<String>>,
}

impl SecondCopies {
    pub fn configure(&mut self, node: &str, units: BTreeSet<String>) {
        self.managed.insert(node.to_owned(), units);
    }

    pub fn start(&mut self, node: &str, unit: &str) -> Option<Signal> {
        self.managed.get(node)?.contains(unit).then_some(())?;
        let units = self.running.entry(node.to_owned()).or_default();
        units.insert(unit.to_owned());
        Some(Signal::SecondCopies { node: node.to_owned(), units: units.clone() })
    }

    /// Any action but a recurring one adopts or ends a copy. Turns the request for its end into a stop.
    pub fn act(&mut self, node: &str, run: &mut Run) -> Option<Signal> {
        let units = self.running.get_mut(node).filter(|_| !super::agents::recurs(run))?;
        units.remove(&run.resource).then_some(())?;
        if run.action == END_COPY_ACTION {
            "stop".clone_into(&mut run.action);
        }
        Some(Signal::SecondCopies { node: node.to_owned(), units: units.clone() })
    }
}
