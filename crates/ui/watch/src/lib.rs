// SPDX-License-Identifier: GPL-2.0-or-later
//! A cluster as those see it who stay and look: how it is, what changes, what a change would do, what happened before.
//!
//! Decides: through which node it is seen, when it is looked at again, how what has changed is told alone, and by which
//! commands of ours a wish is carried out. Given: the nodes it can be seen through. Leaves to others: every word about the
//! cluster (`tools`, `advice`), every right (the daemons), and what it is shown on (`web`, `top`).

mod deed;
mod durations;
mod excerpt;
mod fencing;
mod follow;
mod journal;
mod look;
mod measure;
mod moments;
mod news;
mod perform;
mod sight;
mod site;
mod verdict;
mod words;

pub use cib::acl::is_restricted;
pub use deed::{Deed, KINDS, Kind, Needs};
pub use durations::{Durations, durations};
pub use journal::{Line, journal};
pub use look::Watch;
pub use measure::{planning_time, written};
pub use moments::{MOMENT_BYTES_MAX, Moment, Moments};
pub use news::{News, difference};
pub use perform::{As, Outcome, explained, perform, planned, rehearse};
pub use sight::Sight;
pub use site::{Place, Site};
pub use verdict::THINGS;
pub use words::{Tone, list, nodes_of, primitives};
