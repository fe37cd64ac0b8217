// SPDX-License-Identifier: GPL-2.0-or-later
//! The cells of the table: a database, its condition, and a fault, a command or both.

use super::command::Command;
use super::database::Database;
use std::fmt;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Condition {
    Healthy,
    /// One replica has lost its replication link, and the monitors have run since.
    Degraded,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Fault {
    Kill,
    PowerCut,
    CableCut,
    /// Of the successor. The other faults strike the primary.
    BrokenReplication,
}

impl Fault {
    const ALL: [Fault; 4] = [Fault::Kill, Fault::PowerCut, Fault::CableCut, Fault::BrokenReplication];

    fn name(self) -> &'static str {
        match self {
            Fault::Kill => "kill",
            Fault::PowerCut => "power",
            Fault::CableCut => "cable",
            Fault::BrokenReplication => "replication",
        }
    }

    pub fn loses_node(self) -> bool {
        matches!(self, Fault::PowerCut | Fault::CableCut)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Cell {
    pub condition: Condition,
    pub command: Option<Command>,
    /// With a command, it strikes when that has begun to stop something.
    pub fault: Option<Fault>,
    pub database: Database,
}

impl fmt::Display for Cell {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let condition = if self.condition == Condition::Healthy { "healthy" } else { "degraded" };
        let event =
            Vec::from_iter(self.command.map(Command::name).into_iter().chain(self.fault.map(Fault::name)));
        write!(f, "{}/{condition}/{}", self.database.name(), event.join("+"))
    }
}

/// Unless `is_full`, the faults in the middle of a command take turns, so that each pair occurs with the native
/// agent and with one other database.
pub(super) fn all(is_full: bool) -> Vec<Cell> {
    let mut cells = Vec::new();
    for database in Database::ALL {
        // The native agent comes first, and has every pair.
        let column = (database as usize).checked_sub(1);
        for condition in [Condition::Healthy, Condition::Degraded] {
            let cell = |command, fault| Cell { condition, command, fault, database };
            cells.extend(Fault::ALL.map(|fault| cell(None, Some(fault))));
            cells.extend(Command::ALL.map(|command| cell(Some(command), None)));
            for (row, command) in
                Command::ALL.into_iter().enumerate().filter(|(_, it)| *it != Command::Refresh)
            {
                let has_turn =
                    |fault| column.is_none_or(|it| fault == Fault::ALL[(row + it) % Fault::ALL.len()]);
                let is_sampled = condition == Condition::Healthy && command.is_operation();
                let faults = Fault::ALL.into_iter().filter(|fault| is_full || is_sampled && has_turn(*fault));
                cells.extend(faults.map(|fault| cell(Some(command), Some(fault))));
            }
        }
    }
    cells.sort();
    cells
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_fault_interrupts_each_operation_on_two_databases() {
        for command in Command::ALL.into_iter().filter(|command| command.is_operation()) {
            for fault in Fault::ALL {
                let is_pair = |cell: &Cell| (cell.command, cell.fault) == (Some(command), Some(fault));
                assert_eq!(
                    [false, true].map(|is_full| all(is_full).into_iter().filter(is_pair).count()),
                    [2, 10]
                );
            }
        }
    }
}
