// SPDX-License-Identifier: GPL-2.0-or-later
//! Mutations that add or remove constraints. New ones come from the random CIB generator.

use super::super::random_cib::{Choices, constraints};
use super::site::Site;

pub fn constraint(site: &mut Site, choices: &mut Choices) -> Option<()> {
    let id = site.id("constraint");
    let text = constraints::any(choices, &site.known, &id);
    let constraint = xml::parse(&text).ok()?;
    site.cib.child_mut("configuration")?.child_or_insert("constraints").push(constraint);
    Some(())
}

pub fn constraint_gone(site: &mut Site, choices: &mut Choices) -> Option<()> {
    let path = site.one(choices, &["rsc_location", "rsc_colocation", "rsc_order", "rsc_ticket"])?;
    site.remove(&path)
}
