// SPDX-License-Identifier: GPL-2.0-or-later
//! Model checks of the election, the liveness rules and CIB replication.

mod elections;
mod liveness;
mod replication;
