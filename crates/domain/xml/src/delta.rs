// SPDX-License-Identifier: GPL-2.0-or-later
//! The exact difference between two trees, for a receiver that has the older one. Unlike a CIB patchset, it keeps every attribute's
//! position, and needs no unique IDs. Shared subtrees are skipped, and the receiver's two trees share the same ones.

use crate::{Element, Ids, Node};
use std::fmt::Write as _;
use std::iter::repeat_n;

/// Limits the recursion. A subtree that differs further down is sent whole.
const DEPTH_MAX: usize = 16;
/// Limits the search for a child's earlier version, which would make many insertions quadratic.
const LOOKAHEAD: usize = 64;

/// The means to rebuild a tree from an older one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delta {
    /// The new tree without its unchanged subtrees, so it is within any limit that the tree is within.
    pub skeleton: Element,
    /// The steps through the root's old children and the skeleton's, each after a count: `=` keeps old children, `-` drops them,
    /// and `+` takes the skeleton's. `(` pairs one of each; the steps for their children follow, up to a `)`.
    pub script: String,
}

impl Delta {
    /// Returns `None` if the roots have text, which a parser may drop.
    pub fn between(old: &Element, new: &Element) -> Option<Delta> {
        let mut steps = Vec::new();
        let skeleton = compare(old, new, DEPTH_MAX, &mut steps)?;
        let mut script = String::new();
        for run in steps.chunk_by(|one, next| one == next && "=-+".contains(*one)) {
            let _ = write!(script, "{}{}", run.len(), run.first()?);
        }
        Some(Delta { skeleton, script })
    }

    /// Returns the new tree; `None` if the script does not fit. It uses each node at most once, so it may be untrusted.
    pub fn apply(&self, old: &Element) -> Option<Element> {
        let mut steps = self.script.split_inclusive(|letter: char| !letter.is_ascii_digit());
        rebuild(old, &self.skeleton, DEPTH_MAX, &mut steps).filter(|_| steps.next().is_none())
    }
}

/// Returns the skeleton, and adds its steps. Adds none if it returns `None`.
fn compare(old: &Element, new: &Element, depth: usize, steps: &mut Vec<char>) -> Option<Element> {
    let (before, after, depth) = (old.children(), new.children(), depth.checked_sub(1)?);
    if before.iter().chain(after.iter()).any(|node| matches!(node, Node::Text(_))) {
        return None;
    }
    let (head, tail) = before.shared_ends(after);
    let (mut changed, mut next, end) = (Vec::new(), head, before.len() - tail);
    steps.extend(repeat_n('=', head));
    for node in after.range(head..after.len() - tail) {
        let is_next = next < end && before.get(next).is_some_and(|earlier| earlier.is_shared_with(node));
        let search = |it: &Element| {
            before.position(next..end.min(next + LOOKAHEAD), it.name(), it.id().map_or(Ids::Any, Ids::Is))
        };
        if let Some(at) = if is_next { Some(next) } else { node.element().and_then(search) } {
            steps.extend(repeat_n('-', at - next));
            next = at + 1;
            if before.get(at) == Some(node) {
                steps.push('=');
                continue;
            }
            steps.push('(');
            let pair = before.get(at).and_then(Node::element).zip(node.element());
            if let Some(skeleton) = pair.and_then(|(old, new)| compare(old, new, depth, steps)) {
                changed.push(skeleton.into());
                continue;
            }
            steps.pop();
            steps.push('-');
        }
        steps.push('+');
        changed.push(node.clone());
    }
    steps.extend(repeat_n('-', end - next).chain(repeat_n('=', tail)).chain([')']));
    Some(new.without_children().with_children(changed))
}

/// Edits the old list of children, so that the unchanged blocks of a long one stay shared.
fn rebuild<'s>(
    old: &Element,
    skeleton: &Element,
    depth: usize,
    steps: &mut impl Iterator<Item = &'s str>,
) -> Option<Element> {
    let (mut new, mut changed) = (skeleton.with_children_of(old), skeleton.children().iter());
    let (mut at, depth) = (0_usize, depth.checked_sub(1)?);
    loop {
        let step = steps.next()?;
        let (count, letter) = step.split_at_checked(step.len() - 1)?;
        let count = count.parse().ok()?;
        if letter == "=" {
            at = at.checked_add(count).filter(|at| *at <= new.children().len())?;
            continue;
        }
        for _ in 0..count {
            match letter {
                "-" => _ = new.remove(at)?,
                "+" => {
                    new.insert(at, changed.next()?.clone());
                    at += 1;
                }
                "(" => {
                    let child = new.element_at_mut(at)?;
                    *child = rebuild(child, changed.next()?.element()?, depth, steps)?;
                    at += 1;
                }
                ")" if at == new.children().len() && changed.next().is_none() => return Some(new),
                _ => return None,
            }
        }
    }
}
