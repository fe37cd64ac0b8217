// SPDX-License-Identifier: GPL-2.0-or-later
//! The record of who has written which setting. Each CIB manager keeps its own, from the requests that it executes.

use super::{Nature, differing, ids};
use std::collections::BTreeMap;
use xml::Element;

/// The attribute of a CIB request that states its [`Author`]. It is the client's own claim, and grants nothing.
pub const AUTHOR_ATTRIBUTE: &str = "systole_author";
/// Limits the record. Beyond it, settings are judged by their place.
const SETTINGS_MAX: usize = 20_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Author {
    /// A resource agent or a fence handler.
    Agent,
    Person,
}

impl Author {
    const ALL: [Author; 2] = [Author::Agent, Author::Person];

    pub const fn as_str(self) -> &'static str {
        match self {
            Author::Agent => "agent",
            Author::Person => "person",
        }
    }

    /// Returns the author of a CIB request; `None` for Pacemaker's tools, and for scripts.
    pub fn of_request(request: &Element) -> Option<Author> {
        Author::ALL.into_iter().find(|author| request.attr(AUTHOR_ATTRIBUTE) == Some(author.as_str()))
    }
}

/// The authors by setting ID, also of deleted settings. A person is recorded only in the places for state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Authors(BTreeMap<String, Author>);

impl Authors {
    pub fn of(&self, id: &str) -> Option<Author> {
        self.0.get(id).copied()
    }

    /// Records a change of the `<configuration>`. An agent's setting stays the agent's when a person corrects it, and one
    /// of an unknown author stays unknown.
    pub fn record(&mut self, old: &Element, new: &Element, author: Option<Author>) {
        if self.0.len() >= SETTINGS_MAX {
            self.restrict(new);
        }
        let is_agent = author == Some(Author::Agent);
        let changes = differing([old, new], |section| is_agent || matches!(section, "nodes" | "crm_config"));
        for (was_set, setting) in
            changes.into_iter().filter_map(|[old, new]| Some((old.is_some(), new.or(old)?)))
        {
            if self.of(setting.id) == Some(Author::Agent) {
                continue;
            }
            let is_own = self.0.remove(setting.id).is_some() || !was_set;
            if self.0.len() < SETTINGS_MAX
                && (is_agent || is_own && setting.nature(None) == Nature::PresumedState)
            {
                self.0.extend(author.map(|author| (setting.id.to_owned(), author)));
            }
        }
    }

    /// Forgets the settings that are not in a tree.
    pub fn restrict(&mut self, tree: &Element) {
        let present = ids(Some(tree));
        self.0.retain(|id, _| present.contains(id.as_str()));
    }

    /// Returns `<authors agent="ID ..." person="ID ..."/>`; `None` if nothing is recorded.
    pub fn to_xml(&self) -> Option<Element> {
        let with_list = |element: Element, author: Author| {
            let ids: Vec<&str> =
                self.0.iter().filter(|(_, known)| **known == author).map(|(id, _)| id.as_str()).collect();
            element.with_attr(author.as_str(), ids.join(" "))
        };
        (!self.0.is_empty()).then(|| Author::ALL.into_iter().fold(Element::new("authors"), with_list))
    }

    pub fn from_xml(element: &Element) -> Authors {
        let listed = |author: Author| {
            element
                .attr(author.as_str())
                .unwrap_or_default()
                .split_whitespace()
                .map(move |id| (id.to_owned(), author))
        };
        Authors(Author::ALL.into_iter().flat_map(listed).take(SETTINGS_MAX).collect())
    }
}
