// SPDX-License-Identifier: GPL-2.0-or-later
//! Remembers starts and promotions whose agent was killed, because they may still take effect (rule T4).
//!
//! Killing an agent does not reach work that it has handed over: a job stays queued in systemd after `systemctl` has gone, Docker's
//! daemon goes on with a start (`containerStart` in moby's `daemon/start.go`), and a container runs although podman has not yet
//! recorded that. The agent's monitor sees none of it, and only its stop can undo it. So a probe that finds nothing fails, for which
//! the cluster orders a stop. A failed probe adds to no fail count, and bans no node.
//!
//! Each record is an empty file in the ledger's folder, and so lasts until the node boots.

use crate::Verdict;
use crate::secrets::md5;
use crate::standard::Call;
use model::{ExecStatus, OcfCode};
use std::path::{Path, PathBuf};

#[derive(Clone, Copy)]
enum Step {
    Start,
    Promotion,
}

impl Step {
    fn of(action: &str) -> Option<Step> {
        match action {
            "start" | "migrate_from" => Some(Step::Start),
            "promote" => Some(Step::Promotion),
            _ => None,
        }
    }

    const fn name(self) -> &'static str {
        match self {
            Step::Start => "start",
            Step::Promotion => "promotion",
        }
    }

    /// A resource's ID may not be fit for a file name.
    fn file(self, folder: &Path, resource: &str) -> PathBuf {
        folder.join(format!("{}-{}{SUFFIX}", self.name(), md5(resource)))
    }

    /// Returns the result of a probe that does not see this step, and the failure that replaces it.
    const fn unseen(self) -> (OcfCode, OcfCode) {
        match self {
            Step::Start => (OcfCode::NOT_RUNNING, OcfCode::UNKNOWN_ERROR),
            Step::Promotion => (OcfCode::OK, OcfCode::FAILED_PROMOTED),
        }
    }

    /// Whether an action's result shows that the step has taken effect, or cannot any more.
    fn is_settled_by(self, action: &str, verdict: &Verdict) -> bool {
        let has_returned = |rc| verdict.status == ExecStatus::Done && verdict.rc == rc;
        match (self, action) {
            // A failed stop gets the node fenced, or blocks the resource until an administrator's clean-up, which must be believed.
            (_, "stop") => verdict.status != ExecStatus::Cancelled,
            (_, "monitor") if has_returned(OcfCode::RUNNING_PROMOTED) => true,
            (Step::Start, "start" | "migrate_from" | "monitor") | (Step::Promotion, "promote" | "demote") => {
                has_returned(OcfCode::OK)
            }
            (Step::Promotion, "monitor") => has_returned(OcfCode::NOT_RUNNING),
            _ => false,
        }
    }
}

const SUFFIX: &str = ".interrupted";

pub(super) fn is_record(file: &Path) -> bool {
    file.to_string_lossy().ends_with(SUFFIX)
}

/// Records that an action's agent did not end by itself, if that action starts or promotes.
pub(super) fn record(folder: &Path, action: &str, resource: &str) {
    let Some(file) = Step::of(action).map(|step| step.file(folder, resource)) else { return };
    if let Err(error) = std::fs::write(&file, "") {
        tracing::warn!("Cannot record the interrupted {action} of {resource} in {}: {error}", file.display());
    }
}

/// Returns the result to report for an action, and drops the records that it settles.
pub(super) fn review(folder: &Path, call: &Call<'_>, verdict: Verdict) -> Verdict {
    for step in [Step::Start, Step::Promotion] {
        let (file, (unseen, failure)) = (step.file(folder, call.resource), step.unseen());
        if step.is_settled_by(call.action, &verdict) {
            // There is usually none.
            let _ = std::fs::remove_file(file);
        } else if call.is_probe()
            && (verdict.status, verdict.rc) == (ExecStatus::Done, unseen)
            && file.exists()
        {
            let reason = format!(
                "An earlier {} was interrupted, and may take effect until the resource is stopped",
                step.name()
            );
            return Verdict { rc: failure, reason: Some(reason), ..verdict };
        }
    }
    verdict
}
