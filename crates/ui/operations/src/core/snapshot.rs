// SPDX-License-Identifier: GPL-2.0-or-later
//! The cluster at one time, real or simulated: where each resource is active, and whether actions are due.

use super::environment::{Environment, Reading};
use super::work::{Work, is_due};
use cib_client::filtered::{schedulable, without_definition_changes};
use cib_client::upgrade::acceptable;
use diagnostics::{Failure, names};
use model::status::base_name;
use model::unit::is_unit_class;
use model::{ExitCode, Role, WallTime};
use scheduler::{Cluster, NodeId, Resource, ResourceId, Variant};
use status::find::{NameMatch, find};
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use xml::Element;

/// Number of simulated transitions after which a cluster is considered not to settle, as in `systole plan`.
const TRANSITIONS_MAX: usize = 10;

/// A primitive that is active on a node. A promoted instance has two: one with `is_promoted`, and one without.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Place {
    /// The ID, without the number of an anonymous instance.
    pub primitive: String,
    pub node: String,
    pub is_promoted: bool,
    /// The resource that reports name: the top-level one or, in a plain group, the member.
    pub unit: String,
    /// The top-level resource.
    pub root: String,
    pub is_fence_device: bool,
}

pub(crate) type Places = BTreeSet<Place>;

/// A configured resource that the administrator has named.
pub(crate) struct Selection {
    /// The ID in the configuration. A clone or bundle stands for the resource in it.
    pub id: String,
    pub root: String,
    /// The names of its primitives, as in a [`Place`].
    pub primitives: BTreeSet<String>,
}

impl Selection {
    /// Returns the resource itself or, below a clone, each of its instances.
    pub fn resources(&self, snapshot: &Snapshot) -> impl Iterator<Item = ResourceId> {
        let cluster = &snapshot.cluster;
        let (mut found, mut open) = (Vec::new(), Vec::from_iter(cluster.resource_named(&self.root)));
        while let Some(id) = open.pop() {
            match cluster.resource(id) {
                resource if base_name(&resource.id) == self.id => found.push(id),
                resource => open.extend(&resource.children),
            }
        }
        found.into_iter()
    }

    /// Returns its primitives.
    pub fn parts(&self, snapshot: &Snapshot) -> impl Iterator<Item = ResourceId> {
        self.resources(snapshot).flat_map(|id| advice::health::primitives(&snapshot.cluster, id))
    }
}

#[derive(Clone)]
pub(crate) struct Snapshot {
    /// The CIB as read, for changes. `cluster.cib` is upgraded, for simulations.
    pub raw: Element,
    pub cluster: Cluster,
    /// ACLs hide some of the CIB.
    pub is_partial: bool,
    work: OnceCell<Work>,
    baseline: OnceCell<Places>,
}

impl Snapshot {
    const fn new(raw: Element, cluster: Cluster) -> Snapshot {
        Snapshot { raw, cluster, is_partial: false, work: OnceCell::new(), baseline: OnceCell::new() }
    }

    pub fn read(environment: &mut dyn Environment) -> Result<Snapshot, Failure> {
        let (Reading { cib: raw, is_partial }, now) = (environment.read()?, environment.now().wall);
        let cib = match is_partial {
            true => schedulable(without_definition_changes(raw.clone(), now), now),
            false => raw.clone(),
        };
        let mut cib = acceptable(&cib, drop).map_err(|refusal| Failure::new(ExitCode::CONFIG, refusal))?;
        merge::hold::ignore_dates(&mut cib);
        Ok(Snapshot { is_partial, ..Snapshot::new(raw, scheduler::unpack(&cib, now).0) })
    }

    /// Simulates transitions from `cib` until no action is due.
    pub fn settled(cib: &Element, now: WallTime) -> Snapshot {
        Snapshot::settled_from(scheduler::unpack(cib, now).0)
    }

    pub fn settled_from(mut cluster: Cluster) -> Snapshot {
        let now = cluster.now;
        for _ in 0..TRANSITIONS_MAX {
            let schedule = scheduler::plan(&cluster, &scheduler::Options::default());
            if !schedule.actions.iter().any(is_due) {
                break;
            }
            let Some(next) = status::dry_run::executed(&cluster, schedule.graph, cluster.cib.clone(), now)
            else {
                break;
            };
            cluster = scheduler::unpack(&next, now).0;
        }
        Snapshot::new(cluster.cib.clone(), cluster)
    }

    /// Returns the places that the actions already due lead to, such as those of another operation.
    pub fn baseline(&self) -> &Places {
        self.baseline.get_or_init(|| {
            if !self.is_partial && self.work().is_idle() {
                return self.active();
            }
            Snapshot::settled_from(self.cluster.clone()).active()
        })
    }

