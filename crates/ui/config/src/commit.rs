// SPDX-License-Identifier: GPL-2.0-or-later
//! Makes a change in the current configuration, shows its plan, asks, writes it, and waits for the cluster.
//!
//! The write fails if the configuration is no longer the one that was planned for. All steps are then repeated, and the
//! user is asked again if the new plan has an interruption that they have not accepted.

use super::revisions::revision_of;
use advice::plan::{Effect, Plan};
use cib_client::CibLocation;
use cib_client::filtered::{is_filtered, without_definition_changes};
use diagnostics::Failure;
use model::status::base_name;
use model::{ExitCode, RevisionId};
use operations::{Connection, Event, Follow, Guard, Job, Operation, listed};
use output::command_line::CommonOptions;
use output::confirm::{Consent, confirm};
use output::{Entry, Message, Output, style};
use reports::plan::{Prediction, Status, predict};
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// Limit on the repetitions for concurrent changes.
const ATTEMPTS_MAX: usize = 100;

// The options of all commands that change the configuration. A doc comment would become their description.
#[derive(Clone, Debug, clap::Args)]
pub(super) struct ChangeOptions {
    #[command(flatten)]
    pub common: CommonOptions,
    #[command(flatten)]
    pub consent: Consent,
    /// Return as soon as the change is written, before the cluster has acted on it
    #[arg(long)]
    no_wait: bool,
}

/// Returns a CIB with the change, and notes on it. The output takes the details of a refusal.
type Edit<'e> = dyn Fn(&Element, &mut Output<'_>) -> Result<(Element, Vec<String>), Failure> + 'e;

/// A change that can be made in whatever the CIB is by the time of the write.
pub(super) struct Proposal<'e> {
    pub edit: Box<Edit<'e>>,
    /// The name that the CIB records as `update-client`.
    pub client: String,
    pub base_id: Option<RevisionId>,
    pub undoes: Option<RevisionId>,
    /// The IDs of elements with content that ACLs hide, and that would be lost if they were created anew.
    pub partial: BTreeSet<String>,
    /// Reasons to ask even if no service is interrupted.
    pub doubts: Vec<String>,
    pub notes: Vec<String>,
    /// A resource that the change deletes. It is stopped while its definition and its orderings still apply.
    pub stopped_first: Option<String>,
}

