// SPDX-License-Identifier: GPL-2.0-or-later
//! The table of results: a row for each procedure, a column for each topology.

use super::catalog::{Cell, procedures};
use super::topology::Topology;

/// Formats the results. Rows and columns without any are left out; other gaps show as `-`.
pub fn format(results: &[(Cell, &str)]) -> String {
    let mut topologies = Topology::ALL.to_vec();
    topologies.retain(|topology| results.iter().any(|(cell, _)| cell.topology == *topology));
    let mut rows =
        vec![[""].into_iter().chain(topologies.iter().map(|topology| topology.name())).collect::<Vec<_>>()];
    for name in procedures().iter().map(|procedure| procedure.name) {
        let of_row = || results.iter().filter(|(cell, _)| cell.procedure.name == name);
        let entry = |topology: &Topology| {
            of_row().find(|(cell, _)| cell.topology == *topology).map_or("-", |(_, text)| text)
        };
        if of_row().next().is_some() {
            rows.push([name].into_iter().chain(topologies.iter().map(entry)).collect());
        }
    }
    crate::table::align(&rows)
}

#[cfg(test)]
mod tests {
    use super::super::catalog::select;

    #[test]
    fn only_rows_and_columns_with_results_are_shown() {
        let cells = select(&["qdevice/standby".to_owned(), "guest/refresh".to_owned()]).unwrap();
        let table = super::format(&[(cells[0], "ok"), (cells[1], "FAILED")]);
        assert_eq!(table, "         qdevice  guest\nrefresh  -        FAILED\nstandby  ok       -\n");
    }
}
