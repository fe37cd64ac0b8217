// SPDX-License-Identifier: GPL-2.0-or-later
//! Turns each statement into objects, or into an error that shows no secret.

use super::object::{Object, TOPOLOGY};
use super::text::Statement;
use super::{CrmshError, python};
use model::is_secret;
use model::secret::{MASK, mask_values};
use xml::{Element, Node};

/// Returns the objects of all statements. `current` is the `<configuration>` whose nodes count beside the stated ones.
pub(super) fn objects(statements: &[Statement], current: &Element) -> Result<Vec<Object>, CrmshError> {
    let mut objects = Vec::new();
    for parsed in each(statements, current)? {
        objects.extend(parsed?);
    }
    Ok(objects)
}

/// Like [`objects`], with a result for each statement.
pub(super) fn each(
    statements: &[Statement],
    current: &Element,
) -> Result<Vec<Result<Vec<Object>, CrmshError>>, CrmshError> {
    let stated = Vec::from_iter(statements.iter().filter_map(|it| xml::parse(it.xml()?).ok()));
    let nodes = current.child("nodes").into_iter().flat_map(Element::elements).chain(&stated);
    let mut names = Vec::from_iter(nodes.filter_map(|node| node.attr("uname")));
    names.sort_unstable();
    names.dedup();
    let names = names.join(" ");
    // crmsh would collapse the blanks in the values of an `xml` statement.
    let plain = statements.iter().filter(|statement| statement.xml().is_none());
    let fields = Vec::from_iter([names.as_str()].into_iter().chain(plain.map(|it| it.text.as_str())));
    let output = python::convert("parse", &fields)?;
    if output.len() + 1 != fields.len() {
        return Err(CrmshError::Crashed);
    }
    let mut output = output.iter().map(String::as_str);
    let parse = |statement: &Statement| {
        let text = statement.xml().or_else(|| output.next()).unwrap_or_default();
        let element = match text.split_at_checked(1).filter(|_| statement.xml().is_none()) {
            Some(("!", message)) => Err(complaint(message, &statement.text)),
            Some(("?", name)) => Err(format!("{name} is given twice; keep one")),
            _ => xml::parse(text).map_err(|_| "is not one well-formed XML element".to_owned()),
        };
        element
            .and_then(|it| objects_of(statement, it, current))
            .map_err(|it| CrmshError::at(statement.line, it))
    };
    Ok(statements.iter().map(parse).collect())
}

/// Shortens crmsh's message, which quotes the statement.
fn complaint(message: &str, statement: &str) -> String {
    let before = |text: &str, end: &str| text.split(end).next().unwrap_or_default().to_owned();
    let mut message = before(&before(message, "\n"), " parsing '");
    if message.is_empty() {
        return "crmsh cannot read this statement; check it, or write it as 'xml ELEMENT'".to_owned();
    }
    let words = Vec::from_iter(statement.split([' ', '\t', '=', '"', '\'']).filter(|word| !word.is_empty()));
    // With a mistake in the statement, any word after a secret's name may be a part of its value.
    if let Some(name) = words.iter().position(|word| is_secret(word)) {
        let end = message.match_indices(':').nth(1).map_or(message.len(), |(at, _)| at);
        message = before(&message[..end], " near <");
        message = mask_values(&message, words.iter().copied().skip(name + 1).take(1), MASK);
    }
    // An agent may mark any parameter as private.
    match message.split_once('=').filter(|(name, _)| !name.ends_with('!')) {
        Some((name, _)) => format!("crmsh says: {name}=..."),
        None => format!("crmsh says: {message}"),
    }
}

/// crmsh prints a set of defaults as XML without its section, which only `current` or an `op_expression` can tell.
fn in_defaults(set: Element, current: &Element) -> Result<Element, String> {
    let has_it =
        |name: &&str| current.child(name).is_some_and(|it| it.elements().any(|own| own.id() == set.id()));
    let of_operations = set.descendants().any(|it| it.name() == "op_expression").then_some("op_defaults");
    let section = ["rsc_defaults", "op_defaults"].into_iter().find(has_it).or(of_operations);
    let section = section.ok_or("put this <meta_attributes> into <rsc_defaults> or <op_defaults>")?;
    Ok(Element::new(section).with_child(set))
}

