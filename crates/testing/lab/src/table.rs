// SPDX-License-Identifier: GPL-2.0-or-later
//! Tables of results as plain text.

/// Formats rows of equal length, with each column as wide as its widest entry.
pub fn align(rows: &[Vec<&str>]) -> String {
    let width = |column: usize| rows.iter().map(|row| row[column].len()).max().unwrap_or_default();
    let line = |row: &Vec<&str>| {
        let padded: String =
            row.iter().enumerate().map(|(column, text)| format!("{text:<0$}  ", width(column))).collect();
        format!("{}\n", padded.trim_end())
    };
    rows.iter().map(line).collect()
}

/// Returns the titles of rows or columns, each where it first occurs.
pub fn distinct<'a>(titles: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    let mut seen = std::collections::BTreeSet::new();
    titles.filter(|title| seen.insert(*title)).collect()
}
