// SPDX-License-Identifier: GPL-2.0-or-later
//! The cases of the tour. Each injects a fault, checks the cluster's reaction, and repairs what does not recover by
//! itself. The runner checks the final state.

mod containers;
mod daemons;
mod database;
mod fencing;
mod fire;
mod hosts;
mod network;
mod power;
mod remote;
pub mod sbd;
mod services;
mod upkeep;

use super::scene::{SITE, Scene};
use super::stage::Stage;
use anyhow::Result;
use std::time::Duration;

/// The timeout for an immediate reaction, long enough for a loaded host.
pub const SOON: Duration = Duration::from_secs(30);
/// The timeout for a reaction that needs a membership change, a DC election and fencing.
pub const FENCED: Duration = Duration::from_secs(60);

/// The body of a case.
type Run = Box<dyn Fn(&mut Stage) -> Result<()>>;

pub struct Case {
    pub name: String,
    pub about: String,
    /// The cluster's resources.
    pub scene: &'static Scene,
    /// The number of cluster nodes.
    pub members: usize,
    /// The number of additional machines without Corosync.
    pub remotes: usize,
    /// Whether `--short` selects the case.
    pub short: bool,
    pub run: Run,
}

impl Case {
    fn new(name: &str, about: &str, run: impl Fn(&mut Stage) -> Result<()> + 'static) -> Case {
        let (name, about) = (name.to_owned(), about.to_owned());
        Case { name, about, scene: &SITE, members: 3, remotes: 0, short: false, run: Box::new(run) }
    }

    fn short(self) -> Case {
        Case { short: true, ..self }
    }

    fn of(self, scene: &'static Scene) -> Case {
        Case { scene, ..self }
    }

    fn with_remotes(self, remotes: usize) -> Case {
        Case { remotes, ..self }
    }

    fn of_two(self) -> Case {
        Case { members: 2, ..self }
    }
}

/// Returns all cases in running order. Cases that can share a cluster are adjacent.
pub fn all() -> Vec<Case> {
    let groups = [
        power::cases(),
        network::cases(),
        daemons::cases(),
        services::cases(),
        fencing::cases(),
        sbd::cases(),
        upkeep::cases(),
        hosts::cases(),
        fire::cases(),
        remote::cases(),
        database::cases(),
        containers::cases(),
    ];
    let mut cases: Vec<Case> = groups.into_iter().flatten().collect();
    cases.sort_by_key(|case| {
        (case.scene.is_large, case.scene.name, std::cmp::Reverse(case.members), case.remotes)
    });
    cases
}

#[cfg(test)]
mod tests {
    #[test]
    fn names_are_unique_and_settings_change_once() {
        let cases = super::all();
        let names: std::collections::BTreeSet<&str> = cases.iter().map(|case| case.name.as_str()).collect();
        assert_eq!(names.len(), cases.len());
        let settings: Vec<_> =
            cases.iter().map(|case| (case.scene.name, case.members, case.remotes)).collect();
        let changes = settings.windows(2).filter(|pair| pair[0] != pair[1]).count();
        assert_eq!(changes + 1, settings.iter().collect::<std::collections::BTreeSet<_>>().len());
        assert!(cases.iter().any(|case| case.short));
    }
}
