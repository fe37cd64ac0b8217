// SPDX-License-Identifier: GPL-2.0-or-later
//! The node on which an executor runs.

use crate::core::NodeId;
use model::NodeName;

/// The node whose resources an executor runs.
#[derive(Clone, Debug)]
pub(in crate::core) struct Site {
    pub id: NodeId,
    pub name: NodeName,
}

impl Site {
    pub fn is_remote(&self) -> bool {
        matches!(self.id, NodeId::Named(_)) && !self.name.is_empty()
    }
}

impl Default for Site {
    /// A placeholder until this node has a name.
    fn default() -> Site {
        Site { id: NodeId::from(""), name: NodeName::from("") }
    }
}
