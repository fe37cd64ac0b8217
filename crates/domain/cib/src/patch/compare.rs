// SPDX-License-Identifier: GPL-2.0-or-later
//! Compares the attributes and children of two versions of an element.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use xml::{Element, Ids, Node};

/// A change to one attribute.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum AttrChange<'a> {
    Set(&'a str, &'a str),
    Unset(&'a str),
}

/// Lists added, changed and moved attributes in their new order, then removed ones. Order matters because
/// digests depend on it. The number of moves is minimal.
pub(super) fn attributes<'a>(old: &'a Element, new: &'a Element) -> Vec<AttrChange<'a>> {
    if old.attributes() == new.attributes() {
        return Vec::new();
    }
    let kept: Vec<usize> =
        new.attributes().iter().filter_map(|attribute| old.attributes().position(attribute.name())).collect();
    let mut unmoved = longest_increasing(&kept).into_iter();
    let mut changes = Vec::new();
    for attribute in new.attributes() {
        let (name, value) = (attribute.name().as_str(), attribute.value());
        let same = match old.attr(name) {
            Some(before) => unmoved.next() == Some(true) && before == value,
            None => false,
        };
        if !same {
            changes.push(AttrChange::Set(name, value));
        }
    }
    let gone = old.attributes().iter().filter(|attribute| new.attr(attribute.name()).is_none());
    changes.extend(gone.map(|attribute| AttrChange::Unset(attribute.name())));
    changes
}

/// The changes to an element's children, by position.
#[derive(Debug, Default)]
pub(super) struct Children {
    /// The old positions of deleted children, ascending.
    pub deleted: Vec<usize>,
    /// The new position and origin of each child that may have changed, ascending. All others are untouched.
    pub changed: Vec<(usize, ChildChange)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ChildChange {
    Created,
    Kept { old: usize },
    Moved { old: usize },
}

/// The maximum number of differing children for which a linear search is used.
const FEW: usize = 16;

/// Compares the children of two elements, skipping their shared prefix and suffix. If the rest keep their
/// names and IDs, only the unshared ones are examined.
pub(super) fn children(old: &Element, new: &Element) -> Children {
    let (begin, end) = old.children().shared_ends(new.children());
    let (old_end, new_end) = (old.children().len() - end, new.children().len() - end);
    if let Some(changed) = changed_in_place(old, new, begin..new_end) {
        return Children { deleted: Vec::new(), changed };
    }
    let middle = Span::of(old, new, begin..old_end, begin..new_end);
    if middle.is_ambiguous_with(old, [0..begin, old_end..old.children().len()]) {
        return Span::of(old, new, 0..old.children().len(), 0..new.children().len()).compared();
    }
    middle.compared()
}

/// Fast path: returns the changed children if they are few and each keeps a unique name and ID.
fn changed_in_place(old: &Element, new: &Element, within: Range<usize>) -> Option<Vec<(usize, ChildChange)>> {
    if old.children().len() != new.children().len() {
        return None;
    }
    let mut changed = Vec::new();
    for at in old.children().unshared(new.children(), within) {
        let (before, after) = (old.children().get(at)?.element()?, new.children().get(at)?.element()?);
        let same = before.name() == after.name() && before.id() == after.id();
        let others = [0..at, at + 1..new.children().len()];
        if changed.len() == FEW || !same || others.into_iter().any(|others| may_be_at(new, others, after)) {
            return None;
        }
        changed.push((at, ChildChange::Kept { old: at }));
    }
    Some(changed)
}

/// Whether a patchset path could confuse `element` with a child at one of `positions`.
fn may_be_at(parent: &Element, positions: Range<usize>, element: &Element) -> bool {
    let there = |ids| parent.children().position(positions.clone(), element.name(), ids).is_some();
    match element.id() {
        Some(id) => there(Ids::Is(id)) || there(Ids::Missing),
        None => there(Ids::Any),
    }
}

/// The children under comparison, and their offset in the parent.
struct Span<'a> {
    old: Vec<&'a Node>,
    new: Vec<&'a Node>,
    begin: usize,
}

