// SPDX-License-Identifier: GPL-2.0-or-later
//! `systole cluster`: creates and proves a cluster, and changes its nodes and links. `systole tune` applies its result by [`retime`].
//!
//! `fleet` starts an `agent` on each node, through ssh with a fixed command line; all names and keys travel as JSON on its standard
//! input. The pure `decide` turns the nodes' facts into obstacles or a plan, which `fleet` carries out. No journal is kept: a plan
//! has the steps that the facts show to be missing, and each step can be repeated.

mod agent;
mod command;
mod course;
mod decide;
mod fleet;
mod folder;
pub mod logs;
mod waiting;
mod wire;

pub use agent::{AGENT, agent};
pub use command::{command, main};
pub use course::retime;
pub use decide::retime::{BEFORE_TUNE, Retiming, TotemKey, TotemSettings};
