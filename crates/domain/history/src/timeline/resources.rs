// SPDX-License-Identifier: GPL-2.0-or-later
//! Tracks where each resource is active, and records its outages.

use super::blind::{Blind, Periods};
use super::{Lane, Span, State};
use crate::{Active, Intent, Resource};
use model::status::base_name;
use std::collections::{BTreeMap, BTreeSet, HashMap};

/// The time after an operation in which a checkpoint is not believed, in milliseconds. A result can be stamped before a checkpoint
/// that lacks it, by as long as the ring was blocked.
const CHECKPOINT_LAG_MS: i64 = 10_000;

/// A time in which a resource had no active instance, or no promoted one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outage<'a> {
    pub resource: &'a str,
    /// Whether the promoted role was missing, instead of the whole resource.
    pub is_promotion: bool,
    pub incident: usize,
    pub start_ms: i64,
    /// `None` while it lasts.
    pub end_ms: Option<i64>,
    /// The time by which it may have begun earlier.
    pub uncertainty_ms: i64,
    /// Whether the resource was disabled or removed.
    pub is_intended: bool,
    /// The resource's last node before, and its first after.
    pub from: Option<&'a str>,
    pub to: Option<&'a str>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    Stopped,
    Started,
    Promoted,
}

/// The time and the incident of a change of role.
#[derive(Clone, Copy, Debug)]
pub(super) struct When {
    pub at_ms: i64,
    pub uncertainty_ms: i64,
    /// `None` if a stop is no outage, because the resource is merely no longer observed.
    pub incident: Option<usize>,
}

impl When {
    pub fn at(at_ms: i64, incident: Option<usize>) -> When {
        When { at_ms, uncertainty_ms: 0, incident }
    }
}

#[derive(Debug, Default)]
struct Track<'a> {
    lane: Lane<'a>,
    intent: Option<Intent>,
    /// The roles of the active instances, by node and instance ID.
    instances: BTreeMap<(&'a str, &'a str), Role>,
    /// The outages in progress: of the resource, and of its promoted role.
    outages: [Option<usize>; 2],
    last_operation_ms: Option<i64>,
    maintenance: Periods,
    /// Whether its last record has said if it is in maintenance.
    has_own_mode: bool,
    /// The guest node that this resource is the container of.
    guest: Option<&'a str>,
}

impl<'a> Track<'a> {
    /// Whether any instance is active, and whether any is promoted.
    fn provides(&self) -> [bool; 2] {
        [!self.instances.is_empty(), self.instances.values().any(|role| *role == Role::Promoted)]
    }

    /// Whether the configuration requests each of those.
    fn should_provide(&self) -> [bool; 2] {
        let is_one_of = |intents: &[Intent]| self.intent.is_none_or(|intent| intents.contains(&intent));
        [is_one_of(&[Intent::Started, Intent::Promoted]), is_one_of(&[Intent::Promoted])]
    }

    fn update_lane(&mut self, start_ms: i64, outages: &[Outage<'a>]) {
        let mut open = self.outages.into_iter().zip(self.should_provide());
        let incident = open.find_map(|(outage, counts)| Some(outages[outage.filter(|_| counts)?].incident));
        let (state, role) = match self.provides() {
            _ if incident.is_some() => (State::Down, Role::Stopped),
            [_, true] => (State::Promoted, Role::Promoted),
            [true, _] => (State::Started, Role::Started),
            _ if self.intent == Some(Intent::Stopped) => (State::Stopped, Role::Stopped),
            _ if self.intent != Some(Intent::Removed)
                && !matches!(self.lane.state(), State::Unknown | State::Stopped) =>
            {
                (State::Unobserved, Role::Stopped)
            }
            _ => (State::Unknown, Role::Stopped),
        };
        let mut nodes: Vec<&str> =
            self.instances.iter().filter(|(_, it)| **it == role).map(|(key, _)| key.0).collect();
        nodes.dedup();
        self.lane.enter(Span { start_ms, state, nodes, incident });
    }
}

#[derive(Debug, Default)]
pub(super) struct Resources<'a> {
    tracks: HashMap<&'a str, Track<'a>>,
    /// The active instances, by node.
    hosted: HashMap<&'a str, BTreeSet<&'a str>>,
    outages: Vec<Outage<'a>>,
}

fn track<'t, 'a>(tracks: &'t mut HashMap<&'a str, Track<'a>>, instance: &'a str) -> &'t mut Track<'a> {
    let id = base_name(instance);
    tracks.entry(id).or_insert_with(|| Track { lane: Lane::new(id), ..Track::default() })
}

impl<'a> Resources<'a> {
    pub fn role(&self, node: &'a str, instance: &'a str) -> Role {
        let role =
            self.tracks.get(base_name(instance)).and_then(|track| track.instances.get(&(node, instance)));
        role.copied().unwrap_or(Role::Stopped)
    }

