// SPDX-License-Identifier: GPL-2.0-or-later
//! The requests of local clients to the CIB manager: a query for events, and the fencer's report.
//!
//! Both are a `noop` with data, which a CIB manager without a history answers with success and no data.

use crate::line::{self, Hour};
use crate::{Fact, Fencing, FencingStage};
use messages::cib::{Command, option};
use xml::Element;

/// The limit on the text of the lines in one message, in bytes. With markup and escaped tabs, a message then stays below the 128 KiB from which
/// IPC and cluster messages are compressed.
pub const PAGE_BYTES_MAX: usize = 32 << 10;

const QUERY: &str = "systole_history_query";
const PAGE: &str = "systole_history_page";
const FENCING: &str = "systole_history_fencing";

/// A position in one node's journal.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Cursor {
    pub hour: Hour,
    /// The position in that hour's file, in bytes.
    pub offset: u64,
}

impl Cursor {
    /// Builds the query for the page that begins here.
    pub fn query(self) -> Command {
        Command::new("noop", 0, option::SCOPE_LOCAL).data(self.write(Element::new(QUERY)))
    }

    /// Reads the data of a query; `None` for any other data.
    pub fn of_query(data: &Element) -> Option<Cursor> {
        Cursor::read(data).filter(|_| data.name() == QUERY)
    }

    pub(crate) fn write(self, element: Element) -> Element {
        element.with_attr("hour", self.hour).with_attr("offset", self.offset)
    }

    pub(crate) fn read(element: &Element) -> Option<Cursor> {
        Some(Cursor {
            hour: element.attr("hour")?.parse().ok()?,
            offset: element.attr("offset")?.parse().ok()?,
        })
    }
}

/// The reply to a query.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Page {
    pub lines: Vec<String>,
    /// The start of the next page; `None` after the last.
    pub next: Option<Cursor>,
    /// Caveats for the user, such as a failure to record.
    pub notes: Vec<String>,
}

impl Page {
    pub fn to_xml(&self) -> Element {
        let page = Element::new(PAGE).with_children(texts("line", &self.lines));
        let page = page.with_children(texts("note", &self.notes));
        self.next.into_iter().fold(page, |page, next| next.write(page))
    }

    pub fn from_xml(page: &Element) -> Option<Page> {
        (page.name() == PAGE).then(|| Page {
            lines: read_texts(page, "line"),
            next: Cursor::read(page),
            notes: read_texts(page, "note"),
        })
    }
}

pub(crate) fn texts<'a>(name: &'static str, texts: &'a [String]) -> impl Iterator<Item = Element> + 'a {
    texts.iter().map(move |text| Element::new(name).with_attr("text", text))
}

pub(crate) fn read_texts(parent: &Element, name: &str) -> Vec<String> {
    parent.elements_named(name).filter_map(|line| line.attr("text")).map(str::to_owned).collect()
}

/// Builds the fencer's report of an operation, or of a device's part in it. All fencers report it with the same ID, so it counts once.
pub fn report_fencing(call: i32, operation: &str, fact: &Fact<'_>) -> Element {
    let id = match fact {
        Fact::Fencing(Fencing { stage: FencingStage::Requested, .. }) => line::hash(&[operation, "request"]),
        Fact::Switched { device, .. } => line::hash(&[operation, "switched", device]),
        _ => line::hash(&[operation, "result"]),
    };
    let line = line::write_with_id(0, id, fact);
    let data = Element::new(FENCING).with_attr("text", line);
    Command::new("noop", call, option::SCOPE_LOCAL | option::DISCARD_REPLY).data(data).to_xml()
}

/// Reads the data of a fencer's report, as a line without a time; `None` for any other data.
pub fn reported_fencing(data: &Element) -> Option<&str> {
    data.attr("text").filter(|_| data.name() == FENCING)
}
