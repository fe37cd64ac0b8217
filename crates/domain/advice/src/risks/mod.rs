// SPDX-License-Identifier: GPL-2.0-or-later
//! The one catalogue of what would hinder a recovery or harm data. [`find`] finds each [`Risk`], and the reports are views of the
//! result.

pub(crate) mod acceptance;
mod catalogue;
pub(crate) mod checks;
mod constraints;
mod cycles;
mod drilled;
mod fencing;
mod nodes;
pub(crate) mod plugs;
pub mod quorum;
mod replicas;
mod resources;
mod unfenceable;
mod watchdogs;
pub(crate) mod witness;

pub use catalogue::{Answers, Drilled, Migration, Proof, Risk, Step};

use crate::health::Subject;
use crate::lint::facts::Facts;
use crate::lint::{Agents, Found};
use model::NodeName;
use scheduler::Cluster;
use std::fmt;

/// A risk that a cluster has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hazard {
    pub risk: Risk,
    pub subject: Subject,
    /// The nodes that have it.
    pub nodes: Vec<NodeName>,
    /// A clause that names the subject.
    pub title: String,
    /// The evidence or the consequence, as a clause.
    pub detail: Option<String>,
    /// The element and the words for `lint`.
    pub(crate) found: Option<Found>,
}

/// Finds the risks that a CIB shows. Those that need the scheduler or an outside program are added to the verdict.
pub fn find(cluster: &Cluster, agents: &Agents) -> Vec<Hazard> {
    among(&Facts::of(cluster, agents))
}

pub(crate) fn among(facts: &Facts<'_>) -> Vec<Hazard> {
    let mut found = Vec::new();
    for find in [
        fencing::find,
        watchdogs::find,
        nodes::find,
        witness::find,
        resources::find,
        checks::find,
        constraints::find,
        cycles::find,
        replicas::find,
        drilled::find,
    ] {
        find(facts, &mut found);
    }
    found
}

impl Risk {
    /// Returns a hazard whose detail is the consequence that its lint rule names.
    pub(crate) fn about(self, subject: Subject, title: impl Into<String>) -> Hazard {
        let detail = self.answers().lint.map(|rule| format!("{} ({})", rule.consequence, rule.id));
        Hazard { risk: self, subject, nodes: Vec::new(), title: title.into(), detail, found: None }
    }

    pub(crate) fn of_node(self, node: &NodeName, title: impl Into<String>) -> Hazard {
        let hazard = self.about(Subject::Node(node.to_string()), title).on([node.clone()]);
        Hazard { found: Some(Found::at_node(node, &hazard.title)), ..hazard }
    }

    pub(crate) fn at(self, subject: Subject, found: Found) -> Hazard {
        // Only lint shows the element beside the text.
        let title = match (found.element.as_str(), &found.id) {
            ("fencing-level", Some(id)) => format!("fencing level {id}: {}", found.text),
            (tag, Some(id)) if tag.starts_with("rsc_") => format!("constraint {id}: {}", found.text),
            _ => found.text.clone(),
        };
        self.about(subject, title).found_as(found)
    }
}

impl Hazard {
    pub(crate) fn with_detail(self, detail: impl Into<String>) -> Hazard {
        Hazard { detail: Some(detail.into()), ..self }
    }

    pub(crate) fn on(self, nodes: impl IntoIterator<Item = NodeName>) -> Hazard {
        Hazard { nodes: Vec::from_iter(nodes), ..self }
    }

    fn found_as(self, found: Found) -> Hazard {
        Hazard { found: Some(found), ..self }
    }
}

impl fmt::Display for Hazard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.title)?;
        self.detail.iter().try_for_each(|detail| write!(f, ": {detail}"))
    }
}
