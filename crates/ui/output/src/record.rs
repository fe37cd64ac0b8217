// SPDX-License-Identifier: GPL-2.0-or-later
//! Converts a struct to a report's element, so that one type defines its XML, its JSON and its schema.

use crate::Entry;
use serde::de::{MapAccess, Visitor};
use serde::{Deserializer, Serialize};
use serde_json::value::RawValue;
use serde_json::{Error, from_str};

/// The serialized name of the field that holds an element's text.
const CONTENT: &str = "$text";

impl Entry {
    /// Scalar fields become attributes, structs children, and lists repeated children. `None` is omitted.
    pub fn of(name: &str, record: &impl Serialize) -> Entry {
        // JSON text keeps the order of the fields, which `serde_json::Value` does not.
        let entry = serde_json::to_string(record).and_then(|json| element(name, &json));
        entry.unwrap_or_else(|error| Entry::new(name).attr("error", error.to_string()))
    }
}

fn element(name: &str, json: &str) -> Result<Entry, Error> {
    if json.starts_with('"') {
        return Ok(Entry::new(name).text(from_str::<String>(json)?));
    }
    serde_json::Deserializer::from_str(json).deserialize_map(Fields(Entry::new(name)))
}

fn with_field(entry: Entry, name: &str, json: &str) -> Result<Entry, Error> {
    Ok(match json.bytes().next() {
        None | Some(b'n') => entry,
        Some(b'{') => entry.child(element(name, json)?),
        Some(b'[') => {
            let items = from_str::<Vec<&RawValue>>(json)?.into_iter().map(|item| element(name, item.get()));
            entry.items(items.collect::<Result<Vec<_>, _>>()?)
        }
        Some(b'"') if name == CONTENT => entry.text(from_str::<String>(json)?),
        Some(b'"') => entry.attr(name, from_str::<String>(json)?),
        Some(b't' | b'f') => entry.attr(name, json == "true"),
        Some(_) => entry.attr(name, i64::try_from(from_str::<i128>(json)?).unwrap_or(i64::MAX)),
    })
}

struct Fields(Entry);

impl<'de> Visitor<'de> for Fields {
    type Value = Entry;

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("a struct")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut fields: A) -> Result<Entry, A::Error> {
        while let Some((name, json)) = fields.next_entry::<&str, &RawValue>()? {
            self.0 = with_field(self.0, name, json.get()).map_err(serde::de::Error::custom)?;
        }
        Ok(self.0)
    }
}
