// SPDX-License-Identifier: GPL-2.0-or-later
//! Holds a CIB to its size limit, [`model::limits::CIB_BYTES_MAX`].
//!
//! The status grows by itself: each resource is probed on each node, and no result may be refused. So a configuration
//! is judged with the history that it is going to have.

use crate::{Refusal, find_section};
use model::limits::NODE_BYTES_MIN;
use model::options::cluster::ENABLE_STARTUP_PROBES;
use xml::{Element, Size};

/// The history of a resource on a node: an `<lrm_resource>` with the `<lrm_rsc_op>` of its probe.
const HISTORY_BYTES: usize = 2 * NODE_BYTES_MIN;

/// A CIB's size as the limit counts it.
#[derive(Clone, Debug)]
pub struct Extent {
    /// The measured CIB, with which the next shares most of its content.
    cib: Element,
    size: Size,
    /// The histories that the configuration leads to.
    histories: usize,
    configuration: Size,
}

impl Extent {
    pub fn of(cib: &Element) -> Extent {
        let configuration = cib.child("configuration").map(Size::of).unwrap_or_default();
        Extent { cib: cib.clone(), size: Size::of(cib), histories: histories(cib), configuration }
    }

    /// Measures a later CIB, at the cost of what has changed.
    #[must_use]
    pub fn after(&self, cib: &Element) -> Extent {
        let (configuration, histories) = match (self.cib.child("configuration"), cib.child("configuration")) {
            (Some(old), Some(new)) if old.ptr_eq(new) => (self.configuration, self.histories),
            (Some(old), Some(new)) => (self.configuration.after(old, new), histories(cib)),
            _ => return Extent::of(cib),
        };
        Extent { cib: cib.clone(), size: self.size.after(&self.cib, cib), histories, configuration }
    }

    /// The size now, or after all probes if that is more.
    pub fn bytes(&self) -> usize {
        counted(self.size).max(self.probed_bytes())
    }

    fn probed_bytes(&self) -> usize {
        counted(self.configuration).saturating_add(self.histories.saturating_mul(HISTORY_BYTES))
    }

    /// Refuses a change to `new` that grows beyond `limit` bytes, or that could not be read back. A CIB that is too large
    /// already may shrink.
    pub fn check_change(&self, new: &Extent, limit: usize) -> Result<(), Refusal> {
        if new.size.unreadable > self.size.unreadable {
            return Err(Refusal::Unreadable);
        }
        let exceeds = |old: usize, new: usize| new > limit && new > old;
        if exceeds(counted(self.size), counted(new.size)) || exceeds(self.probed_bytes(), new.probed_bytes())
        {
            return Err(Refusal::TooLarge { current: self.bytes(), wanted: new.bytes(), limit });
        }
        Ok(())
    }
}

fn counted(size: Size) -> usize {
    size.bytes.max(size.nodes.saturating_mul(NODE_BYTES_MIN))
}

/// Returns the probes that are certain to be made. It leaves out remote nodes and bundles, and is 0 if the configuration
/// restricts probes in any way.
fn histories(cib: &Element) -> usize {
    let elements = |section| find_section(cib, Some(section)).into_iter().flat_map(Element::elements);
    let restricts =
        |location: &Element| location.attr("resource-discovery").is_some_and(|mode| mode != "always");
    let disables = |pair: &Element| {
        pair.attr("name") == Some(ENABLE_STARTUP_PROBES.name())
            && pair.attr("value").and_then(model::parse_bool) == Some(false)
    };
    if elements("constraints").any(restricts)
        || elements("crm_config").flat_map(Element::elements).any(disables)
    {
        return 0;
    }
    let members =
        elements("nodes").filter(|node| matches!(node.attr("type"), None | Some("member" | "normal")));
    members.count().saturating_mul(elements("resources").map(primitives).sum())
}

