// SPDX-License-Identifier: GPL-2.0-or-later
//! Generates a configuration from a seed, with expected results that are stated independently of it.

use crate::machines::Allowed;
use crate::scenario::Scenario;
use crate::topology::{Feature, GUEST, REMOTE, RENAMED, REPLICA_PORT, REPLICAS, Topology};
use crate::world::WATCHDOG_S;
use checker::sample::{Sample, Site, TICKET};
use rng::Rng;
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// The devices of the second fencing level.
pub(crate) const STRIPS: [&str; 2] = ["strip-a", "strip-b"];
/// The agent of the device that unfences.
pub(crate) const FABRIC_AGENT: &str = "fence_fabric";
/// The resource that is added with that device, and needs it.
pub(crate) const ON_FABRIC: &str = "data";
/// The resource that depends on the ticket.
pub(crate) const WITH_TICKET: &str = "t1";
/// The systemd unit of the feature `life`.
pub(crate) const UNIT: &str = "unit";
/// The resource that allows live migration.
pub(crate) const MIGRATABLE: &str = "vm";
/// The transient attribute of the remote node, and the resource that needs it.
pub(crate) const REMOTE_ATTRIBUTE: &str = "link";
pub(crate) const WITH_ATTRIBUTE: &str = "app";

/// A configuration and its expected results.
#[derive(Clone, Debug)]
pub struct Workload {
    /// The CIB of a new cluster.
    pub cib: Element,
    /// Resources that must run when all nodes are up, with their instance counts.
    pub wanted: BTreeMap<String, Allowed>,
    /// Clones that are ordered after nothing: no event elsewhere is a reason to stop an instance.
    pub independent: BTreeSet<String>,
    /// The parts of `configuration` that add the fabric device; `None` in a topology without it.
    pub fabric: Option<Element>,
}

#[derive(Default)]
struct Draft {
    resources: String,
    constraints: String,
    tags: String,
    wanted: BTreeMap<String, Allowed>,
    /// Resources that constraints may refer to, and whether each has a single instance.
    parts: Vec<(String, bool)>,
    independent: BTreeSet<String>,
    /// Cluster options.
    options: String,
}

impl Workload {
    /// Generates a scenario's workload.
    pub fn of(scenario: &Scenario) -> Workload {
        Workload::new(&scenario.names(), scenario.seed, &scenario.topology)
    }

    fn new(nodes: &[String], seed: u64, topology: &Topology) -> Workload {
        let mut rng = Rng::new(seed ^ 0x00C0_FFEE);
        let copies = nodes.len()
            + [Feature::Remote, Feature::Guest].iter().filter(|node| topology.has(**node)).count();
        let renamed =
            nodes.iter().filter(|_| topology.has(Feature::NodeList)).map(|node| format!("{node}{RENAMED}"));
        let unames: Vec<String> = nodes.iter().cloned().chain(renamed).collect();
        let mut draft = Draft::default();
        let has_services = topology.has(Feature::Services);
        if has_services && topology.has(Feature::Constraints) {
            let site = Site {
                has_ticket: topology.has(Feature::Tickets),
                has_fixed_nodes: !topology.has(Feature::NodeList),
            };
            draft.services(Sample::constrained(seed, nodes, 10, site), nodes.len());
        } else if has_services {
            draft.services(Sample::new(seed, nodes, 10), nodes.len());
        }
        for number in (1..=2 + rng.roll(4)).filter(|_| !has_services) {
            match rng.roll(6) {
                0..=2 => draft.primitive(number),
                3 => draft.group(number, 2 + rng.roll(2)),
                4 => draft.clone(number, copies),
                _ => draft.promotable(number, copies, &unames),
            }
        }
        draft.constrain(nodes, &mut rng);
        draft.extend(topology, copies);
        let targets: Vec<&str> = unames
            .iter()
            .map(String::as_str)
            .chain(topology.has(Feature::Remote).then_some(REMOTE))
            .collect();
        let fencing = Fencing { topology, targets: targets.join(" ") };
        let entry = |(id, name): (usize, &String)| match has_services {
            true => Sample::node(id, name),
            false => format!("<node id='{id}' uname='{name}'/>"),
        };
        let list: String = (1..).zip(nodes).map(entry).collect();
        let policy = rng.pick(&["stop", "stop", "freeze", "suicide"]).copied().unwrap_or("stop");
        let stickiness = rng.roll(3) * 50;
        let text = format!(
            "<cib validate-with='pacemaker-4.0' admin_epoch='0' epoch='1' num_updates='0'><configuration>\
             <crm_config><cluster_property_set id='options'>{}{}{}{}</cluster_property_set></crm_config>\
             <nodes>{list}</nodes><resources>{}{}</resources>\
             <constraints>{}</constraints><rsc_defaults><meta_attributes id='defaults'>{}{}</meta_attributes></rsc_defaults>\
             {}{}</configuration><status/></cib>",
            pair("dc-deadtime", "2s"),
            pair("no-quorum-policy", policy),
            pair("cluster-recheck-interval", "2min"),
            fencing.options() + &draft.options,
            fencing.devices(),
            draft.resources,
            draft.constraints,
            pair("resource-stickiness", &stickiness.to_string()),
            pair("failure-timeout", "60s"),
            if topology.has(Feature::Levels) { fencing.levels("") } else { String::new() },
            draft.tags,
        );
        let fabric = topology.has(Feature::Unfencing).then(|| {
            draft.resources = device("san", FABRIC_AGENT, &fencing.targets);
            draft.agent(ON_FABRIC, Allowed::ONE);
            // A guest has no access of its own.
            let ban = format!(
                "<rsc_location id='data-not-in-guest' rsc='{ON_FABRIC}' node='{}' score='-INFINITY'/>",
                GUEST.1
            );
            parse(&format!(
                "<configuration><resources>{}</resources><constraints>{ban}</constraints>{}</configuration>",
                draft.resources,
                fencing.levels("san,")
            ))
        });
        Workload { cib: parse(&text), wanted: draft.wanted, independent: draft.independent, fabric }
    }

