// SPDX-License-Identifier: GPL-2.0-or-later
//! Says for a fault whether the services would survive it.
//!
//! The scheduler plans the recovery on a copy of the CIB. Each step of that plan then needs [`Evidence`]: the votes for quorum, a
//! device's answer for the fencing, and the node's inspection for a start. A step without it makes the result unknown.

mod duration;
mod fault;
mod fencing;
mod inject;
pub mod inspection;
mod promotion;
mod recovery;
mod ring;
mod services;

pub use duration::Estimate;
pub use fault::Fault;
pub use fencing::FenceTests;
pub use ring::{Ring, Votes};
pub use services::Service;

use crate::plan::Execute;
use crate::rehearse::{self, TargetPlan};
use crate::verdict::{Level, Verdict};
use inspection::Inspections;
use scheduler::Cluster;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Readiness {
    Ready,
    Unknown,
    NotReady,
}

impl Readiness {
    pub const ALL: [Readiness; 3] = [Readiness::Ready, Readiness::Unknown, Readiness::NotReady];

    /// Any other name stands for `Unknown`.
    pub fn named(name: &str) -> Readiness {
        Readiness::ALL.into_iter().find(|it| it.as_str() == name).unwrap_or(Readiness::Unknown)
    }

    /// Returns the level for a monitoring system.
    pub const fn level(self) -> Level {
        match self {
            Readiness::Ready => Level::Ok,
            Readiness::Unknown => Level::Unknown,
            Readiness::NotReady => Level::Critical,
        }
    }

    pub const fn as_str(self) -> &'static str {
        match self {
            Readiness::Ready => "ready",
            Readiness::Unknown => "unknown",
            Readiness::NotReady => "not-ready",
        }
    }
}

/// A reason for a result. One that is `Ready` is only a note.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    pub readiness: Readiness,
    pub text: String,
    pub remedy: Option<String>,
}

impl Finding {
    pub fn unknown(text: impl Into<String>) -> Finding {
        Finding { readiness: Readiness::Unknown, text: text.into(), remedy: None }
    }

    pub fn not_ready(text: impl Into<String>, remedy: impl Into<String>) -> Finding {
        Finding { readiness: Readiness::NotReady, text: text.into(), remedy: Some(remedy.into()) }
    }
}

fn worst(findings: &[Finding]) -> Readiness {
    findings.iter().map(|it| it.readiness).max().unwrap_or(Readiness::Ready)
}

/// What a running cluster has answered. Each error is the reason why a part is missing.
#[derive(Clone, Debug)]
pub struct Evidence {
    pub ring: Result<Ring, String>,
    pub fence_tests: Result<FenceTests, String>,
    pub inspections: Result<Inspections, String>,
    /// The concerns about replication that its agent does not report.
    pub replication: Verdict,
}

impl Evidence {
    pub fn missing(why: &str) -> Evidence {
        Evidence {
            ring: Err(why.to_owned()),
            fence_tests: Err(why.to_owned()),
            inspections: Err(why.to_owned()),
            replication: Verdict::default(),
        }
    }
}

/// The predicted course of a fault.
#[derive(Clone, Debug, Default)]
pub struct Prediction {
    /// Whether quorum is kept; `None` if no vote is lost.
    pub quorum: Option<Readiness>,
    /// Whether fencing would work; `None` if none is needed.
    pub fencing: Option<Readiness>,
    /// The services that are affected.
    pub services: Vec<Service>,
    /// `None` if nothing is recovered.
    pub estimate: Option<Estimate>,
    /// The worst come first.
    pub findings: Vec<Finding>,
}

impl Prediction {
    pub fn readiness(&self) -> Readiness {
        worst(&self.findings)
    }
}

/// A cluster in its present state, with what all faults share.
pub struct Drill<'a> {
    cluster: &'a Cluster,
    evidence: &'a Evidence,
    fence_plans: Vec<TargetPlan>,
    placement: services::Placement,
    durations: duration::Durations,
}

impl<'a> Drill<'a> {
    pub fn new(cluster: &'a Cluster, evidence: &'a Evidence) -> Drill<'a> {
        Drill {
            cluster,
            evidence,
            fence_plans: rehearse::target_plans(&cluster.cib, cluster.now, None),
            placement: services::placement(cluster),
            durations: duration::Durations::of(cluster),
        }
    }

    pub fn predict(&self, fault: &Fault, execute: &mut Execute<'_>) -> Prediction {
        let only = |findings: Option<Finding>| Prediction {
            findings: Vec::from_iter(findings),
            ..Prediction::default()
        };
        let ring = self.evidence.ring.as_ref().ok();
        let mut prediction = match fault {
            Fault::Nodes { nodes, .. } => recovery::from_loss(self, nodes, execute),
            Fault::Crash { resource, node } => recovery::from_crash(self, *resource, *node, execute),
            Fault::FenceDevice(device) => only(fencing::without_device(&self.fence_plans, device)),
            Fault::Link(number) => {
                only(ring.and_then(|it| it.without_link(*number, &self.evidence.inspections)))
            }
            Fault::QuorumDevice => only(ring.and_then(|it| it.votes.without_device())),
        };
        prediction.findings.sort_by(|a, b| (b.readiness, &a.text).cmp(&(a.readiness, &b.text)));
        prediction.findings.dedup();
        prediction
    }
}
