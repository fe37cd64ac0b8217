// SPDX-License-Identifier: GPL-2.0-or-later
//! Recognizes the first attributes of remote nodes, which follow their arrival (rule T10).

use super::record::changes_of;
use super::{Dc, Phase, Scheduling};
use crate::core::View;
use scheduler::WATCHDOG_PROBLEM;
use xml::Element;

/// Returns the first change of a diff that only gives remote nodes their first attributes; `None` for any other.
pub(super) fn first_remote_attributes<'d>(view: &View, diff: &'d Element) -> Option<&'d Element> {
    let is_for_remote = |change: &Element| {
        let node = change.child("transient_attributes").and_then(Element::id);
        node.is_some_and(|node| view.remote_nodes.is_known(node))
    };
    changes_of(diff).next().filter(|_| changes_of(diff).all(is_for_remote))
}

impl Dc {
    /// Whether such a diff has only watchdog problems, and the last scheduler run would not have read them.
    pub(super) fn is_unread(&self, view: &View, diff: &Element) -> bool {
        let mut pairs = diff.descendants().filter(|element| element.name() == "nvpair");
        let names_it = |element: &Element| {
            element.attributes().into_iter().any(|it| it.value().eq_ignore_ascii_case(WATCHDOG_PROBLEM))
        };
        // The reply to a query may have another configuration, and lack this diff.
        !matches!(self.phase, Phase::PolicyEngine(Scheduling::Querying { .. }))
            && view.options.watchdog_timeout.is_none()
            && pairs.all(|pair| pair.attr("name") == Some(WATCHDOG_PROBLEM))
            && self
                .configuration
                .as_ref()
                .is_some_and(|configuration| !configuration.descendants().any(names_it))
    }
}
