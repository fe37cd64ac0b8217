// SPDX-License-Identifier: GPL-2.0-or-later
//! A configuration from a file or a revision, made comparable with the current one.

use advice::plan::differences;
use cib::schema::{DeclaredSchema, SchemaVersion};
use diagnostics::Failure;
use merge::secrets::SecretNames;
use model::{CompatLevel, ExitCode};
use std::collections::BTreeSet;
use std::path::Path;
use xml::Element;

#[derive(Clone)]
pub(super) struct Document {
    /// The root element; `None` for a bare `<configuration>`.
    pub root: Option<Element>,
    /// The administrator's part of the configuration, in the current schema and with the current node IDs.
    pub configuration: Element,
    /// The IDs of elements with content that ACLs hide.
    pub partial: BTreeSet<String>,
}

impl Document {
    /// Takes a `<cib>` or a `<configuration>`.
    pub fn new(tree: &Element, current: &Element) -> Document {
        let root = (tree.name() == "cib").then(|| tree.without_children());
        let tree = match (schema_of(tree), schema_of(current)) {
            (Some(old), Some(new)) if old < new => {
                cib::upgrade::upgrade(tree, Some(new), CompatLevel::NEWEST).cib
            }
            _ => tree.clone(),
        };
        let configuration = if root.is_some() { tree.child("configuration").cloned() } else { Some(tree) };
        let mut configuration =
            merge::without_managed(&configuration.unwrap_or_else(|| Element::new("configuration")));
        // A rebuilt cluster may have given the same nodes other IDs.
        let members = current.descend(&["configuration", "nodes"]).into_iter().flat_map(Element::elements);
        let members: Vec<&Element> = members.filter(|member| member.attr("uname").is_some()).collect();
        for node in configuration.child_mut("nodes").into_iter().flat_map(Element::elements_mut) {
            let member = members.iter().find(|member| member.attr("uname") == node.attr("uname"));
            node.set_attr_opt("id", member.and_then(|member| member.id()));
        }
        Document { root, configuration, partial: BTreeSet::new() }
    }

    /// Reads a file; `-` is standard input.
    pub fn read(path: &Path, current: &Element) -> Result<Document, Failure> {
        let tree = cib_client::read_file_or_stdin(path, &mut std::io::stdin());
        let tree = tree.or_else(|error| error.or_crmsh(Some(current)))?;
        if tree.name() != "configuration" && (tree.name() != "cib" || tree.child("configuration").is_none()) {
            let text = format!(
                "{} has <{}>; expected a whole <cib> or <configuration>",
                path.display(),
                tree.name()
            );
            return Err(Failure::new(ExitCode::DATAERR, text));
        }
        Ok(Document::new(&tree, current))
    }

    /// Returns the root element if it has a version, as that of a revision's copy has.
    pub fn versioned_root(&self) -> Option<&Element> {
        self.root.as_ref().filter(|root| root.attr("epoch").is_some())
    }

    pub fn is_same(&self, other: &Document) -> bool {
        merge::is_same(&self.configuration, &other.configuration)
    }

    pub fn has_resources(&self) -> bool {
        self.configuration.child("resources").is_some_and(|it| it.first_element().is_some())
    }

    /// Returns this document without the cluster options that another does not set.
    pub fn with_only_options_of(&self, other: &Document) -> Document {
        let options = other.configuration.child("crm_config").into_iter().flat_map(Element::descendants);
        let names = BTreeSet::from_iter(options.filter_map(|pair| pair.attr("name")));
        let mut configuration = self.configuration.clone();
        if let Some(sets) = configuration.child_mut("crm_config") {
            for set in sets.elements_mut() {
                set.remove_elements(|pair| pair.attr("name").is_some_and(|name| !names.contains(name)));
            }
            sets.remove_elements(|set| set.first_element().is_none());
        }
        Document { configuration, ..self.clone() }
    }

    pub fn to_cib(&self) -> Element {
        Element::new("cib").with_child(self.configuration.clone())
    }

    /// Counts the differences to another document.
    pub fn distance(&self, other: &Document) -> usize {
        differences(&self.to_cib(), &other.to_cib(), &SecretNames::default()).len()
    }

    /// Returns this document with the changes from `before` to `after`; `None` if they conflict with it.
    pub fn with_change(&self, before: &Document, after: &Document) -> Option<Document> {
        let configuration =
            merge::merge(&before.configuration, &self.configuration, &after.configuration).ok()?;
        Some(Document { configuration, ..self.clone() })
    }
}

fn schema_of(cib: &Element) -> Option<SchemaVersion> {
    match DeclaredSchema::of(cib) {
        Ok(Some(DeclaredSchema::Version(version))) => Some(version),
        _ => None,
    }
}
