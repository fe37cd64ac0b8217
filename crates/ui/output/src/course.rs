// SPDX-License-Identifier: GPL-2.0-or-later
//! The course of every command that changes a cluster: plan, dry run, question, progress and result.
//!
//! A [`Procedure`] says what it would do, and does it. Only [`run`] decides whether it may, and reports how it has ended.

use crate::confirm::{Consent, confirm};
use crate::{Entry, Output};
use diagnostics::Failure;
use model::ExitCode;

/// Limit on the plans of one command, which concurrent changes can outdate.
const PLANS_MAX: usize = 100;

pub trait Procedure {
    /// Whether the plan is made again after a question, since the user may have taken long to answer.
    const REPLANS: bool = false;

    /// Shows what would be done, and changes nothing. Fails if that is refused.
    fn plan(&mut self, log: &mut Log<'_, '_>) -> Result<Need, Failure>;

    /// Fails if the cluster would refuse the last plan. A dry run and a question are followed by no attempt that would show it.
    fn check(&mut self) -> Result<(), Failure> {
        Ok(())
    }

    /// Carries out the last plan. Returns `None` if another plan is needed.
    fn carry_out(&mut self, log: &mut Log<'_, '_>) -> Result<Option<End>, Failure>;

    /// Says the last words of a command that has not failed.
    fn close(&mut self, end: End, out: &mut Output<'_>) -> Result<(), Failure> {
        end.say(out)
    }
}

pub enum Need {
    Nothing,
    /// With the reasons to ask the user first.
    Change(Vec<String>),
}

/// The way in which a procedure has ended without a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    Unchanged,
    DryRun,
    /// The change goes on without the command.
    Started,
    /// The change is made, and this node cannot tell what has come of it.
    Unconfirmed,
    Done,
}

impl End {
    const fn word(self) -> &'static str {
        match self {
            End::Unchanged => "unchanged",
            End::DryRun => "dry-run",
            End::Started => "started",
            End::Unconfirmed => "unknown",
            End::Done => "done",
        }
    }

    pub fn say(self, out: &mut Output<'_>) -> Result<(), Failure> {
        match self {
            End::Unchanged => out.info("Nothing to do"),
            End::DryRun => out.info("Dry run; nothing was changed"),
            End::Started => out.info("Begun; it goes on in the background"),
            End::Unconfirmed => Ok(()),
            End::Done => out.info("Done"),
        }
    }
}

/// The output of a procedure.
pub struct Log<'o, 'a> {
    pub out: &'o mut Output<'a>,
    /// Those of the last plan.
    notes: Vec<String>,
    steps: Vec<String>,
    has_begun: bool,
}

impl Log<'_, '_> {
    /// Adds remarks on the plan to the report. The plan's text has them already.
    pub fn record(&mut self, notes: impl IntoIterator<Item = String>) {
        self.notes.extend(notes);
    }

    /// Shows progress. The procedure goes on without a terminal.
    pub fn step(&mut self, line: String) {
        let _ = self.out.info(&line).and_then(|()| self.out.flush());
        self.steps.push(line);
    }
}

/// Takes a procedure through its course, and adds the element `operation` to the report.
pub fn run(procedure: &mut impl Procedure, consent: Consent, out: &mut Output<'_>) -> Result<End, Failure> {
    let mut log = Log { out, notes: Vec::new(), steps: Vec::new(), has_begun: false };
    let result = proceed(procedure, consent, &mut log);
    let word = match result {
        Ok(end) => end.word(),
        Err(_) if log.has_begun => "failed",
        Err(_) => "refused",
    };
    let notes = log.notes.iter().map(|text| Entry::new("note").text(text));
    let steps = log.steps.iter().map(|text| Entry::new("step").text(text));
    log.out.add_once(Entry::new("operation").attr("result", word).items(notes.chain(steps)));
    result.and_then(|end| procedure.close(end, out).map(|()| end))
}

