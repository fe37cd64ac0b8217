// SPDX-License-Identifier: GPL-2.0-or-later
//! The event loop that drives a daemon's core: its IPC server, connections to other daemons, cluster group, timer,
//! signals and log.
//!
//! The loop makes no cluster decisions. It feeds inputs to the core and executes the outputs, passing
//! daemon-specific ones to an implementation of [`Effects`].

mod alarm;
mod batch;
mod burst;
mod command_line;
mod core_clock;
mod core_files;
mod detection;
mod driver;
mod environment;
mod group;
pub mod lease;
mod local_time;
mod log;
mod log_queue;
mod off_loop;
pub mod panic_request;
pub mod platform;
mod recorder;
pub mod reset_time;
mod run;
pub mod sbd;
mod self_check;
mod services;
mod signals;
mod syslog;
#[cfg(test)]
mod tests;
mod traced;
pub mod watchdog;

pub use burst::Burst;
pub use command_line::{answer, command_line, flag};
pub use core_clock::CoreClock;
pub use detection::{
    DEFAULT_SYNC_TIMEOUT_MS, Pauses, detection_time, has_two_node, lacks_device_vote, quorum_uncertainty,
    ring_change_time, token_timeout_ms,
};
pub use environment::{Clock, Environment, LogOptions, Paths};
pub use log::Log;
pub use off_loop::{off_loop, off_loop_watched};
pub use run::{Daemon, DaemonNames, Effects, FIRST_REMOTE_CLIENT, Outcomes, run, run_as};
pub use syslog::SyslogOptions;
pub use traced::Traced;
