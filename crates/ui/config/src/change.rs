// SPDX-License-Identifier: GPL-2.0-or-later
//! Turns `undo`, `apply` and `restore` into one kind of change: from a base to a proposed configuration.

use super::base::{self, Base};
use super::document::Document;
use super::lineage::Lineage;
use super::log;
use super::merging::merged;
use super::revisions::{CURRENT, Revisions, UNDO_CLIENT, revision_of, unknown};
use super::safeguards;
use super::set_aside::{self, Lost};
use super::state::{Keep, kept_note, labels, set_aside_proofs};
use cib_client::masked_values;
use diagnostics::Failure;
use merge::Conflict;
use merge::client::APPLY_CLIENT;
use merge::state::{Changed, Nature};
use model::{ExitCode, RevisionId};
use operations::listed;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use xml::Element;

/// The settings in a CIB's root element. A change of them makes no revision, so only `restore` sets them.
pub(super) const PORTS: [&str; 2] = ["remote-tls-port", "remote-clear-port"];

pub(super) struct Change {
    pub base: Document,
    pub proposed: Document,
    /// The base with what the same file has applied before. The changes from this one are made first.
    pub applied: Option<Document>,
    /// The name that the CIB records as `update-client`.
    pub client: String,
    pub base_id: Option<RevisionId>,
    pub undoes: Option<RevisionId>,
    pub sets_ports: bool,
    /// The IDs of elements with content that ACLs hide, and that would be lost if they were created anew.
    pub partial: BTreeSet<String>,
    /// Reasons to ask even if no service is interrupted.
    pub doubts: Vec<String>,
    pub notes: Vec<String>,
    /// The name of the set-aside configuration that is applied.
    pub set_aside: Option<String>,
}

impl Change {
    fn new(
        revisions: &mut Revisions,
        client: String,
        mut base: Document,
        mut proposed: Document,
    ) -> Result<Change, Failure> {
        // An old file would bring back a test of other machines, or erase a failure.
        set_aside_proofs(&mut base, &mut proposed);
        let (mut masked, known) = (masked_values(&proposed.configuration), masked_values(&revisions.current));
        masked.retain(|id| !known.contains(id));
        if !masked.is_empty() {
            let text = format!(
                "the values of {} are masked, as in a crm_report; put the real ones in",
                listed(masked)
            );
            return Err(Failure::new(ExitCode::DATAERR, text));
        }
        let mut partial = revisions.partial_now()?;
        partial.extend(proposed.partial.iter().cloned());
        let (base_id, undoes, doubts, notes) = Default::default();
        Ok(Change {
            base,
            proposed,
            client,
            base_id,
            undoes,
            sets_ports: false,
            partial,
            doubts,
            notes,
            applied: None,
            set_aside: None,
        })
    }

    pub fn undo(revisions: &mut Revisions, name: Option<&PathBuf>) -> Result<Change, Failure> {
        let invalid = |name: &Path| {
            Failure::usage(format_args!("'{}' is no revision; expected one such as 0.42", name.display()))
        };
        let wanted = name.map(|name| revisions.parse(name).ok_or_else(|| invalid(name))).transpose()?;
        let mut kept = Vec::new();
        let step = log::find(revisions, |step| {
            if wanted.is_none() && !step.is_undone {
                kept.extend(step.reversal.kept.iter().cloned());
            }
            wanted.map_or(step.is_undoable, |id| step.revision.id == id)
        })?;
        let Some(step) = step else {
            let list = revisions.list()?;
            return Err(match wanted {
                Some(id) if list.iter().all(|revision| revision.id != id) => unknown(id, &list),
                Some(id) => Failure::new(
                    ExitCode::NOSUCH,
                    format_args!("this node stores no change for revision {id}"),
                ),
                None => kept_note(&kept).iter().fold(
                    Failure::new(ExitCode::NOSUCH, "this node stores no change that is left to undo"),
                    Failure::with_detail,
                ),
            });
        };
        let id = step.revision.id;
        let mut doubts = Vec::new();
        if step.changes > 1 {
            doubts.push(format!(
                "this node stores {} changes as revision {id}, and all are undone",
                step.changes
            ));
        }
        // A revision names the state in it only if it has nothing else.
        let (base, goal) = if wanted.is_some() && step.is_state() {
            (step.after, step.before)
        } else {
            kept.extend(step.reversal.kept);
            (step.reversal.base, step.reversal.goal)
        };
        let mut change = Change {
            undoes: Some(id),
            doubts,
            ..Change::new(revisions, format!("{UNDO_CLIENT}{id}"), base, goal)?
        };
        let touched = change.doubt_state(revisions)?;
        if wanted.is_none() {
            change
                .doubts
                .extend(labels(&touched, |it| it.ends_mode).map(|modes| format!("this ends {modes}")));
        }
        // The user may have meant a change of an unknown author that was passed over.
        let is_doubtful = wanted.is_none() && kept.iter().any(|it| it.nature == Nature::PresumedState);
        if is_doubtful { &mut change.doubts } else { &mut change.notes }.extend(kept_note(&kept));
        Ok(change)
    }

