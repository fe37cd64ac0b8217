// SPDX-License-Identifier: GPL-2.0-or-later
//! The report of `systole plan`: the effects of a configuration change on each resource and node.

use super::caveats::Caveats;
use super::{agents, effective_time, invalid, usable};
use crate::records;
use advice::plan::{self, Effect, Fenced, Outcome, Plan};
use advice::verdict::Sight;
use cib::patch;
use cib::schema::{self, Issue, Problem};
use cib_client::filtered::{schedulable, valid_part};
use diagnostics::Failure;
use merge::secrets::SecretNames;
use model::ExitCode;
use output::{Entry, Message, Output, Style};
use status::dry_run::executed;
use std::collections::{BTreeMap, HashSet};
use std::fmt::Write as _;
use std::mem::discriminant;
use xml::{Element, Escaping};

/// Some service is interrupted.
const INTERRUPTED: ExitCode = ExitCode::new(1);
/// A node is fenced.
const FENCED: ExitCode = ExitCode::new(2);
/// The cluster does not settle.
const RESTLESS: ExitCode = ExitCode::new(3);

const NO_STATUS: &str =
    "OLD has no status section, so the effect on running services is unknown (use 'live' as OLD)";

const PARTIAL_VIEW: &str =
    "this plan is based on a partial view: ACLs hide part of the CIB, so the change may have other effects";

/// The status section that the new configuration is judged against.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    /// That of OLD.
    Present,
    /// That of NEW, if it has one: for a copy of OLD on which a command has changed tickets, attributes or failures.
    OfNew,
}

/// The effects of a change. As a [`Message`], it is the report of `systole plan`.
pub struct Prediction {
    plan: Plan,
    /// Remarks on the input.
    notes: Vec<String>,
    caveats: Caveats,
    sight: Sight,
    style: Style,
}

/// Predicts the effects of changing `old` to `new` (see [`changed`]). Fails if either CIB is invalid; `out` gets the
/// details. If ACLs have filtered `old`, only errors that cannot be due to that count.
pub fn predict(
    old: &Element,
    new: Element,
    status: Status,
    is_filtered: bool,
    style: Style,
    out: &mut Output<'_>,
) -> Result<Prediction, Failure> {
    let mut notes = Vec::new();
    let has_own_status = plan::has_status(&new) && new.child("status") != old.child("status");
    let mut old = old.clone();
    if has_own_status && !plan::has_status(&old) {
        notes.push("OLD has no status section, so that of NEW is used".to_owned());
        old = plan::combined(&new, &old).unwrap_or(old);
    } else if has_own_status && status == Status::Present {
        notes.push("the status section of NEW differs from that of OLD, and is ignored".to_owned());
    }
    let mut new = match status {
        Status::OfNew if is_patch(&new) => patched(&old, &new)?,
        Status::OfNew if has_own_status => new,
        Status::OfNew | Status::Present => changed(&old, new)?,
    };
    plan::restore_members(&mut old);
    for node in plan::restore_members(&mut new) {
        notes.push(format!("NEW lacks the node {node}, which is a member: the cluster adds it again"));
    }
    let agents = agents::look_up_changed(&old, &new);
    let secrets = agents::with_marks(SecretNames::of(&[&old]), &agents);
    let mut differences = None;
    if is_filtered {
        notes.push(PARTIAL_VIEW.to_owned());
        notes.extend(unknown_references(&old, &new)?);
        differences = Some(plan::differences(&old, &new, &secrets));
        let visible = schedulable(old.clone(), effective_time(&old));
        // A resource that the change deletes keeps its history, and so is stopped.
        new = valid_part(if new.child("status") == old.child("status") {
            plan::combined(&visible, &new).unwrap_or(new)
        } else {
            schedulable(new, effective_time(&old))
        });
        old = visible;
    }
    let (old, new) = (usable(&old, out)?, usable(&new, out)?);
    let now = effective_time(&old);
    let sight =
        if is_filtered || plan::has_status(&old) { Sight::filtered_if(is_filtered) } else { Sight::NoStatus };
    let (old, new) = (sight.completed(&old), sight.completed(&new));
    let mut plan = plan::plan_masking(&old, &new, &secrets, now, &mut |cluster, graph, cib| {
        executed(cluster, graph, cib, now)
    });
    if let Some(differences) = differences {
        plan.differences = differences;
    }
    let caveats = Caveats::of(&plan, &advice::lint::added([&old, &new], now, &agents, is_filtered));
    Ok(Prediction { plan, notes, caveats, sight, style })
}

