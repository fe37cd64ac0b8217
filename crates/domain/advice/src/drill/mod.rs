// SPDX-License-Identifier: GPL-2.0-or-later
//! Says for a fault whether the services would survive it.
//!
//! The scheduler plans the recovery on a copy of the CIB. Each step of that plan then needs [`Evidence`]: the votes for quorum, a
//! device's answer for the fencing, and the node's inspection for a start. A step without it makes the result unknown.

mod batches;
mod duration;
mod fault;
mod fencing;
mod finding;
pub(crate) mod inject;
pub mod inspection;
pub(crate) mod promotion;
mod recovery;
mod ring;
pub(crate) mod services;

pub use duration::Estimate;
pub use fault::Fault;
pub use fencing::FenceTests;
pub use finding::{Basis, Finding, day};
pub use promotion::Recovery;
pub use ring::{Ring, Votes};
pub use services::{Service, count as count_services};

use crate::lint::Agents;
use crate::plan::Execute;
use crate::rehearse::{self, TargetPlan};
use crate::replicated::Answer;
use crate::risks::{self, Hazard, Step};
use crate::verdict::Level;
use inspection::Inspections;
use scheduler::Cluster;
use std::collections::BTreeMap;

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

fn worst(findings: &[Finding]) -> Readiness {
    findings.iter().map(|it| it.readiness).max().unwrap_or(Readiness::Ready)
}

/// What a running cluster has answered. Each error is the reason why a part is missing.
#[derive(Clone, Debug)]
pub struct Evidence {
    pub ring: Result<Ring, String>,
    pub fence_tests: Result<FenceTests, String>,
    pub inspections: Result<Inspections, String>,
    /// By top-level resource.
    pub answers: BTreeMap<String, Answer>,
    pub past: Result<Past, String>,
}

/// The evidence from the history journal. Times are in seconds since the epoch.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Past {
    /// The last start, or with `true` promotion, by primitive and node, if it has succeeded with today's definition.
    pub ran: BTreeMap<(String, String, bool), i64>,
    /// The last real fencing by device and target, and whether the device's definition has changed since.
    pub fenced: BTreeMap<(String, String), (i64, bool)>,
}

impl Evidence {
    pub fn missing(why: &str) -> Evidence {
        Evidence {
            ring: Err(why.to_owned()),
            fence_tests: Err(why.to_owned()),
            inspections: Err(why.to_owned()),
            answers: BTreeMap::new(),
            past: Err(why.to_owned()),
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

    /// Returns the weakest basis among the services that would start or be promoted.
    pub fn basis(&self) -> Basis {
        self.services.iter().filter_map(|it| it.basis).min().unwrap_or_default()
    }
}

/// A cluster in its present state, with what all faults share.
pub struct Drill<'a> {
    cluster: &'a Cluster,
    evidence: &'a Evidence,
    fence_plans: Vec<TargetPlan>,
    hazards: Vec<Hazard>,
    placement: services::Placement,
    durations: duration::Durations,
}

impl<'a> Drill<'a> {
    pub fn new(cluster: &'a Cluster, evidence: &'a Evidence) -> Drill<'a> {
        Drill {
            cluster,
            evidence,
            fence_plans: rehearse::target_plans(&cluster.cib, cluster.now, None),
            hazards: risks::find(cluster, &Agents::default()),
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
        let prediction = match fault {
            Fault::Nodes { nodes, .. } => recovery::from_loss(self, nodes, execute),
            Fault::Crash { resource, node } => recovery::from_crash(self, *resource, *node, execute),
            Fault::FenceDevice(device) => only(fencing::without_device(self, device)),
            Fault::Link(number) => {
                let finding = ring.and_then(|it| it.without_link(*number, &self.evidence.inspections));
                only(finding.map(|it| it.with_risk("link", &number.to_string())))
            }
            Fault::QuorumDevice => only(ring.and_then(|it| it.votes.without_device())),
        };
        self.finished(prediction)
    }

    /// Returns the findings of the hazards for a step, the worst first.
    fn hazards_at(&self, step: Step, applies: impl Fn(&Hazard) -> bool) -> Vec<Finding> {
        let mut found = Vec::from_iter(
            self.hazards.iter().filter_map(|it| Finding::of(it, step).filter(|_| applies(it))),
        );
        found.sort_by_key(|it| std::cmp::Reverse(it.readiness));
        found
    }

    fn hazards_of_node(&self, step: Step, node: &str) -> Vec<Finding> {
        self.hazards_at(step, |it| it.nodes.is_empty() || it.nodes.iter().any(|name| name == node))
    }

    fn finished(&self, mut prediction: Prediction) -> Prediction {
        prediction.findings.iter_mut().for_each(|it| it.accept_if_configured(self.cluster));
        prediction
            .findings
            .sort_by(|a, b| (b.readiness, &a.subject, &a.text).cmp(&(a.readiness, &b.subject, &b.text)));
        prediction.findings.dedup();
        prediction
    }
}
