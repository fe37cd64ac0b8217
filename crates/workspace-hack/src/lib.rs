// SPDX-License-Identifier: GPL-2.0-or-later
//! Has no code. Every program of the workspace depends on this crate, so Cargo selects the same features of the
//! dependencies in its manifest for all of them, and compiles each once. `cargo xtask verify` reports a missing one.
