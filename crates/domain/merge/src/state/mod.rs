// SPDX-License-Identifier: GPL-2.0-or-later
//! Tells state from intent. Agents and fence handlers keep state in the configuration, such as which replica is
//! current, and an old value of it can get stale data promoted.
//!
//! A setting is state if an agent has ever written it ([`Authors`]). If its author is unknown, it is state if it is in a
//! place that agents use: a node attribute, a cluster option that Pacemaker does not define, or DRBD's constraint.

mod authors;
#[cfg(test)]
mod tests;

pub use authors::{AUTHOR_ATTRIBUTE, Author, Authors};

use crate::{is_nvset, is_resource, is_same};
use model::options::cluster_option;
use model::proof;
use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// The settings by which an administrator keeps the cluster off a node or resource, each with the value that does so.
const MODES: [(&str, bool); 4] =
    [("standby", true), ("maintenance", true), ("maintenance-mode", true), ("is-managed", false)];

/// Whether DRBD's `crm-fence-peer.sh` created the constraint, and will remove it.
pub fn is_drbd_constraint(id: &str) -> bool {
    id.starts_with("drbd-fence-by-handler-")
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Nature {
    Intent,
    /// Standby or maintenance.
    Mode,
    /// The setting is in a place for state, and its author is unknown.
    PresumedState,
    State,
}

impl Nature {
    pub const fn is_state(self) -> bool {
        matches!(self, Nature::PresumedState | Nature::State)
    }
}

/// An `nvpair` or a constraint.
#[derive(Clone, Copy)]
struct Setting<'c> {
    id: &'c str,
    element: &'c Element,
    /// The owner and the set of an `nvpair`.
    place: Option<(&'c Element, &'c Element)>,
}

impl<'c> Setting<'c> {
    fn name(&self) -> &'c str {
        self.element.attr("name").unwrap_or(self.id)
    }

    fn owner_id(&self) -> Option<&'c str> {
        self.place?.0.id()
    }

    fn label(&self) -> String {
        let Some((owner, _)) = self.place else { return self.id.to_owned() };
        let section = if owner.name() == "crm_config" { "the cluster" } else { owner.name() };
        format!("{} of {}", self.name(), owner.attr("uname").or(owner.id()).unwrap_or(section))
    }

    /// Returns whether a mode is switched on; `None` if this is none.
    fn mode(&self) -> Option<bool> {
        self.place.filter(|(owner, set)| !is_resource(owner) || set.name() == "meta_attributes")?;
        let (_, active) = MODES.iter().find(|(name, _)| *name == self.name())?;
        Some(self.element.attr("value").and_then(model::parse_bool) == Some(*active))
    }

    /// Whether it records a real test of a node's fencing.
    fn is_proof(&self) -> bool {
        self.place.is_some_and(|(owner, _)| owner.name() == "node")
            && proof::ATTRIBUTES.contains(&self.name())
    }

    fn nature(&self, author: Option<Author>) -> Nature {
        let is_in_place_for_state = || match self.place {
            Some((owner, set)) if owner.name() == "node" => set.name() == "instance_attributes",
            Some((owner, _)) => owner.name() == "crm_config" && cluster_option(self.name()).is_none(),
            None => false,
        };
        match author {
            Some(Author::Agent) => Nature::State,
            _ if self.is_proof() => Nature::State,
            _ if self.place.is_none() && is_drbd_constraint(self.id) => Nature::State,
            _ if self.mode().is_some() => Nature::Mode,
            None if is_in_place_for_state() => Nature::PresumedState,
            None | Some(Author::Person) => Nature::Intent,
        }
    }
}

/// Indexes the settings in a section of a configuration by ID. Agents write no sets with rules.
fn settings(section: Option<&Element>) -> BTreeMap<&str, Setting<'_>> {
    let mut all = BTreeMap::new();
    let mut add =
        |element, place| all.extend(Element::id(element).map(|id| (id, Setting { id, element, place })));
    for owner in section.into_iter().flat_map(Element::descendants) {
        if owner.name() == "constraints" {
            owner.elements().for_each(|constraint| add(constraint, None));
        }
        for set in owner.elements().filter(|set| is_nvset(set) && set.child("rule").is_none()) {
            set.elements().for_each(|pair| add(pair, Some((owner, set))));
        }
    }
    all
}

