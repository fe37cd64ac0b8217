// SPDX-License-Identifier: GPL-2.0-or-later
//! A whole cluster in virtual time: the very cores that run in the daemons, wired together without a socket, a process, a
//! file or a clock.
//!
//! Decides: when what is delivered (everything takes a fixed virtual time, ties go by sequence), what the physical world
//! does (agents, power, disks), and what it records. Given: cores and a plan of faults. Leaves to others: every decision.
//! The same plan gives the same run, to the byte of its record.
//!
//! [`World`] is time and messages, [`machines`] what is true, [`checks`] what must be; [`Scenario`] is a plan of faults as
//! text, and [`run`](run::run) carries it out.

mod additions;
mod chance;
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
pub mod run;
pub mod scenario;
mod shrink;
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
