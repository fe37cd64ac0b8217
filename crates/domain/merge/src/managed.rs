// SPDX-License-Identifier: GPL-2.0-or-later
//! The parts of a configuration that the cluster and its tools maintain. They are no administrator's change, so they are
//! never undone, applied or restored.

use xml::Element;

/// The start of the ID of a hold: a setting that lasts only as long as a restart, move or drain.
pub const HOLD_PREFIX: &str = "systole-hold-";

/// The start of the ID of the `stop-all-resources` that `systole cluster` sets, and deletes again.
pub const PAUSE_PREFIX: &str = "systole-pause-";

/// Cluster options that the DC or a clean-up writes (Pacemaker Explained, "Cluster Options"), and those of `systole disarm` and
/// `systole witness`. An older file must not take the witness away, without which a diskless SBD resets the survivor of a loss.
const MANAGED_OPTIONS: [&str; 9] = [
    "dc-version",
    "cluster-infrastructure",
    "cluster-name",
    "have-watchdog",
    "last-lrm-refresh",
    "fencing-disarmed",
    "witness",
    "witness-certificate",
    "witness-secret",
];

pub fn is_hold(element: &Element) -> bool {
    element.id().is_some_and(|id| id.starts_with(HOLD_PREFIX))
}

pub fn is_pause(element: &Element) -> bool {
    element.id().is_some_and(|id| id.starts_with(PAUSE_PREFIX))
}

/// Returns a `<configuration>` without holds and managed cluster options.
pub fn without_managed(configuration: &Element) -> Element {
    let mut configuration = configuration.clone();
    if let Some(constraints) = configuration.child_mut("constraints") {
        constraints.remove_elements(is_hold);
    }
    for node in configuration.child_mut("nodes").into_iter().flat_map(Element::elements_mut) {
        node.remove_elements(is_hold);
    }
    if let Some(options) = configuration.child_mut("crm_config") {
        for set in options.elements_mut() {
            set.remove_elements(|pair| pair.attr("name").is_some_and(|name| MANAGED_OPTIONS.contains(&name)));
            set.remove_elements(is_pause);
        }
        options.remove_elements(|set| set.id() == Some("cib-bootstrap-options") && set.children().is_empty());
    }
    configuration
}
