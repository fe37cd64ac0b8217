// SPDX-License-Identifier: GPL-2.0-or-later
//! Integration tests of the CIB.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

mod against_pacemaker;
mod bad_requests;
mod damage;
mod examples;
mod operations;
mod patches;
mod random_cib;
mod sequences;
mod store;
mod upgrade_random;
mod upgrade_references;
mod verdicts;
