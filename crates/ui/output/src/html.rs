// SPDX-License-Identifier: GPL-2.0-or-later
//! HTML output. Elements and CSS classes match Pacemaker's, so existing style sheets keep working.

use super::outline::{Outline, OutlineItem, Span};

/// The default style of each class.
const STYLE: [(&str, &str); 13] = [
    ("bold", "font-weight: bold"),
    ("online", "color: green"),
    ("offline", "color: red"),
    ("maint", "color: blue"),
    ("standby", "color: blue"),
    ("health_red", "color: red"),
    ("health_yellow", "color: GoldenRod"),
    ("rsc-failed", "color: red"),
    ("rsc-failure-ignored", "color: DarkGreen"),
    ("rsc-managed", "color: blue"),
    ("rsc-multiple", "color: orange"),
    ("rsc-ok", "color: green"),
    ("warning", "color: red; font-weight: bold"),
];

/// An element of a page.
#[derive(Debug)]
struct Tag {
    name: &'static str,
    attributes: Vec<(&'static str, String)>,
    content: Vec<Content>,
}

#[derive(Debug)]
enum Content {
    Tag(Tag),
    Text(String),
}

impl Tag {
    fn new(name: &'static str) -> Tag {
        Tag { name, attributes: Vec::new(), content: Vec::new() }
    }

    fn attr(mut self, name: &'static str, value: impl Into<String>) -> Tag {
        self.attributes.push((name, value.into()));
        self
    }

    fn class(self, class: Option<&'static str>) -> Tag {
        match class {
            Some(class) => self.attr("class", class),
            None => self,
        }
    }

    fn text(mut self, text: impl Into<String>) -> Tag {
        self.content.push(Content::Text(text.into()));
        self
    }

    fn push(&mut self, child: Tag) {
        self.content.push(Content::Tag(child));
    }

    fn spans<'s>(mut self, spans: impl IntoIterator<Item = &'s Span>) -> Tag {
        for span in spans {
            self.push(Tag::new("span").class(span.class).text(&*span.text));
        }
        self
    }

    /// Returns whether the element is inline, so that no line break may surround it.
    fn is_inline(&self) -> bool {
        self.name == "span"
    }

    /// Returns whether the element has no content or end tag.
    fn is_void(&self) -> bool {
        matches!(self.name, "meta" | "link" | "br")
    }

    // Recursion is bounded: lists are nested as deep as resources are.
    fn write(&self, out: &mut String) {
        out.push('<');
        out.push_str(self.name);
        for (name, value) in &self.attributes {
            out.push_str(&format!(" {name}=\"{}\"", escaped(value).replace('"', "&quot;")));
        }
        out.push('>');
        if self.is_void() {
            return;
        }
        let breaks = !self.is_inline() && self.content.len() > 1;
        let is_tag = |content: Option<&Content>| matches!(content, Some(Content::Tag(_)));
        if breaks && is_tag(self.content.first()) {
            out.push('\n');
        }
        for (at, content) in self.content.iter().enumerate() {
            match content {
                Content::Text(text) => out.push_str(&escaped(text)),
                Content::Tag(tag) => {
                    tag.write(out);
                    if !tag.is_inline() && is_tag(self.content.get(at + 1)) {
                        out.push('\n');
                    }
                }
            }
        }
        if breaks && is_tag(self.content.last()) {
            out.push('\n');
        }
        out.push_str(&format!("</{}>", self.name));
    }
}

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

/// HTML content outside an outline.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Block {
    /// Inline text.
    Fragment(String),
    Line(String),
    Title(&'static str),
    /// Preformatted XML.
    Xml(String),
    /// A titled list; each item has an optional CSS class.
    List(&'static str, Vec<(Option<&'static str>, String)>),
}

impl Block {
    fn add_to(&self, body: &mut Tag) {
        let tag = match self {
            Block::Fragment(text) => Tag::new("span").text(text),
            Block::Line(text) => Tag::new("div").text(text),
            Block::Title(text) => Tag::new("h2").text(*text),
            Block::Xml(text) => Tag::new("pre").attr("lang", "xml").text(text),
            Block::List(title, items) => {
                body.push(Tag::new("h2").text(*title));
                let mut list = Tag::new("ul");
                items.iter().for_each(|(class, text)| list.push(Tag::new("li").class(*class).text(text)));
                list
            }
        };
        body.push(tag);
    }
}

#[derive(Clone, Debug, Default)]
pub struct Page {
    /// The document title.
    pub title: String,
    /// URI of an external style sheet.
    pub stylesheet: Option<String>,
    /// The automatic reload interval.
    pub refresh_secs: Option<u64>,
    pub errors: Vec<String>,
    /// Content that follows the outline.
    pub blocks: Vec<Block>,
}

impl Page {
    /// Renders the document with `outline` as its body.
    pub fn with(&self, outline: &Outline) -> String {
        let mut body = body(outline);
        self.blocks.iter().for_each(|block| block.add_to(&mut body));
        if !self.errors.is_empty() {
            let mut list = Tag::new("ul");
            self.errors.iter().for_each(|error| list.push(Tag::new("li").text(error)));
            body.push(list);
        }
        self.around(body)
    }

