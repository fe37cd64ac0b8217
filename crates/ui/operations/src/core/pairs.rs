// SPDX-License-Identifier: GPL-2.0-or-later
//! Lasting settings of the cluster and of resources. A set with a rule is the administrator's own plan, and stays as it is.

use xml::Element;

/// The set of cluster options that takes precedence (Pacemaker Explained, "Cluster Options").
pub const BOOTSTRAP_OPTIONS: &str = "cib-bootstrap-options";

/// Sets a pair in the sets of `parent` that have this tag, or removes it. A new pair goes into the set `set_id`.
pub fn set(parent: &mut Element, [tag, set_id]: [&str; 2], name: &str, value: Option<&str>) {
    let is_plain = |set: &Element| set.name() == tag && set.child("rule").is_none();
    let has_name = |pair: &Element| pair.attr("name") == Some(name);
    let Some(value) = value else {
        return parent
            .elements_mut()
            .filter(|set| is_plain(set))
            .for_each(|set| _ = set.remove_elements(has_name));
    };
    let pairs = parent.elements_mut().filter(|set| is_plain(set)).flat_map(Element::elements_mut);
    if pairs.filter(|pair| has_name(pair)).map(|pair| pair.set_attr("value", value)).count() > 0 {
        return;
    }
    if parent.child_with_id(tag, set_id).is_none() {
        parent.push(Element::new(tag.to_owned()).with_attr("id", set_id));
    }
    if let Some(set) = parent.child_with_id_mut(tag, set_id) {
        let pair = Element::new("nvpair").with_attr("id", format!("{set_id}-{name}"));
        set.push(pair.with_attr("name", name).with_attr("value", value));
    }
}

/// Returns `cib` with a cluster option set or, for `None`, deleted.
pub fn with_option(cib: &Element, name: &str, value: Option<&str>) -> Element {
    let mut cib = cib.clone();
    let options = cib.child_or_insert("configuration").child_or_insert("crm_config");
    set(options, ["cluster_property_set", BOOTSTRAP_OPTIONS], name, value);
    cib
}

/// Deletes these pairs from all sets of `parent`, also from those with a rule.
pub fn delete_all(parent: &mut Element, names: &[&str]) {
    for set in parent.elements_mut() {
        set.remove_elements(|pair| pair.attr("name").is_some_and(|name| names.contains(&name)));
    }
}
