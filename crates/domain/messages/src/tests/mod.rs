// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests of messages as Pacemaker's daemons send them.

mod fencer;
