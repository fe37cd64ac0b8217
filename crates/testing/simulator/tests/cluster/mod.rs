// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests of whole clusters in virtual time.

mod aimed;
mod broken_premises;
mod changes;
mod clean_stops;
mod corosync_only;
mod crash_loops;
mod disarming;
mod failover;
mod faults;
mod leftovers;
mod migrations;
mod notifications;
mod operations;
mod overlap;
mod page;
mod parking;
mod premises;
mod recovery;
mod retries;
mod rules;
mod scenarios;
mod stage;
mod stand_down;
mod topologies;
mod unknown;
mod witness;