    /// Returns a resource's outage in progress.
    pub fn outage(&self, instance: &str) -> Option<&Outage<'a>> {
        let track = self.tracks.get(base_name(instance))?;
        self.outages.get(track.outages.into_iter().flatten().next()?)
    }

    pub fn is_active(&self, id: &str) -> bool {
        self.tracks.get(id).is_some_and(|track| !track.instances.is_empty())
    }

    pub fn hosts_any(&self, node: &str) -> bool {
        self.hosted.get(node).is_some_and(|instances| !instances.is_empty())
    }

    pub fn configure(&mut self, resource: Resource<'a>, at_ms: i64) {
        let track = track(&mut self.tracks, resource.id);
        (track.intent, track.lane.parents) = (Some(resource.intent), resource.parents);
        track.has_own_mode = resource.is_in_maintenance.is_some();
        if let Some(is_on) = resource.is_in_maintenance {
            track.maintenance.switch(is_on, at_ms);
        }
        let wanted = track.should_provide();
        for (slot, _) in track.outages.iter_mut().zip(wanted).filter(|(_, is_wanted)| !is_wanted) {
            // Giving up on a resource ends its outage.
            if let Some(outage) = slot.take_if(|outage| !self.outages[*outage].is_intended) {
                self.outages[outage].end_ms = Some(at_ms);
            }
        }
        track.update_lane(at_ms, &self.outages);
    }

    /// Follows the maintenance of one resource or of all, where an earlier release has recorded only the setting.
    pub fn infer_maintenance(&mut self, resource: Option<&str>, is_on: bool, at_ms: i64) {
        for track in self.tracks.values_mut().filter(|track| !track.has_own_mode) {
            if resource
                .is_none_or(|id| track.lane.parents.split(' ').chain([track.lane.name]).any(|it| it == id))
            {
                track.maintenance.switch(is_on, at_ms);
            }
        }
    }

    /// Applies an entry of a checkpoint.
    pub fn found(&mut self, active: Active<'a>, at_ms: i64) {
        self.note_container(active.resource, active.container);
        let last_operation_ms = track(&mut self.tracks, active.resource).last_operation_ms;
        if last_operation_ms.is_none_or(|last| at_ms - last > CHECKPOINT_LAG_MS) {
            let role = if active.is_promoted { Role::Promoted } else { Role::Started };
            self.set(active.node, active.resource, role, When::at(at_ms, None));
        }
    }

    pub fn note_operation(&mut self, instance: &'a str, at_ms: i64) {
        track(&mut self.tracks, instance).last_operation_ms = Some(at_ms);
    }

    /// Notes that a connection leads to a guest node in this container, if `container` is not empty.
    pub fn note_container(&mut self, connection: &'a str, container: &'a str) {
        if !container.is_empty() {
            track(&mut self.tracks, container).guest = Some(connection);
        }
    }

    /// Changes the role of an instance. A container that stops takes its guest's resources with it.
    pub fn set(&mut self, node: &'a str, instance: &'a str, role: Role, when: When) {
        if let Some(guest) = self.set_one(node, instance, role, when) {
            self.stop_all(guest, when);
        }
    }

    /// Leaves it to the next checkpoint to say what is active.
    pub fn forget_instances(&mut self, at_ms: i64) {
        for node in self.hosted.keys().copied().collect::<BTreeSet<_>>() {
            self.stop_all(node, When::at(at_ms, None));
        }
        self.tracks.values_mut().for_each(|track| track.last_operation_ms = None);
    }

    /// Stops all instances on a node, and on its guests.
    pub fn stop_all(&mut self, node: &'a str, when: When) {
        let mut nodes = vec![node];
        while let Some(node) = nodes.pop() {
            for instance in self.hosted.remove(node).unwrap_or_default() {
                nodes.extend(self.set_one(node, instance, Role::Stopped, when));
            }
        }
    }

    /// Changes the role of an instance, and returns the guest node that has ended with it.
    fn set_one(&mut self, node: &'a str, instance: &'a str, role: Role, when: When) -> Option<&'a str> {
        let track = track(&mut self.tracks, instance);
        let (before, at_ms) = (track.provides(), when.at_ms.max(track.lane.changed_ms()));
        let hosted = self.hosted.entry(node).or_default();
        if role == Role::Stopped {
            hosted.remove(instance);
            track.instances.remove(&(node, instance));
        } else {
            hosted.insert(instance);
            track.instances.insert((node, instance), role);
        }
        let (after, wanted) = (track.provides(), track.should_provide());
        for kind in 0..2 {
            if let Some(outage) = track.outages[kind].take_if(|_| after[kind]) {
                (self.outages[outage].end_ms, self.outages[outage].to) = (Some(at_ms), Some(node));
            } else if let Some(incident) = when.incident.filter(|_| before[kind] && !after[kind]) {
                track.outages[kind] = Some(self.outages.len());
                self.outages.push(Outage {
                    is_promotion: kind == 1,
                    uncertainty_ms: when.uncertainty_ms,
                    is_intended: !wanted[kind],
                    from: Some(node),
                    ..Outage::new(track.lane.name, incident, at_ms)
                });
            }
        }
        track.update_lane(at_ms, &self.outages);
        track.guest.filter(|_| before[0] && !after[0])
    }

    /// Begins the outage of a resource that fails to start, and was not known to be down.
    pub fn start_failed(&mut self, instance: &'a str, at_ms: i64, incident: usize) {
        let track = track(&mut self.tracks, instance);
        if track.instances.is_empty() && track.outages[0].is_none() {
            track.outages[0] = Some(self.outages.len());
            self.outages.push(Outage::new(track.lane.name, incident, at_ms));
            track.update_lane(at_ms, &self.outages);
        }
    }

    pub fn finish(self, blind: &Blind<'a>) -> (Vec<Lane<'a>>, Vec<Outage<'a>>) {
        let mut lanes: Vec<Lane<'a>> = self
            .tracks
            .into_values()
            .map(|mut track| {
                blind.mask_resource(&mut track.lane, &track.maintenance);
                track.lane
            })
            .collect();
        lanes.sort_unstable_by_key(|lane| lane.name);
        (lanes, self.outages)
    }
}

impl<'a> Outage<'a> {
    fn new(resource: &'a str, incident: usize, start_ms: i64) -> Outage<'a> {
        Outage {
            resource,
            is_promotion: false,
            incident,
            start_ms,
            end_ms: None,
            uncertainty_ms: 0,
            is_intended: false,
            from: None,
            to: None,
        }
    }
}