    /// Returns the same state with an edited configuration, on which the cluster has not acted yet.
    pub fn edited(&self, edit: impl Fn(&Element) -> Element) -> Snapshot {
        let cluster = scheduler::unpack(&edit(&self.cluster.cib), self.cluster.now).0;
        Snapshot { is_partial: self.is_partial, ..Snapshot::new(edit(&self.raw), cluster) }
    }

    /// Returns the instances of these top-level resources whose executors withhold a failure, each with a sentence (rule T9).
    pub fn doubts(&self, roots: &BTreeSet<String>) -> Vec<(Place, String)> {
        let doubt = |place: Place| {
            let reason =
                advice::failure::one_line(self.history_of(&place).and_then(node_state::history::doubt)?);
            let sentence = format!("{} may not work on {} ({reason})", place.primitive, place.node);
            Some((place, sentence))
        };
        let places = self.places(roots.iter().filter_map(|root| self.cluster.resource_named(root)), |_| true);
        places.into_iter().filter(|place| !place.is_promoted).filter_map(doubt).collect()
    }

    pub fn history_of(&self, place: &Place) -> Option<&Element> {
        let is_of_place = |id: &str| id == place.primitive || base_name(id) == place.primitive;
        self.cluster.node_history(&place.node).find(|entry| entry.id().is_some_and(is_of_place))
    }

    /// Whether any of these top-level resources has a systemd unit.
    pub fn has_units(&self, roots: &BTreeSet<String>) -> bool {
        let cluster = &self.cluster;
        (0..cluster.resources.len()).map(ResourceId::new).any(|id| {
            cluster.resource(id).agent.as_ref().is_some_and(|agent| is_unit_class(&agent.class))
                && roots.contains(&*cluster.resource(cluster.root_of(id)).id)
        })
    }

    /// Returns what is in progress or due.
    pub fn work(&self) -> &Work {
        self.work.get_or_init(|| Work::of(self))
    }

    /// Returns all places, including those of instances that are starting, stopping, failed or unprobed.
    pub fn active(&self) -> Places {
        let cluster = &self.cluster;
        let mut places = self.places(cluster.top.iter().copied(), |_| true);
        for id in (0..cluster.resources.len()).map(ResourceId::new) {
            places.extend(cluster.unprobed_on(id).map(|node| self.place(id, node)));
        }
        places
    }

    fn place(&self, id: ResourceId, node: NodeId) -> Place {
        let (resource, root) = (self.cluster.resource(id), self.cluster.resource(self.cluster.root_of(id)));
        Place {
            primitive: primitive_name(resource).to_owned(),
            node: self.cluster.node(node).name.to_string(),
            is_promoted: false,
            unit: if root.variant == Variant::Group { &resource.id } else { &root.id }.to_string(),
            root: root.id.to_string(),
            is_fence_device: resource.state.fence_device,
        }
    }

    /// Returns the primitives and nodes with a pending stop. Its entry replaces that of the start, so a resource without a
    /// recurring monitor no longer counts as active.
    pub fn stopping(&self) -> BTreeSet<(&str, &str)> {
        let stopping =
            self.cluster.resources.iter().filter(|it| it.state.pending_action.as_deref() == Some("stop"));
        stopping
            .filter_map(|it| Some((primitive_name(it), &*self.cluster.node(it.state.pending_node?).name)))
            .collect()
    }

    /// Returns the places of instances that are neither in transition nor failed.
    pub fn running(&self) -> Places {
        self.places(self.cluster.top.iter().copied(), |resource| {
            !resource.state.failed
                && !resource.state.active_on.iter().any(|&node| self.cluster.node(node).state.unclean)
                && resource.state.pending_action.as_deref().is_none_or(|task| task == "monitor")
        })
    }

    /// Returns the places of all primitives at or below `resources` that pass `filter`.
    pub fn places(
        &self,
        resources: impl IntoIterator<Item = ResourceId>,
        filter: impl Fn(&Resource) -> bool,
    ) -> Places {
        let cluster = &self.cluster;
        let (mut places, mut waiting) = (Places::new(), Vec::from_iter(resources));
        while let Some(id) = waiting.pop() {
            let resource = cluster.resource(id);
            waiting.extend(&resource.children);
            if resource.variant != Variant::Primitive || !filter(resource) {
                continue;
            }
            for &node in &resource.state.active_on {
                let place = self.place(id, node);
                if resource.state.role == Role::Promoted {
                    places.insert(Place { is_promoted: true, ..place.clone() });
                }
                places.insert(place);
            }
        }
        places
    }