/// Returns a note for each new reference to an ID that a filtered CIB lacks. Fails on any other new schema error.
fn unknown_references(old: &Element, new: &Element) -> Result<Vec<String>, Failure> {
    let key = |issue: &Issue| {
        let target = match &issue.problem {
            Problem::DanglingReference { value, .. } => Some(value.clone()),
            _ => None,
        };
        (issue.element.clone(), issue.id.clone(), discriminant(&issue.problem), target)
    };
    let known: HashSet<_> = schema::validate(old).iter().map(key).collect();
    let added = schema::validate(new).into_iter().filter(|issue| !known.contains(&key(issue)));
    let note = |issue: Issue| match &issue.problem {
        Problem::DanglingReference { value, .. } => {
            Ok(format!("{value} is hidden or does not exist; the plan ignores the new reference to it"))
        }
        _ => Err(invalid(&issue)),
    };
    added.map(note).collect()
}

/// Applies `new` (a CIB, a configuration section or a patchset) to `old`, whose status the result keeps. Fails on any
/// other element, or if the patchset does not apply.
pub fn changed(old: &Element, new: Element) -> Result<Element, Failure> {
    let new = if is_patch(&new) { patched(old, &plan::without_status_changes(new))? } else { new };
    let what = "expected <cib>, <configuration> or <diff>";
    let unknown = || Failure::new(ExitCode::CONFIG, format_args!("NEW is <{}>; {what}", new.name()));
    plan::combined(old, &new).ok_or_else(unknown)
}

fn is_patch(element: &Element) -> bool {
    matches!(element.name(), "patch" | "diff")
}

fn patched(old: &Element, patch: &Element) -> Result<Element, Failure> {
    let refused =
        |error| Failure::new(ExitCode::CONFIG, format_args!("the patchset does not apply to OLD: {error}"));
    patch::apply_unversioned(old, patch, Escaping::Modern).map(|applied| applied.cib).map_err(refused)
}

impl Prediction {
    /// Wraps a plan that was made for a running cluster.
    pub fn new(plan: Plan, style: Style) -> Prediction {
        Prediction { caveats: Caveats::of(&plan, &[]), plan, notes: Vec::new(), sight: Sight::Whole, style }
    }

    /// Lists the new risks to data or recovery, for which a change needs consent.
    pub fn dangers(&self) -> impl Iterator<Item = &str> {
        self.caveats.dangers()
    }

    /// Records that the status of OLD was made up.
    pub fn note_assumed_status(&mut self) {
        self.sight = Sight::NoStatus;
    }

    fn is_certain(&self) -> bool {
        self.sight == Sight::Whole && !self.caveats.has_uncertainty()
    }

    fn verdict(&self) -> String {
        if self.plan.prevents_settling() {
            return self.style.bad("with the change the cluster does not settle");
        }
        if self.interrupts() {
            return self.style.bad("the change interrupts service");
        }
        match (self.sight, self.is_certain(), self.caveats.reservation()) {
            (Sight::NoStatus, ..) => self.style.warning(NO_STATUS),
            (_, true, None) => self.style.good("the change interrupts no service"),
            (_, true, Some(harm)) => {
                self.style.warning(&format!("the change interrupts no service, but {harm}"))
            }
            (_, false, None) => self.style.warning("no interruption is predicted, but the plan is uncertain"),
            (_, false, Some(harm)) => {
                self.style.warning(&format!("the plan is uncertain, and the change {harm}"))
            }
        }
    }

    pub const fn plan(&self) -> &Plan {
        &self.plan
    }

    /// Whether the change interrupts a service, gets a node fenced, or keeps the cluster from settling.
    pub fn interrupts(&self) -> bool {
        self.exit_code() != ExitCode::OK
    }

