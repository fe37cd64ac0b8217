// SPDX-License-Identifier: GPL-2.0-or-later
//! The members of a database under `ocf:systole:postgresql`, for `systole status` and the page.

use advice::postgresql::{Copy, Database};
use output::Entry;

/// Returns a line such as `db-clone: n1 primary, n2 synchronous, n3 copying (40 %)`.
pub(crate) fn line(database: &Database) -> String {
    format!("{}: {}", database.root, Vec::from_iter(database.copies().iter().map(Copy::to_string)).join(", "))
}

pub fn entries(database: &Database) -> impl Iterator<Item = Entry> {
    database.copies().into_iter().map(|copy| {
        let entry = Entry::new("copy")
            .attr("resource", &database.root)
            .attr("node", &*copy.node)
            .attr("state", copy.state);
        let entry = entry.attr("synchronous", copy.is_synchronous).attr("words", copy.to_string());
        let lag_bytes = copy.lag_bytes.and_then(|bytes| usize::try_from(bytes).ok());
        entry.attr_opt("lag_bytes", lag_bytes).attr_opt("percent", copy.percent.map(usize::from))
    })
}
