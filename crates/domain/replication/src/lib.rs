// SPDX-License-Identifier: GPL-2.0-or-later
//! The core of `ocf:systole:postgresql`: rules D1 to D24 of `docs/internals/protocol.md`.
//!
//! Each member keeps a [`Record`] on its disk, and publishes a [`Report`] as a node attribute. [`Member::decide`] turns those
//! and the state of the local server into one [`Step`], and [`Health::assess`] adds the
//! verdict on the member itself. [`elect`] is the election, which `status`, `drill` and the operations
//! also call, through [`forecast`].

mod ailment;
mod archive;
mod backlog;
mod contacts;
mod describe;
mod election;
mod followers;
mod health;
mod holdings;
mod hosts;
mod lasting;
mod log;
mod mandate;
mod member;
mod members;
mod pair;
mod record;
mod report;
mod score;
pub mod slots;
mod standing;
pub mod tuning;
mod view;
mod witness;

use workspace_hack as _;

pub use ailment::{Ailment, gives_way};
pub use archive::Archived;
pub use backlog::{Backlog, Queue, QueueChange};
pub use contacts::{Contact, Contacts};
pub use describe::{describe, without_primary};
pub use election::{Outcome, Vote, elect, forecast};
pub use followers::{Followers, Progress};
pub use health::{Activity, Assessment, Commits, DiskTest, Health, Links, Round, Router, Signs, Trial};
pub use holdings::{Fork, Holdings, Prospect, Shelf, Survey};
pub use hosts::{Hosts, Replicas};
pub use log::{Log, Lsn, Position, Timeline};
pub use mandate::{Claim, Mandate, Proof, Tenure, is_restarting, is_summoned, waiver};
pub use member::{Decision, Member, Need, Step};
pub use members::{Edition, Era, Members, Names};
pub use pair::{Pair, Witness};
pub use record::{Condition, Pledge, Record};
pub use report::{Attribute, Follower, Obstacle, Primary, Report, Reports, Stage, State};
pub use score::score;
pub use standing::Standing;
pub use view::{
    Archive, ArchiveUse, Consent, Data, Goal, Job, Quorum, Recovery, Server, Settings, Source, Standby, View,
};
pub use witness::Stamp;

/// The name under which the agent is installed, for the provider `systole`.
pub const AGENT: &str = "postgresql";
