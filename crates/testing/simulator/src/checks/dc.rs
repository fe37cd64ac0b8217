// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks that connected nodes have exactly one DC, which is idle.

use super::{Check, Evidence, Kind};

pub(super) struct OneDc;

impl Check for OneDc {
    fn name(&self) -> &'static str {
        "one DC"
    }

    fn kind(&self) -> Kind {
        Kind::Liveness
    }

    fn judge(&self, evidence: &Evidence<'_>) -> Vec<String> {
        let states = || evidence.node_reports.iter().map(|node| node.state.as_deref().unwrap_or("silent"));
        let idle = states().filter(|state| *state == "S_IDLE").count();
        let others = states().filter(|state| *state == "S_NOT_DC").count();
        if idle == 1 && others + 1 == evidence.node_reports.len() {
            return Vec::new();
        }
        let all: Vec<String> = evidence
            .node_reports
            .iter()
            .zip(states())
            .map(|(node, state)| format!("{}: {state}", node.node))
            .collect();
        vec![format!("controller states: {}", all.join(", "))]
    }
}
