// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests of elections between several nodes.

mod rounds;
