// SPDX-License-Identifier: GPL-2.0-or-later
//! The members of a PostgreSQL database: the real decisions of `replication` (rules D1 to D22, and D24), in a model of servers, disks,
//! an archive and a cluster manager. Time passes only by an action, and any enabled [`Action`] may come next. The model check explores all orders, and
//! [`Plan::of`] draws one from a seed.

mod action;
mod archive;
mod faults;
mod ledger;
mod link;
mod manager;
mod node;
mod ordeal;
mod plan;
mod recovery;
mod run;
mod seeds;
mod servers;
mod sickness;
mod wal;
mod worker;
mod world;

pub use action::{Action, Id, Loss};
pub use plan::Plan;
pub use run::Run;
pub use sickness::Sickness;
pub use world::{Opening, Setup, World};
