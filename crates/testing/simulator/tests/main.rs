// SPDX-License-Identifier: GPL-2.0-or-later
//! Integration tests of whole clusters in virtual time, and model checks.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

#[cfg(feature = "flaws")]
mod checks;
mod cluster;
mod models;
mod postgresql;

/// The simulator's own allocator: with glibc's, the long tests spend much of their time in it.
#[global_allocator]
static ALLOCATOR: sys::Allocator = sys::Allocator::new();

/// An unoptimized build is too slow for all seeds, scenarios and states. `cargo xtask test --long` has the full size.
const IS_SAMPLE: bool = cfg!(debug_assertions);

/// Runs a test that enables mutants in a process of its own, since they affect all threads.
#[cfg(feature = "flaws")]
fn with_mutants(test: impl FnOnce()) {
    if dev_support::is_rerun() { test() } else { dev_support::rerun(&[]) }
}
