// SPDX-License-Identifier: GPL-2.0-or-later
//! Withholds the first failures of a recurring monitor or of a check, and has the monitor's result marked instead.

use super::Scene;
use crate::core::operation::{Ended, Op};
use messages::core::Level;
use model::check::Supervision;
use model::{ExecStatus, Instant, OcfCode};
use std::time::Duration;

/// The time for which a mark keeps its reason, unless its kind changes. Each new one is a change of the CIB.
const REASON_LIFE: Duration = Duration::from_secs(60);

/// The state of a service according to one monitor or check.
#[derive(Debug, Default)]
pub(super) enum Health {
    #[default]
    Healthy,
    Doubtful(Doubt),
    /// This failure has been reported.
    Failing(Box<Ended>),
}

#[derive(Debug)]
pub(super) struct Doubt {
    /// The failures since the last success, and the beginning of the first.
    failures: Option<(u32, Instant)>,
    /// The text of the mark, and its time.
    mark: (String, Instant),
}

/// The outcome of one run.
pub(super) enum Finding {
    /// A success, or a failure that is never tolerated.
    Definite,
    /// The run says nothing of the service, for this reason.
    Inconclusive(String),
    /// The run has failed, but the service may work. `mark` is the text for as long as it is tolerated.
    Failure { result: Box<Ended>, began: Instant, tolerated: u32, mark: String },
}

pub(super) enum Judgement {
    /// Nothing is withheld.
    Clear,
    /// With the mark, if it is new.
    Withheld(Option<String>),
    /// This result stands for all the failures in a row.
    Failed(Box<Ended>),
}

impl Health {
    pub fn observe(&mut self, finding: Finding, now: Instant) -> Judgement {
        let failures = if let Health::Doubtful(doubt) = self { doubt.failures } else { None };
        match (&*self, finding) {
            (_, Finding::Definite) => {
                *self = Health::Healthy;
                Judgement::Clear
            }
            (Health::Failing(_), _) => Judgement::Clear,
            (_, Finding::Inconclusive(mark)) => self.withhold(failures, mark, now),
            (_, Finding::Failure { result, began, tolerated, mark }) => {
                let (count, since) =
                    failures.map_or((1, began), |(count, since)| (count.saturating_add(1), since));
                if count <= tolerated {
                    return self.withhold(Some((count, since)), mark, now);
                }
                let series =
                    (count > 1).then(|| format!("{} ({count} failures in a row)", reason_of(&result)));
                // The history counts the outage from the first.
                let failure = Box::new(Ended {
                    reason: series.or(result.reason),
                    took: Some(now.since(since)),
                    ..*result
                });
                *self = Health::Failing(failure.clone());
                Judgement::Failed(failure)
            }
        }
    }

    fn withhold(&mut self, failures: Option<(u32, Instant)>, mark: String, now: Instant) -> Judgement {
        if let Health::Doubtful(doubt) = self
            && (doubt.mark.0 == mark
                || kind_of(&doubt.mark.0) == kind_of(&mark) && now.since(doubt.mark.1) < REASON_LIFE)
        {
            doubt.failures = failures;
            return Judgement::Withheld(None);
        }
        *self = Health::Doubtful(Doubt { failures, mark: (mark.clone(), now) });
        Judgement::Withheld(Some(mark))
    }

    /// Returns what to report for a run of a recurring monitor.
    pub fn weigh_monitor(&mut self, monitor: &Op, ended: Ended, scene: &mut Scene<'_>) -> Ended {
        let tolerated = scene.settings().map_or(0, Supervision::tolerated_monitors);
        // An event is a second witness, and a failure that was reported must not look recovered.
        let is_confirmed =
            monitor.is_triggered() || monitor.last_rc().is_some() && !monitor.has_found_active();
        let finding = if tolerated == 0 || is_confirmed || !is_indefinite(&ended) {
            Finding::Definite
        } else {
            let (began, mark) = (
                monitor.began().unwrap_or(scene.now),
                format!("the monitor has failed: {}", reason_of(&ended)),
            );
            Finding::Failure { result: Box::new(ended.clone()), began, tolerated, mark }
        };
        match self.observe(finding, scene.now) {
            Judgement::Clear => ended,
            Judgement::Failed(failure) => *failure,
            Judgement::Withheld(_) => {
                let text = format!("Tolerating a failed monitor of {}: {}", scene.id, reason_of(&ended));
                scene.log(Level::Warning, text);
                let success = Ended::new(monitor.expected_rc(), ExecStatus::Done, None);
                Ended { parameters: ended.parameters, lists: ended.lists, ..success }
            }
        }
    }

    pub fn doubt(&self) -> Option<&str> {
        if let Health::Doubtful(doubt) = self { Some(&doubt.mark.0) } else { None }
    }

    pub fn failure(&self) -> Option<&Ended> {
        if let Health::Failing(failure) = self { Some(failure) } else { None }
    }
}

/// Returns the words of a mark that are ours. The analyses tell by them whether a check has never passed.
fn kind_of(mark: &str) -> &str {
    mark.split_once(": ").map_or(mark, |(kind, _)| kind)
}

fn reason_of(failure: &Ended) -> &str {
    match (&failure.reason, failure.status) {
        (Some(reason), _) => reason,
        (None, ExecStatus::Timeout) => "Timed out",
        (None, _) => "Error",
    }
}

/// Whether a failure may be one of the monitor, while the service works. "Not running" and all other codes are definite.
fn is_indefinite(ended: &Ended) -> bool {
    ended.status == ExecStatus::Timeout
        || (ended.status, ended.rc) == (ExecStatus::Done, OcfCode::UNKNOWN_ERROR)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mark_changes_at_once_with_its_kind_and_seldom_with_its_reason() {
        let mut health = Health::default();
        let mut is_new = |mark: &str, after: Duration| {
            let judgement =
                health.observe(Finding::Inconclusive(mark.to_owned()), Instant::default() + after);
            matches!(judgement, Judgement::Withheld(Some(_)))
        };
        assert!(is_new("cannot be run: no name", Duration::ZERO));
        assert!(!is_new("cannot be run: no memory", REASON_LIFE / 2));
        assert!(is_new("has never passed: refused", REASON_LIFE / 2));
        assert!(is_new("has never passed: timed out", 2 * REASON_LIFE));
    }
}
