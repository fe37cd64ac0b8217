// SPDX-License-Identifier: GPL-2.0-or-later
//! Model checks of the election, fencing, leases, the liveness rules and CIB replication.

mod elections;
mod fencing;
mod leases;
mod liveness;
mod replication;
