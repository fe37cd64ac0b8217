// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads the table of contents from the manual's index: each heading of the second level begins a part, and the links in the
//! tables below it are the part's pages.

use crate::page::parser;
use crate::paths::{INDEX, Link, is_page, resolve};
use mdbook_markdown::pulldown_cmark::{Event, HeadingLevel, Tag, TagEnd};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

pub struct Part {
    pub title: String,
    pub entries: Vec<Entry>,
}

pub struct Entry {
    pub title: String,
    /// The path in the checkout.
    pub page: PathBuf,
}

/// A page belongs to the part that first links to it without an anchor.
pub fn parts(index: &str) -> Vec<Part> {
    let mut parts: Vec<Part> = Vec::new();
    let mut listed = BTreeSet::new();
    let mut events = parser(index);
    let mut is_in_table = false;
    while let Some(event) = events.next() {
        match event {
            Event::Start(Tag::Heading { level: level @ HeadingLevel::H2, .. }) => {
                parts.push(Part { title: text(&mut events, TagEnd::Heading(level)), entries: Vec::new() });
            }
            Event::Start(Tag::Table(_)) => is_in_table = true,
            Event::End(TagEnd::Table) => is_in_table = false,
            Event::Start(Tag::Link { dest_url, .. }) if is_in_table => {
                if let Link::Local { path, anchor: None } = Link::parse(&dest_url)
                    && let Some(page) = resolve(Path::new(INDEX), path).filter(|file| is_page(file))
                    && let Some(part) = parts.last_mut()
                    && listed.insert(page.clone())
                {
                    part.entries.push(Entry { title: text(&mut events, TagEnd::Link), page });
                }
            }
            _ => {}
        }
    }
    parts.retain(|part| !part.entries.is_empty());
    parts
}

/// Consumes the events up to `end`, and returns their text.
fn text<'a>(events: &mut impl Iterator<Item = Event<'a>>, end: TagEnd) -> String {
    let inside = events.take_while(|event| *event != Event::End(end));
    inside
        .filter_map(|event| match event {
            Event::Text(text) | Event::Code(text) => Some(text.into_string()),
            _ => None,
        })
        .collect()
}