    /// Sets a cluster option or a resource default, in the section with this name.
    pub(crate) fn set(&mut self, section: &'static str, name: &str, value: &str) {
        for set in self.cib.child_or_insert("configuration").child_or_insert(section).elements_mut() {
            set.remove_elements(|known| known.attr("name") == Some(name));
            set.push(parse(&pair(name, value)));
        }
    }

    /// The resources' names.
    pub fn resources(&self) -> Vec<String> {
        self.wanted.keys().cloned().collect()
    }
}

/// The fencing of a topology.
struct Fencing<'a> {
    topology: &'a Topology,
    /// `pcmk_host_list` of all devices.
    targets: String,
}

impl Fencing<'_> {
    fn options(&self) -> String {
        // The name that every compatibility level reads.
        let timeout = || pair("stonith-watchdog-timeout", &format!("{}s", 2 * WATCHDOG_S));
        let lease = self.topology.has(Feature::Lease).then(|| pair("fencing-watchdog-lease", "true"));
        self.topology.has(Feature::Watchdog).then(timeout).into_iter().chain(lease).collect()
    }

    fn devices(&self) -> String {
        if self.topology.has(Feature::Watchdog) {
            let power = || device("power", "fence_lab", &self.targets);
            return self.topology.has(Feature::Levels).then(power).unwrap_or_default();
        }
        if self.topology.has(Feature::SbdDisk) {
            return device("disk", "fence_disks", &self.targets);
        }
        let strips = STRIPS.into_iter().filter(|_| self.topology.has(Feature::Levels));
        ["power"].into_iter().chain(strips).map(|id| device(id, "fence_lab", &self.targets)).collect()
    }

    /// Returns the levels, each with the devices of `prefix` first.
    fn levels(&self, prefix: &str) -> String {
        let second = self.topology.has(Feature::Levels).then(|| {
            if self.topology.has(Feature::Watchdog) {
                messages::fencer::WATCHDOG_ID.to_owned()
            } else {
                STRIPS.join(",")
            }
        });
        let level = |(index, devices): (u8, String)| {
            format!(
                "<fencing-level id='level-{index}' target-pattern='^(n|far)' index='{index}' devices='{prefix}{devices}'/>"
            )
        };
        let levels: String = (1..).zip(["power".to_owned()].into_iter().chain(second)).map(level).collect();
        format!("<fencing-topology>{levels}</fencing-topology>")
    }
}

