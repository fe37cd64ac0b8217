// SPDX-License-Identifier: GPL-2.0-or-later
//! Merging one element into another: attributes are set, children are merged into those they match, or added.

use crate::{CallOptions, Context, Request};
use model::{CompatLevel, Score, lenient};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use xml::{Element, Ids, Name, Node};

/// The treatment of increment expressions in attribute values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Values {
    /// Values are stored verbatim.
    Literal,
    /// `x++` and `x+=5` as the value of `x` add to its existing value.
    Counted,
    /// Like `Counted`, and a missing attribute counts as zero.
    CountedFromZero,
    /// Like `CountedFromZero`, and children are matched by `id` only.
    CountedFromZeroById,
}

impl Values {
    /// Returns the mode for a request. Before 2.1.8, increments were always expanded.
    pub(super) fn of(request: &Request, context: &Context) -> Values {
        if !context.compat.expands_scores_on_request() {
            Values::CountedFromZero
        } else if request.options.has(CallOptions::SCORE_UPDATE) {
            Values::Counted
        } else {
            Values::Literal
        }
    }
}

/// Merges `update` into a copy of `target`; `None` if nothing changes. Unchanged subtrees stay shared.
pub(super) fn merged(target: &Element, update: &Element, values: Values) -> Option<Element> {
    let mut out: Option<Element> = None;
    let mut changes: Vec<(Name, Cow<'_, str>)> = Vec::new();
    for attribute in update.attributes() {
        let name = attribute.name();
        let old = target.attr(name);
        let value = match (values, old) {
            (Values::Literal, _) | (Values::Counted, None) => None,
            (_, old) => counted(name, old.unwrap_or("0"), attribute.value()),
        };
        let value = value.map_or(Cow::Borrowed(attribute.value()), Cow::Owned);
        if old != Some(&*value) {
            changes.push((name.clone(), value));
        }
    }
    let is_copy =
        target.attributes().is_empty() && changes.iter().all(|(_, value)| matches!(value, Cow::Borrowed(_)));
    if !changes.is_empty() {
        let out = out.insert(target.clone());
        if is_copy { out.replace_attrs(update) } else { out.update_attrs(&changes) }
    }
    children(target, &mut out, update, values);
    out
}

/// A child's name, and its `id` or `id-ref`. A key with neither matches any child of that name.
type Key<'a> = (&'a str, Option<(&'static str, &'a str)>);

fn key(element: &Element, values: Values) -> Key<'_> {
    let id = element.id().map(|id| ("id", id));
    let id_ref = element.attr("id-ref").filter(|_| values != Values::CountedFromZeroById);
    (element.name(), id.or_else(|| id_ref.map(|id| ("id-ref", id))))
}

/// Above this number of children to merge, an index replaces the linear search.
const MANY: usize = 16;

/// Index of the target's existing children.
#[derive(Default)]
struct Known<'a> {
    /// The position of the first child that matches each key.
    first: BTreeMap<Key<'a>, usize>,
    /// Comment texts, in lower case.
    comments: BTreeSet<String>,
}

