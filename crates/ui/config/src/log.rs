// SPDX-License-Identifier: GPL-2.0-or-later
//! `systole config log` and `diff`, and the choice of the change to undo.

use super::document::Document;
use super::merging::merged;
use super::revisions::{Revision, Revisions};
use super::set_aside::{self, Lost};
use super::state::Keep;
use super::statements::Syntax;
use advice::plan::Difference;
use diagnostics::Failure;
use merge::state::{Changed, Nature};
use model::{ExitCode, RevisionId};
use output::{Entry, Output, printable};
use reports::records;
use std::collections::BTreeSet;
use std::path::PathBuf;

/// A revision that changed the administrator's part of the configuration.
pub(super) struct Step {
    pub revision: Revision,
    pub before: Document,
    pub after: Document,
    /// The number of versions since the previous stored revision.
    pub changes: i32,
    undoes: Option<RevisionId>,
    pub is_undone: bool,
    /// A plain `undo` would revert it, if no newer step qualifies.
    pub is_undoable: bool,
    pub reversal: Reversal,
}

/// The change that takes back a step's intent.
pub(super) struct Reversal {
    pub base: Document,
    pub goal: Document,
    /// The state that it leaves out.
    pub kept: Vec<Changed>,
}

impl Step {
    /// Whether the step has changed nothing but state.
    pub fn is_state(&self) -> bool {
        self.reversal.base.is_same(&self.reversal.goal)
    }

    fn is_by_agents(&self) -> bool {
        self.is_state() && self.reversal.kept.iter().all(|setting| setting.nature == Nature::State)
    }

    /// Returns the client name without the tag of an applied file.
    fn client(&self) -> Option<&str> {
        self.revision.root.attr("update-client").map(merge::client::untagged)
    }
}

/// Calls `visit` with each step, newest first, until it returns false.
pub(super) fn walk(
    revisions: &mut Revisions,
    mut visit: impl FnMut(&mut Revisions, Step) -> bool,
) -> Result<(), Failure> {
    let (list, keeper) = (revisions.list()?, revisions.keeper()?);
    let mut undone = BTreeSet::new();
    let Some((newest, older)) = list.split_first() else { return Ok(()) };
    let mut newer = (newest, revisions.current_document());
    for previous in older {
        let Some(before) = revisions.load_if_intact(previous)? else { continue };
        let (revision, after) = std::mem::replace(&mut newer, (previous, before.clone()));
        if before.is_same(&after) {
            continue;
        }
        let undoes = revisions.undone_by(revision);
        let is_undone = undone.contains(&revision.id);
        undone.extend(undoes.filter(|_| !is_undone));
        let changes = revision.id.changes_since(previous.id);
        let (mut base, mut goal) = (after.clone(), before.clone());
        let is_administrators = changes == 1 && revision.client().starts_with("systole-");
        let kept = keeper.set_aside(
            &mut base,
            &mut goal,
            if is_administrators { Keep::KnownState } else { Keep::State },
        );
        let is_in_effect =
            || merged(&revisions.current, &base, &goal).map_or(true, |(new, _)| new != revisions.current);
        let is_undoable = undoes.is_none() && !is_undone && is_in_effect();
        let reversal = Reversal { base, goal, kept };
        let step = Step {
            revision: revision.clone(),
            before,
            after,
            changes,
            undoes,
            is_undone,
            is_undoable,
            reversal,
        };
        if !visit(revisions, step) {
            break;
        }
    }
    Ok(())
}

/// Returns the newest step that passes `filter`.
pub(super) fn find(
    revisions: &mut Revisions,
    mut filter: impl FnMut(&Step) -> bool,
) -> Result<Option<Step>, Failure> {
    let mut found = None;
    walk(revisions, |_, step| {
        found = Some(step).filter(&mut filter);
        found.is_none()
    })?;
    Ok(found)
}

