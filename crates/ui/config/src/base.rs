// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds the revision that a file is a copy of.
//!
//! The file's epoch alone would be wrong: `pcs -f` and tools with `CIB_file` raise it with each edit, to the number of a
//! revision that someone else has made meanwhile. They keep the time and the author of the last change, though
//! (`cib_no_mtime` in Pacemaker's lib/cib/cib_file.c), and these identify the revision.

use super::document::Document;
use super::revisions::{CURRENT, Revision, Revisions, revision_of};
use cib::Version;
use diagnostics::Failure;
use jiff::civil::DateTime;
use model::{ExitCode, RevisionId};
use operations::listed;
use xml::Element;

/// Each node stamps a change by its own clock.
const CLOCK_TOLERANCE_S: i64 = 2;
/// The number of revisions that a file without a version is compared with.
const COMPARED_MAX: usize = 30;

const AUTHOR: [&str; 3] = ["update-origin", "update-client", "update-user"];

pub(super) struct Base {
    pub id: RevisionId,
    pub document: Document,
    /// The reason to ask the user before relying on it.
    pub doubt: Option<String>,
    /// The file is known to be a copy of exactly this, so any state in which they differ was edited.
    pub is_exact: bool,
}

pub(super) fn find(revisions: &mut Revisions, file: &Document) -> Result<Base, Failure> {
    let current = revisions.current_document();
    if file.is_same(&current) {
        return Ok(Base {
            id: revision_of(&revisions.current),
            document: current,
            doubt: None,
            is_exact: true,
        });
    }
    let list = revisions.list()?;
    let Some(root) = file.versioned_root() else {
        return by_content(revisions, file, &list);
    };
    let mut candidates = candidates(root, &list);
    // An edit by a tool resets `num_updates`, so any other value vouches for the epoch.
    let id = revision_of(root);
    let has_exact = candidates.first().is_some_and(|newest| newest.id == id);
    if (has_exact && Version::of(root).num_updates > 0) || revisions.is_plain_file()? {
        candidates.retain(|revision| revision.id == id);
    }
    // Several changes within the tolerance: the file is closest to its base. One that a tool has edited differs from it.
    let mut best: Option<(usize, Base)> = None;
    // The file's state is no edit if it may be that of another candidate, or of a revision that the store lacks.
    let is_before_gap = |it: &Revision| {
        list.iter().rfind(|next| next.id > it.id).is_some_and(|next| next.id.changes_since(it.id) > 1)
    };
    let (keeper, mut is_exact) = (revisions.keeper()?, true);
    for revision in candidates {
        let document = revisions.load(revision)?;
        let rival =
            best.as_ref().map(|(_, best)| keeper.touched(&best.document, &document)).unwrap_or_default();
        is_exact &=
            !rival.iter().any(|it| it.nature.is_state()) && (revision.id == id || !is_before_gap(revision));
        let distance = document.distance(file);
        if best.as_ref().is_none_or(|(least, _)| distance < *least && distance > 0) {
            best = Some((distance, Base { id: revision.id, document, doubt: None, is_exact }));
        }
    }
    if best.is_none()
        && let Some(base) = among_dropped(revisions, root, &list)?
    {
        return Ok(base);
    }
    let problem = format!("the file (version {id}) is no copy of a revision that this node has");
    best.map(|(_, base)| Base { is_exact, ..base }).ok_or_else(|| unknown_base(&problem, "REVISION"))
}

/// The store drops old revisions that changed only state. A copy of one has the intent of the revisions around the gap.
fn among_dropped(
    revisions: &mut Revisions,
    root: &Element,
    list: &[Revision],
) -> Result<Option<Base>, Failure> {
    let surrounds = |(later, earlier): &(&Revision, &Revision)| {
        later.id.changes_since(earlier.id) > 1
            && earlier.id < revision_of(root)
            && written(root).is_some()
            && (written(&earlier.root)..=written(&later.root)).contains(&written(root))
    };
    let gaps: Vec<_> = list.iter().zip(list.iter().skip(1)).filter(surrounds).collect();
    let [(later, earlier)] = *gaps else { return Ok(None) };
    let document = revisions.load(earlier)?;
    let (before, after) = revisions.keeper()?.intents(&document, &revisions.load(later)?);
    Ok(before.is_same(&after).then_some(Base { id: earlier.id, document, doubt: None, is_exact: false }))
}