impl<'a> Span<'a> {
    fn of(old: &'a Element, new: &'a Element, of_old: Range<usize>, of_new: Range<usize>) -> Span<'a> {
        let begin = of_old.start;
        let nodes = |element: &'a Element, range| element.children().range(range).collect();
        Span { old: nodes(old, of_old), new: nodes(new, of_new), begin }
    }

    fn elements(&self) -> impl Iterator<Item = &'a Element> {
        self.old.iter().chain(&self.new).filter_map(|node| node.element())
    }

    /// Whether a path to a child in the span could match one outside it.
    fn is_ambiguous_with(&self, parent: &Element, others: [Range<usize>; 2]) -> bool {
        if self.elements().nth(FEW).is_none() {
            return self
                .elements()
                .any(|element| others.iter().any(|others| may_be_at(parent, others.clone(), element)));
        }
        let keys: BTreeSet<(&str, Option<&str>)> =
            self.elements().map(|element| (element.name(), element.id())).collect();
        let names: BTreeSet<&str> = keys.iter().map(|(name, _)| *name).collect();
        let others = others.into_iter().flat_map(|others| parent.children().range(others));
        others.filter_map(Node::element).any(|other| match other.id() {
            None => names.contains(other.name()),
            id => keys.contains(&(other.name(), id)) || keys.contains(&(other.name(), None)),
        })
    }

    fn compared(self) -> Children {
        let families = Families::of(self);
        let first = families.matched(true);
        let ambiguous_moved =
            first.changed.iter().zip(&families.span.new).any(|((_, child_change), node)| {
                matches!(child_change, ChildChange::Moved { .. }) && families.is_ambiguous(node)
            });
        if ambiguous_moved { families.matched(false) } else { first }
    }
}

/// A class of children that a path cannot distinguish.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Family<'a> {
    /// The same name and ID.
    Id(&'a str, &'a str),
    /// The same name, where one has no ID: its path matches the first of that name, regardless of ID.
    Name(&'a str),
    /// Comments have no names at all.
    Comments,
}

struct Families<'a> {
    span: Span<'a>,
    /// Names of which one child, old or new, has no id.
    without_id: BTreeSet<&'a str>,
    /// The old and new positions of each family's members.
    members: BTreeMap<Family<'a>, (Vec<usize>, Vec<usize>)>,
}

impl<'a> Families<'a> {
    fn of(span: Span<'a>) -> Families<'a> {
        let without_id =
            span.elements().filter(|element| element.id().is_none()).map(Element::name).collect();
        let mut families = Families { span, without_id, members: BTreeMap::new() };
        for (at, node) in families.span.old.iter().enumerate() {
            let family = families.family(node);
            families.members.entry(family).or_default().0.push(at);
        }
        for (at, node) in families.span.new.iter().enumerate() {
            let family = families.family(node);
            families.members.entry(family).or_default().1.push(at);
        }
        families
    }

    fn family<'n>(&self, node: &'n Node) -> Family<'n> {
        match node {
            Node::Element(element) => match element.id() {
                Some(id) if !self.without_id.contains(element.name()) => Family::Id(element.name(), id),
                _ => Family::Name(element.name()),
            },
            Node::Comment(_) | Node::Text(_) => Family::Comments,
        }
    }

    fn is_ambiguous(&self, node: &Node) -> bool {
        let family = self.family(node);
        self.members.get(&family).is_some_and(|members| self.ambiguous(family, members))
    }

    fn ambiguous(&self, family: Family<'_>, (olds, news): &(Vec<usize>, Vec<usize>)) -> bool {
        let id = |nodes: &[&'a Node], at: usize| {
            nodes.get(at).and_then(|node| node.element()).and_then(Element::id)
        };
        match (family, olds.as_slice(), news.as_slice()) {
            (Family::Comments, ..) => true,
            (_, [] | [_], []) | (_, [], [_]) => false,
            (_, [old_at], [new_at]) => id(&self.span.old, *old_at) != id(&self.span.new, *new_at),
            _ => true,
        }
    }

    /// Pairs old and new children. An ambiguous family is kept only if all its members are unchanged and
    /// unmoved.
    fn matched(&self, keep_ambiguous: bool) -> Children {
        let Span { old, new, begin } = &self.span;
        let mut pairs: Vec<Option<usize>> = vec![None; new.len()];
        let mut kept_old = vec![false; old.len()];
        let mut pair = |old_at: usize, new_at: usize| {
            if let (Some(slot), Some(kept)) = (pairs.get_mut(new_at), kept_old.get_mut(old_at)) {
                *slot = Some(old_at + *begin);
                *kept = true;
            }
        };
        for (family, members) in &self.members {
            let (olds, news) = members;
            let same = |(o, n): (&usize, &usize)| old.get(*o) == new.get(*n);
            let stays = if self.ambiguous(*family, members) {
                keep_ambiguous && olds.len() == news.len() && olds.iter().zip(news).all(same)
            } else {
                true
            };
            if stays {
                olds.iter().zip(news).for_each(|(&old_at, &new_at)| pair(old_at, new_at));
            }
        }
        let olds: Vec<usize> = pairs.iter().filter_map(|old| *old).collect();
        let mut unmoved = longest_increasing(&olds).into_iter();
        let child_changes = pairs.iter().map(|pair| match pair {
            None => ChildChange::Created,
            Some(old) if unmoved.next() == Some(true) => ChildChange::Kept { old: *old },
            Some(old) => ChildChange::Moved { old: *old },
        });
        let changed =
            child_changes.enumerate().map(|(at, child_change)| (at + begin, child_change)).collect();
        let gone = kept_old.iter().enumerate().filter(|(_, kept)| !**kept);
        Children { deleted: gone.map(|(at, _)| at + begin).collect(), changed }
    }
}

