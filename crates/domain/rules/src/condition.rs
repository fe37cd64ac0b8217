// SPDX-License-Identifier: GPL-2.0-or-later
//! Evaluates rules: conditions combined with `and` or `or`.

mod attribute;
mod date;
mod resource;
mod score;

pub use score::{RuleScore, role_of, score_of};

use crate::error::id_of;
use crate::{DateTime, Input, RuleError, RuleProblem};
use model::ExitCode;
use xml::Element;

/// The nesting limit for rules.
const MAX_NESTING: usize = 100;
/// The maximum number of conditions evaluated per rule. References can make a short rule expand
/// exponentially.
const MAX_CONDITIONS: usize = 1_000_000;
/// References followed for one rule, each of which may cost a walk through the configuration.
const MAX_REFERENCES: usize = 1_000;
/// The maximum number of problems recorded.
const MAX_ISSUES: usize = 1_000;

/// The outcome of a rule or condition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    Satisfied,
    Unsatisfied,
    /// Unsatisfied: the time or value is below the range.
    BeforeRange,
    /// Unsatisfied: the time or value is above the range.
    AfterRange,
    /// Unsatisfied because of a configuration error.
    Invalid,
}

impl Verdict {
    pub const fn is_satisfied(self) -> bool {
        matches!(self, Verdict::Satisfied)
    }

    /// Returns the exit code for command-line tools.
    pub const fn exit_code(self) -> ExitCode {
        match self {
            Verdict::Satisfied => ExitCode::OK,
            Verdict::Unsatisfied => ExitCode::UNSATISFIED,
            Verdict::BeforeRange => ExitCode::NOT_YET_IN_EFFECT,
            Verdict::AfterRange => ExitCode::EXPIRED,
            Verdict::Invalid => ExitCode::CONFIG,
        }
    }

    fn when(satisfied: bool) -> Verdict {
        if satisfied { Verdict::Satisfied } else { Verdict::Unsatisfied }
    }
}

/// The result of [`evaluate`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Evaluation {
    pub verdict: Verdict,
    /// The earliest time at which the verdict may change; `None` if none is known. A `date_spec` and
    /// short-circuited conditions do not contribute.
    pub next_change: Option<DateTime>,
    /// The configuration problems found.
    pub issues: Vec<RuleError>,
}

impl Evaluation {
    pub const fn is_satisfied(&self) -> bool {
        self.verdict.is_satisfied()
    }

    /// Returns the exit code for command-line tools.
    pub fn exit_code(&self) -> ExitCode {
        // Pacemaker reports an out-of-range number as a generic error, not as a configuration error.
        if self.verdict == Verdict::Invalid && self.issues.last().is_some_and(RuleError::is_out_of_range) {
            return ExitCode::ERROR;
        }
        self.verdict.exit_code()
    }
}

/// Evaluates a `rule`, a reference to one, or a single condition.
pub fn evaluate(condition: &Element, input: &Input<'_>) -> Evaluation {
    let mut evaluator =
        Evaluator { input, next_change: None, issues: Vec::new(), depth: 0, conditions: 0, references: 0 };
    let verdict = evaluator.condition(condition);
    Evaluation { verdict, next_change: evaluator.next_change, issues: evaluator.issues }
}

struct Evaluator<'i, 'a> {
    input: &'i Input<'a>,
    next_change: Option<DateTime>,
    issues: Vec<RuleError>,
    depth: usize,
    /// The number of conditions evaluated so far.
    conditions: usize,
    /// The number of references followed so far.
    references: usize,
}

impl Evaluator<'_, '_> {
    fn condition(&mut self, condition: &Element) -> Verdict {
        if self.conditions >= MAX_CONDITIONS || self.references >= MAX_REFERENCES {
            // The condition that hit the limit has already reported it.
            return Verdict::Invalid;
        }
        self.conditions += 1;
        let verdict = match condition.name() {
            _ if self.conditions == MAX_CONDITIONS => {
                Err(RuleProblem::TooMuch { what: "conditions", limit: MAX_CONDITIONS }.of(condition))
            }
            "rule" => self.rule(condition),
            "expression" => attribute::verdict(condition, self.input),
            "date_expression" => date::verdict(condition, &self.input.now, &mut self.next_change),
            "rsc_expression" => resource::verdict(condition, self.input),
            "op_expression" => resource::operation_verdict(condition, self.input),
            other => Err(RuleProblem::Condition(other.to_owned()).of(condition)),
        };
        verdict.unwrap_or_else(|error| {
            self.note(error);
            Verdict::Invalid
        })
    }

    fn note(&mut self, issue: RuleError) {
        if self.issues.len() < MAX_ISSUES {
            self.issues.push(issue);
        }
    }

    fn rule(&mut self, rule: &Element) -> Result<Verdict, RuleError> {
        if rule.attr("id-ref").is_some() {
            self.references += 1;
            if self.references == MAX_REFERENCES {
                return Err(RuleProblem::TooMuch { what: "references", limit: MAX_REFERENCES }.of(rule));
            }
        }
        let rule = self.input.resolve(rule).map_err(|id| RuleProblem::Reference(id).of(rule))?;
        require_id(rule)?;
        let any = join_is_or(rule)?;
        if self.depth >= MAX_NESTING {
            return Err(RuleProblem::Nesting(MAX_NESTING).of(rule));
        }
        let mut conditions = rule.elements().peekable();
        if conditions.peek().is_none() {
            self.note(RuleError::Empty { id: id_of(rule) });
            return Ok(Verdict::Satisfied);
        }
        self.depth += 1;
        // Short-circuit: "or" stops at the first satisfied condition, "and" at the first unsatisfied one.
        let decided = conditions.any(|condition| self.condition(condition).is_satisfied() == any);
        self.depth -= 1;
        Ok(Verdict::when(decided == any))
    }
}

fn require_id(element: &Element) -> Result<(), RuleError> {
    match element.id() {
        Some(id) if !id.is_empty() => Ok(()),
        Some(_) | None => Err(RuleProblem::Missing("id").of(element)),
    }
}

/// Whether `boolean-op` is `or`. The default is `and`.
fn join_is_or(rule: &Element) -> Result<bool, RuleError> {
    const JOINS: [(&str, bool); 2] = [("and", false), ("or", true)];
    word(rule, "boolean-op", &JOINS, "and, or").map(|join| join.unwrap_or(false))
}

/// Parses an enumerated attribute case-insensitively; `None` if it is absent.
fn word<T: Copy>(
    element: &Element,
    name: &'static str,
    words: &[(&str, T)],
    expected: &'static str,
) -> Result<Option<T>, RuleError> {
    let Some(value) = element.attr(name) else {
        return Ok(None);
    };
    match words.iter().find(|(word, _)| word.eq_ignore_ascii_case(value)) {
        Some(&(_, meaning)) => Ok(Some(meaning)),
        None => Err(RuleProblem::Value { name, value: value.to_owned(), expected }.of(element)),
    }
}

#[cfg(test)]
mod tests;
