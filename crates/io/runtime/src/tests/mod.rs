// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests of whole daemons.

mod daemon;
