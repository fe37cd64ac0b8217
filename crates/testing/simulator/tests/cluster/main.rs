// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests of whole clusters in virtual time. They share one program, because an optimized one is slow to build.
#![allow(clippy::unwrap_used)] // what is missing must fail the test

mod changes;
mod failover;
mod faults;
mod overlap;
mod page;
mod parking;
mod retries;
mod rules;
mod scenarios;
mod stage;
mod topologies;
mod unknown;
