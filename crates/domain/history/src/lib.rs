// SPDX-License-Identifier: GPL-2.0-or-later
//! The cluster's history, without I/O. `docs/history.md` describes it for users.
//!
//! 1. [`observe`] derives [`Fact`]s from each CIB change, with secrets masked.
//! 2. [`mod@line`] writes each as one line of a journal. A journal is a set of lines, so two are merged by their union.
//! 3. [`replication`] makes the journals of all nodes equal.
//! 4. [`request`] carries lines to a client, after [`access`] has applied its ACLs.
//! 5. [`timeline`] groups them into incidents and outages. Equal sets of lines give equal timelines.

pub mod access;
mod digests;
mod fact;
pub mod line;
pub mod observe;
pub mod replication;
pub mod request;
pub mod secrets;
#[cfg(test)]
mod tests;
pub mod timeline;

pub use fact::{
    Active, Attribute, Change, ChangeKind, Fact, Fencing, FencingStage, Intent, Loss, NodeChange, Operation,
    Resource,
};
