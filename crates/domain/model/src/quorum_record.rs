// SPDX-License-Identifier: GPL-2.0-or-later
//! The record of the last quorate membership that a node belonged to.

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;

/// The nodes that were not known to be down in the last quorate membership. Stored on disk, because the status
/// section, which has the same information, is lost when all nodes restart.
///
/// Quorate memberships are numbered by *terms*, which the CIB manager derives from Corosync's ring numbers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct QuorumRecord {
    /// The term of that membership; 0 if there was none.
    pub term: u64,
    /// The term in which a quorate partition last changed the current configuration; 0 if unknown.
    pub config_term: u64,
    /// IDs of nodes that may have active resources.
    pub nodes: BTreeSet<u32>,
}

impl fmt::Display for QuorumRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.term, self.config_term)?;
        self.nodes.iter().try_for_each(|node| write!(f, " {node}"))
    }
}

impl FromStr for QuorumRecord {
    type Err = std::num::ParseIntError;

    /// Parses the `Display` form.
    fn from_str(text: &str) -> Result<QuorumRecord, Self::Err> {
        let (terms, nodes) = text.split_once(' ').unwrap_or((text, ""));
        let (term, config_term) = terms.split_once('/').unwrap_or((terms, "0"));
        let nodes = nodes.split_ascii_whitespace().map(str::parse).collect::<Result<_, _>>()?;
        Ok(QuorumRecord { term: term.parse()?, config_term: config_term.parse()?, nodes })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn round_trips() {
        for text in ["0/0", "12/8 1", "601/0 1 2 5"] {
            assert_eq!(text.parse::<QuorumRecord>().unwrap().to_string(), text);
        }
        for wrong in ["", "x", "12/", "12 n1", "12 -1", " 12"] {
            assert!(wrong.parse::<QuorumRecord>().is_err(), "{wrong}");
        }
    }
}
