// SPDX-License-Identifier: GPL-2.0-or-later
//! Deterministic simulation of a cluster: the daemons' cores run in virtual time, without I/O. Delays are fixed and
//! ties go by sequence, so a plan always yields the same record. [`World`] holds time and messages, [`machines`] the
//! ground truth, and [`checks`] the required properties. [`run`](run::run) executes a [`Scenario`].

mod additions;
pub mod checks;
mod corosync;
mod coverage;
mod digest;
mod erased;
pub mod fault;
pub mod generate;
pub mod machines;
mod network;
mod operator;
pub mod postgresql;
pub mod run;
pub mod scenario;
mod shrink;
pub mod task;
pub mod timeline;
pub mod topology;
mod vary;
pub mod workload;
pub mod world;

pub use coverage::Coverage;
pub use digest::Digest;
pub use erased::{AnyCore, AnyEffect, AnyEvent, erase};
pub use fault::Fault;
pub use run::{Outcome, digest, keep_inputs, run, watch};
pub use scenario::Scenario;
pub use shrink::shrink;
pub use topology::{Feature, Topology};
pub use vary::vary;
pub use world::World;
