// SPDX-License-Identifier: GPL-2.0-or-later
//! A live model of the cluster for `systole web` and `systole top`.
//!
//! [`Watch`] follows the CIB and the fencing history and publishes each state as a [`Sight`]. An [`Deed`] is previewed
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
pub use action::{Deed, KINDS, Kind, Needs};
pub use durations::{Durations, durations};
pub use journal::{Line, journal};
pub use watcher::Watch;
pub use measure::{planning_time, written};
pub use saved_inputs::{MOMENT_BYTES_MAX, Moment, Moments};
pub use changes::{News, difference};
pub use perform::{As, Outcome, explained, perform, planned, rehearse};
pub use snapshot::Sight;
pub use site::{Place, Site};
pub use verdict::THINGS;
pub use summary::{Tone, list, nodes_of, primitives};
