// SPDX-License-Identifier: GPL-2.0-or-later
//! The Cluster Information Base: operations, versions, patchsets, ACLs, schema validation and upgrades. Only
//! [`store`] does I/O. Authentication and replication belong to the CIB manager.
//!
//! Every node executes every change itself, and all must get byte-identical results. This crate therefore
//! follows Pacemaker exactly in which element an operation matches, where new attributes and elements go, and
//! which changes increment `epoch`.

pub mod acl;
mod change;
pub mod compat;
mod depth;
mod empty;
mod operation;
pub mod patch;
mod path;
mod perform;
mod refusal;
mod request;
pub mod schema;
mod section;
pub mod store;
mod time;
pub mod upgrade;
mod version;

pub use empty::empty;
pub use operation::{CallOptions, Operation};
pub use perform::{Context, Outcome, Perform, perform, query};
pub use refusal::Refusal;
pub use request::{Origin, Request};
pub use section::{find_section, section_names, section_path};
pub use time::last_written;
pub use version::Version;
