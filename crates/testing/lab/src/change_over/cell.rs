// SPDX-License-Identifier: GPL-2.0-or-later
//! The cells of the change-over: their names, their selection, and the table of their results.

use crate::release::Release;
use anyhow::{Result, ensure};

/// The fencing and the nodes of a cluster. Each has three members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Topology {
    Switch,
    SbdDiskless,
    SbdDisk,
    Remote,
}

impl Topology {
    pub fn name(self) -> &'static str {
        match self {
            Topology::Switch => "switch",
            Topology::SbdDiskless => "sbd-diskless",
            Topology::SbdDisk => "sbd-disk",
            Topology::Remote => "remote",
        }
    }

    pub fn about(self) -> &'static str {
        match self {
            Topology::Switch => "a power switch",
            Topology::SbdDiskless => "Debian's sbd, with watchdogs alone",
            Topology::SbdDisk => "Debian's sbd, with a disk and fence_sbd",
            Topology::Remote => "a power switch, and a remote node that changes over too",
        }
    }

    pub fn has_sbd(self) -> bool {
        matches!(self, Topology::SbdDiskless | Topology::SbdDisk)
    }
}

/// The DC's turn among the nodes that have yet to change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    DcFirst,
    DcLast,
}

impl Order {
    pub fn name(self) -> &'static str {
        match self {
            Order::DcFirst => "dc-first",
            Order::DcLast => "dc-last",
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cell {
    pub release: Release,
    pub topology: Topology,
    pub order: Order,
}

/// The cells of each release, which are the rows of the table.
const ROWS: [(Topology, Order); 7] = [
    (Topology::Switch, Order::DcFirst),
    (Topology::Switch, Order::DcLast),
    (Topology::SbdDiskless, Order::DcFirst),
    (Topology::SbdDiskless, Order::DcLast),
    (Topology::SbdDisk, Order::DcLast),
    (Topology::Remote, Order::DcFirst),
    (Topology::Remote, Order::DcLast),
];

impl Cell {
    fn parts(self) -> [&'static str; 3] {
        [self.release.name(), self.topology.name(), self.order.name()]
    }

    pub fn name(self) -> String {
        self.parts().join("/")
    }

    fn matches(self, pattern: &str) -> bool {
        pattern.split('/').all(|part| self.parts().contains(&part))
    }
}

/// Returns the cells that any of the patterns selects; all if there is no pattern. `None` stands for all releases.
pub fn select(only: Option<Release>, patterns: &[String]) -> Result<Vec<Cell>> {
    let releases = Release::ALL.into_iter().filter(|release| only.is_none_or(|only| only == *release));
    let mut cells: Vec<Cell> = releases
        .flat_map(|release| ROWS.map(|(topology, order)| Cell { release, topology, order }))
        .collect();
    for pattern in patterns {
        ensure!(
            cells.iter().any(|cell| cell.matches(pattern)),
            "'{pattern}' selects no cell: expected RELEASE/TOPOLOGY/ORDER or some of these parts, see --list"
        );
    }
    cells.retain(|cell| patterns.is_empty() || patterns.iter().any(|pattern| cell.matches(pattern)));
    Ok(cells)
}

pub fn entry(passed: bool) -> &'static str {
    if passed { "ok" } else { "FAILED" }
}

/// Formats the results, with a column for each release. Rows without any result are left out.
pub fn table(results: &[(Cell, bool)]) -> String {
    let mut rows = vec![["", ""].into_iter().chain(Release::ALL.map(Release::name)).collect::<Vec<_>>()];
    for (topology, order) in ROWS {
        let result = |release| results.iter().find(|(cell, _)| *cell == Cell { release, topology, order });
        let found = Release::ALL.map(result);
        if found.iter().any(Option::is_some) {
            let entries = found.map(|result| result.map_or("-", |(_, passed)| entry(*passed)));
            rows.push([topology.name(), order.name()].into_iter().chain(entries).collect());
        }
    }
    crate::table::align(&rows)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn selected(only: Option<Release>, pattern: &str) -> Result<Vec<String>> {
        Ok(select(only, &[pattern.to_owned()])?.into_iter().map(Cell::name).collect())
    }

    #[test]
    fn a_pattern_selects_the_cells_that_have_all_its_parts() {
        assert_eq!(select(None, &[]).unwrap().len(), 14);
        assert_eq!(
            selected(None, "sbd-disk").unwrap(),
            ["bookworm/sbd-disk/dc-last", "trixie/sbd-disk/dc-last"]
        );
        assert_eq!(selected(Some(Release::Trixie), "remote/dc-last").unwrap(), ["trixie/remote/dc-last"]);
        for (only, pattern) in [(None, "sbd-disk/dc-first"), (Some(Release::Trixie), "bookworm"), (None, "")]
        {
            assert!(selected(only, pattern).is_err(), "{pattern}");
        }
    }

    #[test]
    fn the_table_has_only_rows_with_results() {
        let cells = select(None, &["sbd-disk".to_owned(), "trixie/remote/dc-last".to_owned()]).unwrap();
        assert_eq!(
            table(&[(cells[2], true), (cells[0], true), (cells[1], false)]),
            "                   bookworm  trixie\nsbd-disk  dc-last  ok        FAILED\nremote    dc-last  -         ok\n"
        );
    }
}
