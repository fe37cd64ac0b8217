// SPDX-License-Identifier: GPL-2.0-or-later
//! The settings that a file does not remove merely by lacking them: notifications, ACLs, and the fencing that our commands set up.
//! Commands add them beside the file, and nobody misses them until they are needed.

use model::options::cluster::{
    ENABLE_ACL, FENCING_WATCHDOG_LEASE, FENCING_WATCHDOG_TIMEOUT, NODE_PENDING_TIMEOUT, NOTIFY_PREFIX,
    PRIORITY_FENCING_DELAY,
};
use model::options::cluster_option;
use std::collections::BTreeSet;
use xml::Element;

/// The ID of the role that `systole viewer` gives.
pub const VIEWER_ROLE: &str = "systole-viewer";

/// The end of the ID of the meta-attributes of a device that `systole fence` has added. Other tools keep an ID, and do not warn of it.
pub const DEVICE_MARK: &str = "-systole-fence";

/// The options that `systole cluster create` and `systole fence add` set.
const FENCING_OPTIONS: [&str; 4] = [
    FENCING_WATCHDOG_TIMEOUT.name(),
    FENCING_WATCHDOG_LEASE.name(),
    NODE_PENDING_TIMEOUT.name(),
    PRIORITY_FENCING_DELAY.name(),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Topic {
    Notifications,
    Acls,
    Fencing,
}

impl Topic {
    pub const fn as_str(self) -> &'static str {
        match self {
            Topic::Notifications => "notifications",
            Topic::Acls => "acls",
            Topic::Fencing => "fencing",
        }
    }
}

/// A cluster option, a fence device, or a role, user or group of the ACLs.
#[derive(Clone, Debug)]
pub struct Safeguard {
    pub topic: Topic,
    element: Element,
}

impl Safeguard {
    pub fn name(&self) -> &str {
        name_of(&self.element)
    }

    /// Whether a word is its name, its ID or its topic.
    pub fn is_named(&self, word: &str) -> bool {
        let is_option = self.element.name() == "nvpair" && current_name(word) == current_name(self.name());
        is_option || word == self.name() || word == self.topic.as_str() || self.element.id() == Some(word)
    }
}

fn name_of(element: &Element) -> &str {
    element.attr("name").or(element.id()).unwrap_or_default()
}

fn current_name(option: &str) -> &str {
    cluster_option(option).map_or(option, |known| known.name)
}

fn section<'c>(configuration: &'c Element, name: &str) -> impl Iterator<Item = &'c Element> + use<'c> {
    configuration.child(name).into_iter().flat_map(Element::elements)
}

fn options(configuration: &Element) -> impl Iterator<Item = &Element> {
    section(configuration, "crm_config").flat_map(|set| set.elements_named("nvpair"))
}

fn resource_ids(configuration: &Element) -> BTreeSet<&str> {
    section(configuration, "resources").flat_map(Element::descendants).filter_map(Element::id).collect()
}

fn topic_of_option(name: &str) -> Option<Topic> {
    match current_name(name) {
        name if name.starts_with(NOTIFY_PREFIX) => Some(Topic::Notifications),
        name if name == ENABLE_ACL.name() => Some(Topic::Acls),
        name => FENCING_OPTIONS.contains(&name).then_some(Topic::Fencing),
    }
}

/// Whether an entry of `<acls>` is the role of viewers, or a user or group that has it.
pub fn is_of_viewers(entry: &Element) -> bool {
    match entry.name() {
        "acl_role" => entry.id() == Some(VIEWER_ROLE),
        _ => entry.first_element().is_some() && entry.elements().all(|role| role.id() == Some(VIEWER_ROLE)),
    }
}

fn is_marked_device(resource: &Element) -> bool {
    let mut sets = resource.elements_named("meta_attributes");
    sets.any(|set| set.id().is_some_and(|id| id.ends_with(DEVICE_MARK)))
}

/// Lists the safeguards of the `<configuration>` `base` that `file` lacks.
pub fn omitted(base: &Element, file: &Element) -> Vec<Safeguard> {
    let stated = BTreeSet::from_iter(options(file).map(name_of).map(current_name));
    let options = options(base)
        .filter(|pair| !stated.contains(current_name(name_of(pair))))
        .filter_map(|pair| Some((topic_of_option(name_of(pair))?, pair)));

    // A file with ACLs of its own takes a user's rights away by dropping that user.
    let has_own_acls = section(file, "acls").any(|entry| !is_of_viewers(entry));
    let stated = BTreeSet::from_iter(section(file, "acls").map(|entry| (entry.name(), name_of(entry))));
    let acls = section(base, "acls")
        .filter(|entry| !stated.contains(&(entry.name(), name_of(entry))))
        .filter(|entry| !has_own_acls || is_of_viewers(entry))
        .map(|entry| (Topic::Acls, entry));

    let stated = resource_ids(file);
    let devices = section(base, "resources")
        .filter(|resource| is_marked_device(resource) && !stated.contains(name_of(resource)))
        .map(|device| (Topic::Fencing, device));

    let all = options.chain(acls).chain(devices);
    all.map(|(topic, element)| Safeguard { topic, element: element.clone() }).collect()
}

/// Returns `file` with some of the safeguards that it has [`omitted`]. A device brings its locations and levels along.
pub fn with_kept(base: &Element, file: &Element, kept: &[Safeguard]) -> Element {
    let mut wanted = Vec::from_iter(kept.iter().map(|safeguard| &safeguard.element));
    let devices =
        BTreeSet::from_iter(wanted.iter().filter(|it| it.name() == "primitive").filter_map(|it| it.id()));
    wanted.extend(section(base, "constraints").filter(|constraint| {
        constraint.name() == "rsc_location" && constraint.attr("rsc").is_some_and(|id| devices.contains(id))
    }));
    wanted.extend(levels_with(base, file, &devices));
    let mut file = file.clone();
    if !wanted.is_empty() {
        graft(base, &mut file, &wanted);
    }
    file
}

