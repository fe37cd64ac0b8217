// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads and sets the unconditional `nvpair`s of a resource or section.

use xml::Element;

pub(super) const PARAMETERS: &str = "instance_attributes";
pub(super) const META: &str = "meta_attributes";
pub(super) const OPTIONS: &str = "cluster_property_set";

fn plain_sets<'c>(owner: &'c Element, tag: &str) -> impl Iterator<Item = &'c Element> {
    owner.elements().filter(move |set| set.name() == tag && set.child("rule").is_none())
}

/// Returns a value from the sets with this tag.
pub(super) fn get<'c>(owner: &'c Element, tag: &str, name: &str) -> Option<&'c str> {
    let mut pairs = plain_sets(owner, tag).flat_map(Element::elements);
    pairs.find(|pair| pair.attr("name") == Some(name))?.attr("value")
}

/// Sets a resource's parameter or meta-attribute. An empty value removes it.
pub(super) fn set(resource: &mut Element, tag: &str, name: &str, value: &str) {
    let present = plain_sets(resource, tag).find_map(Element::id).map(str::to_owned);
    let set_id = present.unwrap_or_else(|| format!("{}-{tag}", resource.id().unwrap_or_default()));
    operations::core::pairs::set(resource, [tag, &set_id], name, Some(value).filter(|it| !it.is_empty()));
}
