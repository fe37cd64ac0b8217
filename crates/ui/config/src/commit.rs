// SPDX-License-Identifier: GPL-2.0-or-later
//! Makes a change in the current configuration, shows its plan, asks, writes it, and waits for the cluster.
//!
//! The write fails if the configuration is no longer the one that was planned for. All steps are then repeated, and the
//! user is asked again if the new plan has an interruption that they have not accepted.

use super::deletion;
use super::revisions::revision_of;
use super::service::find;
use advice::plan::{Effect, Plan};
use cib_client::filtered::{is_filtered, without_definition_changes};
use diagnostics::Failure;
use model::status::base_name;
use model::{ExitCode, RevisionId};
use operations::{Connection, Equipment, Event, Follow, Guard, Operation, is_live};
use output::command_line::CommonOptions;
use output::confirm::Consent;
use output::course::{self, End, Log, Need, Procedure};
use output::{Entry, Message, Output, style};
use reports::plan::{Prediction, Status, predict};
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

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
    /// The resource whose removal the user has asked for by name. It is stopped first even if that interrupts others.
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

pub(super) fn commit(
    change: Proposal<'_>,
    options: &ChangeOptions,
    out: &mut Output<'_>,
) -> Result<ExitCode, Failure> {
    let mut commit = Commit {
        connection: Connection::new(&change.client),
        stopped: Vec::new(),
        change: &change,
        options,
        draft: None,
        stopped_despite: None,
        prediction: None,
        shown: String::new(),
        revision: None,
    };
    let ended = course::run(&mut commit, options.consent, out);
    if let Some(plan) = commit.prediction.as_ref().and_then(Message::entry) {
        out.add_once(plan);
    }
    let revisions = [("base", change.base_id), ("undoes", change.undoes), ("revision", commit.revision)];
    if revisions.iter().any(|(_, id)| id.is_some()) {
        let add = |entry: Entry, (name, id): (&str, Option<RevisionId>)| {
            entry.attr_opt(name, id.map(|id| id.to_string()))
        };
        out.add_once(revisions.into_iter().fold(Entry::new("change"), add));
    }
    ended.map(|_| ExitCode::OK)
}

struct Commit<'c> {
    change: &'c Proposal<'c>,
    options: &'c ChangeOptions,
    connection: Connection,
    draft: Option<Draft>,
    /// The resources that were stopped for their deletion, as they were before.
    stopped: Vec<Element>,
    /// The risks of the plan for which they were stopped.
    stopped_despite: Option<BTreeSet<String>>,
    /// Text shows each new plan at once; the other formats have only the last.
    prediction: Option<Prediction>,
    /// The text that was printed last.
    shown: String,
    /// The result of the write.
    revision: Option<RevisionId>,
}

/// The change as it was last planned.
struct Draft {
    current: Element,
    new: Element,
    risks: BTreeSet<String>,
    awaited: Option<Vec<String>>,
    /// The resources to stop first.
    doomed: Vec<Element>,
}