/// Iterates over the IDs in a `<fencing-level>`.
pub fn devices_of(level: &Element) -> impl Iterator<Item = &str> {
    level.attr("devices").unwrap_or_default().split(',').map(str::trim)
}

/// Returns the levels of the targets that use one of `devices`, unless the file has levels for that target.
fn levels_with<'c>(base: &'c Element, file: &Element, devices: &BTreeSet<&str>) -> Vec<&'c Element> {
    fn target(level: &Element) -> [Option<&str>; 4] {
        ["target", "target-pattern", "target-attribute", "target-value"].map(|name| level.attr(name))
    }
    let levels = || section(base, "fencing-topology");
    let using = levels().filter(|level| devices_of(level).any(|id| devices.contains(id)));
    let mut targets = BTreeSet::from_iter(using.map(target));
    for level in section(file, "fencing-topology") {
        targets.remove(&target(level));
    }
    let stated = resource_ids(file);
    levels()
        .filter(|level| targets.contains(&target(level)))
        .filter(|level| devices_of(level).all(|id| devices.contains(id) || stated.contains(id)))
        .collect()
}

/// Copies the `wanted` descendants of `base` to their places in `file`, since another order would count as a change.
/// Recursion is bounded by the depth that the parser accepts.
fn graft(base: &Element, file: &mut Element, wanted: &[&Element]) {
    let is_wanted = |element: &Element| wanted.iter().any(|it| it.ptr_eq(element));
    let siblings = Vec::from_iter(base.elements());
    for (index, child) in siblings.iter().enumerate().filter(|(_, it)| it.descendants().any(is_wanted)) {
        let place = place_of(file, child).unwrap_or_else(|| {
            let previous = siblings[..index].iter().rev().find_map(|sibling| place_of(file, sibling));
            let place = previous.map_or(0, |place| place + 1);
            let frame = child.without_children().with_children(child.elements_named("rule").cloned());
            file.insert(place, if is_wanted(child) { Element::clone(child) } else { frame });
            place
        });
        if let Some(counterpart) = file.element_at_mut(place).filter(|_| !is_wanted(child)) {
            graft(child, counterpart, wanted);
        }
    }
}

fn place_of(parent: &Element, like: &Element) -> Option<usize> {
    let is_alike = |child: &Element| child.name() == like.name() && child.id() == like.id();
    parent.children().iter().position(|node| node.element().is_some_and(is_alike))
}

#[cfg(test)]
mod tests {
    use super::*;

    const OPTIONS: &str = "<nvpair id='w' name='stonith-watchdog-timeout' value='25s'/>\
        <nvpair id='b' name='batch-limit' value='5'/><nvpair id='n' name='notify-webhook' value='https://h/x'/>\
        <nvpair id='a' name='enable-acl' value='true'/>";
    const DEVICES: &str = "<primitive id='bmc'><meta_attributes id='bmc-systole-fence'/></primitive>\
        <primitive id='pdu'/>";
    const REST: &str = "<fencing-topology><fencing-level id='l1' target='n1' index='1' devices='bmc'/>\
        <fencing-level id='l2' target='n1' index='2' devices='pdu'/></fencing-topology>\
        <acls><acl_role id='operator'/><acl_target id='alice'><role id='operator'/></acl_target>\
        <acl_role id='systole-viewer'/><acl_target id='carol'><role id='systole-viewer'/></acl_target></acls>";

    fn configuration(options: &str, resources: &str, rest: &str) -> Element {
        xml::parse(&format!(
            "<configuration><crm_config><cluster_property_set id='o'>{options}</cluster_property_set></crm_config>\
             <resources>{resources}</resources>{rest}</configuration>"
        ))
        .unwrap()
    }

    fn names(file: &Element) -> String {
        let omitted = omitted(&configuration(OPTIONS, DEVICES, REST), file);
        Vec::from_iter(omitted.iter().map(Safeguard::name)).join(" ")
    }

    #[test]
    fn omitted_safeguards_return_to_their_places() {
        let base = configuration(OPTIONS, DEVICES, REST);
        let file =
            configuration("<nvpair id='b' name='batch-limit' value='5'/>", "<primitive id='pdu'/>", "");
        assert_eq!(with_kept(&base, &file, &omitted(&base, &file)), base);
    }

    #[test]
    fn other_settings_and_their_levels_go() {
        let (base, file) = (configuration(OPTIONS, DEVICES, REST), xml::parse("<configuration/>").unwrap());
        let kept = with_kept(&base, &file, &omitted(&base, &file)).to_string();
        assert!(kept.contains("l1") && !kept.contains("pdu") && !kept.contains("batch-limit"), "{kept}");
    }

    #[test]
    fn an_option_under_its_other_name_is_not_omitted() {
        let options = OPTIONS.replace("stonith-", "fencing-");
        assert_eq!(names(&configuration(&options, DEVICES, REST)), "");
    }

    #[test]
    fn a_file_with_acls_can_drop_its_own_users() {
        let file = configuration(OPTIONS, DEVICES, "<acls><acl_role id='operator'/></acls>");
        assert_eq!(names(&file), "systole-viewer carol");
        assert_eq!(names(&configuration(OPTIONS, DEVICES, "")), "operator alice systole-viewer carol");
    }
}
