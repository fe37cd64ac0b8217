// SPDX-License-Identifier: GPL-2.0-or-later
//! Erases what the status section says of a node that another partition may have used since (rule L6).

use super::scheduler_input::entries;
use crate::core::context::Roster;
use crate::core::daemons::Purpose;
use crate::core::liveness::{Entry, Event, Expected, Fields};
use messages::core::Level;
use node_state::history::may_be_active;
use xml::Element;

/// Returns whether the CIB is being changed, so that the scheduler needs a new copy.
pub(super) fn erase_shutdowns(cx: &mut Roster<'_>, cib: &Element) -> bool {
    // Without quorum nothing starts, and a witness may still join.
    if !cx.view.peers.is_quorate() {
        return false;
    }
    let outdated = cx.view.peers.iter().filter(|peer| peer.is_outdated()).filter_map(|peer| {
        let state = node_state::find(cib, &peer.id().to_string())?;
        (Entry::read(state).expected == Some(Expected::Down)).then(|| (peer.clone(), state))
    });
    let outdated: Vec<_> = outdated.collect();
    for (peer, old) in &outdated {
        let (id, name) = (peer.id(), peer.name());
        cx.io.log(
            Level::Notice,
            format!("Node {name} must be probed again: another partition may have used it"),
        );
        cx.view.observe(cx.io, name, Event::ShutdownErased);
        let active =
            Element::new("lrm_resources").with_children(entries(old).filter(|it| may_be_active(it)).cloned());
        let history = Some(active).filter(|it| it.elements().next().is_some());
        let history = history.map(|active| Element::new("lrm").with_attr("id", id).with_child(active));
        let Some(new) = cx.view.node_state(name, Fields::ALL, "erase_shutdowns") else { continue };
        let xpath = format!("/cib/status/node_state[@id='{id}']");
        cx.cib().replace_matches(&xpath, "status", new.with_children(history), Purpose::NodeUpdate);
    }
    !outdated.is_empty()
}