// Recursion is bounded by the limit on a CIB's depth.
fn primitives(resource: &Element) -> usize {
    match resource.name() {
        "primitive" => 1,
        "group" | "clone" | "master" => resource.elements().map(primitives).sum(),
        _ => 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use model::CompatLevel;
    use model::limits::CIB_BYTES_MAX;

    fn section<'a>(cib: &'a mut Element, name: &'static str) -> &'a mut Element {
        cib.child_or_insert("configuration").child_or_insert(name)
    }

    fn cluster(nodes: usize, resources: usize) -> Element {
        let mut cib = crate::empty(CompatLevel::NEWEST);
        section(&mut cib, "nodes").extend((0..nodes).map(|id| Element::new("node").with_attr("id", id)));
        let primitives = (0..resources).map(|id| Element::new("primitive").with_attr("id", id));
        section(&mut cib, "resources").push(Element::new("group").with_children(primitives));
        cib
    }

    fn change(old: &Element, new: &Element, limit: usize) -> Result<(), Refusal> {
        let old = Extent::of(old);
        old.check_change(&old.after(new), limit)
    }

    #[test]
    fn a_configuration_is_judged_with_its_future_status() {
        let (empty, mut large) = (cluster(0, 0), cluster(100, 20_000));
        assert_eq!(change(&empty, &cluster(100, 10_000), CIB_BYTES_MAX), Ok(()));
        let text = change(&empty, &large, CIB_BYTES_MAX).unwrap_err().to_string();
        assert!(text.contains("981.5 MiB") && text.contains("limit of 768.0 MiB"), "{text}");
        assert_eq!(change(&large, &cluster(99, 20_000), CIB_BYTES_MAX), Ok(()), "it may shrink");
        section(&mut large, "constraints")
            .push(Element::new("rsc_location").with_attr("resource-discovery", "exclusive"));
        assert_eq!(change(&empty, &large, CIB_BYTES_MAX), Ok(()));
    }

    #[test]
    fn the_status_of_100_nodes_with_10_000_resources_fits() {
        let key = "12345:6789:7:00000000-0000-0000-0000-000000000000";
        let history = format!(
            "<lrm_resource id='application-09999' class='ocf' provider='heartbeat' type='Filesystem'><lrm_rsc_op \
             id='application-09999_last_0' operation_key='application-09999_monitor_0' operation='monitor' \
             crm-debug-origin='controld_update_resource_history' crm_feature_set='3.20.5' transition-key='{key}' \
             transition-magic='0:7;{key}' exit-reason='' on_node='node099.example.com' call-id='39999' rc-code='7' \
             op-status='0' interval='0' last-rc-change='1700000000' exec-time='120' queue-time='0' \
             op-digest='f2317cad3d54cec5d7d7aa7d0bf35cf8'/></lrm_resource>"
        );
        let bytes = counted(Size::of(&xml::parse(&history).unwrap()));
        assert!((HISTORY_BYTES..CIB_BYTES_MAX / 10 * 9 / 1_000_000).contains(&bytes), "{bytes}");
    }

    #[test]
    fn small_elements_count_for_their_memory() {
        let old = cluster(0, 0);
        let mut new = old.clone();
        new.child_or_insert("status").extend((0..100).map(|_| Element::new("a")));
        assert!(matches!(change(&old, &new, 100 * NODE_BYTES_MIN), Err(Refusal::TooLarge { .. })));
    }

    #[test]
    fn a_change_that_cannot_be_read_back_is_refused() {
        let old = cluster(0, 0);
        let mut new = old.clone();
        (0..=xml::Limits::default().attributes)
            .for_each(|number| new.child_or_insert("status").set_attr(format!("a{number}"), 1));
        assert_eq!(change(&old, &new, CIB_BYTES_MAX), Err(Refusal::Unreadable));
    }

    #[test]
    fn the_parser_accepts_the_largest_document() {
        let (limits, bytes) = (xml::Limits::default(), model::limits::DOCUMENT_BYTES_MAX);
        assert_eq!((limits.bytes, limits.nodes), (bytes, bytes / NODE_BYTES_MIN));
    }
}
