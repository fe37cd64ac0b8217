// SPDX-License-Identifier: GPL-2.0-or-later
//! A live model of the cluster for `systole web` and `systole top`.
//!
//! [`Watch`] follows the CIB, the fencing history and the DC, and publishes each state as a [`Snapshot`]. An [`Action`] is
//! previewed or applied by running our tools as child processes, so the daemons enforce permissions.

mod action;
mod annotated;
mod changes;
mod dc;
mod durations;
mod excerpt;
mod fencing;
mod findings;
mod follow;
mod journal;
mod measure;
mod perform;
mod saved_inputs;
mod snapshot;
mod source;
mod summary;
mod verdict;
mod watcher;

pub use action::{Action, KINDS, Kind, Needs};
pub use annotated::RESOURCE_SECTIONS;
pub use changes::{ChangeLog, difference};
pub use cib::acl::is_restricted;
pub use durations::{Durations, durations};
pub use journal::{Line, journal};
pub use measure::{planning_time, written};
pub use perform::{Outcome, RunAs, apply_to_copy, explain_text, perform, plan_text};
pub use saved_inputs::{INPUT_BYTES_MAX, SavedInput, SavedInputs};
pub use snapshot::Snapshot;
pub use source::{Source, Sources};
pub use summary::{Tone, list, nodes_of, primitives};
pub use watcher::Watch;
