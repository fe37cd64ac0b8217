// SPDX-License-Identifier: GPL-2.0-or-later
//! The native resource agent for IP addresses.
