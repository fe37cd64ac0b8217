// SPDX-License-Identifier: GPL-2.0-or-later
//! From the facts of the nodes, through checks, to a plan. Pure.

pub mod backup;
pub mod copy;
pub mod create;
pub mod facts;
pub mod join;
pub mod keys;
pub mod links;
mod members;
mod newcomers;
pub mod pause;
pub mod plan;
pub mod prove;
pub mod remove;
pub mod request;
pub mod retime;
mod roster;
pub mod sbd;
pub mod spec;
#[cfg(test)]
mod tests;
pub mod timeouts;
pub mod view;
pub mod whole;

pub use members::listed;
