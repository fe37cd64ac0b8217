// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads and edits corosync.conf, and keeps its comments and layout. The syntax is that of `parse_section` in Corosync's
//! `exec/coroparse.c`: each line is a comment, `NAME {`, `NAME: VALUE` or `}`.

mod conf;
mod entry;
mod obstacles;
mod sections;
#[cfg(test)]
mod tests;

pub use conf::Conf;
pub use entry::Entry;
pub use obstacles::{OBSTACLE_REMEDY, Obstacle, enforces_encryption};
pub use sections::{Section, pending_keys, sections};

/// The only path that pcs and crmsh know.
pub const FILE: &str = "/etc/corosync/corosync.conf";
pub const FILE_BYTES_MAX: u64 = 1 << 20;
/// The default of `totem.keyfile`.
pub const KEY_FILE: &str = "/etc/corosync/authkey";
