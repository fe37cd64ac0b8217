// SPDX-License-Identifier: GPL-2.0-or-later
//! A compact notation for JSON schemas, used for the OpenAPI description and its tests: `{name: text, score?: number,
//! on: [{node: text}]}`.
//!
//! The types are `text`, `number`, `flag`, `null` and `any`. `|` separates alternatives, `?` marks optional members,
//! and `*` matches all other members.

use serde_json::{Map, Value, json};

/// Converts a shape to JSON Schema (OpenAPI 3.1). Fails on a syntax error.
pub fn schema(shape: &str) -> Result<Value, String> {
    let mut rest = shape.trim();
    let schema = alternatives(&mut rest)?;
    if rest.is_empty() { Ok(schema) } else { Err(format!("unexpected '{rest}' in a shape")) }
}

fn alternatives(rest: &mut &str) -> Result<Value, String> {
    let mut all = vec![one(rest)?];
    while take(rest, "|") {
        all.push(one(rest)?);
    }
    Ok(if all.len() == 1 { all.swap_remove(0) } else { json!({ "anyOf": all }) })
}

/// Recursion is bounded: shapes are in our own code.
fn one(rest: &mut &str) -> Result<Value, String> {
    if take(rest, "[") {
        let items = alternatives(rest)?;
        return expect(rest, "]").map(|()| json!({ "type": "array", "items": items }));
    }
    if take(rest, "{") {
        return object(rest);
    }
    let word = name(rest);
    Ok(match word {
        "text" => json!({ "type": "string" }),
        "number" => json!({ "type": "number" }),
        "flag" => json!({ "type": "boolean" }),
        "null" => json!({ "type": "null" }),
        "any" => json!({}),
        other => return Err(format!("unknown type '{other}'")),
    })
}

fn object(rest: &mut &str) -> Result<Value, String> {
    let (mut members, mut required, mut others) = (Map::new(), Vec::new(), json!(false));
    while !take(rest, "}") {
        if take(rest, "*") {
            expect(rest, ":")?;
            others = alternatives(rest)?;
        } else {
            let name = name(rest).to_owned();
            if !take(rest, "?") {
                required.push(name.clone());
            }
            expect(rest, ":")?;
            members.insert(name, alternatives(rest)?);
        }
        take(rest, ",");
    }
    let mut schema = json!({ "type": "object", "properties": members, "additionalProperties": others });
    if !required.is_empty() {
        schema["required"] = json!(required);
    }
    Ok(schema)
}

fn take(rest: &mut &str, mark: &str) -> bool {
    let after = rest.strip_prefix(mark).map(str::trim_start);
    *rest = after.unwrap_or(rest);
    after.is_some()
}

fn expect(rest: &mut &str, mark: &str) -> Result<(), String> {
    if take(rest, mark) { Ok(()) } else { Err(format!("expected '{mark}' before '{rest}'")) }
}

fn name<'a>(rest: &mut &'a str) -> &'a str {
    let is_letter = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
    let end = rest.find(|c| !is_letter(c)).unwrap_or(rest.len());
    let (name, after) = rest.split_at(end);
    *rest = after.trim_start();
    name
}

/// Returns the first schema violation, with its path.
#[cfg(test)]
pub fn misfit(value: &Value, schema: &Value, place: &str) -> Option<String> {
    if let Some(any) = schema["anyOf"].as_array() {
        let all: Vec<Option<String>> = any.iter().map(|schema| misfit(value, schema, place)).collect();
        return if all.contains(&None) { None } else { all.into_iter().next().flatten() };
    }
    let fits = match schema["type"].as_str() {
        None => true,
        Some("string") => value.is_string(),
        Some("number") => value.is_number(),
        Some("boolean") => value.is_boolean(),
        Some("null") => value.is_null(),
        Some("array") => value.is_array(),
        Some(_) => value.is_object(),
    };
    if !fits {
        return Some(format!("{place}: {value} is no {}", schema["type"]));
    }
    if let (Some(items), Some(of_items)) = (value.as_array(), schema.get("items")) {
        return items
            .iter()
            .enumerate()
            .find_map(|(at, item)| misfit(item, of_items, &format!("{place}[{at}]")));
    }
    let (Some(members), Some(known)) = (value.as_object(), schema["properties"].as_object()) else {
        return None;
    };
    let missing = schema["required"].as_array().into_iter().flatten().filter_map(Value::as_str);
    if let Some(missing) = missing.into_iter().find(|name| !members.contains_key(*name)) {
        return Some(format!("{place}.{missing} is missing"));
    }
    members.iter().find_map(|(name, member)| {
        let place = format!("{place}.{name}");
        match known.get(name) {
            Some(schema) => misfit(member, schema, &place),
            None if schema["additionalProperties"] == json!(false) => {
                Some(format!("{place} is in no description"))
            }
            None => misfit(member, &schema["additionalProperties"], &place),
        }
    })
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test may
mod tests {
    use super::*;

    #[test]
    fn a_shape_is_a_schema() {
        let made = schema("{a: text, b?: [number|null], *: any}").unwrap();
        let expected = json!({
            "type": "object", "required": ["a"], "additionalProperties": {},
            "properties": {"a": {"type": "string"}, "b": {"type": "array", "items": {"anyOf": [{"type": "number"}, {"type": "null"}]}}},
        });
        assert_eq!(made, expected);
        for wrong in ["", "text]", "{a text}", "[text", "word"] {
            assert!(schema(wrong).is_err(), "{wrong}");
        }
        let made = schema("{a: text, b?: [number|null]}").unwrap();
        assert_eq!(misfit(&json!({"a": "x", "b": [1, null]}), &made, ""), None);
        assert_eq!(
            misfit(&json!({"a": "x", "b": [1, "y"]}), &made, "").unwrap(),
            ".b[1]: \"y\" is no \"number\""
        );
        assert_eq!(misfit(&json!({"b": []}), &made, "").unwrap(), ".a is missing");
        assert_eq!(misfit(&json!({"a": "x", "c": 1}), &made, "").unwrap(), ".c is in no description");
    }
}
