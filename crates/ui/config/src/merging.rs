// SPDX-License-Identifier: GPL-2.0-or-later
//! Merges a [`Change`] into the current configuration, or names its conflicts.

use super::change::{Change, PORTS};
use super::commit::Proposal;
use super::document::Document;
use diagnostics::Failure;
use merge::Conflict;
use merge::secrets::SecretNames;
use model::ExitCode;
use output::{Entry, Output};
use xml::Element;

pub(super) fn proposal(change: &Change) -> Proposal<'_> {
    let edit = |cib: &Element, out: &mut Output<'_>| {
        let (mut new, kept) = change
            .merged_into(cib)
            .map_err(|conflicts| refuse(change, &conflicts, &reports::secrets::names(cib), out))?;
        set_ports(&mut new, change);
        let notes =
            kept.iter().map(|node| format!("the node {node} stays; 'crm_node --remove' removes a node"));
        Ok((new, notes.collect()))
    };
    Proposal {
        base_id: change.base_id,
        undoes: change.undoes,
        partial: change.partial.clone(),
        doubts: change.doubts.clone(),
        notes: change.notes.clone(),
        ..Proposal::new(&change.client, Box::new(edit))
    }
}

/// Returns the CIB with the changes from `base` to `proposed`, and the cluster nodes that stay although `proposed` lacks
/// them: the DC would add them again.
pub(super) fn merged(
    cib: &Element,
    base: &Document,
    proposed: &Document,
) -> Result<(Element, Vec<String>), Vec<Conflict>> {
    let has = |parent: Option<&Element>, tag, node: &Element| {
        node.id().and_then(|id| parent?.child_with_id(tag, id)).is_some()
    };
    let (mut base, mut kept) = (base.configuration.clone(), Vec::new());
    if let Some(nodes) = base.child_mut("nodes") {
        nodes.remove_elements(|node| {
            let stays = node.attr("type") != Some("remote")
                && has(cib.child("status"), node_state::TAG, node)
                && !has(proposed.configuration.child("nodes"), "node", node);
            kept.extend(node.attr("uname").filter(|_| stays).map(str::to_owned));
            stays
        });
    }
    let mut new = cib.clone();
    let configuration = new.child_or_insert("configuration");
    *configuration = merge::merge(&base, configuration, &proposed.configuration)?;
    Ok((new, kept))
}

fn set_ports(cib: &mut Element, change: &Change) {
    let Some(root) = change.proposed.root.as_ref().filter(|_| change.sets_ports) else { return };
    for name in PORTS {
        match root.attr(name) {
            Some(port) => cib.set_attr(name, port),
            None => _ = cib.remove_attr(name),
        }
    }
}

fn refuse(change: &Change, conflicts: &[Conflict], secrets: &SecretNames, out: &mut Output<'_>) -> Failure {
    out.add(conflicts.iter().map(|conflict| {
        Entry::new("conflict")
            .attr("element", &conflict.element)
            .attr_opt("id", conflict.id.as_ref())
            .text(conflict.describe(secrets))
    }));
    let remedy = match &change.set_aside {
        Some(aside) => {
            format!("'systole config diff {aside}' lists its changes; make the wanted ones by hand")
        }
        None => "see 'systole config log', and edit a new copy".to_owned(),
    };
    let text = format!("the change conflicts with later ones, so nothing was changed; {remedy}");
    let failure = Failure::new(ExitCode::OLD, text);
    conflicts.iter().fold(failure, |failure, conflict| {
        failure.with_detail(format_args!("conflict: {}", conflict.describe(secrets)))
    })
}
