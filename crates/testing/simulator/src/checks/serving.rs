// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks that a healthy cluster runs all configured instances of every resource.

use super::{Check, Evidence, Kind};

pub(super) struct Serving;

impl Check for Serving {
    fn name(&self) -> &'static str {
        "everything runs"
    }

    fn kind(&self) -> Kind {
        Kind::Liveness
    }

    fn judge(&self, evidence: &Evidence<'_>) -> Vec<String> {
        let missing = evidence.wanted.iter().filter(|(_, wanted, running, promoted)| {
            running.len() != wanted.copies || promoted.len() != wanted.promoted
        });
        missing
            .map(|(resource, wanted, running, promoted)| {
                let role =
                    if wanted.promoted > 0 { format!(", promoted on {promoted:?}") } else { String::new() };
                format!("{resource} should have {} instances, but runs on {running:?}{role}", wanted.copies)
            })
            .collect()
    }
}
