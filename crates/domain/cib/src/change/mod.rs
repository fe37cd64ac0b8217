// SPDX-License-Identifier: GPL-2.0-or-later
//! The effect of each operation on a CIB. `perform` adds versioning, validation and patchsets.

mod counted;
mod create;
mod delete;
mod merge;
mod modify;
mod query;
mod replace;
mod simple;
mod transaction;

pub(crate) use counted::counted;
pub(crate) use query::query;

use crate::acl::{Change, Note};
use crate::path::Path;
use crate::upgrade::Event;
use crate::{CallOptions, Context, Operation, Refusal, Request, patch};
use model::CompatLevel;
use xml::{Element, Found, XPath};

/// The result of an operation.
pub(crate) struct Changed {
    pub cib: Element,
    pub touched: Touched,
    /// ACL decisions on the steps of a transaction.
    pub notes: Vec<Note>,
    /// Events of a schema upgrade.
    pub events: Vec<Event>,
}

impl Changed {
    fn new(cib: Element, touched: Touched) -> Changed {
        Changed { cib, touched, notes: Vec::new(), events: Vec::new() }
    }
}

/// The parts that count as changed, even if their content is the same. They decide which version fields rise,
/// on all nodes alike.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Touched {
    /// Any part of the CIB.
    pub any: bool,
    /// The configuration.
    pub configuration: bool,
}

impl Touched {
    /// Compares by pointer: only a write copies an element.
    pub(crate) fn by_copies(old: &Element, new: &Element) -> Touched {
        let same = |a: &Element, b: &Element| a.ptr_eq(b);
        Touched { any: !old.ptr_eq(new), configuration: !both(old, new, same) }
    }

    /// Compares by content.
    pub(crate) fn by_content(old: &Element, new: &Element) -> Touched {
        Touched { any: old != new, configuration: !both(old, new, |a, b| a == b) }
    }
}

fn both(old: &Element, new: &Element, same: impl Fn(&Element, &Element) -> bool) -> bool {
    match (old.child("configuration"), new.child("configuration")) {
        (Some(old), Some(new)) => same(old, new),
        (None, None) => true,
        _ => false,
    }
}

/// Applies a request to a copy of the CIB.
pub(crate) fn change(cib: &Element, request: &Request, context: &Context) -> Result<Changed, Refusal> {
    let copied = |new: Element| {
        let touched = Touched::by_copies(cib, &new);
        Changed::new(new, touched)
    };
    match request.operation {
        Operation::Create => create::create(cib, request, context).map(copied),
        Operation::Modify => modify::modify(cib, request, context).map(copied),
        Operation::Delete => delete::delete(cib, request, context).map(copied),
        Operation::Erase if context.compat.erases_in_place() => {
            Ok(copied(simple::erase(cib, context.compat)))
        }
        Operation::Erase => {
            let new = simple::erase(cib, context.compat);
            let touched = Touched::by_content(cib, &new);
            Ok(Changed::new(new, touched))
        }
        Operation::Bump => Ok(copied(simple::bump(cib))),
        Operation::Upgrade => simple::upgrade(cib, request, context),
        Operation::Replace => replace::replace(cib, request, context),
        Operation::ApplyPatch => simple::apply_patch(cib, request, context),
        Operation::CommitTransaction => transaction::commit(cib, request, context),
        other => Err(Refusal::Unsupported(other)),
    }
}

/// Classifies a request for the ACL check.
pub(crate) fn seen_by_acl(cib: &Element, request: &Request, compat: CompatLevel) -> Result<Change, Refusal> {
    let removed = match request.operation {
        Operation::Replace => return replace::seen_by_acl(cib, request, compat),
        Operation::CommitTransaction | Operation::Upgrade => return Ok(Change::Replaced { at: Vec::new() }),
        Operation::Delete if request.options.has(CallOptions::XPATH) => {
            places(targets(cib, request, compat)?)
        }
        Operation::Erase => (0..cib.children().len()).map(|index| vec![index]).collect(),
        Operation::ApplyPatch => {
            let places = input(request, compat).map(|patch| patch::places(cib, &patch));
            let (removed, written) = places.unwrap_or_default();
            return Ok(Change::InPlace { removed, written, merged: false });
        }
        Operation::Modify | Operation::Create => {
            let merged = modify::merges(cib, request, compat);
            return Ok(Change::InPlace { removed: Vec::new(), written: Vec::new(), merged });
        }
        _ => Vec::new(),
    };
    Ok(Change::removing(removed))
}

/// Returns a request's input. A whole CIB is reduced to the requested section; since 3.0.1, an XPath counts
/// as an unknown section here.
pub(crate) fn input(request: &Request, compat: CompatLevel) -> Option<Element> {
    let input = request.input.as_ref()?;
    let Some(section) = request.section.as_deref().filter(|_| input.name() == "cib") else {
        return Some(input.clone());
    };
    if !compat.has_exact_xpath_results()
        && (request.operation == Operation::ApplyPatch || request.options.has(CallOptions::XPATH))
    {
        return Some(input.clone());
    }
    crate::find_section(input, Some(section)).cloned()
}

fn required_input(request: &Request, compat: CompatLevel) -> Result<Element, Refusal> {
    input(request, compat).ok_or(Refusal::NoInput(request.operation))
}

/// Returns the matches of a request's XPath. Before 3.0.1, a match that is not an element stands for its parent.
fn found(cib: &Element, request: &Request, compat: CompatLevel) -> Result<Vec<Found>, Refusal> {
    let xpath = request.section.as_deref().unwrap_or_default();
    let xpath = XPath::parse(xpath).map_err(Refusal::XPath)?;
    let selected = xpath.select(cib).map_err(Refusal::XPath)?;
    let found = selected.iter().map(|one| {
        if compat.has_exact_xpath_results() {
            one.found()
        } else {
            Found { path: one.nearest_element().0.to_vec(), attribute: None }
        }
    });
    Ok(found.collect())
}

/// Returns the matches to operate on: the first, or all in reverse order (so that the remaining positions stay valid).
fn targets(cib: &Element, request: &Request, compat: CompatLevel) -> Result<Vec<Found>, Refusal> {
    let mut found = found(cib, request, compat)?;
    if request.options.has(CallOptions::MULTIPLE) {
        found.reverse();
    } else {
        found.truncate(1);
    }
    Ok(found)
}

/// Returns the paths of the matches that are not attributes.
fn places(found: Vec<Found>) -> Vec<Path> {
    found.into_iter().filter(|found| found.attribute.is_none()).map(|found| found.path).collect()
}

/// Removes a matched node or attribute. Returns whether it existed.
fn remove(cib: &mut Element, found: &Found) -> bool {
    match &found.attribute {
        Some(attribute) => cib.at_mut(&found.path).is_some_and(|element| element.remove_attr(attribute)),
        None => cib.remove_at(&found.path).is_some(),
    }
}

fn not_found(request: &Request, what: &str) -> Refusal {
    Refusal::NotFound { operation: request.operation, what: what.to_owned() }
}

/// Formats an element's name and ID for a message.
fn described(element: &Element) -> String {
    match element.id() {
        Some(id) => format!("<{} id=\"{id}\">", element.name()),
        None => format!("<{}>", element.name()),
    }
}
