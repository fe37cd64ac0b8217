// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks that connected nodes have identical CIBs, except for the last change's author and time, which each node
//! records locally and no digest covers.

use super::{Check, Evidence, Kind};
use xml::Element;

/// CIB attributes that each node sets locally.
const OWN: [&str; 4] = ["cib-last-written", "update-origin", "update-client", "update-user"];

fn agreed(cib: &Element) -> String {
    let mut cib = cib.clone();
    cib.retain_attrs(|attribute| !OWN.contains(&attribute.name().as_str()));
    cib.to_string()
}

pub(super) struct Agreement;

impl Check for Agreement {
    fn name(&self) -> &'static str {
        "one CIB"
    }

    fn kind(&self) -> Kind {
        Kind::Safety
    }

    fn judge(&self, evidence: &Evidence<'_>) -> Vec<String> {
        let texts: Vec<(&str, Option<String>)> = evidence
            .node_reports
            .iter()
            .map(|node| (node.node.as_str(), node.cib.as_ref().map(agreed)))
            .collect();
        let Some((first, text)) = texts.first() else { return Vec::new() };
        let differs = |(node, other): &(&str, Option<String>)| match (text, other) {
            (Some(text), Some(other)) if text == other => None,
            (Some(text), Some(other)) => {
                let place = text.bytes().zip(other.bytes()).take_while(|(one, two)| one == two).count();
                let around = |text: &str| {
                    let from = place.saturating_sub(60);
                    text.chars().skip(from).take(120).collect::<String>()
                };
                Some(format!("{first} has '{}', {node} '{}'", around(text), around(other)))
            }
            _ => Some(format!("{first} or {node} did not return its CIB")),
        };
        texts.iter().filter_map(differs).collect()
    }
}