/// Marks the members of a longest increasing subsequence, chosen deterministically.
fn longest_increasing(numbers: &[usize]) -> Vec<bool> {
    if numbers.is_sorted() {
        return vec![true; numbers.len()];
    }
    // tails[n] indexes the smallest tail of any subsequence of length n + 1; before[i] is the predecessor of
    // i.
    let mut tails: Vec<usize> = Vec::new();
    let mut before: Vec<Option<usize>> = Vec::with_capacity(numbers.len());
    for (at, number) in numbers.iter().enumerate() {
        let length = tails.partition_point(|&tail| numbers.get(tail).is_some_and(|n| n < number));
        before.push(length.checked_sub(1).and_then(|n| tails.get(n)).copied());
        match tails.get_mut(length) {
            Some(tail) => *tail = at,
            None => tails.push(at),
        }
    }
    let mut chosen = vec![false; numbers.len()];
    let mut next = tails.last().copied();
    while let Some(at) = next {
        if let Some(slot) = chosen.get_mut(at) {
            *slot = true;
        }
        next = before.get(at).copied().flatten();
    }
    chosen
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn as_few_as_possible_move() {
        let moved = |numbers: &[usize]| longest_increasing(numbers).iter().filter(|stays| !**stays).count();
        assert_eq!(moved(&[0, 1, 2]), 0);
        assert_eq!(moved(&[1, 2, 0]), 1);
        assert_eq!(moved(&[3, 2, 1, 0]), 3);
        assert_eq!(moved(&[0, 4, 1, 2, 3]), 1);
        assert_eq!(longest_increasing(&[]), Vec::<bool>::new());
    }

    #[test]
    fn attributes_that_move_are_changes() {
        let old = xml::parse("<a x='1' y='2' z='3'/>").unwrap();
        let new = xml::parse("<a y='2' x='1' w='4'/>").unwrap();
        let changes = attributes(&old, &new);
        assert!(changes.contains(&AttrChange::Set("w", "4")) && changes.contains(&AttrChange::Unset("z")));
        assert_eq!(changes.len(), 3, "{changes:?}");
    }

    #[test]
    fn children_without_id_go_together() {
        let old = xml::parse("<p><a id='1'/><a/></p>").unwrap();
        let new = xml::parse("<p><a id='1'/></p>").unwrap();
        let children = children(&old, &new);
        assert_eq!((children.deleted, children.changed), (vec![0, 1], vec![(0, ChildChange::Created)]));
    }

    #[test]
    fn what_is_shared_around_a_change_is_not_looked_at() {
        let items: String = (0..100).map(|n| format!("<a id='{n}'/>")).collect();
        let old = xml::parse(&format!("<p>{items}</p>")).unwrap();
        let mut new = old.clone();
        new.child_with_id_mut("a", "50").unwrap().set_attr("x", 1);
        let seen = children(&old, &new);
        assert_eq!(seen.changed, [(50, ChildChange::Kept { old: 50 })]);
        // A second one of that name and id far away changes that: no path can tell them apart.
        new.push(Element::new("a").with_attr("id", 50));
        let mut old = old.clone();
        old.push(new.elements().next_back().unwrap().clone());
        let seen = children(&old, &new);
        assert_eq!((seen.changed.len(), seen.deleted), (101, vec![50, 100]));
    }
}
