// SPDX-License-Identifier: GPL-2.0-or-later
//! Builds a configuration from the objects of a file. Each of them ends up in it, or is refused with its line.

use super::object::{self, Key, MEMBER, Object, TOPOLOGY};
use super::{CrmshError, align, identifiers};
use model::secret::is_mask;
use std::collections::{BTreeMap, BTreeSet};
use xml::{Element, Node};

/// Returns the `<configuration>` `current` with the objects `stated` in the place of its own, except for other nodes.
pub(super) fn configuration(stated: Vec<Object>, current: &Element) -> Result<Element, CrmshError> {
    let mut objects = combined(stated)?;
    let mut used = unique_ids(&objects)?;
    let mut present = BTreeMap::new();
    present.extend(object::all(current).into_iter().map(|object| (object.key(), object.element)));
    for object in &mut objects {
        if let Some(present) = present.get(&object.key()) {
            unmask(&mut object.element, present);
            object.element = align::object(&object.element, present, &used);
        }
    }
    used.extend(identifiers::defined(current).map(str::to_owned));
    let mut generator = identifiers::Generator::avoiding(used);
    objects.iter_mut().for_each(|object| generator.complete(&mut object.element, ""));
    resolve_id_refs(&mut objects)?;
    check_resources_exist(&objects)?;
    Ok(placed(nested(objects)?, current))
}

/// Joins the statements about one object: a `monitor` with its resource, and several `property` statements.
fn combined(mut stated: Vec<Object>) -> Result<Vec<Object>, CrmshError> {
    let monitors = Vec::from_iter(stated.extract_if(.., |object| object.element.name() == "op"));
    let mut objects: Vec<Object> = Vec::new();
    let mut places: BTreeMap<Key, usize> = BTreeMap::new();
    for object in stated {
        match places.get(&object.key()) {
            Some(&place) => objects[place].element = joined(&objects[place], &object)?,
            None => {
                places.insert(object.key(), objects.len());
                objects.push(object);
            }
        }
    }
    for Object { section, mut element, line, .. } in monitors {
        let resource = element.attr("rsc").unwrap_or_default().to_owned();
        element.remove_attr("rsc");
        let place = places.get(&(section, "primitive".to_owned(), resource.clone()));
        let place = place.ok_or_else(|| missing(line, "the monitor", &resource))?;
        objects[*place].element.child_or_insert("operations").push(element);
    }
    Ok(objects)
}

fn joined(first: &Object, second: &Object) -> Result<Element, CrmshError> {
    let again = |what: &str| {
        CrmshError::at(second.line, format_args!("{what} is defined on line {} too; keep one", first.line))
    };
    // crmsh prints the members of a container that it writes as XML twice.
    if first.is_nested != second.is_nested {
        let (inner, outer) = if first.is_nested { (first, second) } else { (second, first) };
        let aligned = align::object(&outer.element, &inner.element, &BTreeSet::new());
        return Some(aligned)
            .filter(|it| merge::is_same(it, &inner.element))
            .ok_or_else(|| again(first.name()));
    }
    let is_plain_set = |object: &Object| {
        matches!(object.element.name(), "cluster_property_set" | "meta_attributes")
            && object.element.elements().all(|child| child.name() == "nvpair")
            && object.element.attr("score") == first.element.attr("score")
    };
    if !is_plain_set(first) || !is_plain_set(second) {
        return Err(again(first.name()));
    }
    let mut set = first.element.clone();
    for node in second.element.children().iter() {
        let name = node.element().and_then(|pair| pair.attr("name"));
        match first.element.elements().find(|pair| name.is_some() && pair.attr("name") == name) {
            None => set.push(node.clone()),
            Some(pair) if pair.attr("value") == node.element().and_then(|it| it.attr("value")) => {}
            Some(_) => return Err(again(name.unwrap_or_default())),
        }
    }
    Ok(set)
}

fn unique_ids(objects: &[Object]) -> Result<BTreeSet<String>, CrmshError> {
    // Nodes have IDs of their own.
    let (mut lines, mut nodes) = (BTreeMap::new(), BTreeMap::new());
    for object in objects {
        let node = object.element.id().filter(|_| object.section == "nodes");
        for (id, is_node) in
            identifiers::defined(&object.element).map(|id| (id, false)).chain(node.map(|id| (id, true)))
        {
            let lines = if is_node { &mut nodes } else { &mut lines };
            if let Some(first) = lines.insert(id.to_owned(), object.line) {
                let problem = format_args!("the ID {id} is used on line {first} too; rename one");
                return Err(CrmshError::at(object.line, problem));
            }
        }
    }
    Ok(lines.into_keys().collect())
}

/// Replaces a mask with the present value, if the object has only one under that name. Otherwise the mask stays, and
/// `systole config` refuses it.
fn unmask(stated: &mut Element, present: &Element) {
    if stated.name() == "nvpair" && stated.attr("value").is_some_and(is_mask) {
        let pairs = present
            .descendants()
            .filter(|it| it.name() == "nvpair" && it.attr("name") == stated.attr("name"));
        let values = Vec::from_iter(pairs.filter_map(|pair| pair.attr("value")));
        if values.iter().all(|value| *value == values[0]) {
            stated.set_attr_opt("value", values.first());
        }
    }
    stated.elements_mut().for_each(|child| unmask(child, present));
}

fn missing(line: usize, subject: &str, id: &str) -> CrmshError {
    CrmshError::at(line, format_args!("{subject} refers to {id}, which the file does not define"))
}

