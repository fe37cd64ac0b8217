// SPDX-License-Identifier: GPL-2.0-or-later
//! The cells of the table: a database, its condition, and a fault, a command or both.

use super::command::Command;
use super::database::Database;
use anyhow::{Result, ensure};
use std::collections::BTreeMap;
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

impl Cell {
    fn row(self) -> String {
        let condition = if self.condition == Condition::Healthy { "healthy" } else { "degraded" };
        let event: Vec<&str> =
            self.command.map(Command::name).into_iter().chain(self.fault.map(Fault::name)).collect();
        format!("{condition}/{}", event.join("+"))
    }
}

impl fmt::Display for Cell {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.database.name(), self.row())
    }
}

/// Unless `is_full`, the faults in the middle of a command take turns, so that each pair occurs with one database.
fn all(is_full: bool) -> Vec<Cell> {
    let mut cells = Vec::new();
    for (column, database) in Database::ALL.into_iter().enumerate() {
        for condition in [Condition::Healthy, Condition::Degraded] {
            let cell = |command, fault| Cell { condition, command, fault, database };
            cells.extend(Fault::ALL.map(|fault| cell(None, Some(fault))));
            cells.extend(Command::ALL.map(|command| cell(Some(command), None)));
            for (row, command) in
                Command::ALL.into_iter().enumerate().filter(|(_, it)| *it != Command::Refresh)
            {
                let turn = Fault::ALL[(row + column) % Fault::ALL.len()];
                let is_sampled = condition == Condition::Healthy && command.is_operation();
                let faults = Fault::ALL.into_iter().filter(|fault| is_full || is_sampled && *fault == turn);
                cells.extend(faults.map(|fault| cell(Some(command), Some(fault))));
            }
        }
    }
    cells.sort();
    cells
}

pub(super) fn select(patterns: &[String], is_full: bool) -> Result<Vec<Cell>> {
    let matches = |cell: &Cell, pattern: &String| {
        pattern.split('/').all(|part| cell.to_string().split('/').any(|own| own == part))
    };
    let mut cells = all(is_full);
    for pattern in patterns {
        ensure!(
            cells.iter().any(|cell| matches(cell, pattern)),
            "no cell matches '{pattern}'; --list shows them"
        );
    }
    cells.retain(|cell| patterns.is_empty() || patterns.iter().any(|pattern| matches(cell, pattern)));
    Ok(cells)
}

/// Formats the summaries of cells; `None` stands for a failed one.
pub(super) fn table(results: &[(Cell, Option<String>)]) -> String {
    let mut rows = BTreeMap::new();
    for (cell, summary) in results {
        let key = (cell.condition, cell.command, cell.fault);
        let (_, entries) = rows.entry(key).or_insert_with(|| (cell.row(), ["-"; Database::ALL.len()]));
        entries[cell.database as usize] = summary.as_deref().unwrap_or("FAILED");
    }
    let head = (String::new(), Database::ALL.map(Database::name));
    let rows = [&head]
        .into_iter()
        .chain(rows.values())
        .map(|(name, entries)| [&[name.as_str()], &entries[..]].concat());
    crate::table::align(&rows.collect::<Vec<_>>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_fault_interrupts_each_operation_on_one_database() {
        for command in Command::ALL.into_iter().filter(|command| command.is_operation()) {
            for fault in Fault::ALL {
                let pattern = [format!("{}+{}", command.name(), fault.name())];
                assert_eq!([false, true].map(|is_full| select(&pattern, is_full).unwrap().len()), [1, 8]);
            }
        }
        assert!(select(&["paf/redis".to_owned()], true).is_err());
    }
}
