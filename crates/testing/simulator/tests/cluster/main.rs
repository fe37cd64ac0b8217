// SPDX-License-Identifier: GPL-2.0-or-later
//! Small clusters that are taken to one moment by hand, and what must come of it.
#![allow(clippy::unwrap_used)] // what is missing must fail the test

mod changes;
mod failover;
mod overlap;
mod parking;
mod retries;
mod stage;
mod unknown;
