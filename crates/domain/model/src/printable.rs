// SPDX-License-Identifier: GPL-2.0-or-later
//! Escapes control characters, so that users' and agents' text cannot act on a terminal.

use std::borrow::Cow;
use std::fmt::Write as _;

/// Escapes all control characters but line feed and tab, in JSON's notation. CR LF becomes a line feed.
pub fn printable(text: &str) -> Cow<'_, str> {
    escaped(text, &[])
}

/// Describes an optional value for an error message: in quotes, or as `none`.
pub fn quoted(value: Option<&str>) -> String {
    value.map_or_else(|| "none".to_owned(), |value| format!("{value:?}"))
}

/// Like [`printable`], but keeps the SGR sequences that have these parameters.
pub fn escaped<'t>(text: &'t str, colours: &[&str]) -> Cow<'t, str> {
    let is_unsafe = |c: char| c.is_control() && !matches!(c, '\n' | '\t');
    if !text.contains(is_unsafe) {
        return Cow::Borrowed(text);
    }
    let starts_with_colour = |rest: &str| {
        let is_next =
            |code: &&str| rest.strip_prefix("\x1b[")?.strip_prefix(*code)?.strip_prefix('m').map(drop);
        colours.iter().find_map(is_next).is_some()
    };
    let mut shown = String::with_capacity(text.len());
    for (at, c) in text.char_indices() {
        match c {
            '\r' if text[at..].starts_with("\r\n") => {}
            '\r' => shown.push_str("\\r"),
            c if is_unsafe(c) && !starts_with_colour(&text[at..]) => {
                let _ = write!(shown, "\\u{:04x}", u32::from(c));
            }
            c => shown.push(c),
        }
    }
    Cow::Owned(shown)
}
