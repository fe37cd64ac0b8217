// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests of dates and rules on extreme and random input.

mod absurd;
mod robust;