    /// Returns the exit code for the most severe effect.
    pub fn exit_code(&self) -> ExitCode {
        if self.plan.prevents_settling() {
            RESTLESS
        } else if self.plan.fences() {
            FENCED
        } else if self.plan.interrupts() {
            INTERRUPTED
        } else {
            ExitCode::OK
        }
    }

    /// Adds the remark that OLD is a file, whose status may be outdated.
    pub fn note_saved_status(&mut self) {
        if self.sight != Sight::NoStatus {
            self.notes
                .push("the status is a saved one; for the running cluster, use 'live' as OLD".to_owned());
        }
    }

    /// Writes the report, and returns its exit code.
    pub fn emit(&self, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
        out.emit(self)?;
        Ok(self.exit_code())
    }

    fn write_outcome(&self, text: &mut String, outcome: &Outcome) {
        let (from, to) = (outcome.from.join(", "), outcome.to.join(", "));
        let place = match (from.is_empty(), to.is_empty(), from == to) {
            (_, _, true) => format!("on {from}"),
            (false, false, _) => format!("{from} -> {to}"),
            (false, true, _) => format!("on {from}"),
            _ => format!("on {to}"),
        };
        let word = format!("{:<13}", outcome.effect.as_str());
        let (word, mark) = match outcome.is_interrupted_by_change() {
            true => (self.style.bad(&word.to_uppercase()), self.style.bad("  (INTERRUPTS SERVICE)")),
            false => (self.style.good(&word), String::new()),
        };
        let _ = writeln!(text, "  {word} {} {place}{mark}", self.style.heading(&outcome.resource));
        if let Some(instead) = &outcome.instead {
            let _ = writeln!(text, "                  without the change it would be {instead}");
        }
        if !outcome.in_baseline {
            self.write_causes(text, &outcome.causes);
        }
    }

    fn write_causes(&self, text: &mut String, causes: &[String]) {
        if causes.is_empty() {
            let _ = writeln!(text, "                  because of several differences combined");
        }
        for cause in causes {
            let _ = writeln!(text, "                  because of {cause}");
        }
    }

    fn write_fenced(&self, text: &mut String, fenced: &Fenced) {
        let word = self.style.bad(&format!("{:<13}", "FENCED"));
        let _ = writeln!(text, "  {word} node {}: {}", self.style.heading(&fenced.node), fenced.reason);
        if !fenced.in_baseline {
            self.write_causes(text, &fenced.causes);
        }
    }

    /// Writes the actions that are pending regardless of the change, and those that it avoids.
    fn write_anyway(&self, text: &mut String) {
        let plan = &self.plan;
        let due = || plan.outcomes.iter().filter(|outcome| outcome.in_baseline);
        let fenced = || plan.fenced.iter().filter(|fenced| fenced.in_baseline);
        if due().next().is_some() || fenced().next().is_some() {
            let _ = writeln!(text, "\n{}", self.style.heading("Pending even without the change"));
            fenced().for_each(|fenced| self.write_fenced(text, fenced));
            due().for_each(|outcome| self.write_outcome(text, outcome));
        }
        if !plan.avoided.is_empty() {
            let _ = writeln!(text, "\n{}", self.style.heading("Avoided by the change"));
            plan.avoided.iter().for_each(|outcome| self.write_outcome(text, outcome));
        }
    }

    fn summary(&self) -> String {
        let mut counts: BTreeMap<Effect, usize> = BTreeMap::new();
        for outcome in self.plan.outcomes.iter().filter(|outcome| !outcome.in_baseline) {
            *counts.entry(outcome.effect).or_default() += 1;
        }
        let mut words: Vec<String> = Vec::new();
        let fenced = self.plan.fenced.iter().filter(|fenced| !fenced.in_baseline).count();
        if fenced > 0 {
            words.push(format!("{fenced} fenced"));
        }
        words.extend(counts.iter().map(|(effect, count)| format!("{count} {}", effect.as_str())));
        let due = self.plan.outcomes.iter().filter(|outcome| outcome.in_baseline).count();
        if due > 0 {
            words.push(format!("{due} already pending"));
        }
        if words.is_empty() {
            "no resources are running, and no actions are needed".to_owned()
        } else {
            words.join(", ")
        }
    }
}

