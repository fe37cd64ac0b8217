// SPDX-License-Identifier: GPL-2.0-or-later
//! Model checks of the election, fencing, the liveness rules and CIB replication.

mod elections;
mod fencing;
mod liveness;
mod replication;
