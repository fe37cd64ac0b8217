// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests of the engines, with real sockets.

mod corosync;
mod local;