fn device(id: &str, agent: &str, targets: &str) -> String {
    let list_id = if id == "power" { "pcmk_host_list".to_owned() } else { format!("{id}-list") };
    let provides = if agent == FABRIC_AGENT { meta(id, "provides", "unfencing") } else { String::new() };
    format!(
        "<primitive id='{id}' class='stonith' type='{agent}'><instance_attributes id='{id}-params'>\
         <nvpair id='{list_id}' name='pcmk_host_list' value='{targets}'/></instance_attributes>{provides}</primitive>"
    )
}

fn meta(id: &str, name: &str, value: &str) -> String {
    format!(
        "<meta_attributes id='{id}-meta'><nvpair id='{id}-{name}' name='{name}' value='{value}'/></meta_attributes>"
    )
}

/// Parses a text of this file: only a bug here makes it unreadable, and every test would show that.
fn parse(text: &str) -> Element {
    xml::parse(text).unwrap_or_else(|error| unreachable!("{error}: {text}"))
}

impl Draft {
    fn services(&mut self, sample: Sample, nodes: usize) {
        (self.options, self.resources, self.constraints, self.tags) =
            (sample.options, sample.resources, sample.constraints, sample.tags);
        for (id, kind) in sample.primitives {
            let (copies, promoted) = kind.instances(nodes);
            self.wanted.insert(id, Allowed { copies, promoted });
        }
    }

    /// Adds the resources of a topology. Clones have `copies` instances.
    fn extend(&mut self, topology: &Topology, copies: usize) {
        if !topology.is_plain() {
            self.clone(9, copies);
        }
        if topology.has(Feature::Migration) {
            self.dummy_with(MIGRATABLE, "allow-migrate", "true");
        }
        if topology.has(Feature::Life) {
            self.wanted.insert(UNIT.to_owned(), Allowed::ONE);
            self.resources += &format!(
                "<primitive id='{UNIT}' class='systemd' type='{UNIT}'><operations>\
                 <op id='{UNIT}-m' name='monitor' interval='10s'/></operations></primitive>"
            );
        }
        if topology.has(Feature::Tickets) {
            self.agent(WITH_TICKET, Allowed::ONE);
            self.constraints += &format!(
                "<rsc_ticket id='needs-ticket' rsc='{WITH_TICKET}' ticket='{TICKET}' loss-policy='stop'/>"
            );
        }
        if topology.has(Feature::Remote) {
            self.resources += &format!(
                "<primitive id='{REMOTE}' class='ocf' provider='pacemaker' type='remote'><operations>\
                 <op id='{REMOTE}-m' name='monitor' interval='10s' timeout='20s'/></operations></primitive>"
            );
            self.agent(WITH_ATTRIBUTE, Allowed::ONE);
            self.agent("edge", Allowed::ONE);
            self.constraints += &format!(
                "<rsc_location id='app-needs-attribute' rsc='{WITH_ATTRIBUTE}'><rule id='app-rule' score='-INFINITY'>\
                 <expression id='app-expression' attribute='{REMOTE_ATTRIBUTE}' operation='not_defined'/></rule></rsc_location>\
                 <rsc_location id='edge-likes' rsc='edge' node='{REMOTE}' score='1000'/>"
            );
        }
        if topology.has(Feature::Guest) {
            self.dummy_with(GUEST.0, "remote-node", GUEST.1);
        }
        if topology.has(Feature::Bundle) {
            let copies = REPLICAS.len();
            self.resources += &format!(
                "<bundle id='b'><podman image='box' replicas='{copies}'/><network control-port='{REPLICA_PORT}'/>"
            );
            self.agent("b-r", Allowed { copies, promoted: 0 });
            self.resources += "</bundle>";
            self.wanted.extend(REPLICAS.map(|(container, _)| (container.to_owned(), Allowed::ONE)));
        }
    }

    /// Adds a primitive with one meta-attribute.
    fn dummy_with(&mut self, id: &str, name: &str, value: &str) {
        self.wanted.insert(id.to_owned(), Allowed::ONE);
        self.resources += &format!(
            "<primitive id='{id}' class='ocf' provider='pacemaker' type='Dummy'>{}<operations>\
             <op id='{id}-m' name='monitor' interval='10s'/></operations></primitive>",
            meta(id, name, value)
        );
    }