    /// Adds a doubt if the change overwrites what an agent has written. Returns all state and modes that it touches.
    fn doubt_state(&mut self, revisions: &mut Revisions) -> Result<Vec<Changed>, Failure> {
        let touched = revisions.keeper()?.touched(&self.base, &self.proposed);
        let state = labels(&touched, |it| it.nature == Nature::State);
        self.doubts.extend(state.map(|state| {
            format!("this overwrites an agent's state, which can get stale data promoted: {state}")
        }));
        Ok(touched)
    }

    /// `removed` are the values of `--remove`.
    pub fn apply(
        revisions: &mut Revisions,
        file: &Path,
        base: Option<&Path>,
        removed: &[String],
    ) -> Result<Change, Failure> {
        let lost = set_aside::id_of(file).map(|id| set_aside::load(revisions, id)).transpose()?;
        let proposed = match &lost {
            Some(Lost { lost, .. }) => lost.clone(),
            None => Document::read(file, &revisions.current)?,
        };
        let mut change = match (base, lost) {
            (None, None) => Change::apply_to_found_base(revisions, file, proposed, removed)?,
            (None, Some(Lost { base, notes, .. })) => {
                let mut change =
                    Change { notes, ..Change::new(revisions, APPLY_CLIENT.to_owned(), base, proposed)? };
                change.set_aside = set_aside::id_of(file).map(str::to_owned);
                // Agents wrote that state for another partition, and the cluster has gone on since.
                change.keep(revisions, Keep::StateAndActiveModes)?;
                change
            }
            (Some(name), _) => {
                let (base_id, base) = (revisions.parse(name), revisions.document(name)?);
                // The file may be no copy of a revision that the user names, so its state need not be an edit.
                let is_exact = base_id.is_none()
                    || name == Path::new(CURRENT) && base::is_fresh(&proposed, &revisions.current);
                let mut change =
                    Change { base_id, ..Change::new(revisions, APPLY_CLIENT.to_owned(), base, proposed)? };
                if !is_exact {
                    change.keep_safeguards(removed);
                    change.keep(revisions, Keep::StateAndActiveModes)?;
                }
                change
            }
        };
        let root = change.proposed.root.as_ref();
        let ports = PORTS
            .iter()
            .filter(|name| root.is_some_and(|root| root.attr(name) != revisions.current.attr(name)));
        change
            .notes
            .extend(ports.map(|name| format!("{name} is not applied; set it with cibadmin --modify")));
        change.doubt_state(revisions)?;
        Ok(change)
    }

    /// Takes a file that was a copy of the current configuration when `revisions` was opened.
    pub fn edit(revisions: &mut Revisions, file: &Path) -> Result<Change, Failure> {
        let (base, proposed) = (revisions.current_document(), Document::read(file, &revisions.current)?);
        let mut change = Change::new(revisions, "systole-edit".to_owned(), base, proposed)?;
        change.doubt_state(revisions)?;
        Ok(change)
    }

