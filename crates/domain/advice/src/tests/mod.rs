// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests of the lint rules and the rehearsal on whole CIBs.

pub(crate) mod database;
mod lint;
mod rehearse;