impl<'e> Proposal<'e> {
    pub fn new(client: &str, edit: Box<Edit<'e>>) -> Proposal<'e> {
        let (base_id, undoes, partial, doubts, notes, stopped_first) = Default::default();
        Proposal { edit, client: client.to_owned(), base_id, undoes, partial, doubts, notes, stopped_first }
    }

    pub fn of_edit(client: &str, edit: impl Fn(&Element) -> Result<Element, Failure> + 'e) -> Proposal<'e> {
        Proposal::new(client, Box::new(move |cib, _| Ok((edit(cib)?, Vec::new()))))
    }
}

/// Whether a cluster acts on the CIB that the environment selects.
pub(super) fn is_live() -> bool {
    matches!(CibLocation::from_environment(), Ok(CibLocation::Live | CibLocation::Remote))
}

pub(super) fn commit(
    change: Proposal<'_>,
    options: &ChangeOptions,
    out: &mut Output<'_>,
) -> Result<ExitCode, Failure> {
    let (consent, style) = (options.consent, style(out, options.common.is_to_file()));
    let mut connection = Connection::new(&change.client);
    let mut report = Report {
        change: &change,
        notes: Vec::new(),
        prediction: None,
        shown: String::new(),
        steps: Vec::new(),
    };
    let mut accepted = BTreeSet::new();
    let mut unstopped = change.stopped_first.as_ref().filter(|_| is_live());
    let mut has_stopped = false;
    for _ in 0..ATTEMPTS_MAX {
        let current = connection.read()?;
        let (mut new, notes) = (change.edit)(&current, out)?;
        report.notes = change.notes.iter().chain(&change.doubts).cloned().chain(notes).collect();
        if new == current {
            report.prediction = None;
            return report.end("unchanged", None, out);
        }
        check_complete(&current, &new, &change.partial)?;
        let is_filtered = is_filtered(connection.access()?, &current);
        let view = match is_filtered {
            true => without_definition_changes(current.clone(), reports::now()),
            false => current.clone(),
        };
        let configuration = new.child_or_insert("configuration").clone();
        let prediction = predict(&view, configuration, Status::Present, is_filtered, style, out)?;
        let (risks, awaited) =
            (risks(&prediction, &change, &new), awaited(prediction.plan(), &current, &new));
        // What is left after the stop is a part of the plan that was shown.
        if !(has_stopped && risks.is_subset(&accepted)) {
            report.prediction = Some(prediction);
            report.show(out)?;
        }
        if consent.dry_run {
            connection.check(&current, &new)?;
            return report.end("dry-run", None, out);
        }
        if !consent.yes && !risks.is_subset(&accepted) {
            connection.check(&current, &new)?;
            confirm(&listed(&risks), out).inspect_err(|_| report.add_plan(out))?;
            accepted = risks;
        } else if let Some(name) = unstopped.take() {
            connection.check(&current, &new)?;
            report.follow(Operation::Stop { resources: vec![name.clone()] }, out)?;
            (accepted, has_stopped) = (risks, true);
        } else if connection.write(&current, &new, Guard::Configuration)? {
            let before = revision_of(&current);
            let raise = i32::from(new.child("configuration") != current.child("configuration"));
            let revision = RevisionId { epoch: before.epoch.saturating_add(raise), ..before };
            report.end("applied", Some(revision), out)?;
            return match awaited.filter(|_| is_live() && !options.no_wait) {
                Some(resources) => report.settle(resources, revision, out),
                None => Ok(ExitCode::OK),
            };
        }
    }
    Err(Failure::new(ExitCode::TIMEOUT, "the configuration keeps changing; nothing was changed"))
}

/// Refuses to create an element from a view that lacks a part of it, such as its password.
fn check_complete(current: &Element, new: &Element, partial: &BTreeSet<String>) -> Result<(), Failure> {
    let places = |cib: &Element| -> BTreeSet<(String, Option<String>)> {
        let parents = cib.child("configuration").into_iter().flat_map(Element::descendants);
        let children = parents
            .flat_map(|parent| parent.elements().filter_map(move |child| Some((child.id()?, parent.id()))));
        children
            .filter(|(id, _)| partial.contains(*id))
            .map(|(id, parent)| (id.to_owned(), parent.map(str::to_owned)))
            .collect()
    };
    match places(new).difference(&places(current)).next() {
        Some((id, _)) => Err(Failure::new(
            ExitCode::INSUFFICIENT_PRIV,
            format_args!(
                "{id} has settings that you may not read, and would be created without them; ask an administrator"
            ),
        )),
        None => Ok(()),
    }
}

fn resources(cib: &Element) -> impl Iterator<Item = &Element> {
    cib.descend(&["configuration", "resources"]).into_iter().flat_map(Element::elements)
}

fn ids_of<'c>(elements: impl Iterator<Item = &'c Element>) -> impl Iterator<Item = &'c str> {
    elements.flat_map(Element::descendants).filter_map(Element::id)
}

/// Returns the resources that have to run once the cluster has acted; `None` if the change gives it nothing to do. They are those that
/// the change edits or sets in motion, except where its plan has announced a stop.
fn awaited(plan: &Plan, current: &Element, new: &Element) -> Option<Vec<String>> {
    let caused = || plan.outcomes.iter().filter(|it| !it.in_baseline && it.effect != Effect::Untouched);
    let (stopped, moving): (Vec<_>, Vec<_>) = caused().partition(|outcome| outcome.effect == Effect::Stopped);
    let [stopped, moving] =
        [stopped, moving].map(|all| BTreeSet::from_iter(all.into_iter().map(|it| base_name(&it.resource))));
    let before = BTreeMap::from_iter(resources(current).map(|resource| (resource.id(), resource)));
    let is_among =
        |resource: &Element, ids: &BTreeSet<&str>| ids_of([resource].into_iter()).any(|id| ids.contains(id));
    let touched = resources(new).filter(|it| before.get(&it.id()) != Some(it) || is_among(it, &moving));
    let awaited = Vec::from_iter(
        touched.filter(|it| !is_among(it, &stopped)).filter_map(Element::id).map(str::to_owned),
    );
    let has_steps = plan.steps.iter().any(|step| !plan.baseline_steps.contains(step));
    (has_steps || !awaited.is_empty()).then_some(awaited)
}

/// Returns the reasons to ask the user.
fn risks(prediction: &Prediction, change: &Proposal<'_>, new: &Element) -> BTreeSet<String> {
    let plan = prediction.plan();
    // The user has named what a removal deletes.
    let is_named =
        |id: &str| change.stopped_first.is_some() && ids_of(resources(new)).all(|it| it != base_name(id));
    let interrupted =
        plan.outcomes.iter().filter(|it| it.is_interrupted_by_change() && !is_named(&it.resource));
    let interrupted =
        interrupted.map(|outcome| format!("{} would be {}", outcome.resource, outcome.effect.as_str()));
    let fenced =
        plan.fenced.iter().filter(|it| !it.in_baseline).map(|it| format!("{} would be fenced", it.node));
    let restless = plan.prevents_settling().then(|| "the cluster would not settle".to_owned());
    let dangers = prediction.dangers().map(|danger| format!("new danger: {danger}"));
    interrupted.chain(fenced).chain(restless).chain(dangers).chain(change.doubts.clone()).collect()
}

