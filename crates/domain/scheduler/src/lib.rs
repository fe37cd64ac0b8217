// SPDX-License-Identifier: GPL-2.0-or-later
//! Computes where resources should run, and the transition that gets them there.
//!
//! [`unpack()`] turns a CIB into an immutable [`Cluster`] snapshot. [`plan()`] turns the snapshot into the
//! [`Schedule`] that the DC runs: the placement, the ordered actions and the transition graph. The crate uses no I/O, clock or
//! randomness, so the same input always gives the same output.
//!
//! ```
//! use scheduler::{Options, Task};
//!
//! let cib = xml::parse(
//!     r#"<cib have-quorum="1">
//!       <configuration>
//!         <crm_config><cluster_property_set id="options">
//!           <nvpair id="fencing" name="fencing-enabled" value="false"/>
//!         </cluster_property_set></crm_config>
//!         <nodes><node id="1" uname="alice"/></nodes>
//!         <resources><primitive id="web" class="systemd" type="nginx"/></resources>
//!       </configuration>
//!       <status><node_state id="1" uname="alice" in_ccm="true" crmd="online" join="member"/></status>
//!     </cib>"#,
//! )
//! .unwrap();
//! let (cluster, _issues) = scheduler::unpack(&cib, model::WallTime::from_secs(1_700_000_000));
//! let schedule = scheduler::plan(&cluster, &Options::default());
//!
//! let web = cluster.resource_named("web").unwrap();
//! assert_eq!(schedule.placements[web.index()].assigned, cluster.node_named("alice"));
//!
//! // The resource has no history, so it is probed as well as started.
//! let actions = schedule.actions.iter().filter(|action| action.in_graph);
//! assert!(actions.map(|action| &action.task).eq(&[Task::Monitor, Task::Start]));
//! ```
//!
//! To read the source, start at `stage::run`. `cluster` holds the snapshot, and `plan` the state that stages change.

mod action;
mod cluster;
mod correction;
mod devices;
pub mod disarming;
mod handler;
mod inspect;
mod issue;
mod parking;
mod parse;
mod plan;
mod resolve;
mod schedule;
mod score;
mod stage;
mod summary;
mod unpack;
mod unsafe_actions;

pub use action::{
    Action, ActionId, ActionMeta, FenceReason, Loss, MetaKey, Reason, Relation, RelationKind, Task, relation,
};
pub use cluster::{
    Agent, Cluster, ClusterOptions, CorosyncOnly, Discovery, FailedOperation, InstanceLimits, Location,
    MissingTicket, Node, NodeId, NodeKind, NodeState, Parameters, PlacementStrategy, QuorumPolicy, Replica,
    Resource, ResourceId, ResourceState, Ticket, Variant,
};
pub use correction::{Correction, Need, Precedence};
pub use devices::{FenceDevice, FenceDevices, fence_devices, static_targets};
pub use inspect::{ColocationInfo, Traits, operations_of, order_of_operations};
pub use issue::{About, ConfigIssue, Severity, Topic};
pub use parking::{FENCE_SERIES_META, FenceSeries, LOOKOUT_META, PARK_META, release_command};
pub use plan::placement::ledger::{
    Candidate, Cause, Choice, ChoiceBy, ConfiguredOrdering, ConfiguredSide, FailureKind, Reasons, Term, sum,
};
pub use resolve::digest::{Digest, Digests};
pub use schedule::{FENCE_REASON_META, Options, PacemakerPlan, ResourcePlan, Schedule};
pub use score::{ScoreLine, UTILIZATION_BY};
pub use stage::Stage;
pub use summary::{Movement, NodeChange, ResourceChange, Summary};
pub use unpack::status::watchdog::WATCHDOG_PROBLEM;
pub use unsafe_actions::UnsafeAction;

use model::WallTime;
use xml::Element;

/// Unpacks a CIB into a snapshot. Never fails: invalid configuration is skipped or defaulted, and reported.
pub fn unpack(cib: &Element, now: WallTime) -> (Cluster, Vec<ConfigIssue>) {
    unpack::unpack(cib, now, false)
}

/// Like [`unpack()`], but schedules of the result also record [`Schedule::reasons`]. Slower; the decisions are the
/// same.
pub fn unpack_with_reasons(cib: &Element, now: WallTime) -> (Cluster, Vec<ConfigIssue>) {
    unpack::unpack(cib, now, true)
}

/// Computes what the DC runs: Pacemaker's plan with every [`Correction`].
pub fn plan(cluster: &Cluster, options: &Options) -> Schedule {
    stage::run(cluster, options, &mut |_| ())
}

/// Like [`plan()`], calling `begins` at the start of each stage so that the caller can time it.
pub fn plan_watched(cluster: &Cluster, options: &Options, begins: &mut dyn FnMut(Stage)) -> Schedule {
    stage::run(cluster, options, begins)
}

/// Computes the plan without corrections, for the tools that imitate Pacemaker's. No DC runs it.
pub fn plan_as_pacemaker(cluster: &Cluster, options: &Options) -> PacemakerPlan {
    PacemakerPlan(stage::run_uncorrected(cluster, options))
}