    /// Returns the longest time that a top-level resource may take for a step: the operations of all its primitives in
    /// sequence, whether they are active or not.
    pub fn longest_timeout(&self) -> Duration {
        let cluster = &self.cluster;
        let (mut totals_ms, mut counted) = (BTreeMap::new(), BTreeSet::new());
        for (index, resource) in cluster.resources.iter().enumerate() {
            if resource.variant != Variant::Primitive || !counted.insert(base_name(&resource.id)) {
                continue;
            }
            let id = ResourceId::new(index);
            let roles = ["demote", "promote"].into_iter().filter(|_| cluster.is_promotable(id));
            let migration = ["migrate_to", "migrate_from"].into_iter().filter(|_| resource.state.migratable);
            let timeouts_ms =
                roles.chain(migration).chain(["stop", "start"]).map(|task| cluster.timeout_ms_of(id, task));
            let total_ms = totals_ms.entry(self.cluster.root_of(id)).or_default();
            *total_ms = timeouts_ms.fold(*total_ms, u64::saturating_add);
        }
        Duration::from_millis(totals_ms.into_values().max().unwrap_or(0))
    }

    /// Returns the IDs of all top-level resources.
    pub fn roots(&self) -> BTreeSet<String> {
        self.cluster.top.iter().map(|&id| self.cluster.resource(id).id.to_string()).collect()
    }

    /// Returns the ID of the top-level resource that has a primitive of this name.
    pub fn root_named(&self, primitive: &str) -> Option<&str> {
        let (cluster, name) = (&self.cluster, base_name(primitive));
        // The search is linear, so the index comes first.
        let indexed = cluster.resource_named(name).or_else(|| cluster.resource_named(&format!("{name}:0")));
        let id = indexed.or_else(|| find(cluster, name, NameMatch::Base))?;
        Some(&self.cluster.resource(self.cluster.root_of(id)).id)
    }

    /// Returns the nodes on which a top-level resource is active or promoted. A bundle's container counts as its host.
    pub fn hosts(&self, root: &str, is_promoted: bool) -> BTreeSet<String> {
        let cluster = &self.cluster;
        let places =
            self.places(cluster.resource_named(root), |resource| !is_bundle_connection(cluster, resource));
        let nodes = places.iter().filter(|place| place.is_promoted == is_promoted);
        nodes.filter_map(|place| self.host_of(cluster.node_named(&place.node)?)).collect()
    }

    /// Returns a node's name or, for a bundle's container, that of its host.
    pub fn host_of(&self, node: NodeId) -> Option<String> {
        let cluster = &self.cluster;
        let container = cluster.launcher_of(node).filter(|&launcher| cluster.is_of_bundle(launcher));
        let host = container.map_or(Some(node), |container| cluster.node_of(container))?;
        Some(cluster.node(host).name.to_string())
    }

    /// Finds a resource by its ID, or a cloned one by its configured ID.
    pub fn resource(&self, name: &str) -> Result<ResourceId, Failure> {
        find(&self.cluster, name, NameMatch::Base).ok_or_else(|| {
            let known: Vec<&str> =
                self.cluster.resources.iter().map(|resource| base_name(&resource.id)).collect();
            unknown("Resource", name, &known)
        })
    }

    pub fn select(&self, name: &str) -> Result<Selection, Failure> {
        let (cluster, mut id) = (&self.cluster, self.resource(name)?);
        while let Some(parent) =
            cluster.resource(id).parent.filter(|it| cluster.resource(*it).variant != Variant::Group)
        {
            id = parent;
        }
        let [id, root] = [id, cluster.root_of(id)].map(|it| base_name(&cluster.resource(it).id).to_owned());
        let mut selection = Selection { id, root, primitives: BTreeSet::new() };
        selection.primitives =
            selection.parts(self).map(|it| primitive_name(cluster.resource(it)).to_owned()).collect();
        Ok(selection)
    }

    /// Returns a node's name as the cluster spells it.
    pub fn node_name(&self, name: &str) -> Result<String, Failure> {
        let node = self.cluster.node_named(name).ok_or_else(|| {
            let known: Vec<&str> = self.cluster.nodes.iter().map(|node| &*node.name).collect();
            unknown("Node", name, &known)
        })?;
        Ok(self.cluster.node(node).name.to_string())
    }
}

/// Returns whether a resource is the connection to a bundle's container, which may run on another node.
fn is_bundle_connection(cluster: &Cluster, resource: &Resource) -> bool {
    let replicas = resource.parent.map_or(&[][..], |parent| &cluster.resource(parent).replicas);
    replicas
        .iter()
        .filter_map(|replica| replica.remote)
        .any(|remote| cluster.resource(remote).id == resource.id)
}

pub(crate) fn primitive_name(resource: &Resource) -> &str {
    if resource.state.unique { &resource.id } else { base_name(&resource.id) }
}

fn unknown(kind: &str, name: &str, known: &[&str]) -> Failure {
    let hint = names::suggestion(name, known).map(|hint| format!(": {hint}")).unwrap_or_default();
    Failure::new(ExitCode::NOSUCH, format_args!("{kind} '{name}' not found{hint}"))
}