/// An `$id-ref` may name an object instead of its set, rule or operations.
fn resolve_id_refs(objects: &mut [Object]) -> Result<(), CrmshError> {
    fn redirect(element: &mut Element, targets: &BTreeMap<(String, String), String>) {
        let key = element.attr("id-ref").map(|id| (element.name().to_owned(), id.to_owned()));
        element.set_attr_opt("id-ref", key.and_then(|key| targets.get(&key)));
        element.elements_mut().for_each(|child| redirect(child, targets));
    }
    let mut wanted = BTreeMap::new();
    for object in &*objects {
        for element in object.element.descendants() {
            wanted.extend(
                element.attr("id-ref").map(|id| ((element.name().to_owned(), id.to_owned()), object.line)),
            );
        }
    }
    let mut targets = BTreeMap::new();
    for object in &mut *objects {
        let owner = object.name().to_owned();
        for child in object.element.elements_mut().filter(|child| child.attr("id-ref").is_none()) {
            let key = (child.name().to_owned(), owner.clone());
            if wanted.contains_key(&key) {
                let id = child.id().map_or_else(|| format!("{owner}-{}", key.0), str::to_owned);
                child.set_attr("id", &id);
                targets.entry(key).or_insert(id);
            }
        }
    }
    let mut known = BTreeSet::new();
    for object in &*objects {
        let inner = identifiers::defined(&object.element);
        // An object's own ID is a target only for a set of options or defaults.
        known.extend(inner.filter(|id| object.section != "resources" || *id != object.name()));
    }
    let is_dangling = |key: &(String, String)| !targets.contains_key(key) && !known.contains(key.1.as_str());
    if let Some(((_, id), &line)) = wanted.iter().find(|(key, _)| is_dangling(key)) {
        return Err(missing(line, "the statement", id));
    }
    objects.iter_mut().for_each(|object| redirect(&mut object.element, &targets));
    Ok(())
}

fn check_resources_exist(objects: &[Object]) -> Result<(), CrmshError> {
    let mut known = BTreeSet::new();
    known.extend(
        objects.iter().filter(|it| it.section == "resources" || it.section == "tags").map(Object::name),
    );
    for object in objects {
        let own = ["rsc", "with-rsc", "first", "then", "template"].map(|name| object.element.attr(name));
        let members = object.element.descendants().filter(|it| matches!(it.name(), MEMBER | "resource_ref"));
        if let Some(id) =
            own.into_iter().chain(members.map(Element::id)).flatten().find(|id| !known.contains(id))
        {
            return Err(missing(object.line, object.name(), id));
        }
    }
    Ok(())
}

/// Moves the members into their containers: primitives into groups first, and then both into clones and bundles.
fn nested(objects: Vec<Object>) -> Result<Vec<Object>, CrmshError> {
    let mut places = BTreeMap::new();
    let resources = objects.iter().enumerate().filter(|(_, object)| object.section == "resources");
    places.extend(resources.map(|(place, object)| (object.name().to_owned(), place)));
    let mut slots = Vec::from_iter(objects.into_iter().map(Some));
    for (containers, members) in
        [(&["group", "bundle"][..], &["primitive"][..]), (&["clone", "master"], &["primitive", "group"])]
    {
        for place in 0..slots.len() {
            let Some(mut container) = slots[place].take_if(|it| containers.contains(&it.element.name()))
            else {
                continue;
            };
            let (name, line) = (container.name().to_owned(), container.line);
            for reference in container.element.elements_mut().filter(|child| child.name() == MEMBER) {
                let id = reference.id().unwrap_or_default();
                let member = places
                    .get(id)
                    .and_then(|&at| slots[at].take_if(|it| members.contains(&it.element.name())));
                let problem = format!(
                    "{name} cannot contain {id}: it must be a {}, and in no other group or clone",
                    members.join(" or ")
                );
                *reference = member.ok_or_else(|| CrmshError::at(line, problem))?.element;
            }
            slots[place] = Some(container);
        }
    }
    Ok(slots.into_iter().flatten().collect())
}

/// Objects that `current` has keep their places, and new ones follow in the order of the file.
fn placed(objects: Vec<Object>, current: &Element) -> Element {
    let order = Vec::from_iter(objects.iter().map(Object::key));
    let mut open = BTreeMap::new();
    open.extend(objects.into_iter().map(|object| (object.key(), object.element)));
    let mut configuration = current.clone();
    for section in configuration.elements_mut() {
        let name = section.name().to_owned();
        if name == TOPOLOGY {
            *section =
                open.remove(&object::key(&name, section)).unwrap_or_else(|| section.without_children());
            continue;
        }
        let kept = Vec::from_iter(section.children().iter().filter_map(|node| {
            let stated = node.element().and_then(|old| open.remove(&object::key(&name, old)));
            stated
                .map(Node::from)
                .or_else(|| (name == "nodes" || node.element().is_none()).then(|| node.clone()))
        }));
        section.set_children(kept);
    }
    for (key, element) in order.iter().filter_map(|key| open.remove_entry(key)) {
        match configuration.child_mut(&key.0) {
            Some(section) => section.push(element),
            None if key.0 == TOPOLOGY => configuration.push(element),
            None => configuration.push(Element::new(key.0).with_child(element)),
        }
    }
    let was_filled = |name: &str| current.child(name).is_some_and(|old| old.first_element().is_some());
    configuration.remove_elements(|section| {
        let is_optional = !matches!(section.name(), "crm_config" | "nodes" | "resources" | "constraints");
        is_optional && section.first_element().is_none() && was_filled(section.name())
    });
    configuration
}
