// SPDX-License-Identifier: GPL-2.0-or-later
//! Incidents: a cause, and the events that follow from it.

use super::{Event, Outage};

/// The time without an event after which an incident has no further consequences, in milliseconds.
pub(super) const QUIET_MS: i64 = 60_000;
/// The time within which events of one kind count as one cause, such as the updates of one command, in milliseconds.
pub(super) const BURST_MS: i64 = 2_000;
/// The limit on the incidents that are searched for the cause of a slow operation.
const CANDIDATES_MAX: usize = 16;

/// The reason for an incident.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    NodeLost,
    /// A lost node has recorded that it was running, and had lost the others.
    NodeIsolated,
    /// A node's controller or its Corosync has exited.
    DaemonFailure,
    /// A monitor or probe has failed.
    ResourceFailure,
    /// A start, promotion or migration has failed.
    StartFailure,
    /// A stop or demotion has failed.
    StopFailure,
    FencingRequest,
    /// The cluster has split, and no partition has quorum.
    QuorumLost,
    Standby,
    Unstandby,
    Maintenance,
    Move,
    Restart,
    Configuration,
    Attribute,
    Cleanup,
    Shutdown,
    NodeJoined,
    ClusterStart,
    /// No event explains the operations. A rule with a date has that effect.
    Other,
}

impl Cause {
    pub fn as_str(self) -> &'static str {
        match self {
            Cause::NodeLost => "node-lost",
            Cause::NodeIsolated => "node-isolated",
            Cause::DaemonFailure => "daemon-failure",
            Cause::ResourceFailure => "resource-failure",
            Cause::StartFailure => "start-failure",
            Cause::StopFailure => "stop-failure",
            Cause::FencingRequest => "fencing-request",
            Cause::QuorumLost => "quorum-lost",
            Cause::Standby => "standby",
            Cause::Unstandby => "unstandby",
            Cause::Maintenance => "maintenance",
            Cause::Move => "move",
            Cause::Restart => "restart",
            Cause::Configuration => "configuration",
            Cause::Attribute => "attribute",
            Cause::Cleanup => "cleanup",
            Cause::Shutdown => "shutdown",
            Cause::NodeJoined => "node-joined",
            Cause::ClusterStart => "cluster-start",
            Cause::Other => "other",
        }
    }

    pub fn is_failure(self) -> bool {
        use Cause::{DaemonFailure, QuorumLost, ResourceFailure, StartFailure, StopFailure};
        self.is_loss()
            || matches!(self, DaemonFailure | ResourceFailure | StartFailure | StopFailure | QuorumLost)
    }

    pub(super) fn is_loss(self) -> bool {
        matches!(self, Cause::NodeLost | Cause::NodeIsolated)
    }

    fn is_planned(self) -> bool {
        use Cause::{Cleanup, Configuration, Maintenance, Move, Restart, Shutdown, Standby, Unstandby};
        matches!(
            self,
            Standby | Unstandby | Maintenance | Move | Restart | Configuration | Cleanup | Shutdown
        )
    }
}

/// The way in which a failure was noticed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Detection {
    /// The cluster layer has formed a new membership, this long after the node's last sign of life.
    Membership { after_ms: i64 },
    /// An event has triggered the monitor, whose result came this much later.
    Event { after_ms: i64 },
    /// A regular monitor has found the failure, which may be up to one interval old.
    Polling { interval_ms: i64 },
    /// An operation that the DC had requested has failed.
    Operation,
    /// A node has started again, after this long without a record from any node.
    Restart { gap_ms: i64 },
}

/// A cause and its consequences.
#[derive(Clone, Debug)]
pub struct Incident<'a> {
    pub cause: Cause,
    /// The event that shows the cause.
    pub trigger: usize,
    /// The first cause and its event, if a failure in its course has replaced it.
    pub first_cause: Option<(Cause, usize)>,
    /// Whether an administrator has asked for it.
    pub is_planned: bool,
    /// Whether its change of the configuration was lost when partitions merged.
    pub is_discarded: bool,
    /// The nodes that the cause is about.
    pub nodes: Vec<&'a str>,
    pub resource: Option<&'a str>,
    pub detection: Option<Detection>,
    /// Whether a lost node has started again, and so has shared what it recorded last.
    pub has_restarted: bool,
    /// The time of the cause, which precedes its detection.
    pub start_ms: i64,
    pub end_ms: i64,
    /// Whether a resource that should run is still down.
    pub is_ongoing: bool,
    pub events: Vec<usize>,
    pub outages: Vec<usize>,
}

#[derive(Debug, Default)]
pub(super) struct Incidents<'a> {
    list: Vec<Incident<'a>>,
    /// Events that are a cause only if an operation follows, oldest first.
    hints: Vec<Event>,
    /// The restart, move or drain that has taken a step since the newest incident began, and the end of its holds.
    operation: Option<(usize, i64)>,
}

