// SPDX-License-Identifier: GPL-2.0-or-later
//! What is decided about fencing by disk and watchdog, without a disk, a clock or a watchdog.

pub mod disk;
pub mod health;
pub mod inquisitor;
pub mod servants;
pub mod settings;
