// SPDX-License-Identifier: GPL-2.0-or-later
//! The loop that drives a daemon's core: its IPC servers, its connections to other daemons, the cluster, one timer,
//! signals and the log.
//!
//! Decides nothing about the cluster: it waits for one thing, feeds it to the core, does what the core says. Given: a
//! core, and how to do what only that daemon does ([`Effects`]). Leaves to others: every decision (the cores).

mod command_line;
mod core_clock;
mod core_files;
mod driver;
mod environment;
mod group;
mod local_time;
mod log;
mod recorder;
mod run;
pub mod sbd;
mod services;
mod syslog;
mod traced;

pub use command_line::{answer, command_line, flag};
pub use core_clock::CoreClock;
pub use environment::{Clock, Environment, LogOptions, Paths};
pub use local_time::utc_offsets;
pub use log::Log;
pub use run::{Daemon, Effects, FIRST_GUEST, Guise, Outcomes, run, run_as};
pub use syslog::SyslogOptions;
pub use traced::Traced;
