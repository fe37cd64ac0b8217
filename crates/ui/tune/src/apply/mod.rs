// SPDX-License-Identifier: GPL-2.0-or-later
//! Brings a recommendation to all nodes of a running cluster.

mod steps;

use super::Recommendation;
use super::recommend::Change;
use super::sample::Configuration;
use diagnostics::Failure;
use lifecycle::{BEFORE_TUNE, Retiming};
use model::ExitCode;
use output::confirm::Consent;
use output::{Entry, Output};

pub fn run(
    current: &Configuration,
    recommendation: &Recommendation,
    change: &Change,
    consent: Consent,
    out: &mut Output<'_>,
) -> Result<(), Failure> {
    if let Some(obstacle) = steps::obstacle(recommendation) {
        return Err(Failure::new(ExitCode::UNSAFE, format_args!("{obstacle}; nothing was changed")));
    }
    let wish = Retiming {
        stages: steps::between(current, change),
        risk: format!("a node that pauses for more than {} ms may be fenced", change.tolerated_pause_ms),
    };
    out.info("")?;
    // This command has fewer exit codes than `systole cluster`.
    let has_changed = lifecycle::retime(&wish, consent, out).map_err(|failure| match failure.code {
        ExitCode::UNSAFE => failure,
        _ => Failure { code: ExitCode::ERROR, ..failure },
    })?;
    if has_changed {
        out.add_once(Entry::new("applied").attr("backup", BEFORE_TUNE));
    }
    Ok(())
}
