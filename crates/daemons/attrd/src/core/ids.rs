// SPDX-License-Identifier: GPL-2.0-or-later
//! Node ids, and the ids under which values are written to the CIB.

use super::table::{Attribute, Value};
use model::{CompatLevel, NodeName};
use std::collections::BTreeMap;
use xml::sanitized_id;

/// The last known id of every node, by its name.
#[derive(Debug, Default)]
pub(super) struct NodeIds(BTreeMap<NodeName, String>);

impl NodeIds {
    /// Returns a node's ID, if known.
    pub fn of(&self, node: &str) -> Option<&String> {
        self.0.get(&node.into())
    }

    /// Returns the ID of a value's node, if known. A remote node's ID is its name.
    pub fn of_value(&self, value: &Value) -> Option<String> {
        if value.is_remote { Some(value.node.clone()) } else { self.of(&value.node).cloned() }
    }

    /// Records a node's ID, and returns whether it is new or changed.
    pub fn learn(&mut self, node: &str, id: &str) -> bool {
        self.0.insert(node.into(), id.to_owned()).as_deref() != Some(id)
    }

    /// Forgets a node.
    pub fn forget(&mut self, node: &str) {
        self.0.remove(&node.into());
    }
}

/// The IDs under which one value is written.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct ValueIds {
    /// A set given by name is the same for every node.
    pub set: String,
    pub nvpair: String,
}

impl ValueIds {
    /// Returns the IDs that a writer of this level uses.
    pub fn new(attribute: &Attribute, node_id: &str, level: CompatLevel) -> ValueIds {
        // An ID with quotes may be beyond the XPath that deletes the value.
        let sanitized = |id: &str| match level.sanitizes_ids_as_xml_names() || id.contains(['\'', '"']) {
            true => sanitized_id(id),
            false => id.replace([':', '#'], "."),
        };
        let set = attribute.set.clone().unwrap_or_else(|| format!("status-{node_id}"));
        ValueIds { nvpair: sanitized(&format!("{set}-{}", attribute.name)), set: sanitized(&set) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use messages::attrd::Update;

    #[test]
    fn ids_are_names() {
        let attribute = Attribute::new(&Update::default(), "fail-count-db#start_0").unwrap();
        let ids = ValueIds::new(&attribute, "1", CompatLevel::NEWEST);
        assert_eq!(ids.set, "status-1");
        assert_eq!(ids.nvpair, "status-1-fail-count-db.start_0");
        let update = Update { set: Some("0 set:é×".into()), ..Update::default() };
        let attribute = Attribute::new(&update, "a").unwrap();
        assert_eq!(ValueIds::new(&attribute, "1", CompatLevel::NEWEST).set, "_.set:é..");
    }
}
