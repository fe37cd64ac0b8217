// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks a change against the agents' meta-data, by lint's rules, and against the nodes, by the drill's inspections.

use super::addition::Address;
use super::device::WATCHDOG_AGENT;
use super::find::{address_of, resources};
use super::pairs::{self, PARAMETERS};
use advice::drill::inspection::{Kind, Thing};
use advice::lint::{self, AgentName, Agents, agent_label};
use agents::Finder;
use cib_client::filtered::valid_part;
use cib_client::upgrade::acceptable;
use diagnostics::names;
use operations::is_live;
use operations::listed;
use scheduler::{Cluster, NodeKind};
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// The rules that find mistakes in a resource's own settings. In a plan, most of them only warn.
const RULES: [&str; 10] =
    ["SL082", "SL092", "SL093", "SL101", "SL102", "SL103", "SL104", "SL105", "SL210", "SL211"];
const OWN_UNITS: [&str; 5] = ["corosync", "pacemaker", "sbd", "systole-sbd", "systole-arbiter"];
const NODE_TIMEOUT_S: u32 = 20;

#[derive(Default)]
pub(super) struct Review {
    /// The reasons to refuse the change.
    pub objections: Vec<String>,
    pub notes: Vec<String>,
}

pub(super) fn review(old: &Element, new: &Element, agents: &Agents) -> Review {
    let mut review = Review::default();
    // The plan reports a CIB that cannot be used.
    let usable = |cib: &Element| acceptable(&valid_part(cib.clone()), drop).ok().filter(|_| old != new);
    let (Some(old), Some(new)) = (usable(old), usable(new)) else { return review };
    let known = BTreeMap::from_iter(resources(&old).map(|resource| (resource.id(), resource)));
    let (mut things, mut has_device) = (BTreeSet::new(), false);
    for resource in resources(&new).filter(|resource| known.get(&resource.id()) != Some(resource)) {
        let before = known.get(&resource.id());
        let needed_before = before.map(|before| needs(before)).unwrap_or_default();
        things.extend(needs(resource).into_iter().filter(|thing| !needed_before.contains(thing)));
        let address = |it: &Element| address_of(it).map(str::to_owned);
        let new_address =
            address(resource).filter(|new| before.and_then(|it| address(it)).as_ref() != Some(new));
        review.objections.extend(new_address.and_then(|text| Address::parse(&text).err()));
        let added = lint::agent(resource).filter(|_| before.is_none());
        has_device |= added.as_ref().is_some_and(|(class, ..)| class == "stonith");
        review.objections.extend(added.and_then(|agent| absence(&agent, agents)));
    }
    review.objections.extend(mistakes(&old, &new, agents));
    let cluster = scheduler::unpack(&new, reports::now()).0;
    if has_device && !cluster.options.fencing_enabled {
        review.notes.push("fencing is off; set stonith-enabled=true with 'systole config edit'".to_owned());
    }
    if review.objections.is_empty() && !things.is_empty() && is_live() {
        review.ask_nodes(&cluster, &things);
    }
    review
}

fn absence(agent: &AgentName, agents: &Agents) -> Option<String> {
    if agent.0 == "systemd" && OWN_UNITS.contains(&agent.2.trim_end_matches(".service")) {
        return Some(format!(
            "{} is a part of the cluster itself, which would stop it on all nodes but one",
            agent.2
        ));
    }
    let Some(installed) = agents.missing.get(agent) else {
        let (class, _, kind) = agent;
        let has_parameters = matches!(class.as_str(), "ocf" | "stonith") && kind != WATCHDOG_AGENT;
        return (has_parameters && !agents.described.contains_key(agent)).then(|| {
            format!("{} gives no meta-data, so its settings cannot be checked", agent_label(agent))
        });
    };
    let installed = Vec::from_iter(installed.iter().map(|(_, _, kind)| kind.as_str()));
    let suggestion = names::suggestion(&agent.2, &installed).map(|text| format!("; {text}"));
    Some(format!("{} is not installed on this machine{}", agent_label(agent), suggestion.unwrap_or_default()))
}

fn mistakes(old: &Element, new: &Element, agents: &Agents) -> Vec<String> {
    let ignored =
        lint::rules().filter(|rule| !RULES.contains(&rule.id)).map(|rule| rule.id.to_owned()).collect();
    let [known, found] = [old, new].map(|cib| {
        Vec::from_iter(
            lint::lint(cib, reports::now(), agents, &ignored).into_iter().map(|finding| finding.text),
        )
    });
    found.into_iter().filter(|text| !known.contains(text)).collect()
}

/// Lists what each node must have for a primitive.
fn needs(primitive: &Element) -> Vec<Thing> {
    let Some((class, provider, name)) = lint::agent(primitive) else { return Vec::new() };
    let finder = Finder::from_environment();
    let program = match class.as_str() {
        "systemd" => return vec![Thing { kind: Kind::Unit, name }],
        "ocf" => finder.ocf_agent(provider.as_deref().unwrap_or_default(), &name).ok(),
        "stonith" => finder.fence_agent(&name).ok(),
        _ => finder.init_script(&name).ok(),
    };
    // Some agents are no file of that name, such as the watchdog's.
    let program = program.filter(|path| path.is_file());
    let mut all =
        Vec::from_iter(program.map(|path| Thing { kind: Kind::Program, name: path.display().to_string() }));
    let value = |name: &str| pairs::get(primitive, PARAMETERS, name).map(str::to_owned);
    if let Some(address) = address_of(primitive).filter(|_| value("network_namespace").is_none()) {
        let ip = address.split('/').next().unwrap_or_default().to_owned();
        all.push(match value("nic") {
            Some(name) => Thing { kind: Kind::Interface, name },
            None => Thing { kind: Kind::Network, name: ip.clone() },
        });
        all.extend([Kind::IdleAddress, Kind::FreeAddress].map(|kind| Thing { kind, name: ip.clone() }));
    }
    all
}

impl Review {
    fn ask_nodes(&mut self, cluster: &Cluster, things: &BTreeSet<Thing>) {
        let nodes = cluster.nodes.iter().filter(|node| node.kind == NodeKind::Cluster);
        let (online, offline): (Vec<_>, Vec<_>) = nodes.partition(|node| node.state.online);
        self.notes.extend(offline.iter().map(|node| format!("{} was not checked: it is offline", node.name)));
        let lines = String::from_iter(things.iter().map(|thing| thing.to_line() + "\n"));
        let answers = reports::inspections::connect().and_then(|mut client| {
            reports::inspections::ask(&mut client, cluster, &online, NODE_TIMEOUT_S, Some(&lines))
        });
        let inspections = match answers {
            Ok(answers) => answers.inspections,
            Err(why) => return self.notes.push(format!("the nodes were not checked: {why}")),
        };
        let mut problems: BTreeMap<String, Vec<&str>> = BTreeMap::new();
        for (node, report) in &inspections.0 {
            self.notes.extend(report.as_ref().err().map(|why| format!("{node} was not checked: {why}")));
            for (thing, fact) in report.iter().flat_map(|report| &report.facts) {
                self.notes.extend(
                    fact.unread.as_ref().map(|why| format!("{thing} was not checked on {node}: {why}")),
                );
                if let Some(problem) = &fact.problem {
                    problems.entry(format!("{thing} {problem}")).or_default().push(node);
                }
            }
        }
        self.objections
            .extend(problems.into_iter().map(|(text, nodes)| format!("on {}: {text}", listed(nodes))));
    }
}
