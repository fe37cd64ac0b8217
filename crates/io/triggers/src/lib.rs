// SPDX-License-Identifier: GPL-2.0-or-later
//! Kernel and systemd events that show when a resource may have failed.
