// SPDX-License-Identifier: GPL-2.0-or-later
//! A cluster as those see it who stay and look: how it is, what changes, what a change would do, what happened before.
//!
//! Decides: through which node it is seen, when it is looked at again, how what has changed is told alone, and by which
//! commands of ours a wish is carried out. Given: the nodes it can be seen through. Leaves to others: every word about the
//! cluster (`tools`, `advice`), every right (the daemons), and what it is shown on (`web`, `top`).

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