impl<'a> Incidents<'a> {
    pub fn get(&mut self, incident: usize) -> &mut Incident<'a> {
        &mut self.list[incident]
    }

    /// Begins an incident about a node; `node` may be empty.
    pub fn open(&mut self, cause: Cause, event: Event, node: &'a str) -> usize {
        self.hints.clear();
        // An agent on a Pacemaker node writes as root, and must not take an operation's consequences.
        if cause != Cause::Configuration || self.holding(event.at_ms).is_none() {
            self.operation = None;
        }
        self.list.push(Incident {
            cause,
            trigger: event.index,
            first_cause: None,
            is_discarded: false,
            is_planned: cause.is_planned(),
            nodes: Some(node).filter(|node| !node.is_empty()).into_iter().collect(),
            resource: None,
            detection: None,
            has_restarted: false,
            start_ms: event.at_ms,
            end_ms: event.at_ms,
            is_ongoing: false,
            events: vec![event.index],
            outages: Vec::new(),
        });
        self.list.len() - 1
    }

    /// Makes an operation's incident the cause of what follows, whatever attributes change while it has holds.
    pub fn resume(&mut self, incident: usize, holds_until_ms: i64) {
        self.hints.clear();
        self.operation = Some((incident, holds_until_ms));
    }

    /// Moves the end of an operation's holds. A failure that has come between keeps its consequences.
    pub fn hold_until(&mut self, incident: usize, until_ms: i64) {
        let has_failure = self.list.last().is_some_and(|it| it.cause.is_failure());
        if self.operation.map_or(!has_failure, |(current, _)| current == incident) {
            self.resume(incident, until_ms);
        }
    }

    fn holding(&self, at_ms: i64) -> Option<usize> {
        self.operation.filter(|(_, until_ms)| at_ms <= until_ms + BURST_MS).map(|(incident, _)| incident)
    }

    /// Adds an event to an incident, and returns that.
    pub fn add(&mut self, incident: usize, event: Event) -> usize {
        let it = self.get(incident);
        if it.events.last() != Some(&event.index) {
            it.events.push(event.index);
        }
        it.end_ms = it.end_ms.max(event.at_ms);
        incident
    }

    /// Adds an event that needs no incident of its own to the one in progress, without prolonging that.
    pub fn mention(&mut self, event: Event, within_ms: i64) -> bool {
        let incident = self.holding(event.at_ms).or_else(|| self.latest(event.at_ms, within_ms, |_| true));
        let Some(events) = incident.map(|it| &mut self.list[it].events) else { return false };
        events.extend((events.last() != Some(&event.index)).then_some(event.index));
        true
    }

    /// Notes a changed attribute. During an incident it is usually a consequence, such as a promotion score.
    pub fn hint(&mut self, event: Event) {
        if !self.mention(event, BURST_MS) {
            self.hints.retain(|hint| event.at_ms - hint.at_ms <= BURST_MS);
            self.hints.truncate(CANDIDATES_MAX);
            self.hints.push(event);
        }
    }

    /// Takes the attributes that have changed while an operation ran as its agent's work.
    pub fn absorb_hints(&mut self, incident: usize, since_ms: i64) {
        let during = self.hints.extract_if(.., |hint| hint.at_ms > since_ms);
        self.list[incident].events.extend(during.map(|hint| hint.index));
    }

    /// Returns the newest incident, if it had an event within this time and passes the test.
    pub fn latest(&self, at_ms: i64, within_ms: i64, test: impl Fn(&Incident<'a>) -> bool) -> Option<usize> {
        let latest = self.list.last()?;
        (at_ms - latest.end_ms <= within_ms && test(latest)).then(|| self.list.len() - 1)
    }

    /// Returns the incident that an operation belongs to; `None` if there is none. `outage` is the incident of the resource's outage.
    pub fn behind(&mut self, began_ms: i64, outage: Option<usize>) -> Option<usize> {
        let is_recent = |incident: &Incident<'_>| began_ms - incident.end_ms <= QUIET_MS;
        let holds =
            |incident: &usize| self.list[*incident].cause.is_failure() && is_recent(&self.list[*incident]);
        if let Some(incident) = outage.filter(holds) {
            return Some(incident);
        }
        let operation =
            self.operation.map(|(incident, _)| incident).filter(|it| self.list[*it].start_ms <= began_ms);
        let explains = |it: &usize| {
            let is_sequel = is_recent(&self.list[*it]) && (self.hints.is_empty() || outage == Some(*it));
            is_sequel || self.holding(began_ms).is_some()
        };
        if let Some(incident) = operation.filter(explains) {
            return Some(incident);
        }
        let is_cause = |hint: &Event| (0..=QUIET_MS).contains(&(began_ms - hint.at_ms));
        let hints: Vec<Event> = self.hints.iter().copied().filter(is_cause).collect();
        if let Some(first) = hints.first() {
            let incident = self.open(Cause::Attribute, *first, "");
            return Some(hints.iter().fold(incident, |incident, hint| self.add(incident, *hint)));
        }
        let mut candidates = self.list.iter().enumerate().rev().take(CANDIDATES_MAX);
        let (newest, incident) = candidates.find(|(_, incident)| incident.start_ms <= began_ms)?;
        (is_recent(incident) || outage == Some(newest)).then_some(newest)
    }

    pub fn finish(mut self, outages: &[Outage<'_>]) -> Vec<Incident<'a>> {
        for (index, outage) in outages.iter().enumerate() {
            let incident = self.get(outage.incident);
            incident.outages.push(index);
            incident.start_ms = incident.start_ms.min(outage.start_ms);
            if !outage.is_intended {
                incident.end_ms = incident.end_ms.max(outage.end_ms.unwrap_or(0));
                incident.is_ongoing |= outage.end_ms.is_none();
            }
        }
        self.list
    }
}
