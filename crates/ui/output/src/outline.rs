// SPDX-License-Identifier: GPL-2.0-or-later
//! Human-readable output as nested lists and lines, to be rendered as text or HTML.

use super::Lists;

/// Text with an optional CSS class.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Span {
    pub class: Option<&'static str>,
    pub text: String,
}

/// Creates a span without a class.
pub fn span(text: impl Into<String>) -> Span {
    Span { class: None, text: text.into() }
}

impl Span {
    /// Creates a span with a CSS class.
    pub fn classed(class: &'static str, text: impl Into<String>) -> Span {
        Span { class: Some(class), text: text.into() }
    }
}

/// A part of an outline; lists are its parts between a `Begin` and an `End`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OutlineItem {
    /// A list begins, with its title if it has one.
    Begin(Option<String>),
    /// Ends the innermost list.
    End,
    /// A line with a CSS class.
    Line { class: Option<&'static str>, text: String },
    /// A line of spans with a label.
    Spans { label: Option<&'static str>, spans: Vec<Span> },
    /// A line with nested content, up to `Close`.
    Open(Vec<Span>),
    /// Ends the nested content of a line.
    Close,
    /// A blank line; text only.
    Spacer,
    /// A banner; text only.
    Banner(&'static str),
}

/// A sequence of lists and lines.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outline {
    pub(super) pieces: Vec<OutlineItem>,
}

/// A list that is opened on first use, so that an empty one prints nothing.
#[must_use]
pub struct Section {
    title: String,
    spacer: bool,
    open: bool,
}

impl Outline {
    /// Begins a list.
    pub fn begin(&mut self, title: impl Into<String>) {
        self.pieces.push(OutlineItem::Begin(Some(title.into())));
    }

    /// Begins a list without a title.
    pub fn begin_untitled(&mut self) {
        self.pieces.push(OutlineItem::Begin(None));
    }

    /// Ends the innermost list.
    pub fn end(&mut self) {
        self.pieces.push(OutlineItem::End);
    }

    pub fn line(&mut self, text: impl Into<String>) {
        self.pieces.push(OutlineItem::Line { class: None, text: text.into() });
    }

    /// A line with a CSS class.
    pub fn classed_line(&mut self, class: &'static str, text: impl Into<String>) {
        self.pieces.push(OutlineItem::Line { class: Some(class), text: text.into() });
    }

    /// A line of spans.
    pub fn spans(&mut self, spans: Vec<Span>) {
        self.pieces.push(OutlineItem::Spans { label: None, spans });
    }

    /// A line of spans with a label.
    pub fn labelled(&mut self, label: &'static str, spans: Vec<Span>) {
        self.pieces.push(OutlineItem::Spans { label: Some(label), spans });
    }

    /// Begins a line with nested content, up to [`Outline::close`].
    pub fn open(&mut self, spans: Vec<Span>) {
        self.pieces.push(OutlineItem::Open(spans));
    }

    /// Ends the nested content of a line.
    pub fn close(&mut self) {
        self.pieces.push(OutlineItem::Close);
    }

    pub fn banner(&mut self, text: &'static str) {
        self.pieces.push(OutlineItem::Banner(text));
    }

    /// Creates a lazily opened list, preceded by a blank line if `spacer`.
    pub fn section(&self, title: impl Into<String>, spacer: bool) -> Section {
        Section { title: title.into(), spacer, open: false }
    }

    /// Prints the outline as text.
    pub fn print(&self, lists: &mut Lists<'_>) {
        let words = |spans: &[Span]| spans.iter().map(|span| span.text.as_str()).collect::<String>();
        for piece in &self.pieces {
            match piece {
                OutlineItem::Begin(Some(title)) => lists.begin(title),
                OutlineItem::Begin(None) => lists.begin_untitled(),
                OutlineItem::End => lists.end(),
                OutlineItem::Line { text, .. } => lists.item(text),
                OutlineItem::Spans { label: Some(label), spans } => lists.labelled(label, words(spans)),
                OutlineItem::Spans { label: None, spans } | OutlineItem::Open(spans) => {
                    lists.item(words(spans))
                }
                OutlineItem::Close => {}
                OutlineItem::Spacer => lists.spacer(),
                OutlineItem::Banner(text) => lists.raw(format_args!("{text}")),
            }
        }
    }
}

impl Section {
    /// Begins the list if it has not begun.
    pub fn open(&mut self, out: &mut Outline) {
        if !self.open {
            if self.spacer {
                out.pieces.push(OutlineItem::Spacer);
            }
            out.begin(self.title.as_str());
            self.open = true;
        }
    }

    /// Ends the list, and returns whether it was opened.
    pub fn close(self, out: &mut Outline) -> bool {
        if self.open {
            out.end();
        }
        self.open
    }
}
