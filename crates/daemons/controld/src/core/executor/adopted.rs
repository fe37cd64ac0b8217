// SPDX-License-Identifier: GPL-2.0-or-later
//! Keeps the digests that a client has written into the history (rule J3).

use crate::core::context::Operations;
use messages::digest_change::{DigestChange, OPERATION_DIGESTS};
use node_state::OpRecord;
use std::collections::BTreeMap;
use xml::Element;

/// A resource's history entries whose digests a client has changed, by ID.
#[derive(Clone, Debug, Default)]
pub(super) struct Adopted(BTreeMap<String, Element>);

impl Adopted {
    /// Puts them into an `<lrm_resource>`, unless an entry records another operation by now.
    pub fn apply(&self, resource: &mut Element) {
        for entry in resource.elements_mut() {
            let adopted = entry.id().and_then(|id| self.0.get(id));
            if let Some(adopted) =
                adopted.filter(|adopted| OpRecord(adopted).call_id() == OpRecord(entry).call_id())
            {
                OPERATION_DIGESTS.iter().for_each(|name| entry.set_attr_opt(*name, adopted.attr(name)));
            }
        }
    }
}

impl Operations<'_> {
    /// Keeps the digests that this diff has changed, so that the next join does not undo the change (rule J3).
    pub fn adopt_digests(&mut self, diff: &Element) {
        for change in DigestChange::all(diff) {
            let DigestChange::Operation { node_id, resource, entry } = change else { continue };
            let executor = match self.executor.site.id.to_string() == node_id {
                true => Some(&mut *self.executor),
                false => self.remotes.executor_mut(node_id),
            };
            if let Some((known, id)) = executor.and_then(|it| it.history.get_mut(resource)).zip(entry.id()) {
                known.adopted.0.insert(id.to_owned(), entry.clone());
            }
        }
    }
}
