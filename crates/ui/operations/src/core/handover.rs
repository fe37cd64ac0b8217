// SPDX-License-Identifier: GPL-2.0-or-later
//! Moves a promoted role by bans alone. A preference would be added to the agent's score, and overrule its veto (rule O4).

use super::expectation::Expectation;
use super::hold::Hold;
use super::runner::Runner;
use super::snapshot::Snapshot;
use super::wait::{self, Wait};
use super::{listed, replicas};
use diagnostics::Failure;
use model::ExitCode;
use std::collections::BTreeSet;

pub(crate) struct Handover {
    pub holds: Vec<Hold>,
    root: String,
    /// The hosts of the instances that may take the role.
    candidates: BTreeSet<String>,
}

impl Handover {
    /// Plans the handover from `source` to the node `to`, or else to the one that the cluster chooses.
    pub fn new(snapshot: &Snapshot, root: &str, source: &str, to: Option<&str>) -> Handover {
        let movable =
            replicas::of(snapshot, root).into_iter().filter(|it| !it.is_promoted || it.host == source);
        let (candidates, banned): (Vec<_>, Vec<_>) =
            movable.partition(|it| it.host != source && to.is_none_or(|to| it.host == to));
        Handover {
            holds: banned.iter().map(|it| Hold::ban(root, Some(&it.node), true)).collect(),
            root: root.to_owned(),
            candidates: candidates.into_iter().map(|it| it.host).collect(),
        }
    }

    /// Returns the reason if the agent rules out every candidate.
    pub fn veto(&self, snapshot: &Snapshot) -> Option<String> {
        let mut replicas = replicas::of(snapshot, &self.root);
        replicas.retain(|it| self.candidates.contains(&it.host));
        let score = |it: &replicas::Replica| model::Score::new(it.score.unwrap_or_default().into());
        (!replicas.is_empty() && replicas.iter().all(replicas::Replica::is_vetoed)).then(|| {
            let scores = listed(replicas.iter().map(|it| format!("{} (score {})", it.host, score(it))));
            format!("the agent of {} forbids the promotion on {scores}: that copy may lack data", self.root)
        })
    }

    /// Waits, under the holds, until the successor is promoted and its monitor agrees.
    pub fn complete(
        &self,
        runner: &mut Runner<'_>,
        wait: Wait<'_>,
        moved: &Expectation,
    ) -> Result<Snapshot, Failure> {
        wait.until(runner, |snapshot| match self.veto(snapshot) {
            Some(veto) => Err(Failure::new(ExitCode::ERROR, veto)),
            None => Ok(wait::unsettled(moved, snapshot)),
        })
    }
}
