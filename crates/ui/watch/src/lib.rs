// SPDX-License-Identifier: GPL-2.0-or-later
//! A live model of the cluster for `systole web` and `systole top`.
//!
//! [`Watch`] follows the CIB, the fencing history and the DC, and publishes each state as a [`Snapshot`]. An [`Action`] is
//! previewed or applied by running our tools as child processes, so the daemons enforce permissions. Both are
//! reached only through a user's [`Gate`].

mod action;
mod annotated;
mod changes;
mod dc;
mod durations;
mod excerpt;
mod fencing;
mod follow;
mod gate;
mod items;
mod journal;
mod measure;
mod perform;
mod replica;
mod rights;
mod saved_inputs;
mod snapshot;
mod source;
mod summary;
mod verdict;
mod watcher;

pub use action::{Action, KINDS, Kind, Needs};
pub use annotated::AnnotatedStatus;
pub use changes::{State, Update};
pub use durations::{Durations, durations};
pub use gate::{Gate, Updates, Withheld};
pub use journal::Line;
pub use measure::{planning_time, written};
pub use perform::{Outcome, RunAs, current_user};
pub use rights::Denials;
pub use saved_inputs::SavedInput;
pub use snapshot::{Scope, Snapshot};
pub use source::{Source, Sources};
pub use summary::Tone;
pub use watcher::Watch;
