// SPDX-License-Identifier: GPL-2.0-or-later
//! Keeps resources off parked nodes, unless a service would be down without them (rules P3 and P4 of `docs/protocol.md`).

use crate::plan::{Plan, Status};
use crate::unpack::status::parking::RAPID_FENCING_S;
use crate::{Cluster, NodeId, QuorumPolicy, ResourceId, Variant};
use model::options::meta;
use model::{Flaw, Role, flaw};
use std::collections::BTreeMap;

/// The assigned instances of a primitive, or the containers of a bundle.
#[derive(Clone, Copy, Debug, Default)]
struct Service {
    running: usize,
    /// The number of instances below which the service is down.
    running_min: usize,
    /// An instance should be promoted, and none is.
    lacks_promotion: bool,
}

impl Service {
    fn is_down(self) -> bool {
        self.running < self.running_min || self.lacks_promotion
    }

    /// Whether `other` may end an outage. An agent sets its promotion score only once it runs, so any further instance may be
    /// the one to promote.
    fn is_helped_by(self, other: Service) -> bool {
        self.is_down() && (!other.is_down() || other.running >= self.running_min.max(self.running + 1))
    }
}

/// Puts the parked nodes into standby, except for the `released` ones.
pub(super) fn apply(cluster: &Cluster, status: &mut Status, released: &[NodeId]) {
    for node in cluster.node_ids().filter(|&node| cluster.node(node).state.parked.is_some()) {
        let state = status.node_mut(node);
        if released.contains(&node) {
            state.parked = None;
        } else {
            state.standby = true;
        }
    }
}

/// Returns `plan`, or one that `place` makes with some nodes released if that brings a service back.
pub(super) fn release_if_needed(
    cluster: &Cluster,
    mut plan: Plan,
    place: impl Fn(&[NodeId]) -> Plan,
) -> Plan {
    let candidates = releasable_nodes(cluster, &mut plan);
    if candidates.is_empty() || flaw::has(Flaw::ParksNeededNode) {
        return plan;
    }
    let without = services(cluster, &plan);
    if !without.values().any(|service| service.is_down()) {
        return plan;
    }
    let helpful = |released: &[NodeId]| {
        let plan = place(released);
        let helps = |(id, with): (&str, Service)| without.get(id).is_some_and(|it| it.is_helped_by(with));
        services(cluster, &plan).into_iter().any(helps).then_some(plan)
    };
    let Some(with_all) = helpful(&candidates) else { return plan };
    // If one node is not enough for all services, the next run releases another.
    let mut singles = candidates.chunks(1).filter(|_| candidates.len() > 1);
    singles.find_map(helpful).unwrap_or(with_all)
}

/// Returns the parked nodes that may be released now, and schedules a recheck for those that may later.
fn releasable_nodes(cluster: &Cluster, plan: &mut Plan) -> Vec<NodeId> {
    let may_start = cluster.quorate || cluster.options.quorum_policy == QuorumPolicy::Ignore;
    let mut nodes = Vec::new();
    for node in cluster.node_ids() {
        let state = &cluster.node(node).state;
        let Some(series) = state.parked.as_ref().filter(|_| may_start && state.online) else { continue };
        let until = series.time.saturating_add(RAPID_FENCING_S);
        // A time in the future is from another DC's clock, and must not prolong the wait.
        if series.is_rapid && (series.time..until).contains(&cluster.now.secs) {
            plan.report.recheck_at(cluster, until);
        } else {
            nodes.push(node);
        }
    }
    nodes
}

/// Returns the services that the configuration wants to run, by ID.
fn services<'a>(cluster: &'a Cluster, plan: &Plan) -> BTreeMap<&'a str, Service> {
    let mut services = BTreeMap::new();
    for id in (0..cluster.resources.len()).map(ResourceId::new) {
        let Some(name) = service_id(cluster, id) else { continue };
        let resource = cluster.resource(id);
        let target = resource.meta.get(meta::TARGET_ROLE.name()).and_then(|role| role.parse().ok());
        if target == Some(Role::Stopped) {
            continue;
        }
        let service: &mut Service = services.entry(name).or_insert_with(|| {
            let top = cluster.resource(cluster.top_of(id));
            let is_anonymous = top.variant == Variant::Clone && !resource.state.unique;
            let clone_min = usize::try_from(meta::CLONE_MIN.get(&top.meta)).ok().filter(|_| is_anonymous);
            Service {
                running: 0,
                running_min: clone_min.unwrap_or(0).max(1),
                lacks_promotion: is_anonymous && top.promotable && target != Some(Role::Unpromoted),
            }
        });
        let next_role = plan.status.resource(id).next_role;
        if plan.placement.resource(id).assigned.is_some() && next_role != Role::Stopped {
            service.running += 1;
            service.lacks_promotion &= next_role != Role::Promoted;
        }
    }
    services
}

