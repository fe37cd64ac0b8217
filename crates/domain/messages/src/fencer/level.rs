// SPDX-License-Identifier: GPL-2.0-or-later
//! Fencing levels, as they appear in requests and in the CIB.

use super::FencerMessageError;
use xml::Element;

/// The nodes that a fencing level applies to.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LevelTarget {
    /// The node with this name.
    Name(String),
    /// Nodes whose names match a regular expression.
    Pattern(String),
    /// Nodes with this attribute value.
    Attribute { name: String, value: String },
}

/// A fencing level: devices that must all succeed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Level {
    /// Level 1 is tried first, 9 last. In a removal, 0 means all levels.
    pub index: u32,
    pub target: LevelTarget,
    /// The ids of the devices, in order.
    pub devices: Vec<String>,
}

impl Level {
    pub(super) fn to_xml(&self) -> Element {
        let mut data =
            Element::new("fencing-level").with_attr("id", self.index).with_attr("index", self.index);
        match &self.target {
            LevelTarget::Name(name) => data.set_attr("target", name),
            LevelTarget::Pattern(pattern) => data.set_attr("target-pattern", pattern),
            LevelTarget::Attribute { name, value } => {
                data.set_attr("target-attribute", name);
                data.set_attr("target-value", value);
            }
        }
        if !self.devices.is_empty() {
            data.set_attr("devices", self.devices.join(","));
        }
        data
    }

    /// Parses a `<fencing-level>`. Fails without a target or an index from 1 to 9.
    pub fn from_xml(level: &Element) -> Result<Level, FencerMessageError> {
        Level::with_index_from(1, level)
    }

    pub(super) fn with_index_from(least: u32, level: &Element) -> Result<Level, FencerMessageError> {
        let text = |name| level.attr(name).map(str::to_owned);
        let index = level
            .attr("index")
            .and_then(|index| index.parse().ok())
            .filter(|index| (least..=9).contains(index))
            .ok_or_else(|| FencerMessageError::LevelIndex(text("index")))?;
        let target = if let Some(name) = text("target") {
            LevelTarget::Name(name)
        } else if let Some(pattern) = text("target-pattern") {
            LevelTarget::Pattern(pattern)
        } else if let (Some(name), Some(value)) = (text("target-attribute"), text("target-value")) {
            LevelTarget::Attribute { name, value }
        } else {
            return Err(FencerMessageError::Missing { op: "fencing-level".into(), attribute: "target" });
        };
        let devices = level.attr("devices").unwrap_or_default().split(',').map(str::trim);
        let devices = devices.filter(|id| !id.is_empty()).map(str::to_owned).collect();
        Ok(Level { index, target, devices })
    }
}