impl Message for Prediction {
    fn text(&self, quiet: bool) -> String {
        let plan = &self.plan;
        let mut text = String::new();
        if !quiet {
            let _ = writeln!(text, "{}", self.style.heading("Configuration differences"));
            for difference in &plan.differences {
                let _ = writeln!(text, "  {}", difference.text);
            }
            if plan.differences.is_empty() {
                let _ = writeln!(text, "  none");
            }
            let _ = writeln!(text, "\n{}", self.style.heading("Actions, in order"));
            for (number, step) in plan.steps.iter().enumerate() {
                let due = if plan.baseline_steps.contains(step) { " (already pending)" } else { "" };
                let _ = writeln!(text, "  {:>3}  {step}{due}", number + 1);
            }
            if plan.steps.is_empty() {
                let _ = writeln!(text, "  nothing");
            }
            let _ = writeln!(text, "\n{}", self.style.heading("Effects on nodes and resources"));
        }
        let by_change = plan.fenced.iter().filter(|fenced| !fenced.in_baseline);
        by_change.for_each(|fenced| self.write_fenced(&mut text, fenced));
        let (untouched, touched): (Vec<&Outcome>, Vec<&Outcome>) =
            plan.outcomes.iter().partition(|outcome| outcome.effect == Effect::Untouched);
        let by_change: Vec<&Outcome> = touched.into_iter().filter(|outcome| !outcome.in_baseline).collect();
        by_change.iter().for_each(|outcome| self.write_outcome(&mut text, outcome));
        if by_change.is_empty() && !plan.fences() && !quiet {
            let _ = writeln!(text, "  nothing");
        }
        if !untouched.is_empty() {
            let names: Vec<&str> =
                untouched.iter().map(|outcome| outcome.resource.as_str()).take(20).collect();
            let more = untouched.len().saturating_sub(names.len());
            let more = if more > 0 { format!(" and {more} more") } else { String::new() };
            let _ = writeln!(text, "  {:<13} {}{more}", Effect::Untouched.as_str(), names.join(", "));
        }
        if !quiet {
            self.write_anyway(&mut text);
            text.push('\n');
        }
        for why in self.notes.iter().filter(|_| !quiet).chain(&plan.blockers) {
            let _ = writeln!(text, "{} {why}", self.style.warning("note:"));
        }
        self.caveats.write(&mut text, self.style);
        let _ = writeln!(text, "{}: {}", self.summary(), self.verdict());
        if plan.attribution_incomplete {
            let _ = writeln!(text, "(too many differences to find every cause)");
        }
        self.style.fit(text)
    }

    fn entry(&self) -> Option<Entry> {
        let plan = &self.plan;
        let fenced = plan.fenced.iter().cloned().map(|it| records::Fenced {
            node: it.node,
            reason: it.reason,
            anyway: it.in_baseline,
            cause: it.causes,
        });
        let outcomes = plan.outcomes.iter().cloned().map(|it| records::Outcome {
            interrupts: it.interrupts(),
            id: it.resource,
            fate: it.effect.as_str(),
            instead: it.instead,
            anyway: it.in_baseline,
            cause: it.causes,
            from: records::nodes(&it.from),
            to: records::nodes(&it.to),
        });
        let no_status = (self.sight == Sight::NoStatus).then(|| NO_STATUS.to_owned());
        let record = records::Plan {
            complete: plan.complete,
            rounds: plan.rounds,
            interrupts: plan.interrupts() || plan.fences(),
            certain: self.is_certain(),
            caveat: self.caveats.records(),
            difference: records::differences(&plan.differences),
            held_back: plan.blockers.clone(),
            note: self.notes.iter().cloned().chain(no_status).collect(),
            step: plan.steps.clone(),
            fenced: fenced.collect(),
            resource: outcomes.collect(),
        };
        Some(Entry::of("plan", &record))
    }
}

#[cfg(test)]
mod tests;
