// SPDX-License-Identifier: GPL-2.0-or-later
//! The erase, bump, upgrade and apply-patch operations.

use super::merge::replacement;
use super::{Changed, Touched, required_input};
use crate::empty::{empty, empty_configuration};
use crate::version::raise;
use crate::{Context, Refusal, Request, patch, upgrade};
use model::CompatLevel;
use xml::Element;

/// Returns an empty CIB with the same root attributes and the next `admin_epoch`. Before 3.0.2, the standard
/// attributes come first.
pub(super) fn erase(cib: &Element, compat: CompatLevel) -> Element {
    let mut new = if compat.erases_in_place() {
        cib.clone()
    } else {
        let mut new = empty(compat);
        for attribute in cib.attributes() {
            new.set_attr(attribute.name().clone(), attribute.value());
        }
        new
    };
    new.set_children([empty_configuration(), Element::new("status")]);
    raise(&mut new, "admin_epoch");
    new
}

pub(super) fn bump(cib: &Element) -> Element {
    let mut new = cib.clone();
    raise(&mut new, "epoch");
    new
}

pub(super) fn apply_patch(cib: &Element, request: &Request, context: &Context) -> Result<Changed, Refusal> {
    // Created elements appear verbatim in the patchset, so only their increments can be expanded.
    let patch = replacement(required_input(request, context.compat)?, context.compat);
    let applied = patch::apply_managed(cib, &patch, context.escaping())?;
    let touched = Touched { any: applied.changed, configuration: applied.configuration_changed };
    Ok(Changed::new(applied.cib, touched))
}

/// Upgrades to the newest possible schema, or to the agreed maximum. An unchanged schema is not an error: all
/// nodes get the same result.
pub(super) fn upgrade(cib: &Element, request: &Request, context: &Context) -> Result<Changed, Refusal> {
    let wanted = request.schema_max.as_deref().and_then(|name| name.parse().ok());
    let upgraded = upgrade::upgrade(cib, wanted, context.compat);
    let mut new = match upgraded.error {
        Some(error) if upgraded.to <= upgraded.from => {
            return Err(Refusal::Upgrade { error, events: upgraded.events });
        }
        _ => upgraded.cib,
    };
    if upgraded.to > upgraded.from {
        raise(&mut new, "admin_epoch");
        new.set_attr("epoch", 1);
        new.set_attr("num_updates", 1);
    }
    let touched = Touched::by_copies(cib, &new);
    Ok(Changed { events: upgraded.events, ..Changed::new(new, touched) })
}