fn objects_of(statement: &Statement, element: Element, current: &Element) -> Result<Vec<Object>, String> {
    let element = if element.name() == "meta_attributes" { in_defaults(element, current)? } else { element };
    let (section, default_id) = match element.name() {
        "node" => ("nodes", None),
        // `op` is a `monitor` statement.
        "primitive" | "template" | "group" | "clone" | "master" | "bundle" | "op" => ("resources", None),
        "rsc_location" | "rsc_colocation" | "rsc_order" | "rsc_ticket" => ("constraints", None),
        "cluster_property_set" => ("crm_config", Some("cib-bootstrap-options")),
        "rsc_defaults" => ("rsc_defaults", Some("rsc-options")),
        "op_defaults" => ("op_defaults", Some("op-options")),
        "acl_role" | "acl_target" | "acl_group" | "acl_user" => ("acls", None),
        "tag" => ("tags", None),
        "alert" => ("alerts", None),
        TOPOLOGY => (TOPOLOGY, None),
        other => {
            return Err(format!("<{other}> is no resource, constraint or other object of a configuration"));
        }
    };
    if statement.xml().is_none() {
        check_words(statement, &element, current)?;
    }
    let is_wrapper = section.ends_with("_defaults");
    let mut elements = if is_wrapper { element.elements().cloned().collect() } else { vec![element] };
    // XML cannot hold the other comments, so they stay in the file.
    let comments = statement.comments.iter().filter(|line| !line.contains("--"));
    for (place, comment) in comments.enumerate() {
        let comment = if comment.ends_with('-') { format!("{comment} ") } else { comment.clone() };
        elements
            .iter_mut()
            .take(1)
            .for_each(|first| first.insert(place, Node::Comment(comment.as_str().into())));
    }
    let mut objects = Vec::new();
    for mut element in elements {
        if element.id().is_none() {
            element.set_attr_opt("id", default_id);
        }
        Object::collect(section, element, statement.line, &mut objects);
    }
    let is_named =
        |it: &Element| it.id().or(it.attr("uname")).is_some() || matches!(it.name(), "op" | TOPOLOGY);
    match objects.iter().find(|object| !is_named(&object.element)) {
        Some(object) => Err(format!("<{}> has no id", object.element.name())),
        None if objects.is_empty() => Err(format!("<{section}> is empty")),
        None => Ok(objects),
    }
}

/// Refuses the words that crmsh's parser drops, or takes for something else.
fn check_words(statement: &Statement, element: &Element, current: &Element) -> Result<(), String> {
    let is_bare =
        |pair: &&Element| pair.name() == "nvpair" && pair.attr("value").or(pair.attr("id-ref")).is_none();
    let is_known =
        |pair: &Element| current.descendants().filter(is_bare).any(|it| it.attr("name") == pair.attr("name"));
    // The word is not shown, since it may be the rest of a password.
    if element.descendants().filter(is_bare).any(|pair| !is_known(pair)) {
        return Err(
            "has a word where NAME=VALUE is expected; quote a value with blanks, and put a blank after a \
                    comment's '#'"
                .to_owned(),
        );
    }
    if element.name() != TOPOLOGY {
        return Ok(());
    }
    let is_target =
        |word: &str| word.ends_with(':') || word.starts_with("attr:") || word.starts_with("pattern:");
    let words = Vec::from_iter(statement.text.split_whitespace().skip(1));
    let mut successors = words.iter().enumerate().map(|(at, word)| (word, words.get(at + 1)));
    if let Some((target, _)) =
        successors.find(|(word, next)| is_target(word) && next.is_none_or(|it| is_target(it)))
    {
        return Err(format!("the target '{target}' has no device"));
    }
    match words.iter().position(|word| is_target(word)) {
        Some(1..) => {
            Err("devices for all nodes cannot be mixed with targets; name a target first".to_owned())
        }
        None if !words.is_empty() && element.first_element().is_none() => Err(
            "these levels are for all nodes, but no node is known; add 'node' statements, or name targets"
                .to_owned(),
        ),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_complaint_keeps_the_cause_and_no_value() {
        for (message, statement, expected) in [
            (
                "syntax: Unknown command near <nod> parsing 'nod a'",
                "nod a",
                "syntax: Unknown command near <nod>",
            ),
            (
                "syntax in x: Unknown arguments: b passwd two words near <b>",
                "x b passwd two words",
                "syntax in x: Unknown arguments",
            ),
            (
                "syntax in x: Expected op near <words> parsing 'x'",
                "x passwd=two words",
                "syntax in x: Expected op",
            ),
            ("Invalid value sesame", "x passwd = sesame", "Invalid value ****"),
            (
                "syntax in x: Unknown arguments: pin=12 34",
                "x pin='12 34'",
                "syntax in x: Unknown arguments: pin=...",
            ),
        ] {
            assert_eq!(complaint(message, statement), format!("crmsh says: {expected}"));
        }
    }
}
