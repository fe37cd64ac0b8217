// SPDX-License-Identifier: GPL-2.0-or-later
//! Integration tests of the command lines.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

mod at_rest;
mod crm_mon;
mod crm_simulate;
mod options;
#[allow(dead_code, reason = "the scheduler's tests use the rest")]
#[path = "../../../domain/scheduler/tests/random_cib/mod.rs"]
mod random_cib;
