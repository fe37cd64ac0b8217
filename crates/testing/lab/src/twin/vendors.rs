// SPDX-License-Identifier: GPL-2.0-or-later
//! The cells that run vendors' agents under both stacks.

use crate::runner::{Cell, Runner};

pub fn cells(_runner: &Runner) -> Vec<Cell<'_>> {
    Vec::new()
}
