// SPDX-License-Identifier: GPL-2.0-or-later
//! Turns `undo`, `apply` and `restore` into one kind of change: from a base to a proposed configuration.

use super::base;
use super::document::Document;
use super::log::{self, UNDO_CLIENT};
use super::revisions::{RevisionId, Revisions, unknown};
use super::state::{Keep, set_aside};
use cib_client::masked_values;
use diagnostics::Failure;
use model::ExitCode;
use operations::listed;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The settings in a CIB's root element. A change of them makes no revision, so only `restore` sets them.
pub(super) const PORTS: [&str; 2] = ["remote-tls-port", "remote-clear-port"];

pub(super) struct Change {
    pub base: Document,
    pub proposed: Document,
    /// The name that the CIB records as `update-client`.
    pub client: String,
    pub base_id: Option<RevisionId>,
    pub undoes: Option<RevisionId>,
    pub sets_ports: bool,
    /// The IDs of elements with content that ACLs hide, and that would be lost if they were created anew.
    pub partial: BTreeSet<String>,
    /// A reason to ask even if no service is interrupted.
    pub doubt: Option<String>,
    pub notes: Vec<String>,
}

impl Change {
    fn new(
        revisions: &mut Revisions,
        client: String,
        base: Document,
        proposed: Document,
    ) -> Result<Change, Failure> {
        let (masked, known) = (masked_values(&proposed.configuration), masked_values(&revisions.current));
        if masked.iter().any(|id| !known.contains(id)) {
            let text = format!(
                "the values of {} are masked, as in a crm_report; put the real ones in",
                listed(masked)
            );
            return Err(Failure::new(ExitCode::DATAERR, text));
        }
        let mut partial = revisions.partial_now()?;
        partial.extend(proposed.partial.iter().cloned());
        let (base_id, undoes, doubt, notes) = Default::default();
        Ok(Change { base, proposed, client, base_id, undoes, sets_ports: false, partial, doubt, notes })
    }

    pub fn undo(revisions: &mut Revisions, name: Option<&PathBuf>) -> Result<Change, Failure> {
        let invalid = |name: &Path| {
            Failure::usage(format_args!("'{}' is no revision; expected one such as 0.42", name.display()))
        };
        let wanted = name.map(|name| revisions.parse(name).ok_or_else(|| invalid(name))).transpose()?;
        let mut kept = BTreeSet::new();
        let step = log::find(revisions, |step| {
            if wanted.is_none() && !step.is_undone {
                kept.extend(step.reversal().2);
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
                None => Failure::new(ExitCode::NOSUCH, "this node stores no change that is left to undo"),
            });
        };
        let id = step.revision.id;
        let doubt = (step.changes > 1).then(|| {
            format!("this node stores {} changes as revision {id}, and all are undone", step.changes)
        });
        // The user may have meant one of the changes that were passed over.
        let doubt = doubt
            .into_iter()
            .chain(kept_note(&kept, "undo REVISION"))
            .reduce(|one, other| format!("{one}; {other}"));
        let (base, goal, _) =
            if wanted.is_some() { (step.after, step.before, kept) } else { step.reversal() };
        let change = Change::new(revisions, format!("{UNDO_CLIENT}{id}"), base, goal)?;
        Ok(Change { undoes: Some(id), doubt, ..change })
    }

    pub fn apply(revisions: &mut Revisions, file: &Path, base: Option<&Path>) -> Result<Change, Failure> {
        let proposed = Document::read(file, &revisions.current)?;
        let (base_id, base, doubt) = match base {
            Some(name) => (revisions.parse(name), revisions.document(name)?, None),
            None => {
                base::find(revisions, &proposed).map(|base| (Some(base.id), base.document, base.doubt))?
            }
        };
        let differs = |name: &&&str| {
            proposed.root.as_ref().is_some_and(|root| root.attr(name) != revisions.current.attr(name))
        };
        let mut notes: Vec<String> = PORTS
            .iter()
            .filter(differs)
            .map(|name| format!("{name} is not applied; set it with cibadmin --modify"))
            .collect();
        if base.is_same(&proposed) && !base.is_same(&revisions.current_document()) {
            notes.push("the file is an unedited copy; 'systole config restore' returns to it".to_owned());
        }
        Ok(Change {
            base_id,
            doubt,
            notes,
            ..Change::new(revisions, "systole-apply".to_owned(), base, proposed)?
        })
    }

    pub fn restore(revisions: &mut Revisions, name: &Path) -> Result<Change, Failure> {
        let (mut base, mut proposed) = (revisions.current_document(), revisions.document(name)?);
        // A rebuilt cluster has no state yet, and needs the node attributes.
        let is_empty = base.configuration.child("resources").is_none_or(|all| all.first_element().is_none());
        let kept =
            if is_empty { BTreeSet::new() } else { set_aside(&mut base, &mut proposed, Keep::StateAndModes) };
        Ok(Change {
            sets_ports: true,
            notes: kept_note(&kept, "apply --base current FILE").into_iter().collect(),
            ..Change::new(revisions, "systole-restore".to_owned(), base, proposed)?
        })
    }
}

fn kept_note(kept: &BTreeSet<String>, remedy: &str) -> Option<String> {
    (!kept.is_empty()).then(|| {
        format!(
            "left as it is, since it may be the cluster's state: {} ('systole config {remedy}' changes it)",
            listed(kept)
        )
    })
}
