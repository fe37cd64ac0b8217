// SPDX-License-Identifier: GPL-2.0-or-later
//! Turns the collected facts into findings. Each module has the checks of one subject.

mod agents;
mod behaviour;
mod configuration;
mod corosync;
mod neighbours;
mod options;
mod risks;
mod settings;
mod versions;

use crate::finding::{Finding, Severity};
use crate::source::Facts;
use model::CompatLevel;
use xml::Element;

/// Returns the compatibility level that a node would adopt, and all findings.
pub fn all(facts: &Facts) -> (Option<CompatLevel>, Vec<Finding>) {
    let mut findings = Vec::new();
    let level = versions::check(facts, &mut findings);
    if let Some(cib) = &facts.cib {
        let empty = Element::new("configuration");
        let config = cib.tree.child("configuration").unwrap_or(&empty);
        agents::check(config, facts.node.as_ref(), &mut findings);
        if let Some(cluster) = configuration::check(&cib.tree, config, level, &mut findings) {
            options::check(&cluster, config, facts, level, &mut findings);
            behaviour::check(&cluster, facts, level, &mut findings);
            risks::check(&cluster, &mut findings);
        }
    }
    match &facts.node {
        Some(node) => {
            settings::check(node, &mut findings);
            corosync::check(node, &facts.software, &mut findings);
            neighbours::check(node, level, &mut findings);
        }
        None => findings.push(Severity::Note.finding(
            "report",
            "Reports do not contain the settings of Pacemaker and SBD, the alert agents, or the programs that read the CIB \
             (sbd, DRBD's handler, crmsh, pcs), so these were not checked, and neither was corosync.conf",
            "Run the check on each node before it changes over",
        )),
    }
    (level, findings)
}

fn id(element: &Element) -> &str {
    element.id().unwrap_or_default()
}

/// Iterates over the name-value pairs at any depth below an element.
fn pairs(element: &Element) -> impl Iterator<Item = (&str, &str)> {
    let pairs = element.descendants().filter(|pair| pair.name() == "nvpair");
    pairs.filter_map(|pair| Some((pair.attr("name")?, pair.attr("value")?)))
}