    /// Renders the `--version` page.
    pub fn of_version(&self, text: &str) -> String {
        let lines = text.lines().map(|line| Block::Line(line.to_owned()));
        let blocks = std::iter::once(Block::Title("Version Information")).chain(lines).collect();
        Page { blocks, ..self.clone() }.with(&Outline::default())
    }

    fn around(&self, body: Tag) -> String {
        let style: Vec<String> = STYLE.iter().map(|(class, look)| format!(".{class} {{ {look} }}")).collect();
        let mut head = Tag::new("head");
        head.push(Tag::new("title").text(&*self.title));
        head.push(Tag::new("meta").attr("charset", "utf-8"));
        if let Some(secs) = self.refresh_secs {
            head.push(Tag::new("meta").attr("http-equiv", "refresh").attr("content", secs.to_string()));
        }
        head.push(Tag::new("style").text(style.join("\n")));
        if let Some(sheet) = &self.stylesheet {
            head.push(Tag::new("link").attr("rel", "stylesheet").attr("href", sheet));
        }
        let mut html = Tag::new("html").attr("lang", "en");
        html.push(head);
        html.push(body);
        let mut text = "<!DOCTYPE html>\n".to_owned();
        html.write(&mut text);
        text.push('\n');
        text
    }
}

/// Builds the body. A nested list and its title go in an item of the outer list.
fn body(outline: &Outline) -> Tag {
    let mut open = vec![Tag::new("body")];
    let close = |open: &mut Vec<Tag>| {
        if let Some(done) = open.pop()
            && let Some(outer) = open.last_mut()
        {
            outer.push(done);
        }
    };
    for piece in &outline.pieces {
        let depth = open.len();
        let Some(inner) = open.last_mut() else { break };
        match piece {
            OutlineItem::Begin(title) => {
                let heading =
                    title.as_ref().map(|title| Tag::new(if depth > 1 { "h3" } else { "h2" }).text(title));
                if depth > 1 {
                    let mut item = Tag::new("li");
                    heading.into_iter().for_each(|heading| item.push(heading));
                    open.push(item);
                } else {
                    heading.into_iter().for_each(|heading| inner.push(heading));
                }
                open.push(Tag::new("ul"));
            }
            OutlineItem::End => {
                close(&mut open);
                if open.len() > 1 {
                    close(&mut open);
                }
            }
            OutlineItem::Line { class, text } => inner.push(Tag::new("li").class(*class).text(text)),
            OutlineItem::Spans { label, spans } => {
                let label = label.map(|label| Span::classed("bold", format!("{label}: ")));
                inner.push(Tag::new("li").spans(&label).spans(spans));
            }
            OutlineItem::Open(spans) => open.push(Tag::new("li").spans(spans)),
            OutlineItem::Close => close(&mut open),
            OutlineItem::Spacer | OutlineItem::Banner(_) => {}
        }
    }
    while open.len() > 1 {
        close(&mut open);
    }
    open.pop().unwrap_or_else(|| Tag::new("body"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::outline::span;

    #[test]
    fn lists_stand_in_items_with_their_titles_and_words_in_their_classes() {
        let mut outline = Outline::default();
        outline.begin("Node List");
        outline.labelled("Stack", vec![span("a < b"), Span::classed("warning", " NONE")]);
        outline.begin("n1:");
        outline.open(vec![span("Status:"), Span::classed("online", " online")]);
        outline.begin("Resources");
        outline.line("one");
        outline.end();
        outline.close();
        outline.end();
        outline.end();
        let page = Page {
            title: "T & x".into(),
            refresh_secs: Some(5),
            stylesheet: Some("a\"b.css".into()),
            ..Page::default()
        };
        let text = page.with(&outline);
        let (head, body) = text.split_once("</head>\n").unwrap();
        assert!(head.starts_with("<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<title>T &amp; x</title>\n<meta charset=\"utf-8\">\n"));
        assert!(
            head.contains(
                "<meta http-equiv=\"refresh\" content=\"5\">\n<style>.bold { font-weight: bold }\n"
            )
        );
        assert!(head.ends_with("</style>\n<link rel=\"stylesheet\" href=\"a&quot;b.css\">\n"));
        assert_eq!(
            body,
            "<body>\n<h2>Node List</h2>\n<ul>\n<li>\n<span class=\"bold\">Stack: </span><span>a &lt; b</span><span \
             class=\"warning\"> NONE</span>\n</li>\n<li>\n<h3>n1:</h3>\n<ul><li>\n<span>Status:</span><span \
             class=\"online\"> online</span><li>\n<h3>Resources</h3>\n<ul><li>one</li></ul>\n</li>\n</li></ul>\n</li>\n\
             </ul>\n</body>\n</html>\n"
        );
        let failed = Page { errors: vec!["Could not".into()], ..Page::default() };
        assert!(
            failed.with(&Outline::default()).ends_with("<body><ul><li>Could not</li></ul></body>\n</html>\n")
        );
    }
}
