// SPDX-License-Identifier: GPL-2.0-or-later
//! Writes a configuration, one statement for each object. If crmsh's statement would not restore an object, it is written
//! as an `xml` statement.

use super::object::{self, Object};
use super::text::{self, Statement};
use super::{CrmshError, align, identifiers, parse, python, read};
use merge::{is_same, without_managed};
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// Returns the text of a `<configuration>`, without the settings that the cluster maintains. Fails unless reading it back
/// gives that configuration.
pub fn show(configuration: &Element) -> Result<String, CrmshError> {
    let configuration = without_managed(configuration);
    let text: String = statements(&configuration)?.iter().flat_map(|statement| [statement, "\n"]).collect();
    let restored = match read(&text, Some(&Element::new("cib").with_child(configuration.clone()))) {
        Err(CrmshError::Statement { problem, .. }) => return Err(CrmshError::Unwritable(problem)),
        restored => restored?,
    };
    if is_same(&restored, &configuration) {
        return Ok(text);
    }
    let mut pairs = object::all(&configuration).into_iter().zip(object::all(&restored));
    let differing = pairs.find(|(own, restored)| !is_same(&own.element, &restored.element));
    let name = differing.as_ref().map_or("a section", |(own, _)| own.name());
    Err(CrmshError::Unwritable(format!("{name} would change")))
}

/// Returns the statements of a `<configuration>` in its order, each after its comments.
pub fn statements(configuration: &Element) -> Result<Vec<String>, CrmshError> {
    let configuration = without_managed(configuration);
    let mut printed = printed(&configuration)?;
    let referenced = identifiers::referenced(&configuration);
    let write = |object: &Object| {
        let present = without_comments(&object.element);
        let is_faithful = |stated: &Element| {
            let named = BTreeSet::from_iter(identifiers::defined(stated));
            is_same(&align::object(stated, &present, &BTreeSet::new()), &present)
                && identifiers::defined(&present).all(|id| named.contains(id) || !referenced.contains(id))
        };
        let statement = printed.remove(&object.key()).filter(|(_, stated)| is_faithful(stated));
        let comments = object::comments(&object.element).into_iter().map(|line| format!("# {line}\n"));
        comments
            .chain([statement.map_or_else(|| as_xml(&object.section, present), |(text, _)| text)])
            .collect()
    };
    Ok(object::all(&configuration).iter().map(write).collect())
}

/// Returns crmsh's statements, with the elements that its parser makes of them.
fn printed(configuration: &Element) -> Result<BTreeMap<object::Key, (String, Element)>, CrmshError> {
    let texts = match python::convert("print", &[&without_comments(configuration).to_string()]) {
        // Its library raises an exception at some elements that it does not know.
        Err(CrmshError::Crashed) => Vec::new(),
        texts => texts?,
    };
    let single = |text: String| {
        let [statement]: [Statement; 1] = text::split(&text).ok()?.try_into().ok()?;
        // A backslash at the end would continue into the next statement.
        (!text.trim_end().ends_with('\\')).then_some((text, statement))
    };
    let (texts, statements): (Vec<String>, Vec<Statement>) = texts.into_iter().filter_map(single).unzip();
    let mut printed = BTreeMap::new();
    for (text, objects) in texts.into_iter().zip(parse::each(&statements, &Element::new("configuration"))?) {
        printed.extend(objects.ok().and_then(|mut it| it.pop()).map(|it| (it.key(), (text, it.element))));
    }
    Ok(printed)
}

/// Recursion is bounded by the parser's depth.
fn without_comments(element: &Element) -> Element {
    element.without_children().with_children(element.elements().map(without_comments))
}

fn as_xml(section: &str, element: Element) -> String {
    let element = if section.ends_with("_defaults") {
        Element::new(section.to_owned()).with_child(element)
    } else {
        element
    };
    let lines = xml::write_indented(&element);
    // crmsh itself would collapse a run of blanks in a value.
    let lines = lines.lines().map(|line| {
        let text = line.trim_start();
        format!("{}{}", &line[..line.len() - text.len()], text.replace("  ", " &#32;"))
    });
    format!("xml {}", Vec::from_iter(lines).join(" \\\n\t"))
}
