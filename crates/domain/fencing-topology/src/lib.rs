// SPDX-License-Identifier: GPL-2.0-or-later
//! The fencing topology: parses fencing levels and finds those that apply to a node.
//!
//! All devices of a level must succeed; otherwise the fencer tries the next level.

pub mod plugs;

use messages::fencer::{Level, LevelTarget};
use model::NodeName;
use rules::{Pattern, PatternError};
use std::collections::BTreeMap;
use xml::Element;

/// The highest valid level index.
pub const HIGHEST: u32 = 9;

/// The device IDs of one target, by level index.
pub type Levels = BTreeMap<u32, Vec<String>>;

/// Node attributes, by node name.
pub type NodeAttributes = BTreeMap<String, BTreeMap<String, String>>;

#[derive(Clone, Debug)]
struct Entry {
    /// The compiled `target-pattern`; `None` for other targets.
    pattern: Option<Pattern>,
    levels: Levels,
}

/// Returns the levels in a `<configuration>`, and a warning for each invalid one.
pub fn configured(configuration: &Element) -> (Vec<Level>, Vec<String>) {
    let (mut levels, mut issues) = (Vec::new(), Vec::new());
    let topology = configuration.child("fencing-topology");
    for level in topology.iter().flat_map(|topology| topology.elements_named("fencing-level")) {
        match Level::from_xml(level) {
            Ok(level) => levels.push(level),
            Err(error) => {
                let id = level.id().unwrap_or("without id");
                issues.push(format!("Ignoring fencing level {id}: {error}"));
            }
        }
    }
    (levels, issues)
}

/// The levels of all nodes.
#[derive(Clone, Debug, Default)]
pub struct Topology {
    /// The levels from the CIB and those that clients have registered.
    targets: BTreeMap<LevelTarget, Entry>,
    /// The levels last read from the CIB.
    from_cib: Vec<Level>,
    /// Permanent node attributes.
    attributes: NodeAttributes,
}

impl Topology {
    /// Updates the node attributes. If the CIB's levels have changed, they replace all levels, including those from
    /// clients. Returns the errors of invalid patterns.
    pub fn set_from_cib(&mut self, levels: Vec<Level>, attributes: NodeAttributes) -> Vec<PatternError> {
        self.attributes = attributes;
        if levels == self.from_cib {
            return Vec::new();
        }
        self.targets.clear();
        let errors = levels.iter().filter_map(|level| self.add(level.clone()).err()).collect();
        self.from_cib = levels;
        errors
    }

    /// Adds a level, or appends its devices to an existing one. Fails if the target pattern is invalid.
    pub fn add(&mut self, level: Level) -> Result<(), PatternError> {
        let pattern = match &level.target {
            LevelTarget::Pattern(pattern) => Some(Pattern::parse(pattern)?),
            LevelTarget::Name(_) | LevelTarget::Attribute { .. } => None,
        };
        if level.devices.is_empty() {
            return Ok(());
        }
        let fresh = || Entry { pattern, levels: Levels::new() };
        let entry = self.targets.entry(level.target).or_insert_with(fresh);
        let devices = entry.levels.entry(level.index).or_default();
        for device in level.devices {
            // A device that is listed twice runs once.
            if !devices.contains(&device) {
                devices.push(device);
            }
        }
        Ok(())
    }

    /// Removes a level. Index 0 removes all levels of the target.
    pub fn remove(&mut self, level: &Level) {
        if let Some(entry) = self.targets.get_mut(&level.target) {
            entry.levels.remove(&level.index);
            if entry.levels.is_empty() || level.index == 0 {
                self.targets.remove(&level.target);
            }
        }
    }

    /// Returns the levels that target the node by name, or else those of the first matching target.
    pub fn levels_for(&self, node: &str) -> Option<&Levels> {
        // Names are sorted before patterns, and those before attributes.
        let found = self.targets.iter().find(|(target, entry)| match target {
            LevelTarget::Name(name) => NodeName::same(name, node),
            LevelTarget::Pattern(_) => entry.pattern.as_ref().is_some_and(|pattern| pattern.is_match(node)),
            LevelTarget::Attribute { name, value } => self.has_attribute(node, name, value),
        });
        found.map(|(_, entry)| &entry.levels)
    }

    fn has_attribute(&self, node: &str, name: &str, value: &str) -> bool {
        let own = self.attributes.iter().find(|(known, _)| NodeName::same(known, node));
        own.and_then(|(_, own)| own.get(name)).is_some_and(|own| own == value)
    }

    /// Returns the index and devices of the node's first level above `after`.
    pub fn next_level(&self, node: &str, after: u32) -> Option<(u32, Vec<String>)> {
        let levels = self.levels_for(node)?;
        let (index, devices) = levels.range(after + 1..=HIGHEST).next()?;
        Some((*index, devices.clone()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn level(index: u32, target: LevelTarget, device: &str) -> Level {
        Level { index, target, devices: vec![device.to_owned()] }
    }

    fn name(name: &str) -> LevelTarget {
        LevelTarget::Name(name.into())
    }

    #[test]
    fn a_nodes_own_levels_come_before_patterns_and_attributes() {
        let mut topology = Topology::default();
        let attributes =
            BTreeMap::from([("n2".to_owned(), BTreeMap::from([("rack".to_owned(), "1".to_owned())]))]);
        let errors = topology.set_from_cib(
            vec![
                level(1, LevelTarget::Pattern("^n(1|3)$".into()), "by-pattern"),
                level(2, name("n1"), "second"),
                level(1, name("n1"), "first"),
                level(1, LevelTarget::Attribute { name: "rack".into(), value: "1".into() }, "by-rack"),
                level(1, LevelTarget::Pattern("n(".into()), "never"),
            ],
            attributes,
        );
        assert_eq!(errors.len(), 1);
        assert_eq!(topology.next_level("N1", 0), Some((1, vec!["first".to_owned()])));
        assert_eq!(topology.next_level("n1", 1), Some((2, vec!["second".to_owned()])));
        assert_eq!(topology.next_level("n1", 2), None);
        assert_eq!(topology.next_level("n2", 0), Some((1, vec!["by-rack".to_owned()])));
        assert_eq!(topology.next_level("n3", 0), Some((1, vec!["by-pattern".to_owned()])));
        assert_eq!(topology.next_level("n4", 0), None);
    }

    #[test]
    fn a_level_needs_what_the_cib_and_clients_name_together() {
        let mut topology = Topology::default();
        let from_cib = vec![level(1, name("n1"), "a"), level(1, name("n1"), "b"), level(2, name("n1"), "c")];
        topology.set_from_cib(from_cib.clone(), NodeAttributes::new());
        for device in ["d", "a"] {
            topology.add(level(1, name("n1"), device)).unwrap();
        }
        let first = |topology: &Topology| topology.next_level("n1", 0).map(|(_, devices)| devices.join(" "));
        assert_eq!(first(&topology).as_deref(), Some("a b d"));
        topology.set_from_cib(from_cib.clone(), NodeAttributes::new());
        assert_eq!(first(&topology).as_deref(), Some("a b d"), "nothing has changed");
        topology.remove(&level(1, name("n1"), ""));
        assert_eq!(first(&topology).as_deref(), Some("c"));
        topology.remove(&level(0, name("n1"), ""));
        assert_eq!(first(&topology), None);
        topology.set_from_cib(from_cib.into_iter().take(2).collect(), NodeAttributes::new());
        assert_eq!(first(&topology).as_deref(), Some("a b"));
    }
}
