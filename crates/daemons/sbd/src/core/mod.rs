// SPDX-License-Identifier: GPL-2.0-or-later
//! SBD's logic without I/O: the disk format, the settings, the health checks and the inquisitor.

pub mod disk;
pub mod health;
pub mod inquisitor;
pub mod servants;
pub mod settings;