pub(super) fn show(
    revisions: &mut Revisions,
    limit: usize,
    out: &mut Output<'_>,
) -> Result<ExitCode, Failure> {
    let (mut entries, mut lines, mut undo) = (Vec::new(), Vec::new(), None);
    let is_full = |entries: &Vec<_>| limit != 0 && entries.len() >= limit;
    walk(revisions, |revisions, step| {
        undo = undo.or(step.is_undoable.then_some(step.revision.id));
        if !is_full(&entries) && (limit == 0 || !step.is_by_agents()) {
            let differences = revisions.differences(&step.before, &step.after);
            lines.push(heading(&step));
            lines.extend(described(&differences).map(|text| format!("  {text}")));
            entries.push(record(&step, &differences));
        }
        !is_full(&entries) || undo.is_none()
    })?;
    if lines.is_empty() {
        lines.push("No changes are stored".to_owned());
    }
    out.add_once(Entry::of("log", &records::Log { undo: undo.map(|id| id.to_string()), revision: entries }));
    lines.iter().try_for_each(|line| out.info(printable(line))).map(|()| ExitCode::OK)
}

fn heading(step: &Step) -> String {
    let mut heading = step.revision.id.to_string();
    for (lead, name) in [("  ", "cib-last-written"), ("  ", "update-user"), (" on ", "update-origin")] {
        heading.extend(step.revision.root.attr(name).map(|value| format!("{lead}{value}")));
    }
    let client = step.undoes.map(|id| format!("undo of {id}"));
    let remarks = [
        client.or(step.client().map(str::to_owned)),
        step.is_by_agents().then(|| "an agent's state".to_owned()),
        (step.changes > 1).then(|| format!("the last of {} changes", step.changes)),
        step.is_undone.then(|| "undone".to_owned()),
    ];
    match remarks.into_iter().flatten().collect::<Vec<_>>() {
        remarks if remarks.is_empty() => heading,
        remarks => format!("{heading} ({})", remarks.join(", ")),
    }
}

fn record(step: &Step, differences: &[Difference]) -> records::Revision {
    let attr = |name| step.revision.root.attr(name).map(str::to_owned);
    records::Revision {
        id: step.revision.id.to_string(),
        time: attr("cib-last-written"),
        time_ms: super::base::written(&step.revision.root).and_then(|at| {
            Some(at.to_zoned_datetime(compat::time_zone()).ok()?.timestamp().as_millisecond())
        }),
        user: attr("update-user"),
        node: attr("update-origin"),
        client: step.client().map(str::to_owned),
        state: step.is_state(),
        changes: step.changes,
        undone: step.is_undone,
        undoes: step.undoes.map(|id| id.to_string()),
        difference: records::differences(differences),
    }
}

/// Describes the differences of two documents that are not the same.
fn described(differences: &[Difference]) -> impl Iterator<Item = &str> {
    let other = differences.is_empty().then_some("comments or the order of elements changed");
    differences.iter().map(|difference| difference.text.as_str()).chain(other)
}

pub(super) fn diff(
    revisions: &mut Revisions,
    names: &[PathBuf],
    syntax: Syntax,
    out: &mut Output<'_>,
) -> Result<ExitCode, Failure> {
    let (from, to) = match names {
        [] => {
            let last = find(revisions, |step| !step.is_by_agents())?;
            (
                last.map_or_else(|| revisions.current_document(), |step| step.before),
                revisions.current_document(),
            )
        }
        [name] => match set_aside::id_of(name).map(|id| set_aside::load(revisions, id)).transpose()? {
            Some(Lost { base, lost, .. }) => (base, lost),
            None => (revisions.document(name)?, revisions.current_document()),
        },
        [from, to, ..] => (revisions.document(from)?, revisions.document(to)?),
    };
    let differences = revisions.differences(&from, &to);
    let entries = records::differences(&differences).into_iter().map(|it| Entry::of("difference", &it));
    out.add_once(Entry::new("diff").attr("equal", from.is_same(&to)).items(entries));
    let statements =
        if syntax == Syntax::Crm { revisions.changed_statements(&from, &to)? } else { Vec::new() };
    match from.is_same(&to) {
        true => out.info("No differences")?,
        false if !statements.is_empty() => {
            statements.iter().try_for_each(|line| out.info(printable(line)))?
        }
        false => described(&differences).try_for_each(|text| out.info(printable(text)))?,
    }
    Ok(ExitCode::OK)
}