impl Procedure for Commit<'_> {
    const REPLANS: bool = true;

    fn plan(&mut self, log: &mut Log<'_, '_>) -> Result<Need, Failure> {
        let (change, current) = (self.change, self.connection.read()?);
        let (mut new, notes) = (change.edit)(&deletion::as_before(&current, &self.stopped), log.out)?;
        let mut notes = Vec::from_iter(change.notes.iter().chain(&change.doubts).cloned().chain(notes));
        log.record(notes.clone());
        if new == current {
            self.prediction = None;
            return self.show(&notes, log.out).map(|()| Need::Nothing);
        }
        check_complete(&current, &new, &change.partial)?;
        let is_filtered = is_filtered(self.connection.access()?, &current);
        let view = match is_filtered {
            true => without_definition_changes(current.clone(), reports::now()),
            false => current.clone(),
        };
        let configuration = new.child_or_insert("configuration").clone();
        let style = style(log.out, self.options.common.is_to_file());
        let prediction = predict(&view, configuration, Status::Present, is_filtered, style, log.out)?;
        let (risks, awaited) = (risks(&prediction, change, &new), awaited(prediction.plan(), &current, &new));
        let doomed = match &change.stopped_first {
            _ if !is_live() || self.stopped_despite.is_some() => Vec::new(),
            Some(name) => Vec::from_iter(find::resources(&current).find(|it| it.id() == Some(name)).cloned()),
            None => {
                let (doomed, note) = deletion::to_stop(prediction.plan(), &current, &new)?;
                log.record(note.clone());
                notes.extend(note);
                doomed
            }
        };
        // What is left after the stop is a part of the plan that was shown.
        if !self.stopped_despite.as_ref().is_some_and(|shown| risks.is_subset(shown)) {
            self.prediction = Some(prediction);
            self.show(&notes, log.out)?;
        }
        let need = Need::Change(Vec::from_iter(risks.clone()));
        self.draft = Some(Draft { current, new, risks, awaited, doomed });
        Ok(need)
    }

    fn check(&mut self) -> Result<(), Failure> {
        self.draft.iter().try_for_each(|draft| self.connection.check(&draft.current, &draft.new))
    }

    fn carry_out(&mut self, log: &mut Log<'_, '_>) -> Result<Option<End>, Failure> {
        let Some(Draft { current, new, risks, awaited, doomed }) = self.draft.take() else { return Ok(None) };
        if !doomed.is_empty() {
            self.connection.check(&current, &new)?;
            follow(deletion::stop(&doomed), log)?;
            (self.stopped, self.stopped_despite) = (doomed, Some(risks));
            return Ok(None);
        }
        if !self.connection.write(&current, &new, Guard::Configuration)? {
            return Ok(None);
        }
        let before = revision_of(&current);
        let raise = i32::from(new.child("configuration") != current.child("configuration"));
        let revision =
            *self.revision.insert(RevisionId { epoch: before.epoch.saturating_add(raise), ..before });
        log.step(format!("Applied as revision {revision}"));
        // Another partition may be in charge, which the wait then says.
        let lacks_quorum = current.attr("have-quorum").and_then(model::parse_bool) == Some(false);
        match awaited.or(lacks_quorum.then(Vec::new)).filter(|_| is_live()) {
            Some(_) if self.options.no_wait => Ok(Some(End::Started)),
            Some(resources) => {
                settle(resources, self.change.undoes.is_none().then_some(revision), log).map(Some)
            }
            None => Ok(Some(End::Done)),
        }
    }

    /// Once the change is written, its steps have said all.
    fn close(&mut self, end: End, out: &mut Output<'_>) -> Result<(), Failure> {
        if self.revision.is_some() { Ok(()) } else { end.say(out) }
    }
}

impl Commit<'_> {
    fn show(&mut self, notes: &[String], out: &mut Output<'_>) -> Result<(), Failure> {
        let undoing = self.change.undoes.map(|id| format!("Undoing revision {id}\n\n"));
        let base = self.change.base_id.map(|id| format!("Applying the changes to revision {id}\n\n"));
        let plan = self.prediction.as_ref().map(|prediction| prediction.text(false));
        let heading = undoing.or(base).filter(|_| plan.is_some());
        let notes = notes.iter().map(|note| format!("note: {note}\n"));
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
}

fn follow(operation: Operation, log: &mut Log<'_, '_>) -> Result<(), Failure> {
    // The notes of a stop are about a resource that stays.
    let has_notes = !matches!(operation, Operation::Stop { .. });
    operations::run(&operation.into(), &mut Equipment::default(), Follow::ToEnd, &mut |event| {
        if has_notes || !matches!(event, Event::Note(_)) {
            event.line().into_iter().for_each(|line| log.step(line));
        }
    })
}

/// `revision` is the one that the user could undo.
fn settle(
    resources: Vec<String>,
    revision: Option<RevisionId>,
    log: &mut Log<'_, '_>,
) -> Result<End, Failure> {
    let Err(failure) = follow(Operation::Settle { resources }, log) else {
        return End::Done.say(log.out).map(|()| End::Done);
    };
    let reason = failure.text.clone().unwrap_or_else(|| failure.code.to_string());
    // As without quorum: the change is made, and nothing shows that it has failed.
    if failure.code == ExitCode::UNSATISFIED {
        log.out.warn(format_args!("warning: {reason}"));
        return Ok(End::Unconfirmed);
    }
    let undo =
        revision.map(|id| format!(", and 'systole config undo {id}' takes it back")).unwrap_or_default();
    let text = format!(
        "{reason}; the change stays{undo}. After a failure, 'systole cleanup' lets a service try again"
    );
    Err(Failure { text: Some(text), ..failure })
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