/// Returns the old and the new version of each setting that differs in the sections that `is_wanted` accepts. The
/// settings of a resource that only one side has come and go with it.
fn differing<'c>(sides: [&'c Element; 2], is_wanted: impl Fn(&str) -> bool) -> Vec<[Option<Setting<'c>>; 2]> {
    let names: BTreeSet<&str> = sides.into_iter().flat_map(Element::elements).map(Element::name).collect();
    let mut found = Vec::new();
    for name in names.into_iter().filter(|name| is_wanted(name)) {
        let sections = sides.map(|side| side.child(name));
        if sections[0] == sections[1] {
            continue;
        }
        let (all, ids) = (sections.map(settings), LazyCell::new(|| sections.map(ids)));
        let has_lasting_owner = |setting: &Setting<'_>| {
            let owner = setting.owner_id().filter(|_| name != "nodes");
            owner.is_none_or(|id| ids.iter().all(|side| side.contains(id)))
        };
        for id in all.iter().flat_map(BTreeMap::keys).collect::<BTreeSet<_>>() {
            let versions = all.each_ref().map(|side| side.get(id).copied());
            let differs = match versions {
                [Some(old), Some(new)] if is_same(old.element, new.element) => false,
                [Some(old), Some(new)] if old.owner_id() == new.owner_id() => true,
                _ => versions.iter().flatten().all(has_lasting_owner),
            };
            found.extend(differs.then_some(versions));
        }
    }
    found
}

fn ids(tree: Option<&Element>) -> BTreeSet<&str> {
    tree.into_iter().flat_map(Element::descendants).filter_map(Element::id).collect()
}

/// A setting that is not plain intent, and differs between two configurations.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Changed {
    pub id: String,
    /// The name of an `nvpair`, or else the ID.
    pub name: String,
    /// The name with its owner, for messages.
    pub label: String,
    pub nature: Nature,
    /// Standby or maintenance is on in the old configuration, and not in the new.
    pub ends_mode: bool,
    /// It records a real test of a node's fencing, so that only another test may change it.
    pub is_proof: bool,
}

/// Lists the state and the modes that differ between two `<configuration>`s.
pub fn changed(old: &Element, new: &Element, authors: &Authors) -> Vec<Changed> {
    let describe = |[old, new]: [Option<Setting<'_>>; 2]| {
        let mut versions = [old, new].into_iter().flatten().map(|it| (it, it.nature(authors.of(it.id))));
        let (setting, nature) = versions.find(|(_, nature)| *nature != Nature::Intent)?;
        let [was_on, is_on] = [old, new].map(|version| version.and_then(|it| it.mode()) == Some(true));
        let (id, name) = (setting.id.to_owned(), setting.name().to_owned());
        Some(Changed {
            id,
            name,
            label: setting.label(),
            nature,
            ends_mode: was_on && !is_on,
            is_proof: setting.is_proof(),
        })
    };
    differing([old, new], |_| true).into_iter().filter_map(describe).collect()
}

/// Takes the settings that `is_kept` selects out of both sides of a change, so that a merge leaves them as they are.
/// Returns them.
pub fn set_aside(
    old: &mut Element,
    new: &mut Element,
    authors: &Authors,
    is_kept: impl Fn(&Changed) -> bool,
) -> Vec<Changed> {
    let mut kept = changed(old, new, authors);
    // The other side may have the same setting under another ID.
    let labels: BTreeSet<String> = kept.iter().filter(|it| is_kept(it)).map(|it| it.label.clone()).collect();
    kept.retain(|setting| labels.contains(&setting.label));
    if !kept.is_empty() {
        let (removed, originals) =
            (kept.iter().map(|setting| setting.id.as_str()).collect(), [old.clone(), new.clone()]);
        remove(old, &removed, &ids(Some(&originals[1])));
        remove(new, &removed, &ids(Some(&originals[0])));
    }
    kept
}

/// Removes settings, and the empty sets that the other side lacks.
fn remove(parent: &mut Element, removed: &BTreeSet<&str>, of_other_side: &BTreeSet<&str>) {
    if is_nvset(parent) || parent.name() == "constraints" {
        parent.remove_elements(|setting| setting.id().is_some_and(|id| removed.contains(id)));
        return;
    }
    let mut emptied = BTreeSet::new();
    for child in parent.elements_mut().filter(|child| !child.children().is_empty()) {
        remove(child, removed, of_other_side);
        let is_needless =
            |id: &&str| is_nvset(child) && child.children().is_empty() && !of_other_side.contains(id);
        emptied.extend(child.id().filter(is_needless).map(str::to_owned));
    }
    parent.remove_elements(|set| set.id().is_some_and(|id| emptied.contains(id)));
}

/// Whether two `<configuration>`s differ in nothing but state, holds and the options that the cluster sets.
pub fn is_same_intent(one: &Element, other: &Element, authors: &Authors) -> bool {
    let [mut one, mut other] = [one, other].map(crate::without_managed);
    set_aside(&mut one, &mut other, authors, |setting| setting.nature.is_state());
    is_same(&one, &other)
}
