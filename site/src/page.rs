// SPDX-License-Identifier: GPL-2.0-or-later
//! Rewrites a page's links for its place in the site.

use crate::paths::{Link, in_site, relative, resolve};
use mdbook_markdown::pulldown_cmark::{Event, LinkType, Parser, Tag};
use mdbook_markdown::{MarkdownOptions, new_cmark_parser};
use std::ops::Range;
use std::path::{Path, PathBuf};

pub struct Page {
    pub markdown: String,
    /// The files of the checkout that it links to or shows.
    pub linked: Vec<PathBuf>,
}

pub fn parser(markdown: &str) -> Parser<'_> {
    new_cmark_parser(markdown, &MarkdownOptions::default())
}

impl Page {
    /// `file` is the page's path in the checkout. A link that leaves the checkout stays, and the check of the site reports it.
    pub fn relocate(file: &Path, source: &str) -> Page {
        let mut page = Page { markdown: source.to_owned(), linked: Vec::new() };
        // From the end, so that the remaining offsets stay valid.
        for range in destinations(source).into_iter().rev() {
            if let Link::Local { path, .. } = Link::parse(&source[range.clone()])
                && !path.is_empty()
                && let Some(target) = resolve(file, path)
            {
                let moved = relative(&in_site(file), &in_site(&target));
                page.markdown.replace_range(range.start..range.start + path.len(), &moved.to_string_lossy());
                page.linked.push(target);
            }
        }
        page
    }
}

/// Returns where the destinations of links and images are, in order.
fn destinations(source: &str) -> Vec<Range<usize>> {
    let find = |url: &str, within: Range<usize>| {
        let start = within.start + source[within].rfind(url)?;
        Some(start..start + url.len())
    };
    let events = parser(source).into_offset_iter();
    let definitions = events.reference_definitions().iter();
    let mut ranges: Vec<_> =
        definitions.filter_map(|(_, definition)| find(&definition.dest, definition.span.clone())).collect();
    for (event, range) in events {
        if let Event::Start(Tag::Link { link_type, dest_url, .. } | Tag::Image { link_type, dest_url, .. }) =
            event
            && link_type == LinkType::Inline
        {
            ranges.extend(find(&dest_url, range));
        }
    }
    ranges.sort_by_key(|range| range.start);
    ranges
}
