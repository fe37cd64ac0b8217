// SPDX-License-Identifier: GPL-2.0-or-later
//! Changes of the digests in the status (rule J3). `pcs stonith update-scsi-devices` sends them together with a changed
//! parameter, so that the scheduler sees no difference and restarts nothing.

use xml::Element;

/// The attributes of a history entry that hold digests of its parameters.
pub const OPERATION_DIGESTS: [&str; 3] = ["op-digest", "op-restart-digest", "op-secure-digest"];
/// The transient node attributes with the digests of the devices that have unfenced the node.
const NODE_DIGESTS: [&str; 2] = ["#digests-all", "#digests-secure"];

/// A `<change>` of a patchset that modifies nothing but digests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DigestChange<'a> {
    /// `entry` is the `<lrm_rsc_op>` after the change.
    Operation {
        node_id: &'a str,
        resource: &'a str,
        entry: &'a Element,
    },
    Node {
        node_id: &'a str,
        name: &'a str,
        value: &'a str,
    },
}

impl<'a> DigestChange<'a> {
    pub fn of(change: &'a Element) -> Option<DigestChange<'a>> {
        let changed = || change.child("change-list").into_iter().flat_map(Element::elements);
        let changes_only = |names: &[&str]| {
            changed().all(|it| {
                it.attr("operation") == Some("set")
                    && it.attr("name").is_some_and(|name| names.contains(&name))
            })
        };
        let result = change.child("change-result")?.first_element()?;
        let path = change.attr("path")?.strip_prefix("/cib/status/")?;
        let id_of = |step: &str| path.split('/').find_map(|part| part.strip_prefix(step)?.strip_suffix("']"));
        match result.name() {
            "lrm_rsc_op" if changes_only(&OPERATION_DIGESTS) => Some(DigestChange::Operation {
                node_id: id_of("node_state[@id='")?,
                resource: id_of("lrm_resource[@id='")?,
                entry: result,
            }),
            "nvpair" if changes_only(&["value"]) => Some(DigestChange::Node {
                name: result.attr("name").filter(|name| NODE_DIGESTS.contains(name))?,
                node_id: id_of("node_state[@id='")?,
                value: result.attr("value")?,
            }),
            _ => None,
        }
    }

    /// Iterates over those of a patchset.
    pub fn all(patchset: &'a Element) -> impl Iterator<Item = DigestChange<'a>> {
        patchset.elements_named("change").filter_map(DigestChange::of)
    }
}
