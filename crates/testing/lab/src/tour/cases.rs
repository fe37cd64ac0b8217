// SPDX-License-Identifier: GPL-2.0-or-later
//! The cases of the tour. Each injects a fault, checks the cluster's reaction, and repairs what does not recover by
//! itself. The runner checks the final state.

mod admin;
mod containers;
mod daemons;
mod database;
mod fencing;
mod fire;
mod hosts;
mod network;
mod power;
mod recovery;
mod remote;
pub mod sbd;
mod services;

use super::testbed::Testbed;
use super::workload::{SITE, Workload};
use anyhow::Result;
use std::time::Duration;

/// The timeout for an immediate reaction, long enough for a loaded host.
pub const REACTION_TIMEOUT: Duration = Duration::from_secs(30);
/// The timeout for a reaction that needs a membership change, a DC election and fencing.
pub const FENCING_TIMEOUT: Duration = Duration::from_secs(60);

/// The body of a case.
type Run = Box<dyn Fn(&mut Testbed) -> Result<()> + Sync>;

pub struct Case {
    pub name: String,
    pub about: String,
    /// The cluster's resources.
    pub workload: &'static Workload,
    /// The number of additional machines without Corosync.
    pub remotes: usize,
    /// Whether `--short` selects the case.
    pub short: bool,
    /// Whether the case tests behaviour that Pacemaker does not have.
    pub needs_systole: bool,
    pub run: Run,
}

impl Case {
    fn new(name: &str, about: &str, run: impl Fn(&mut Testbed) -> Result<()> + Sync + 'static) -> Case {
        let (name, about) = (name.to_owned(), about.to_owned());
        Case {
            name,
            about,
            workload: &SITE,
            remotes: 0,
            short: false,
            needs_systole: false,
            run: Box::new(run),
        }
    }

    fn short(self) -> Case {
        Case { short: true, ..self }
    }

    fn systole_only(self) -> Case {
        Case { needs_systole: true, ..self }
    }

    fn of(self, workload: &'static Workload) -> Case {
        Case { workload, ..self }
    }

    fn with_remotes(self, remotes: usize) -> Case {
        Case { remotes, ..self }
    }
}

/// Returns all cases in running order. Cases that can share a cluster are adjacent.
pub fn all() -> Vec<Case> {
    let groups = [
        power::cases(),
        network::cases(),
        daemons::cases(),
        services::cases(),
        recovery::cases(),
        fencing::cases(),
        sbd::cases(),
        admin::cases(),
        hosts::cases(),
        fire::cases(),
        remote::cases(),
        database::cases(),
        containers::cases(),
    ];
    let mut cases: Vec<Case> = groups.into_iter().flatten().collect();
    cases.sort_by_key(|case| (case.workload.is_large, case.workload.name, case.remotes));
    cases
}

#[cfg(test)]
mod tests {
    #[test]
    fn names_are_unique_and_settings_change_once() {
        let cases = super::all();
        let names: std::collections::BTreeSet<&str> = cases.iter().map(|case| case.name.as_str()).collect();
        assert_eq!(names.len(), cases.len());
        let settings: Vec<_> = cases.iter().map(|case| (case.workload.name, case.remotes)).collect();
        let changes = settings.windows(2).filter(|pair| pair[0] != pair[1]).count();
        assert_eq!(changes + 1, settings.iter().collect::<std::collections::BTreeSet<_>>().len());
        assert!(cases.iter().any(|case| case.short));
    }
}
