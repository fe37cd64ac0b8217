// SPDX-License-Identifier: GPL-2.0-or-later
//! Writes a report as JSON, using the same tree as for XML:
//!
//! 1. An element is an object with its attributes as members, in order. Numbers and booleans keep their type;
//!    other values, including IDs that look like numbers, are strings.
//! 2. A unique child is a member with the child's name. Repeatable children form an array, even if there is only one.
//! 3. An element with only text is a string. Otherwise its text is the member `text`.
//! 4. A duplicate member name gets `_` appended until it is unique.

use super::entry::{Content, Entry, Value};
use serde::{Serialize, Serializer};

/// Returns indented JSON with a trailing newline.
pub(super) fn write(report: &Entry) -> String {
    // serde_json leaves DEL and the C1 controls as they are.
    format!("{}\n", crate::printable(&serde_json::to_string_pretty(&of(report)).unwrap_or_default()))
}

/// Converts an element to a JSON value, with members sorted by name.
pub fn value(entry: &Entry) -> serde_json::Value {
    serde_json::to_value(of(entry)).unwrap_or_default()
}

enum Json<'a> {
    Value(&'a Value),
    Text(String),
    Array(Vec<Json<'a>>),
    /// In the order of the report, which `serde_json`'s maps do not keep.
    Object(Vec<(String, Json<'a>)>),
}

fn of(entry: &Entry) -> Json<'_> {
    let text: String = entry
        .content
        .iter()
        .filter_map(|content| match content {
            Content::Text(text) | Content::Raw(text) => Some(text.as_str()),
            Content::One(_) | Content::Item(_) => None,
        })
        .collect();
    let mut members: Vec<(String, Json<'_>)> =
        entry.attributes.iter().map(|(name, value)| (name.clone(), Json::Value(value))).collect();
    // A linear search suffices: there may be many items, but few distinct names.
    let mut arrays: Vec<(&str, usize)> = Vec::new();
    for content in &entry.content {
        match content {
            Content::One(child) => {
                let name = free_name(&members, &child.name);
                members.push((name, of(child)));
            }
            Content::Item(item) => {
                let known = arrays.iter().find(|(name, _)| *name == item.name).map(|(_, at)| *at);
                let at = known.unwrap_or_else(|| {
                    members.push((free_name(&members, &item.name), Json::Array(Vec::new())));
                    arrays.push((&item.name, members.len() - 1));
                    members.len() - 1
                });
                if let Some((_, Json::Array(array))) = members.get_mut(at) {
                    array.push(of(item));
                }
            }
            Content::Text(_) | Content::Raw(_) => {}
        }
    }
    if text.is_empty() {
        return Json::Object(members);
    }
    if members.is_empty() {
        return Json::Text(text);
    }
    let name = free_name(&members, "text");
    members.push((name, Json::Text(text)));
    Json::Object(members)
}

fn free_name(members: &[(String, Json<'_>)], wanted: &str) -> String {
    let mut name = wanted.to_owned();
    while members.iter().any(|(there, _)| *there == name) {
        name.push('_');
    }
    name
}

impl Serialize for Json<'_> {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        match self {
            Json::Value(Value::Text(text)) => out.serialize_str(text),
            Json::Value(Value::Number(number)) => out.serialize_i64(*number),
            Json::Value(Value::Flag(flag)) => out.serialize_bool(*flag),
            Json::Text(text) => out.serialize_str(text),
            Json::Array(values) => out.collect_seq(values),
            Json::Object(members) => out.collect_map(members.iter().map(|(name, value)| (name, value))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn follows_its_rules() {
        let report = Entry::new("r")
            .attr("code", 5)
            .attr("id", "7")
            .attr("on", true)
            .child(Entry::new("status").child(Entry::new("errors").item(Entry::new("error").text("a \"b\""))))
            .items([Entry::new("node").attr("name", "n1"), Entry::new("node").attr("name", "n2").text("x")])
            .child(Entry::new("code"))
            .child(Entry::raw("output", "<x/>\n"));
        let json: serde_json::Value = serde_json::from_str(&write(&report)).unwrap();
        let expected = serde_json::json!({
            "code": 5, "id": "7", "on": true,
            "status": {"errors": {"error": ["a \"b\""]}},
            "node": [{"name": "n1"}, {"name": "n2", "text": "x"}],
            "code_": {}, "output": "<x/>\n",
        });
        assert_eq!(json, expected);
        assert_eq!(value(&report), expected);
        assert!(write(&report).starts_with("{\n  \"code\": 5,\n  \"id\": \"7\",\n"), "the order is kept");
    }
}