impl<'a> Known<'a> {
    fn of(parent: &'a Element) -> Known<'a> {
        let mut known = Known::default();
        for (at, node) in parent.children().iter().enumerate() {
            match node {
                Node::Element(element) => known.add(element, at),
                Node::Comment(text) => drop(known.comments.insert(text.to_ascii_lowercase())),
                Node::Text(_) => {}
            }
        }
        known
    }

    fn add(&mut self, element: &'a Element, at: usize) {
        let id = ["id", "id-ref"].into_iter().filter_map(|name| Some((name, element.attr(name)?)));
        for key in std::iter::once(None).chain(id.map(Some)) {
            let first = self.first.entry((element.name(), key)).or_insert(at);
            *first = (*first).min(at);
        }
    }
}

fn children(target: &Element, out: &mut Option<Element>, update: &Element, values: Values) {
    let mut known = (update.children().len() > MANY).then(|| Known::of(target));
    for node in update.children() {
        let current = out.as_ref().unwrap_or(target);
        match node {
            Node::Text(_) => {}
            Node::Comment(text) => {
                let is_new = match &mut known {
                    Some(known) => known.comments.insert(text.to_ascii_lowercase()),
                    None => !has_comment(current, text),
                };
                if is_new {
                    out.get_or_insert_with(|| target.clone()).push(node.clone());
                }
            }
            Node::Element(child) => {
                let wanted = key(child, values);
                let at = match &known {
                    Some(known) => known.first.get(&wanted).copied(),
                    None => position(current, wanted),
                };
                let found = at.and_then(|at| Some((at, current.children().get(at)?.element()?)));
                let place = match found {
                    Some((at, match_)) => {
                        let Some(new) = merged(match_, child, values) else { continue };
                        let out = out.get_or_insert_with(|| target.clone());
                        if let Some(slot) = out.element_at_mut(at) {
                            *slot = new;
                        }
                        at
                    }
                    None => {
                        let fresh = fresh(child, values);
                        let out = out.get_or_insert_with(|| target.clone());
                        out.push(fresh);
                        out.children().len() - 1
                    }
                };
                // Index the child under any `id-ref` that the merge gave it.
                if let Some(known) = &mut known {
                    known.add(child, place);
                }
            }
        }
    }
}

fn has_comment(element: &Element, text: &str) -> bool {
    let same = |node: &Node| matches!(node, Node::Comment(known) if known.eq_ignore_ascii_case(text));
    element.children().iter().any(same)
}

/// Returns the element that a create operation adds: the input or, before 2.1.8, its merge into an empty
/// element.
pub(super) fn created(input: Element, compat: CompatLevel) -> Element {
    if compat.has_reworked_cib_operations() { input } else { fresh(&input, Values::CountedFromZeroById) }
}

/// Returns the element that a replace operation inserts: the input, with increments expanded before 2.1.8.
pub(super) fn replacement(input: Element, compat: CompatLevel) -> Element {
    let counts = |attribute: &xml::Attribute<'_>| counted(attribute.name(), "0", attribute.value()).is_some();
    if compat.expands_scores_on_request()
        || !input.descendants().any(|element| element.attributes().iter().any(|a| counts(&a)))
    {
        return input;
    }
    let mut new = input.without_children();
    for attribute in input.attributes() {
        if let Some(value) = counted(attribute.name(), "0", attribute.value()) {
            new.set_attr(attribute.name().clone(), value);
        }
    }
    let children = input.children().iter().map(|node| match node {
        Node::Element(child) => replacement(child.clone(), compat).into(),
        other => other.clone(),
    });
    let children: Vec<Node> = children.collect();
    new.with_children(children)
}

/// A new element is an empty one with the update merged into it, so that its own children are merged with each other.
pub(super) fn fresh(update: &Element, values: Values) -> Element {
    let empty = Element::new(update.name_shared().clone());
    merged(&empty, update, values).unwrap_or(empty)
}

fn position(parent: &Element, wanted: Key<'_>) -> Option<usize> {
    let within = 0..parent.children().len();
    match wanted {
        (name, None) => parent.children().position(within, name, Ids::Any),
        (name, Some(("id", id))) => parent.children().position(within, name, Ids::Is(id)),
        (name, Some((attribute, value))) => {
            let fits = |element: &Element| element.name() == name && element.attr(attribute) == Some(value);
            parent.children().iter().position(|node| node.element().is_some_and(fits))
        }
    }
}

/// Evaluates `name++` or `name+=n`; `None` for any other value. Parses `5s` as 5, to agree with Pacemaker
/// peers.
fn counted(name: &str, old: &str, value: &str) -> Option<String> {
    let sum = value.strip_prefix(name)?.strip_prefix('+')?;
    let leading_score = |text: &str| lenient::parse_score(text).unwrap_or(Score::ZERO);
    let add = if sum.starts_with('+') { Score::new(1) } else { leading_score(sum.strip_prefix('=')?) };
    Some((leading_score(old) + add).value().to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn merge(target: &str, update: &str) -> String {
        let (target, update) = (xml::parse(target).unwrap(), xml::parse(update).unwrap());
        merged(&target, &update, Values::Counted).map_or("unchanged".into(), |merged| merged.to_string())
    }

    #[test]
    fn matches_by_id_then_id_ref_then_name() {
        assert_eq!(
            merge("<a><b id='1'/><b id='2'/></a>", "<a><b id='2' x='y'/></a>"),
            r#"<a><b id="1"/><b id="2" x="y"/></a>"#
        );
        assert_eq!(
            merge("<a><b id-ref='1'/></a>", "<a><b id-ref='1' x='y'/></a>"),
            r#"<a><b id-ref="1" x="y"/></a>"#
        );
        assert_eq!(merge("<a><b id='1'/></a>", "<a><b x='y'/></a>"), r#"<a><b id="1" x="y"/></a>"#);
        assert_eq!(
            merge("<a><b id='1'/></a>", "<a><b id='3'/><b id='3' x='y'/></a>"),
            r#"<a><b id="1"/><b id="3" x="y"/></a>"#
        );
        assert_eq!(merge("<a><!--Hi--></a>", "<a><!--hi--></a>"), "unchanged");
        assert_eq!(merge("<a x='1'><b id='1'/></a>", "<a x='1'><b id='1'/></a>"), "unchanged");
    }

    #[test]
    fn many_children_are_merged_alike() {
        let list = |range: std::ops::Range<usize>, value: &str| {
            let items: String = range.map(|n| format!("<b id=\"{n}\" x=\"{value}\"/>")).collect();
            format!("<a>{items}</a>")
        };
        let merged = merge(&list(0..40, "old"), &list(20..60, "new"));
        let wanted = list(0..20, "old").replace("</a>", "") + &list(20..60, "new").replace("<a>", "");
        assert_eq!(merged, wanted);
    }

    #[test]
    fn values_count_as_scores() {
        assert_eq!(counted("x", "5", "x++").as_deref(), Some("6"));
        assert_eq!(counted("x", "5", "x+=3").as_deref(), Some("8"));
        assert_eq!(counted("x", "INFINITY", "x++").as_deref(), Some("1000000"));
        assert_eq!(counted("x", "words", "x+=2").as_deref(), Some("2"));
        assert_eq!(counted("x", "1024M", "x+= -24bytes").as_deref(), Some("1000"));
        assert_eq!(counted("x", "99999999999999999999s", "x+=-").as_deref(), Some("1000000"));
        assert_eq!(counted("x", "5", "y++"), None);
        assert_eq!(counted("x", "5", "x+"), None);
        assert_eq!(merge("<a/>", "<a x='x++'/>"), r#"<a x="x++"/>"#);
    }
}
