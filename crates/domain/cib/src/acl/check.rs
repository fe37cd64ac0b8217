// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks a change against a user's ACLs by comparing the old and new trees. Shared subtrees are skipped.
//!
//! Setting, changing or removing an attribute requires write access to its element. Removing or creating an
//! element or comment requires write access to it, except for creating scaffolding. Moves require no access,
//! as in Pacemaker, unless [`Context::protects_order`] is set: see [`super::order`].

use super::marks::{Mark, Marks, Rights, Verdict};
use super::{Acl, Note, NoteKind, order};
use crate::Context;
use crate::path::Path;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;
use xml::{Element, Node};

/// The kind of change, which determines whether permissions are matched against the old or the new tree.
#[derive(Clone, Debug)]
pub(crate) enum Change {
    /// An in-place edit, matched against the old tree. Paths in `removed` and `written` require write access
    /// even if the result there is identical. `merged` is set if new elements were built by merging, one
    /// attribute at a time.
    InPlace { removed: Vec<Path>, written: Vec<Path>, merged: bool },
    /// A replacement of the element at `at`, matched against the new tree. A user can thus gain access to an
    /// element by the name they give it. Pacemaker behaves this way, and all nodes must agree.
    Replaced { at: Path },
}

impl Change {
    /// Returns an in-place change that removes these paths.
    pub fn removing(removed: Vec<Path>) -> Change {
        Change::InPlace { removed, written: Vec::new(), merged: false }
    }
}

/// The maximum number of decisions recorded.
const MAX_NOTES: usize = 1_000;

/// Returns whether the user may change `old` into `new`, and the individual decisions.
pub(crate) fn check(
    acl: &Acl,
    old: &Element,
    new: &Element,
    change: &Change,
    context: &Context,
) -> (bool, Vec<Note>) {
    let (removed, written, replaced) = match change {
        Change::InPlace { removed, written, .. } => (removed.as_slice(), written.as_slice(), None),
        Change::Replaced { at } => (&[][..], &[][..], Some(at.as_slice())),
    };
    let mut checker = Checker {
        acl,
        old_marks: Marks::of(acl, old),
        new_marks: Marks::of(acl, new),
        removed: removed.iter().map(Path::as_slice).collect(),
        replaced,
        merged: matches!(change, Change::InPlace { merged: true, .. }),
        protects_order: context.protects_order,
        allowed: true,
        finishing: false,
        notes: Vec::new(),
        made: Vec::new(),
    };
    for place in removed.iter().chain(written) {
        checker.require_write_at(old, place);
    }
    checker.pair(At::root(old), At::root(new), ChangeRights::default());
    checker.finishing = true;
    for (made, rights) in std::mem::take(&mut checker.made) {
        checker.creation(made, rights);
    }
    (checker.allowed, checker.notes)
}

/// A location in a tree: the elements from the root down, and their child positions.
#[derive(Clone)]
struct At<'a> {
    chain: Vec<&'a Element>,
    path: Path,
}

impl<'a> At<'a> {
    fn root(root: &'a Element) -> At<'a> {
        At { chain: vec![root], path: Path::new() }
    }

    fn element(&self) -> Option<&'a Element> {
        self.chain.last().copied()
    }

