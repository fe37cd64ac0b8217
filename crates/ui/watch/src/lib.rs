// SPDX-License-Identifier: GPL-2.0-or-later
//! A live model of the cluster for `systole web` and `systole top`.
//!
//! [`Watch`] follows the CIB and the fencing history and publishes each state as a [`Snapshot`]. An [`Action`] is previewed
//! or applied by running our tools as child processes, so the daemons enforce permissions.

mod action;
mod durations;
mod excerpt;
mod fencing;
mod follow;
mod journal;
mod watcher;
mod measure;
mod saved_inputs;
mod changes;
mod perform;
mod snapshot;
mod site;
mod verdict;
mod summary;

pub use cib::acl::is_restricted;
pub use action::{Action, KINDS, Kind, Needs};
pub use durations::{Durations, durations};
pub use journal::{Line, journal};
pub use watcher::Watch;
pub use measure::{planning_time, written};
pub use saved_inputs::{INPUT_BYTES_MAX, SavedInput, SavedInputs};
pub use changes::{ChangeLog, difference};
pub use perform::{RunAs, Outcome, explain_text, perform, plan_text, apply_to_copy};
pub use snapshot::Snapshot;
pub use site::{Place, Site};
pub use verdict::RESOURCE_SECTIONS;
pub use summary::{Tone, list, nodes_of, primitives};
