// SPDX-License-Identifier: GPL-2.0-or-later
//! The part of the CIB that the plans depend on.

use super::pause::Pause;
use super::request::digest;
use advice::health::{ProblemKind, Subject, health};
use advice::rehearse::{self, proof};
use model::lease::{self, Standing};
use model::options::cluster::{FENCING_ENABLED, WITNESS};
use model::proof::WATCHDOG_MACHINE_ATTRIBUTE;
use model::witness::{Condition, Place, REPORT_ATTRIBUTE, Report};
use model::{NodeName, WallTime};
use scheduler::NodeKind;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use xml::Element;

/// The node attribute that marks a standby as ours, so that a repeated command ends it, and no other. Its value is a [`Purpose`].
pub const STANDBY_MARK: &str = "standby-for";

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Purpose {
    Proof,
    Restart,
    /// This standby and its mark are transient attributes.
    Stop,
}

impl Purpose {
    pub const fn word(self) -> &'static str {
        match self {
            Purpose::Proof => "proof",
            Purpose::Restart => "restart",
            Purpose::Stop => "stop",
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct View {
    /// There is a DC, and it has quorum.
    pub is_quorate: bool,
    pub has_resources: bool,
    pub is_fencing_enabled: bool,
    pub waits_for_watchdogs: bool,
    /// A member on which only Corosync runs is fenced after a time. Release 0.4.0 does not report this.
    #[serde(default)]
    pub has_pending_timeout: bool,
    pub has_witness: bool,
    #[serde(default)]
    pub is_witness_bucket: bool,
    /// The SHA-256 of the witness's key.
    #[serde(default)]
    pub witness_key: Option<String>,
    /// The ID of an active resource that runs DLM.
    #[serde(default)]
    pub dlm: Option<String>,
    #[serde(default)]
    pub pause: Option<Pause>,
    /// The resources that are active anywhere, without fence devices.
    #[serde(default)]
    pub active: Vec<String>,
    /// As [`Node::left_running`], for all remote and guest nodes.
    #[serde(default)]
    pub left_on_remote_nodes: Vec<String>,
    /// A clause for each resource that does not run as it is configured.
    #[serde(default)]
    pub problems: Vec<String>,
    pub nodes: BTreeMap<NodeName, Node>,
    /// The ways to fence each node, and each machine that was asked for.
    pub means: BTreeMap<NodeName, Means>,
    /// The IDs of the constraints, fence devices and fencing levels that name each of those.
    pub references: BTreeMap<NodeName, Vec<String>>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Presence {
    Online,
    /// It is a member of Corosync, and has not joined.
    Pending,
    /// It is lost, and not yet fenced.
    Unclean,
    #[default]
    Offline,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Node {
    pub id: u32,
    pub presence: Presence,
    pub is_standby: bool,
    pub held_for: Option<Purpose>,
    /// The resources that are active on it, and that the cluster will not stop.
    pub left_running: Vec<String>,
    pub is_witness_ready: bool,
    /// The last tests of its fence device and its watchdog, if they have passed and the settings are still the same.
    pub device_proof: Option<Proof>,
    pub watchdog_proof: Option<Proof>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Proof {
    pub at_s: i64,
    /// The digest of the machine that was tested; `None` if it did not say.
    pub machine: Option<u64>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Means {
    /// The devices of each level, or each single device, in the order in which they are tried.
    pub devices: Vec<String>,
    pub has_watchdog: bool,
}

impl View {
    /// `strangers` may be missing from the CIB.
    pub fn read(cib: &Element, now: WallTime, strangers: &[NodeName]) -> View {
        let (cluster, _) = scheduler::unpack(cib, now);
        let members = cluster.nodes.iter().filter(|node| node.kind == NodeKind::Cluster);
        let mut nodes =
            BTreeMap::from_iter(members.map(|node| (node.name.clone(), Node::of(node, &cluster))));
        let mut widened = cib.clone();
        for name in strangers.iter().filter(|name| !nodes.contains_key(name)) {
            let entry = Element::new("node").with_attr("id", format!("new-{name}")).with_attr("uname", name);
            widened.child_or_insert("configuration").child_or_insert("nodes").push(entry);
        }
        let plans = rehearse::target_plans(&widened, now, None);
        for plan in &plans {
            if let Some(node) = nodes.get_mut(&NodeName::from(&plan.target)) {
                let pass = proof::current_pass(&cluster, plan);
                node.device_proof = pass.map(|pass| Proof { at_s: pass.at_s, machine: pass.machine });
            }
        }
        let active = cluster.resources.iter().filter(|it| !it.state.fence_device && it.agent.is_some());
        let remote = cluster.nodes.iter().filter(|node| node.kind != NodeKind::Cluster);
        let place = witness_place(&cluster);
        View {
            is_witness_bucket: place.as_ref().is_some_and(Place::is_bucket),
            witness_key: place.map(|place| digest(place.secret.as_bytes())),
            pause: Pause::of(&cluster),
            active: active.filter(|it| !it.state.active_on.is_empty()).map(|it| it.id.to_string()).collect(),
            left_on_remote_nodes: remote.flat_map(|node| Node::of(node, &cluster).left_running).collect(),
            problems: problems(&cluster, &nodes),
            is_quorate: cluster.quorate && cluster.dc.is_some(),
            has_resources: has_resources(cib),
            is_fencing_enabled: FENCING_ENABLED.get(&cluster.options),
            waits_for_watchdogs: cluster.watchdog_timeout().is_some(),
            has_pending_timeout: cluster.options.node_pending_timeout_ms > 0,
            has_witness: !WITNESS.text(&cluster.options).trim().is_empty(),
            dlm: advice::dlm::active_resource(&cluster).map(str::to_owned),
            nodes,
            means: plans.iter().map(|plan| ((&plan.target).into(), Means::of(plan))).collect(),
            references: strangers.iter().map(|name| (name.clone(), references(cib, name))).collect(),
        }
    }

    pub fn presence(&self, name: &NodeName) -> Option<Presence> {
        self.nodes.get(name).map(|node| node.presence)
    }

    pub fn is_online(&self, name: &NodeName) -> bool {
        self.presence(name) == Some(Presence::Online)
    }

    pub fn has_joined(&self, id: u32) -> bool {
        self.nodes.values().any(|node| node.id == id && node.presence == Presence::Online)
    }

    /// Returns an obstacle if the cluster has yet to fence a node.
    pub fn check_fenced(&self, name: &NodeName) -> Option<String> {
        (self.presence(name) == Some(Presence::Unclean)).then(|| {
            format!("{name} is lost, and not yet fenced: make sure that it is off, and then run: systole node confirm-off {name}")
        })
    }

    /// Whether the witness would decide a split between these nodes.
    pub fn is_witness_ready(&self, names: &[NodeName]) -> bool {
        names.iter().all(|name| self.nodes.get(name).is_some_and(|node| node.is_witness_ready))
    }

    /// Returns the obstacle to taking a node out of the cluster, if services would go on there unknown to it.
    pub fn check_stoppable(&self, name: &NodeName) -> Option<String> {
        let node = self.nodes.get(name).filter(|node| !node.left_running.is_empty())?;
        let remedy = match node.presence {
            Presence::Online => "end their maintenance first".to_owned(),
            _ => format!("start the cluster there, or power it off and run: systole node confirm-off {name}"),
        };
        Some(format!("{} would go on running on {name}: {remedy}", node.left_running.join(", ")))
    }

    pub fn is_held(&self, name: &NodeName, purpose: Purpose) -> bool {
        self.nodes.get(name).is_some_and(|node| node.held_for == Some(purpose))
    }
}

impl Node {
    fn of(node: &scheduler::Node, cluster: &scheduler::Cluster) -> Node {
        let attribute = |name: &str| node.attributes.get(name).map(|value| &**value);
        let presence = match &node.state {
            state if state.unclean => Presence::Unclean,
            state if state.pending => Presence::Pending,
            state if state.online => Presence::Online,
            _ => Presence::Offline,
        };
        let active = node.state.running.iter().map(|&id| cluster.resource(id));
        let is_out_of_reach = presence == Presence::Offline || node.state.maintenance;
        let left = active.filter(|it| !it.state.fence_device && (is_out_of_reach || !it.state.managed));
        let report = attribute(REPORT_ATTRIBUTE).and_then(Report::parse);
        Node {
            left_running: left.map(|it| it.id.to_string()).collect(),
            is_witness_ready: report.is_some_and(|it| it.condition == Condition::Ready),
            id: node.id.parse().unwrap_or(0),
            presence,
            // The scheduler's own flag is also set for a node that is pending or parked.
            is_standby: attribute("standby").and_then(model::parse_bool) == Some(true),
            held_for: [Purpose::Proof, Purpose::Restart, Purpose::Stop]
                .into_iter()
                .find(|it| attribute(STANDBY_MARK) == Some(it.word())),
            device_proof: None,
            watchdog_proof: Proof::of_watchdog(node),
        }
    }
}

impl Proof {
    fn of_watchdog(node: &scheduler::Node) -> Option<Proof> {
        let attribute = |name: &str| node.attributes.get(name).map(|value| &**value);
        // Only SBD knows the present driver and timeout.
        if attribute(lease::STANDING_ATTRIBUTE).and_then(Standing::parse) == Some(Standing::OtherSetup) {
            return None;
        }
        // A 0 stands for a failed test, and for a machine that did not say.
        let at_s = attribute(lease::Proof::DATE_ATTRIBUTE)?.parse().ok().filter(|secs| *secs > 0)?;
        let machine = attribute(WATCHDOG_MACHINE_ATTRIBUTE).and_then(|it| it.parse().ok());
        Some(Proof { at_s, machine: machine.filter(|digest| *digest != 0) })
    }
}

impl Means {
    fn of(plan: &rehearse::TargetPlan) -> Means {
        let ids = |step: &rehearse::Step| {
            Vec::from_iter(step.devices.iter().map(|it| it.id.as_str())).join(" with ")
        };
        Means {
            devices: plan.steps.iter().filter(|step| !step.is_watchdog()).map(ids).collect(),
            has_watchdog: plan.has_watchdog(),
        }
    }
}

/// Nothing is missed on a node that is offline or in standby. An action in progress is no problem: it may be any monitor.
fn problems(cluster: &scheduler::Cluster, nodes: &BTreeMap<NodeName, Node>) -> Vec<String> {
    let absent = nodes.iter().filter(|(_, node)| node.is_standby || node.presence == Presence::Offline);
    let all = health(cluster, &Vec::from_iter(absent.map(|(name, _)| name.as_str()))).problems.into_iter();
    all.filter(|it| matches!(it.subject, Subject::Resource(_)) && it.kind != ProblemKind::InTransition)
        .map(|problem| problem.to_string())
        .collect()
}

pub fn witness_place(cluster: &scheduler::Cluster) -> Option<Place> {
    Place::read(|name| cluster.options.values.get(name).map(|value| &**value))
}

pub fn has_resources(cib: &Element) -> bool {
    cib.descend(&["configuration", "resources"]).is_some_and(|it| it.first_element().is_some())
}

fn references(cib: &Element, node: &NodeName) -> Vec<String> {
    let names_node = |element: &Element| {
        let values = ["node", "target", "value"].into_iter().filter_map(|name| element.attr(name));
        values.flat_map(|value| value.split([' ', ',', ';', ':', '='])).any(|word| *node == word)
    };
    let sections = ["resources", "constraints", "fencing-topology"];
    let objects =
        sections.iter().filter_map(|name| cib.descend(&["configuration", name])).flat_map(Element::elements);
    let naming = objects.filter(|object| names_node(object) || object.descendants().any(names_node));
    naming.filter_map(Element::id).map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn services_in_maintenance_are_left_running_also_on_a_stopped_node() {
        let left = |maintenance: bool, state: &str| {
            let cib = xml::parse(&format!(
                "<cib have-quorum='1'><configuration><crm_config><cluster_property_set id='o'>\
                 <nvpair id='m' name='maintenance-mode' value='{maintenance}'/></cluster_property_set></crm_config>\
                 <nodes><node id='1' uname='a'/></nodes>\
                 <resources><primitive id='web' class='systemd' type='nginx'/></resources><constraints/></configuration>\
                 <status><node_state id='1' uname='a' {state}><lrm><lrm_resources>\
                 <lrm_resource id='web' class='systemd' type='nginx'><lrm_rsc_op id='web_last_0' operation='start' \
                 call-id='1' rc-code='0' op-status='0' interval='0' transition-key='1:1:0:x' transition-magic='0:0;1:1:0:x'/>\
                 </lrm_resource></lrm_resources></lrm></node_state></status></cib>"
            ));
            View::read(&cib.unwrap(), WallTime::from_secs(10), &[]).check_stoppable(&"a".into())
        };
        let online = "in_ccm='true' crmd='online' join='member' expected='member'";
        assert_eq!(left(false, online), None);
        assert_eq!(left(true, online).unwrap(), "web would go on running on a: end their maintenance first");
        let stopped = left(true, "in_ccm='false' crmd='offline' join='down' expected='down'");
        assert!(stopped.unwrap().ends_with("systole node confirm-off a"));
    }

    #[test]
    fn a_machine_outside_the_cib_has_its_devices_and_references() {
        let cib = xml::parse(
            "<cib><configuration><crm_config/><nodes><node id='1' uname='a'><instance_attributes id='s'>\
             <nvpair id='m' name='standby-for' value='proof'/><nvpair id='w' name='watchdog-proof' value='0'/>\
             <nvpair id='f' name='fencing-proof' value='9'/></instance_attributes></node></nodes>\
             <resources><primitive id='power' class='stonith' type='fence_x'><instance_attributes id='i'>\
             <nvpair id='h' name='pcmk_host_map' value='a:1;b:2'/></instance_attributes></primitive></resources>\
             <constraints/></configuration><status/></cib>",
        );
        let [a, b, c] = ["a", "b", "c"].map(NodeName::from);
        let view = View::read(&cib.unwrap(), WallTime::from_secs(10), &[b.clone(), c.clone()]);
        assert_eq!([&view.means[&b].devices, &view.references[&b]], [&["power"]; 2]);
        assert!(view.means[&c] == Means::default() && view.references[&c].is_empty());
        assert!(view.is_held(&a, Purpose::Proof) && view.presence(&b).is_none() && !view.is_quorate);
        // A date alone, as release 0.4.0 has stored it, does not say what was tested.
        assert_eq!((view.nodes[&a].device_proof, view.nodes[&a].watchdog_proof), (None, None));
    }

    #[test]
    fn a_proof_ends_with_a_change_of_what_the_device_would_switch() {
        let text = "<cib><configuration><crm_config/><nodes><node id='1' uname='a'><instance_attributes id='s'>\
             <nvpair id='f' name='fencing-proof' value='9'/>\
             <nvpair id='r' name='fencing-proof-record' value='passed at=9 by=device machine=5 settings=DIGEST'/>\
             </instance_attributes></node></nodes>\
             <resources><primitive id='power' class='stonith' type='fence_x'><instance_attributes id='i'>\
             <nvpair id='h' name='pcmk_host_map' value='a:1;b:2'/><nvpair id='ip' name='ip' value='pdu1'/>\
             <nvpair id='p' name='password' value='sesame'/></instance_attributes></primitive></resources>\
             <constraints/></configuration><status/></cib>";
        // Stored records have digests like this one, so it must not change.
        let text = text.replace("DIGEST", "8202454047960443631");
        let proof_after = |from: &str, to: &str| {
            let cib = xml::parse(&text.replace(from, to)).unwrap();
            View::read(&cib, WallTime::from_secs(10), &[]).nodes[&"a".into()].device_proof
        };
        for (from, to) in [("", ""), ("b:2", "b:3;c:2"), ("sesame", "other")] {
            assert_eq!(proof_after(from, to), Some(Proof { at_s: 9, machine: Some(5) }), "{to}");
        }
        for (from, to) in [("a:1", "a:4"), ("pdu1", "pdu2"), ("fence_x", "fence_y")] {
            assert_eq!(proof_after(from, to), None, "{to}");
        }
    }
}