    fn agent(&mut self, id: &str, wanted: Allowed) {
        self.wanted.insert(id.to_owned(), wanted);
        let monitors = if wanted.promoted > 0 {
            format!(
                "<op id='{id}-m' name='monitor' interval='11s' role='Promoted'/>\
                 <op id='{id}-u' name='monitor' interval='10s' role='Unpromoted'/>"
            )
        } else {
            format!("<op id='{id}-m' name='monitor' interval='10s'/>")
        };
        let agent = match sum(id) % 4 {
            _ if wanted.promoted > 0 => "class='ocf' provider='pacemaker' type='Stateful'".to_owned(),
            0 => format!("class='systemd' type='{id}'"),
            1 => format!("class='lsb' type='{id}'"),
            _ => "class='ocf' provider='pacemaker' type='Dummy'".to_owned(),
        };
        self.resources +=
            &format!("<primitive id='{id}' {agent}><operations>{monitors}</operations></primitive>");
    }

    fn primitive(&mut self, number: u64) {
        self.agent(&format!("r{number}"), Allowed::ONE);
        self.parts.push((format!("r{number}"), true));
    }

    fn group(&mut self, number: u64, members: u64) {
        self.resources += &format!("<group id='g{number}'>");
        for member in 1..=members {
            self.agent(&format!("g{number}-{member}"), Allowed::ONE);
        }
        self.resources += "</group>";
        self.parts.push((format!("g{number}"), true));
    }

    fn clone(&mut self, number: u64, nodes: usize) {
        self.resources += &format!("<clone id='c{number}'>");
        self.agent(&format!("c{number}-r"), Allowed { copies: nodes, promoted: 0 });
        self.resources += "</clone>";
        self.parts.push((format!("c{number}"), false));
        self.independent.insert(format!("c{number}-r"));
    }

    fn promotable(&mut self, number: u64, copies: usize, nodes: &[String]) {
        self.resources += &format!(
            "<clone id='p{number}'><meta_attributes id='p{number}-meta'><nvpair id='p{number}-promotable' \
             name='promotable' value='true'/></meta_attributes>"
        );
        self.agent(&format!("p{number}-r"), Allowed { copies, promoted: 1 });
        self.resources += "</clone>";
        for (score, node) in (1..).zip(nodes) {
            self.constraints += &format!(
                "<rsc_location id='p{number}-on-{node}' rsc='p{number}' role='Promoted' node='{node}' score='{score}'/>"
            );
        }
        self.parts.push((format!("p{number}"), false));
    }

    /// Adds constraints that are satisfiable when all nodes are online.
    fn constrain(&mut self, nodes: &[String], rng: &mut Rng) {
        for (index, pair) in self.parts.windows(2).enumerate() {
            let [(first, _), (then, then_is_one)] = pair else { continue };
            if rng.one_in(3) {
                self.independent.remove(&format!("{then}-r"));
                self.constraints += &format!("<rsc_order id='order-{index}' first='{first}' then='{then}'/>");
            }
            if *then_is_one && rng.one_in(3) {
                self.constraints += &format!(
                    "<rsc_colocation id='together-{index}' rsc='{then}' with-rsc='{first}' score='INFINITY'/>"
                );
            }
        }
        for (part, _) in self.parts.iter().filter(|(_, is_one)| *is_one) {
            if let Some(node) = rng.pick(nodes).filter(|_| sum(part).is_multiple_of(2)) {
                self.constraints +=
                    &format!("<rsc_location id='{part}-likes' rsc='{part}' node='{node}' score='25'/>");
            }
        }
    }
}

/// Returns a simple hash of a name.
pub(crate) fn sum(name: &str) -> u32 {
    name.bytes().map(u32::from).sum()
}

fn pair(name: &str, value: &str) -> String {
    format!("<nvpair id='{name}' name='{name}' value='{value}'/>")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_make_different_configurations_the_same_every_time() {
        let nodes = ["n1".to_owned(), "n2".to_owned()];
        let texts: Vec<String> =
            (0..50).map(|seed| Workload::new(&nodes, seed, &Topology::default()).cib.to_string()).collect();
        assert_eq!(texts[7], Workload::new(&nodes, 7, &Topology::default()).cib.to_string());
        for part in [
            "<group",
            "<clone",
            "promotable",
            "<rsc_order",
            "<rsc_colocation",
            "\"systemd\"",
            "\"lsb\"",
            "value=\"freeze\"",
        ] {
            let with = texts.iter().filter(|text| text.contains(part)).count();
            assert!((1..50).contains(&with), "{part} is in {with} of 50");
        }
    }
}