    fn below(&self, index: usize, child: &'a Element) -> At<'a> {
        let mut below = self.clone();
        below.chain.push(child);
        below.path.push(index);
        below
    }

    fn address(&self) -> String {
        let mut address = String::new();
        for element in &self.chain {
            address.push('/');
            address.push_str(element.name());
            if let Some(id) = element.id() {
                address.push_str(&format!("[@id='{id}']"));
            }
        }
        address
    }
}

/// The rights to existing content, and the rights to content created below it (from all applicable marks).
#[derive(Clone, Copy, Default)]
struct ChangeRights {
    present: Rights,
    made: Rights,
}

struct Checker<'a> {
    acl: &'a Acl,
    old_marks: Marks<'a>,
    new_marks: Marks<'a>,
    removed: BTreeSet<&'a [usize]>,
    replaced: Option<&'a [usize]>,
    merged: bool,
    protects_order: bool,
    allowed: bool,
    /// Set in the final pass, which checks creations. For a replacement this is their second check, as in
    /// Pacemaker's logs.
    finishing: bool,
    notes: Vec<Note>,
    /// Creations to check in the final pass, each with its inherited rights.
    made: Vec<(Made<'a>, Rights)>,
}

/// A newly created node.
#[derive(Clone)]
enum Made<'a> {
    Element(At<'a>),
    /// A comment in an element.
    Comment(At<'a>),
}

impl<'a> Checker<'a> {
    fn is_removed(&self, parent: &[usize], index: usize) -> bool {
        !self.removed.is_empty() && self.removed.contains([parent, &[index]].concat().as_slice())
    }

    fn in_place(&self) -> bool {
        self.replaced.is_none()
    }

    // Recursion is bounded by the depth that the parser accepts.
    fn pair(&mut self, old_at: At<'a>, new_at: At<'a>, above: ChangeRights) {
        let (Some(old), Some(new)) = (old_at.element(), new_at.element()) else { return };
        if old.ptr_eq(new) {
            return;
        }
        let before = self.old_marks.on(&old_at.chain, &old_at.path);
        let after = self.new_marks.on(&new_at.chain, &new_at.path);
        let within = self.replaced.is_some_and(|place| new_at.path.starts_with(place));
        let (present, made) = match (self.replaced, within) {
            (None, _) => (before, before | after),
            (Some(_), true) => (after, after),
            (Some(_), false) => (before | after, before | after),
        };
        let judged = ChangeRights { present: above.present.below(present), made: above.made.below(made) };
        self.attributes(old, new, &new_at, judged.present);
        self.children(&old_at, &new_at, judged);
    }

    fn attributes(&mut self, old: &Element, new: &Element, at: &At<'a>, rights: Rights) {
        for attribute in old.attributes() {
            match new.attr(attribute.name()) {
                None => self.require_write(at, None, rights),
                Some(value) if value != attribute.value() => {
                    self.require_write(at, Some(attribute.name()), rights)
                }
                Some(_) => {}
            }
        }
        for attribute in new.attributes() {
            if old.attr(attribute.name()).is_none() {
                self.require_write(at, Some(attribute.name()), rights);
            }
        }
    }

    fn children(&mut self, old_at: &At<'a>, new_at: &At<'a>, judged: ChangeRights) {
        let (Some(old), Some(new)) = (old_at.element(), new_at.element()) else { return };
        let pairs = self.pairs(old, new, &old_at.path);
        if self.protects_order && order::is_changed(self.acl, old, &pairs.new_of_old) {
            self.require_write(new_at, None, judged.present);
        }
        // Skip the unchanged prefix and suffix.
        let (olds, news) = (pairs.begin..pairs.old_end, pairs.begin..pairs.new_end);
        for (index, node) in olds.clone().zip(old.children().range(olds)) {
            match (node, pairs.new_of_old.get(&index)) {
                (_, None) if self.is_removed(&old_at.path, index) => {}
                (Node::Element(child), None) => self.removal(old_at.below(index, child), new_at, judged),
                (Node::Comment(_), None) => self.require_comment_write(new_at, judged.present),
                (Node::Element(child), Some(&place)) => {
                    let now = new.children().get(place).and_then(Node::element);
                    if let Some(now) = now.filter(|now| !now.ptr_eq(child)) {
                        self.pair(old_at.below(index, child), new_at.below(place, now), judged);
                    }
                }
                _ => {}
            }
        }
        for (index, node) in news.clone().zip(new.children().range(news)) {
            if pairs.news_paired.contains(&index) {
                continue;
            }
            let made = match node {
                Node::Element(child) => Made::Element(new_at.below(index, child)),
                Node::Comment(_) => Made::Comment(new_at.clone()),
                Node::Text(_) => continue,
            };
            if !self.in_place() {
                self.creation(made.clone(), judged.made);
            }
            self.made.push((made, judged.made));
        }
    }

    /// Requires write access to the node at `place` in the old tree.
    fn require_write_at(&mut self, old: &'a Element, place: &[usize]) {
        let mut at = At::root(old);
        let mut rights = Rights::default().below(self.old_marks.on(&at.chain, &at.path));
        for &index in place {
            match at.element().and_then(|element| element.children().get(index)) {
                Some(Node::Element(child)) => at = at.below(index, child),
                Some(Node::Comment(_)) => return self.require_comment_write(&at, rights),
                Some(Node::Text(_)) | None => return,
            }
            rights = rights.below(self.old_marks.on(&at.chain, &at.path));
        }
        self.require_write(&at, None, rights);
    }

    fn removal(&mut self, old_at: At<'a>, new_parent: &At<'a>, judged: ChangeRights) {
        let mark = if self.in_place() {
            self.old_marks.on(&old_at.chain, &old_at.path)
        } else {
            // Check it as if it were still a child of the new parent.
            let mut chain = new_parent.chain.clone();
            chain.extend(old_at.element());
            self.new_marks.on_pattern(&chain) | self.old_marks.on_found(&old_at.path)
        };
        self.require_write(&old_at, None, judged.present.below(mark));
    }

    fn creation(&mut self, made: Made<'a>, above: Rights) {
        let at = match made {
            Made::Element(at) => at,
            Made::Comment(parent) => return self.comment_creation(&parent, above),
        };
        let Some(element) = at.element() else { return };
        let rights = above.below(self.new_marks.on(&at.chain, &at.path));
        if self.merged && self.acl.is_empty() {
            // A user without any permission cannot set attributes, even on scaffolding.
            for attribute in element.attributes() {
                self.require_write(&at, Some(attribute.name()), rights);
            }
        }
        let described = || described(element.name(), element.id());
        let mut attributes = element.attributes().iter();
        let is_scaffolding = attributes.all(|attribute| attribute.name().as_str() == "id")
            && !(self.protects_order && order::is_member(element));
        if is_scaffolding && !at.address().contains("/acls/") {
            self.note(NoteKind::Creation, || scaffolding(&described()));
        } else if rights.write == Verdict::Allowed && !self.acl.is_empty() {
            self.note(NoteKind::Creation, || format!("ACLs allow creation of {}", described()));
        } else {
            if !self.is_repetition() {
                self.require_write(&at, None, rights);
                self.note(NoteKind::Creation, || format!("ACLs disallow creation of {}", described()));
            }
            return;
        }
        for (index, node) in element.children().iter().enumerate() {
            match node {
                Node::Element(child) => self.creation(Made::Element(at.below(index, child)), rights),
                Node::Comment(_) => self.creation(Made::Comment(at.clone()), rights),
                Node::Text(_) => {}
            }
        }
    }

    fn comment_creation(&mut self, parent: &At<'a>, above: Rights) {
        if !format!("{}/comment", parent.address()).contains("/acls/") {
            self.note(NoteKind::Creation, || scaffolding(&described("comment", None)));
        } else if !self.is_repetition() {
            self.require_comment_write(parent, above);
        }
    }

    /// Whether this is the second check of a replacement, which does not report denials again.
    fn is_repetition(&self) -> bool {
        self.finishing && !self.in_place()
    }

    fn require_comment_write(&mut self, parent: &At<'a>, rights: Rights) {
        let address = || format!("{}/comment", parent.address());
        self.decide(address, rights.below(Mark::default()).write);
    }

    /// Records a denial unless the element is writable.
    fn require_write(&mut self, at: &At<'a>, attribute: Option<&str>, rights: Rights) {
        let suffix = attribute.map(|name| format!("[@{name}]")).unwrap_or_default();
        self.decide(|| at.address() + &suffix, rights.write);
    }

    fn decide(&mut self, address: impl Fn() -> String, verdict: Verdict) {
        let why = match verdict {
            _ if self.acl.is_empty() => "Lack of ",
            Verdict::Allowed => return,
            Verdict::Unspecified => "Default ",
            Verdict::Denied => "",
            Verdict::ParentDenied => "Parent ",
        };
        self.allowed = false;
        let user = self.acl.user();
        self.note(NoteKind::Check, || {
            format!("{why}ACL denies user '{user}' read/write access to {}", address())
        });
    }

    fn note(&mut self, kind: NoteKind, text: impl FnOnce() -> String) {
        if self.notes.len() < MAX_NOTES {
            self.notes.push(Note { kind, text: text() });
        }
    }
}

fn described(name: &str, id: Option<&str>) -> String {
    format!("<{name}> with id=\"{}\"", id.unwrap_or("<unset>"))
}

fn scaffolding(described: &str) -> String {
    let (name, id) = described.split_once(" with ").unwrap_or((described, ""));
    format!("Creation of {name} scaffolding with {id} is implicitly allowed")
}

/// The pairing of old and new children, outside their shared prefix and suffix.
struct Pairs {
    new_of_old: BTreeMap<usize, usize>,
    news_paired: BTreeSet<usize>,
    /// The length of the shared prefix.
    begin: usize,
    /// The start of the shared suffix among the old children; `new_end` is its start among the new ones.
    old_end: usize,
    new_end: usize,
}

impl Checker<'_> {
    /// Pairs unshared children by name and ID, in document order.
    fn pairs(&self, old: &Element, new: &Element, path: &[usize]) -> Pairs {
        let (olds, news) = (old.children(), new.children());
        let begin = olds.shared_begin(news);
        let most = olds.len().min(news.len()) - begin;
        let end = if self.in_place() { olds.shared_end(news, most) } else { 0 };
        let (old_end, new_end) = (olds.len() - end, news.len() - end);
        let mut pairs =
            Pairs { new_of_old: BTreeMap::new(), news_paired: BTreeSet::new(), begin, old_end, new_end };
        // Pacemaker compares a replaced element with its replacement, also if that has no ID.
        let keeps_places = match self.replaced {
            Some(at) => at.split_last().is_some_and(|(_, parent)| parent == path),
            None => self.removed.is_empty(),
        };
        if keeps_places && only_ids_removed(old, new, begin..old_end) {
            pairs.new_of_old.extend((begin..old_end).zip(begin..old_end));
            pairs.news_paired.extend(begin..old_end);
            return pairs;
        }
        let mut free: BTreeMap<Key<'_>, VecDeque<usize>> = BTreeMap::new();
        for index in begin..new_end {
            if let Some(key) = news.get(index).and_then(|node| self.key(node, index)) {
                free.entry(key).or_default().push_back(index);
            }
        }
        for index in begin..old_end {
            let Some(key) = olds.get(index).and_then(|node| self.key(node, index)) else { continue };
            if self.is_removed(path, index) {
                continue;
            }
            if let Some(place) = free.get_mut(&key).and_then(VecDeque::pop_front) {
                pairs.new_of_old.insert(index, place);
                pairs.news_paired.insert(place);
            }
        }
        pairs
    }

    /// Returns the key for pairing a child. In a replacement, a comment's key includes its position.
    fn key<'n>(&self, node: &'n Node, index: usize) -> Option<Key<'n>> {
        match node {
            Node::Element(element) => Some(Key::Element(element.name(), element.id())),
            Node::Comment(text) if self.in_place() => Some(Key::Comment(text, 0)),
            Node::Comment(text) => Some(Key::Comment(text, index)),
            Node::Text(_) => None,
        }
    }
}

/// Whether the children match by position, except that some have lost their ID. `within` is the unshared
/// range.
fn only_ids_removed(old: &Element, new: &Element, within: Range<usize>) -> bool {
    let mut removed = false;
    let mut same = |(old, new): (&Node, &Node)| match (old, new) {
        (Node::Element(old), Node::Element(new)) => {
            removed |= old.id().is_some() && new.id().is_none();
            old.name() == new.name() && (new.id().is_none() || old.id() == new.id())
        }
        (old, new) => old == new,
    };
    let (olds, news) = (old.children(), new.children());
    olds.len() == news.len() && olds.range(within.clone()).zip(news.range(within)).all(&mut same) && removed
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Key<'n> {
    Element(&'n str, Option<&'n str>),
    Comment(&'n str, usize),
}
