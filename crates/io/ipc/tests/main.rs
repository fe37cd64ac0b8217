// SPDX-License-Identifier: GPL-2.0-or-later
//! Integration tests of IPC between real processes.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

mod common;
mod conversation;
mod hostile;
mod libqb;
mod peers;
mod probe;
mod transports;