/// The output. Text shows each new plan at once; the other formats have only the last.
struct Report<'c> {
    change: &'c Proposal<'c>,
    notes: Vec<String>,
    prediction: Option<Prediction>,
    /// The text that was printed last.
    shown: String,
    /// The progress of the operations.
    steps: Vec<String>,
}

impl Report<'_> {
    fn show(&mut self, out: &mut Output<'_>) -> Result<(), Failure> {
        let undoing = self.change.undoes.map(|id| format!("Undoing revision {id}\n\n"));
        let base = self.change.base_id.map(|id| format!("Applying the changes to revision {id}\n\n"));
        let plan = self.prediction.as_ref().map(|prediction| prediction.text(false));
        let heading = undoing.or(base).filter(|_| plan.is_some());
        let notes = self.notes.iter().map(|note| format!("note: {note}\n"));
        let text: String = heading.into_iter().chain(plan).chain(notes).collect();
        if out.is_text() && text != self.shown {
            if !self.shown.is_empty() {
                out.print("\nThe cluster has changed meanwhile.\n")?;
            }
            out.print(&text)?;
        }
        self.shown = text;
        out.flush()
    }

    fn follow(&mut self, operation: Operation, out: &mut Output<'_>) -> Result<(), Failure> {
        // The notes of a stop are about a resource that stays.
        let has_notes = !matches!(operation, Operation::Stop { .. });
        operations::run(&Job { operation, timeout: None }, Follow::ToEnd, &mut |event| {
            let is_shown = has_notes || !matches!(event, Event::Note(_));
            let Some(line) = event.line().filter(|_| is_shown) else { return };
            // The operation goes on without a terminal.
            let _ = out.info(&line).and_then(|()| out.flush());
            self.steps.push(line);
        })
    }

    fn settle(
        &mut self,
        resources: Vec<String>,
        revision: RevisionId,
        out: &mut Output<'_>,
    ) -> Result<ExitCode, Failure> {
        out.flush()?;
        let result = self.follow(Operation::Settle { resources }, out);
        let word = match &result {
            Ok(()) => "done",
            // As without quorum: the change is made, and nothing shows that it has failed.
            Err(failure) if failure.code == ExitCode::UNSATISFIED => "unknown",
            Err(_) => "failed",
        };
        let steps = self.steps.drain(..).map(|line| Entry::new("step").text(line));
        out.add_once(Entry::new("operation").attr("result", word).items(steps));
        let Err(failure) = result else { return out.info("Done").map(|()| ExitCode::OK) };
        let reason = failure.text.clone().unwrap_or_else(|| failure.code.to_string());
        if failure.code == ExitCode::UNSATISFIED {
            out.warn(format_args!("warning: {reason}"));
            return Ok(ExitCode::OK);
        }
        let text = format!("{reason}; the change stays, and 'systole config undo {revision}' takes it back");
        Err(Failure { text: Some(text), ..failure })
    }

    fn add_plan(&self, out: &mut Output<'_>) {
        if let Some(plan) = self.prediction.as_ref().and_then(Message::entry) {
            out.add_once(plan);
        }
    }

    fn end(
        &mut self,
        result: &str,
        revision: Option<RevisionId>,
        out: &mut Output<'_>,
    ) -> Result<ExitCode, Failure> {
        self.show(out)?;
        self.add_plan(out);
        let text = |id: Option<RevisionId>| id.map(|id| id.to_string());
        let entry = Entry::new("change").attr("result", result).attr_opt("base", text(self.change.base_id));
        let entry = entry.attr_opt("undoes", text(self.change.undoes)).attr_opt("revision", text(revision));
        let entry = entry.items(self.steps.drain(..).map(|line| Entry::new("step").text(line)));
        out.add_once(entry.items(self.notes.iter().map(|note| Entry::new("note").text(note))));
        match (revision, &self.prediction) {
            (Some(revision), _) => out.info(format_args!("Applied as revision {revision}"))?,
            (None, Some(_)) => out.info("Dry run; nothing was changed")?,
            (None, None) => out.info("Nothing to do")?,
        }
        Ok(ExitCode::OK)
    }
}
