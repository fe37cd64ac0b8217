// SPDX-License-Identifier: GPL-2.0-or-later
//! Mutations that add or remove constraints. New ones come from the random CIB generator.

use super::super::random_cib::{Choices, constraints};
use super::editor::Editor;

pub fn constraint(editor: &mut Editor, choices: &mut Choices) -> Option<()> {
    let id = editor.id("constraint");
    let text = constraints::any(choices, &editor.known, &id);
    let constraint = xml::parse(&text).ok()?;
    editor.cib.child_mut("configuration")?.child_or_insert("constraints").push(constraint);
    Some(())
}

pub fn constraint_gone(editor: &mut Editor, choices: &mut Choices) -> Option<()> {
    let path = editor.one(choices, &["rsc_location", "rsc_colocation", "rsc_order", "rsc_ticket"])?;
    editor.remove(&path)
}
