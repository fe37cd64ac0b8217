// SPDX-License-Identifier: GPL-2.0-or-later
//! Fencing levels: which devices have to succeed together, for which nodes.

use super::FencerMessageError;
use xml::Element;

/// Which nodes a fencing level is for.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LevelTarget {
    /// One node.
    Name(String),
    /// All whose names match a regular expression.
    Pattern(String),
    /// All that have this value of a node attribute.
    Attribute {
        /// The attribute.
        name: String,
        /// Its value.
        value: String,
    },
}

/// Devices that all have to succeed, and when to try them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Level {
    /// 1 is tried first, 9 last; 0 stands for all levels that are to be forgotten.
    pub index: u32,
    /// For which nodes.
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

    /// From a `<fencing-level>`, in a request or in the CIB.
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