/// Whether a file is a copy of the current revision.
pub(super) fn is_fresh(file: &Document, current: &Element) -> bool {
    file.root.as_ref().is_some_and(|root| {
        Version::of(root).num_updates > 0
            && revision_of(root) == revision_of(current)
            && written(root) == written(current)
    })
}

/// Returns the revisions that match a file's root element, newest first.
fn candidates<'l>(root: &Element, list: &'l [Revision]) -> Vec<&'l Revision> {
    let id = revision_of(root);
    let is_possible = |revision: &Revision| {
        revision.id.admin_epoch == id.admin_epoch
            && revision.id.epoch <= id.epoch
            && AUTHOR.iter().all(|name| revision.root.attr(name) == root.attr(name))
    };
    let later_by_s =
        |revision: &Revision| Some(written(&revision.root)?.duration_since(written(root)?).as_secs());
    let is_simultaneous =
        |revision: &Revision| later_by_s(revision).is_none_or(|s| s.abs() <= CLOCK_TOLERANCE_S);
    let found: Vec<&Revision> = list.iter().filter(|it| is_possible(it) && is_simultaneous(it)).collect();
    if !found.is_empty() {
        return found;
    }
    // Pacemaker stamps the stored file again whenever it writes it, so the change lies between two stamps.
    let brackets = |(revision, previous): &(&Revision, &Revision)| {
        is_possible(revision) && later_by_s(revision) > Some(0) && later_by_s(previous) < Some(0)
    };
    list.iter().zip(list.iter().skip(1)).filter(brackets).map(|(revision, _)| revision).collect()
}

pub(super) fn written(root: &Element) -> Option<DateTime> {
    DateTime::strptime("%a %b %e %H:%M:%S %Y", root.attr("cib-last-written")?).ok()
}

/// Takes a file without a version for a copy of the current configuration, unless it is closer to an earlier one.
fn by_content(revisions: &mut Revisions, file: &Document, list: &[Revision]) -> Result<Base, Failure> {
    let current = revisions.current_document();
    if file.has_resources() && is_new_cluster(revisions, list)? {
        let (id, document) = (revision_of(&revisions.current), current.with_only_options_of(file));
        return Ok(Base { id, document, doubt: None, is_exact: false });
    }
    let keeper = revisions.keeper()?;
    let distance_of = |one: &Document, other: &Document| {
        let (one, other) = keeper.intents(one, other);
        one.distance(&other)
    };
    let (least, mut doubt) = (distance_of(&current, file), None);
    for revision in list.iter().skip(1).take(COMPARED_MAX) {
        let Some(earlier) = revisions.load_if_intact(revision)? else { continue };
        let distance = distance_of(&earlier, file);
        if distance < least {
            let (then, now) = keeper.intents(&earlier, &current);
            let later =
                listed(revisions.differences(&then, &now).into_iter().map(|difference| difference.text));
            let problem = format!(
                "the file has no version, and would revert changes made after revision {} ({later})",
                revision.id
            );
            return Err(unknown_base(&problem, &revision.id.to_string()));
        }
        if distance == least && distance_of(&earlier, &current) > 0 {
            doubt.get_or_insert(format!(
                "the file has no version, and may overwrite changes made after revision {}",
                revision.id
            ));
        }
    }
    Ok(Base { id: revision_of(&revisions.current), document: current, doubt, is_exact: false })
}

/// Whether the cluster has never had a resource. Its first file is a copy of no revision, so it takes back nothing that it lacks,
/// such as the options of `systole cluster create`.
fn is_new_cluster(revisions: &mut Revisions, list: &[Revision]) -> Result<bool, Failure> {
    if revisions.current_document().has_resources() || list.len() > COMPARED_MAX {
        return Ok(false);
    }
    for revision in list {
        if revisions.load_if_intact(revision)?.is_none_or(|earlier| earlier.has_resources()) {
            return Ok(false);
        }
    }
    Ok(true)
}

fn unknown_base(problem: &str, example: &str) -> Failure {
    let remedy = format!(
        "name the revision or file that it was copied from with --base {example}, or use --base {CURRENT} to overwrite"
    );
    Failure::new(ExitCode::OLD, format_args!("{problem}; {remedy}"))
}