fn proceed<P: Procedure>(procedure: &mut P, consent: Consent, log: &mut Log<'_, '_>) -> Result<End, Failure> {
    let mut accepted = Vec::new();
    for _ in 0..PLANS_MAX {
        log.notes.clear();
        let Need::Change(risks) = procedure.plan(log)? else { return Ok(End::Unchanged) };
        if consent.dry_run {
            return procedure.check().map(|()| End::DryRun);
        }
        if !consent.yes && risks.iter().any(|risk| !accepted.contains(risk)) {
            procedure.check()?;
            confirm(&summary(&risks), log.out)?;
            accepted = risks;
            if P::REPLANS {
                continue;
            }
        }
        log.out.flush()?;
        log.has_begun = true;
        if let Some(end) = procedure.carry_out(log)? {
            return Ok(end);
        }
    }
    Err(Failure::new(ExitCode::TIMEOUT, "the configuration keeps changing, so the change was not made"))
}

fn summary(risks: &[String]) -> String {
    const SHOWN: usize = 8;
    match risks.split_at_checked(SHOWN) {
        Some((shown, more @ [_, ..])) => format!("{}; and {} more", shown.join("; "), more.len()),
        _ => risks.join("; "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Format;

    struct Script {
        risks: Vec<String>,
        /// The results of the attempts, from the last to the first.
        attempts: Vec<Result<Option<End>, Failure>>,
    }

    impl Procedure for Script {
        fn plan(&mut self, log: &mut Log<'_, '_>) -> Result<Need, Failure> {
            log.record([format!("{} left", self.attempts.len())]);
            Ok(if self.attempts.is_empty() { Need::Nothing } else { Need::Change(self.risks.clone()) })
        }

        fn carry_out(&mut self, log: &mut Log<'_, '_>) -> Result<Option<End>, Failure> {
            log.step("try".to_owned());
            self.attempts.pop().unwrap()
        }
    }

    /// Returns the result, the last note and the number of attempts.
    fn outcome(options: &str, risks: &[&str], attempts: Vec<Result<Option<End>, Failure>>) -> String {
        let (mut json, mut errors) = (Vec::new(), Vec::new());
        let mut out = Output::new("x", "x", Format::Json, false, &mut json, &mut errors);
        let consent = Consent { dry_run: options.contains('n'), yes: options.contains('y') };
        let mut script = Script { risks: risks.iter().map(ToString::to_string).collect(), attempts };
        let ended = run(&mut script, consent, &mut out);
        out.finish(ended.map(|_| ExitCode::OK));
        let report = &serde_json::from_slice::<serde_json::Value>(&json).unwrap()["operation"];
        let steps = report["step"].as_array().map_or(0, Vec::len);
        format!("{} {} {steps}", report["result"].as_str().unwrap(), report["note"])
    }

    #[test]
    fn nothing_is_tried_without_consent_or_in_a_dry_run() {
        let once = || vec![Ok(Some(End::Done))];
        assert_eq!(outcome("", &["harm"], once()), r#"refused ["1 left"] 0"#);
        assert_eq!(outcome("ny", &[], once()), r#"dry-run ["1 left"] 0"#);
        assert_eq!(outcome("y", &["harm"], once()), r#"done ["1 left"] 1"#);
        assert_eq!(outcome("", &[], Vec::new()), r#"unchanged ["0 left"] 0"#);
    }

    #[test]
    fn an_outdated_plan_is_made_again_but_not_for_ever() {
        assert_eq!(outcome("", &[], vec![Ok(Some(End::Done)), Ok(None)]), r#"done ["1 left"] 2"#);
        assert_eq!(outcome("", &[], (0..200).map(|_| Ok(None)).collect()), r#"failed ["101 left"] 100"#);
    }

    #[test]
    fn a_failure_after_the_plan_is_no_refusal() {
        assert_eq!(outcome("", &[], vec![Err(Failure::bare(ExitCode::TIMEOUT))]), r#"failed ["1 left"] 1"#);
    }
}