    fn apply_to_found_base(
        revisions: &mut Revisions,
        file: &Path,
        proposed: Document,
        removed: &[String],
    ) -> Result<Change, Failure> {
        let lineage = Lineage::of(file, &proposed);
        // What a copy of a revision lacks, somebody has deleted. Any other file may never have had it.
        let is_copy = proposed.versioned_root().is_some();
        let compared = if is_copy {
            proposed.clone()
        } else {
            safeguards::completed(&revisions.current_document(), &proposed)
        };
        let Base { id, document, doubt, is_exact } = base::find(revisions, &compared)?;
        let mut change = Change {
            base_id: Some(id),
            doubts: Vec::from_iter(doubt),
            ..Change::new(revisions, lineage.client(), document, proposed.clone())?
        };
        if !is_copy {
            change.keep_safeguards(removed);
        }
        if !is_exact {
            change.keep(revisions, Keep::StateAndActiveModes)?;
        }
        if id == revision_of(&revisions.current) {
            return Ok(change);
        }
        change.applied = lineage.applied(revisions, (id, &change.base), &change.proposed)?;
        if change.applied.is_none() && change.base.is_same(&change.proposed) {
            change
                .notes
                .push("the file is an unedited copy; 'systole config restore' returns to it".to_owned());
        }
        // The caller reports conflicts.
        if let Ok((result, _)) = change.merged_into(&revisions.current) {
            let (file, result) = revisions.keeper()?.intents(&proposed, &Document::new(&result, &result));
            let others = revisions.differences(&file, &result);
            if !others.is_empty() {
                change.notes.push(format!(
                    "later changes that the file lacks stay: {}",
                    listed(others.iter().map(|it| &it.text))
                ));
            }
        }
        Ok(change)
    }

    pub fn restore(revisions: &mut Revisions, name: &Path, removed: &[String]) -> Result<Change, Failure> {
        let (base, proposed) = (revisions.current_document(), revisions.document(name)?);
        let mut change = Change {
            sets_ports: true,
            doubts: Vec::from_iter(safeguards::doubt(&base, &proposed, removed)),
            ..Change::new(revisions, "systole-restore".to_owned(), base, proposed)?
        };
        change.keep(revisions, Keep::StateAndModes)?;
        Ok(change)
    }

    fn keep_safeguards(&mut self, removed: &[String]) {
        self.notes.extend(safeguards::keep(&self.base, &mut self.proposed, removed));
    }

    fn keep(&mut self, revisions: &mut Revisions, keep: Keep) -> Result<(), Failure> {
        let keeper = revisions.keeper()?;
        let is_rebuilt = revisions
            .current
            .descend(&["configuration", "resources"])
            .is_none_or(|all| all.first_element().is_none());
        let kept = keeper.set_aside(
            &mut self.base,
            &mut self.proposed,
            if is_rebuilt { Keep::Present } else { keep },
        );
        self.notes.extend(kept_note(&kept));
        let has_roles = self.proposed.configuration.descendants().any(|it| {
            it.name() == "master"
                || matches!(it.attr("name"), Some("promotable"))
                || it.attr("promoted-max").is_some()
        });
        if is_rebuilt && has_roles {
            let state = labels(&keeper.touched(&self.base, &self.proposed), |it| it.nature.is_state());
            self.doubts.extend(state.map(|state| {
                format!("the file's {state} may be outdated state, which can get stale data promoted")
            }));
        }
        Ok(())
    }

    /// See [`merged`].
    pub fn merged_into(&self, cib: &Element) -> Result<(Element, Vec<String>), Vec<Conflict>> {
        let edited = self.applied.as_ref().map(|applied| merged(cib, applied, &self.proposed)).transpose()?;
        merged(edited.as_ref().map_or(cib, |(cib, _)| cib), &self.base, &self.proposed)
    }
}