/// Returns the ID that interchangeable instances share; `None` if the resource is no service. A fence device works without
/// being started.
fn service_id(cluster: &Cluster, id: ResourceId) -> Option<&str> {
    let resource = cluster.resource(id);
    if resource.variant != Variant::Primitive || resource.state.fence_device || resource.state.removed {
        return None;
    }
    match resource.parent.map(|parent| cluster.resource(parent)) {
        Some(bundle) if bundle.variant == Variant::Bundle => cluster.is_container(id).then_some(&*bundle.id),
        _ if resource.state.unique => Some(&resource.id),
        _ => resource.xml.id(),
    }
}

#[cfg(test)]
mod tests {
    use crate::{Options, Task};
    use model::WallTime;

    const DB: &str = "<primitive id='db' class='ocf' provider='pacemaker' type='Stateful'/>";
    const MARKED: &str = "<lrm id='2' systole-parked='true'><lrm_resources/></lrm>";

    /// Returns whether anything is probed on n2, which has this history and a series for `db`. n1 is healthy.
    fn is_probed(resources: &str, constraints: &str, history: &str) -> bool {
        let up = "in_ccm='true' crmd='online' join='member' expected='member'";
        let text = format!(
            "<cib have-quorum='1'><configuration><crm_config/><nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes>
             <resources><primitive id='power' class='stonith' type='fence_xvm'/>{resources}</resources>
             <constraints>{constraints}</constraints></configuration><status><node_state id='1' uname='n1' {up}/>
             <node_state id='2' uname='n2' {up} systole-fence-series='count=2 time=1 rapid=false failure=k resource=db'>
             {history}</node_state></status></cib>"
        );
        let (cluster, _) = crate::unpack(&xml::parse(&text).unwrap(), WallTime::from_secs(100));
        let schedule = crate::schedule(&cluster, &Options::default());
        let mut on_n2 =
            schedule.actions.iter().filter(|it| it.in_graph && it.node == cluster.node_named("n2"));
        on_n2.any(|action| action.task == Task::Monitor)
    }

    fn ban(resource: &str, node: &str) -> String {
        format!("<rsc_location id='ban-{node}' rsc='{resource}' node='{node}' score='-INFINITY'/>")
    }

    fn with_meta(kind: &str, name: &str, value: &str) -> String {
        let meta = format!(
            "<meta_attributes id='m'><nvpair id='p' name='{name}' value='{value}'/></meta_attributes>"
        );
        format!("<{kind} id='all'>{meta}{DB}</{kind}>")
    }

    #[test]
    fn only_a_marked_and_empty_history_parks() {
        assert!(!is_probed(DB, "", MARKED));
        assert!(is_probed(DB, "", ""));
        assert!(is_probed(DB, "", &MARKED.replace("true", "")));
        let used =
            MARKED.replace("<lrm_resources/>", "<lrm_resources><lrm_resource id='db'/></lrm_resources>");
        assert!(is_probed(DB, "", &used));
        assert!(is_probed(&DB.replace("db", "web"), "", MARKED));
    }

    #[test]
    fn a_node_is_released_only_for_a_service_that_it_brings_back() {
        let bundle = format!(
            "<bundle id='all'><podman image='i' replicas='2'/><network control-port='9'/>{DB}</bundle>"
        );
        for (resources, constraints, is_released) in [
            (DB.to_owned(), ban("db", "n1"), true),
            (DB.to_owned(), ban("db", "n1") + &ban("db", "n2"), false),
            (DB.to_owned(), ban("power", "n1"), false),
            (with_meta("group", "target-role", "Stopped"), ban("all", "n1"), false),
            (with_meta("clone", "clone-max", "2"), String::new(), false),
            (with_meta("clone", "clone-max", "2"), ban("all", "n1"), true),
            (with_meta("clone", "clone-min", "2"), String::new(), true),
            (with_meta("clone", "clone-min", "3"), String::new(), false),
            (with_meta("clone", "promotable", "true"), String::new(), true),
            (bundle.clone(), String::new(), false),
            (bundle, ban("all", "n1"), true),
        ] {
            assert_eq!(is_probed(&resources, &constraints, MARKED), is_released, "{resources}{constraints}");
        }
    }
}
