// SPDX-License-Identifier: GPL-2.0-or-later
//! The Cluster Information Base: operations, versions, patchsets, ACLs, schema validation and upgrades. Only
//! [`store`] does I/O. Authentication and replication belong to the CIB manager.
//!
//! Every node executes every change itself, and all must get byte-identical results. This crate therefore
//! follows Pacemaker exactly in which element an operation matches, where new attributes and elements go, and
//! which changes increment `epoch`.
//!
//! ```
//! use cib::{Context, Operation, Request, Version};
//! use model::{CompatLevel, WallTime};
//!
//! let context = Context {
//!     compat: CompatLevel::NEWEST,
//!     feature_set: None,
//!     last_written: cib::last_written(WallTime::from_secs(0), 0),
//!     acl: cib::acl::Facts::default(),
//!     cib_is_valid: false,
//!     allows_older_version: false,
//!     has_pacemaker_peers: false,
//!     protects_order: true,
//! };
//! let old = cib::empty(context.compat);
//! let node = xml::parse("<node id='1' uname='node1'/>")?;
//! let request = Request::new(Operation::Create).section("nodes").input(node);
//! let outcome = cib::perform(&old, &request, &context)?;
//! assert_eq!(Version::of(&outcome.cib), Version::new(0, 1, 0));
//!
//! // A subscriber gets the same configuration from the patchset.
//! let patchset = outcome.patch.ok_or("no change")?;
//! let patched = cib::patch::apply(&old, &patchset, xml::Escaping::Modern)?;
//! assert_eq!(patched.cib.child("configuration"), outcome.cib.child("configuration"));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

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
mod size;
pub mod store;
mod time;
pub mod upgrade;
mod version;

pub use empty::{empty, with_stickiness};
pub use operation::{CallOptions, Operation};
pub use perform::{Context, Outcome, Perform, perform, query};
pub use refusal::Refusal;
pub use request::{Origin, Request};
pub use section::{find_section, section_names, section_path};
pub use size::Extent;
pub use time::last_written;
pub use version::Version;
