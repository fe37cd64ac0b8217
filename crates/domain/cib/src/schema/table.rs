// SPDX-License-Identifier: GPL-2.0-or-later
//! The syntax tree of `cib.schema`, which describes all schema versions. `notation` parses it, and `grammar`
//! specializes it for one version.

use super::notation;
use super::version::SchemaVersion;
use model::CompatLevel;
use std::collections::BTreeMap;
use std::sync::OnceLock;

/// The table, as text.
const TEXT: &str = include_str!("cib.schema");

/// All versions of the schema at once.
#[derive(Debug, Default)]
pub(super) struct Table {
    /// The name of the root definition.
    pub start: String,
    /// Named patterns.
    pub definitions: BTreeMap<String, Definition>,
    /// Types that have a name.
    pub types: BTreeMap<String, Vec<Guarded<Type>>>,
}

impl Table {
    /// Returns the built-in table, parsed on first use. A test ensures that it parses.
    pub fn built_in() -> Result<&'static Table, &'static TableError> {
        static TABLE: OnceLock<Result<Table, TableError>> = OnceLock::new();
        TABLE.get_or_init(|| notation::read(TEXT)).as_ref()
    }
}

/// An error in the schema table.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line} of the schema table: {problem}")]
pub(super) struct TableError {
    pub line: usize,
    pub problem: String,
}

/// A named pattern.
#[derive(Debug)]
pub(super) struct Definition {
    /// The names of the formal parameters.
    pub parameters: Vec<String>,
    pub body: Pattern,
    pub line: usize,
}

/// An item that exists only in some versions.
#[derive(Clone, Debug)]
pub(super) struct Guarded<T> {
    pub guard: Guard,
    pub item: T,
}

/// The schema versions and Pacemaker series in which an item exists.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Guard {
    pub since: Option<SchemaVersion>,
    pub until: Option<SchemaVersion>,
    pub compat: Option<CompatLevel>,
}

impl Guard {
    /// The guard that admits every version.
    pub const ALWAYS: Guard = Guard { since: None, until: None, compat: None };

    /// Whether the guarded item exists in this version and at this level.
    pub fn admits(self, version: SchemaVersion, compat: CompatLevel) -> bool {
        self.since.is_none_or(|since| since <= version)
            && self.until.is_none_or(|until| version <= until)
            && self.compat.is_none_or(|wanted| wanted.requires_schema_name() == compat.requires_schema_name())
    }
}

/// A pattern, for all versions.
#[derive(Debug)]
pub(super) enum Pattern {
    /// One of the alternatives that their guards admit.
    Choice(Vec<Guarded<Pattern>>),
    /// All admitted parts, in any order.
    Interleave(Vec<Guarded<Pattern>>),
    /// All admitted parts, in order.
    Group(Vec<Guarded<Pattern>>),
    /// An optional or repeated pattern.
    Repeat(Box<Pattern>, Times),
    Attribute(Attribute),
    Element(ElementPattern),
    /// A reference to a definition or parameter.
    Reference(Reference),
    /// Any attributes, elements and text, recursively.
    Anything,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Times {
    Optional,
    Any,
    AtLeastOne,
}

#[derive(Debug)]
pub(super) struct Attribute {
    pub name: String,
    pub value: Vec<Guarded<Type>>,
    /// The documentation text.
    pub about: String,
    pub line: usize,
}

#[derive(Debug)]
pub(super) struct ElementPattern {
    /// A number that is unique among the table's element patterns.
    pub number: usize,
    pub name: String,
    pub content: Box<Pattern>,
    /// The documentation text.
    pub about: String,
    pub line: usize,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Reference {
    pub name: String,
    pub arguments: Vec<Reference>,
    pub line: usize,
}

/// The type of an attribute value.
#[derive(Clone, Debug)]
pub(super) enum Type {
    /// A built-in or defined type.
    Named { name: String, at_most: Option<u32>, line: usize },
    /// One of these tokens, after collapsing whitespace.
    Words(Vec<Guarded<String>>),
    /// None of these words.
    NotWords(Vec<Guarded<String>>),
    /// Exactly one of these strings.
    Exactly(Vec<Guarded<String>>),
    /// A full match of a regular expression.
    Matching { expression: String, line: usize },
}

/// Returns the items that their guards admit.
pub(super) fn admitted<T>(
    items: &[Guarded<T>],
    version: SchemaVersion,
    compat: CompatLevel,
) -> impl Iterator<Item = &T> {
    items.iter().filter(move |item| item.guard.admits(version, compat)).map(|item| &item.item)
}
