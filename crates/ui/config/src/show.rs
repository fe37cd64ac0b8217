// SPDX-License-Identifier: GPL-2.0-or-later
//! `systole config show`: the configuration for reading, with its secrets masked.

use super::document::Document;
use super::statements::Syntax;
use diagnostics::{Failure, names};
use merge::secrets::SecretNames;
use model::ExitCode;
use operations::Connection;
use output::{Entry, Output};
use reports::statements::{acl_lines, levels_lines, object_lines};
use xml::Element;

/// A child of a section, or a member of a resource.
struct Object<'c> {
    section: &'c str,
    element: &'c Element,
}

pub(super) fn show(
    name: Option<&str>,
    syntax: Syntax,
    shows_secrets: bool,
    out: &mut Output<'_>,
) -> Result<ExitCode, Failure> {
    let cib = Connection::new("systole-config").read()?;
    let mut configuration = Document::new(&cib, &cib).configuration;
    let secrets = if shows_secrets { SecretNames::shown() } else { reports::secrets::names(&cib) };
    secrets.mask(&mut configuration);
    let objects = match name {
        Some(name) => named(&configuration, name)?,
        None => all(&configuration).collect(),
    };
    let text = match (syntax, name) {
        (Syntax::Xml, None) => xml::write_indented(&configuration),
        (Syntax::Xml, Some(_)) => objects.iter().map(|object| xml::write_indented(object.element)).collect(),
        (Syntax::Crm, _) => statements(&objects),
    };
    let revision = super::revisions::revision_of(&cib).to_string();
    out.add_once(Entry::new("configuration").attr("revision", revision).text(&text));
    if out.is_text() {
        out.print(&text.replace('\t', "    "))?;
    }
    Ok(ExitCode::OK)
}

fn all(configuration: &Element) -> impl Iterator<Item = Object<'_>> {
    configuration
        .elements()
        .flat_map(|section| section.elements().map(|element| Object { section: section.name(), element }))
}

fn name_of(element: &Element) -> Option<&str> {
    element.attr("uname").or(element.id())
}

/// Returns the objects of that name, and the constraints and levels that name them or their members.
fn named<'c>(configuration: &'c Element, name: &str) -> Result<Vec<Object<'c>>, Failure> {
    let with_members = |Object { section, element }: Object<'c>| {
        let members = element.descendants().skip(1).filter(|it| merge::is_resource(it));
        std::iter::once(element).chain(members).map(move |element| Object { section, element })
    };
    let (mut found, others): (Vec<_>, Vec<_>) =
        all(configuration).flat_map(with_members).partition(|object| name_of(object.element) == Some(name));
    if found.is_empty() {
        let known = Vec::from_iter(others.iter().filter_map(|object| name_of(object.element)));
        let suggestion = names::suggestion(name, &known).map(|text| format!("; {text}")).unwrap_or_default();
        return Err(Failure::new(
            ExitCode::NOSUCH,
            format_args!("the configuration has no '{name}'{suggestion}"),
        ));
    }
    let mut meant = vec![name];
    meant.extend(
        found
            .iter()
            .flat_map(|it| it.element.descendants())
            .filter(|it| merge::is_resource(it))
            .filter_map(Element::id),
    );
    let refers = |element: &Element| {
        let references =
            ["rsc", "with-rsc", "first", "then", "node", "target"].map(|name| element.attr(name));
        let member = element.id().filter(|_| element.name() == "resource_ref");
        let devices = merge::safeguards::devices_of(element);
        references.into_iter().flatten().chain(member).chain(devices).any(|id| meant.contains(&id))
    };
    found.extend(others.into_iter().filter(|object| object.element.descendants().any(refers)));
    Ok(found)
}

/// An element without a crmsh statement is written as XML, so that nothing is left out.
fn statements(objects: &[Object<'_>]) -> String {
    let as_xml = |element: &Element| {
        format!("xml {}\n", xml::write_indented(element).trim_end().replace('\n', " \\\n\t"))
    };
    let is_level = |object: &Object<'_>| object.element.name() == "fencing-level";
    let write = |alike: &[Object<'_>]| {
        let elements = Vec::from_iter(alike.iter().map(|object| object.element));
        let lines = match alike {
            [first, ..] if is_level(first) => levels_lines(&elements),
            [only] => object_lines(only.section, only.element).or_else(|| acl_lines(only.element)),
            _ => None,
        };
        lines.unwrap_or_else(|| elements.into_iter().map(as_xml).collect())
    };
    objects.chunk_by(|one, other| is_level(one) && is_level(other)).map(write).collect()
}
