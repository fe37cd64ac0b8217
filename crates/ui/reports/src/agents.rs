// SPDX-License-Identifier: GPL-2.0-or-later
//! Looks up a configuration's agents on this machine, for lint rules and their marks on secrets.

use ::advice::lint::{self, Agent, AgentName, Agents, Parameter, Recommendation};
use agents::{Catalogue, Description, Finder, Standard};
use merge::secrets::SecretNames;
use model::Interval;
use scheduler::Cluster;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};
use xml::Element;

/// Fetches the meta-data of the agents that a CIB uses. Skips an agent that is installed but returns none.
pub(super) fn look_up(cib: &Element) -> Agents {
    look_up_named(cib, lint::agents(cib))
}

/// Returns the meta-data of the agents `ocf:systole:...` in a cluster, which the verdict needs. They belong to this program's release,
/// so each is asked once.
pub fn own(cluster: &Cluster) -> Agents {
    static KNOWN: Mutex<BTreeMap<AgentName, Option<Agent>>> = Mutex::new(BTreeMap::new());
    let used = cluster.resources.iter().filter_map(|it| it.agent.as_ref());
    let ours = used.filter(|it| it.provider.as_deref() == Some("systole"));
    let names = BTreeSet::from_iter(
        ours.map(|it| (it.class.to_string(), Some("systole".to_owned()), it.name.to_string())),
    );
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    let describe = |name: AgentName| {
        let look_up = || look_up_named(&cluster.cib, [name.clone()].into()).described.remove(&name);
        // The caller may be in an asynchronous runtime, which allows no second one.
        let agent = known
            .entry(name.clone())
            .or_insert_with(|| std::thread::scope(|it| it.spawn(look_up).join().ok()?));
        Some((name, agent.clone()?))
    };
    Agents { described: names.into_iter().filter_map(describe).collect(), ..Agents::default() }
}

/// Fetches the meta-data only for the resources that differ between two CIBs, since each agent is a program to run.
pub(super) fn look_up_changed(old: &Element, new: &Element) -> Agents {
    look_up_named(new, changed_agents(old, new))
}

fn changed_agents(old: &Element, new: &Element) -> BTreeSet<AgentName> {
    let [old, new] = [old, new].map(|cib| {
        let all = cib.descend(&["configuration", "resources"]).into_iter().flat_map(Element::descendants);
        all.filter(|it| matches!(it.name(), "primitive" | "template"))
            .map(|it| (it.id(), it))
            .collect::<BTreeMap<_, _>>()
    });
    let changed = old.iter().chain(&new).filter(|(id, _)| old.get(*id) != new.get(*id)).map(|(_, it)| *it);
    let template = |it: &Element| new.get(&it.attr("template")).or(old.get(&it.attr("template"))).copied();
    changed.filter_map(|it| lint::agent(template(it).unwrap_or(it))).collect()
}

pub(super) fn with_marks(names: SecretNames, agents: &Agents) -> SecretNames {
    let parameters = agents.described.values().flat_map(|agent| &agent.parameters);
    names.with(parameters.filter(|it| it.is_private).map(|it| it.name.as_str()))
}

/// Collects secret names, also of resources that have no history because they are new or deleted.
pub struct SecretFinder {
    names: SecretNames,
    asked: BTreeSet<AgentName>,
}

impl SecretFinder {
    pub const fn new(names: SecretNames) -> SecretFinder {
        SecretFinder { names, asked: BTreeSet::new() }
    }

    /// Returns the names to mask in the differences of two CIBs.
    pub fn for_change(&mut self, old: &Element, new: &Element) -> &SecretNames {
        let mut agents = changed_agents(old, new);
        agents.retain(|agent| self.asked.insert(agent.clone()));
        self.names = with_marks(std::mem::take(&mut self.names), &look_up_named(new, agents));
        &self.names
    }
}

/// Fetches the meta-data of some agents, which need not be in the CIB yet.
pub fn look_up_named(cib: &Element, names: BTreeSet<AgentName>) -> Agents {
    let mut agents = Agents { is_cluster_node: is_cluster_node(cib), ..Agents::default() };
    let Ok(runtime) = tokio::runtime::Builder::new_current_thread().enable_all().build() else {
        return agents;
    };
    let (finder, catalogue) = (Finder::from_environment(), Catalogue::new(Finder::from_environment()));
    let mut by_class: BTreeMap<Standard, Vec<AgentName>> = BTreeMap::new();
    runtime.block_on(async {
        for name in names {
            let Some(standard) = Standard::named(&name.0) else { continue };
            let (provider, kind) = (name.1.as_deref().unwrap_or_default(), name.2.as_str());
            if let Ok(description) = catalogue.agent(standard, provider, kind).await {
                let agent =
                    Agent { recommendations: advised(&description), parameters: parameters(&description) };
                agents.described.insert(name, agent);
            } else if !standard.has(&finder, provider, kind).await && !is_built_in(&name) {
                let others = match by_class.entry(standard) {
                    Entry::Occupied(entry) => entry.into_mut(),
                    Entry::Vacant(entry) => entry.insert(installed(standard, &finder).await),
                };
                // Without systemd's list, nothing is known about a unit.
                let is_unit = matches!(standard, Standard::Systemd | Standard::Service);
                if !is_unit || Standard::Systemd.is_available(&finder).await {
                    agents.missing.insert(name, others.clone());
                }
            }
        }
    });
    agents
}

/// The controller implements remote connections; the file only holds their meta-data.
fn is_built_in(name: &AgentName) -> bool {
    lint::agent_label(name) == "ocf:pacemaker:remote"
}

async fn installed(standard: Standard, finder: &Finder) -> Vec<AgentName> {
    let name = |provider: Option<&String>, kind| (standard.as_str().to_owned(), provider.cloned(), kind);
    if !standard.has_providers() {
        return standard.agents(finder, None).await.into_iter().map(|kind| name(None, kind)).collect();
    }
    let mut all = Vec::new();
    for provider in finder.ocf_providers() {
        all.extend(finder.ocf_agents(&provider).into_iter().map(|kind| name(Some(&provider), kind)));
    }
    all
}

/// Compares the host name with the nodes' names, both without their domains.
fn is_cluster_node(cib: &Element) -> bool {
    let short = |name: &str| name.trim().split('.').next().unwrap_or_default().to_lowercase();
    let host = compat::host_name();
    let nodes = cib.descend(&["configuration", "nodes"]).into_iter().flat_map(Element::elements);
    nodes.filter_map(|node| node.attr("uname")).any(|name| short(name) == short(&host))
}

/// OCF 1.1 marks a replaced parameter with `<deprecated><replaced-with>`; fence agents use the attributes `deprecated`
/// and `obsoletes`.
pub fn parameters(agent: &Description) -> Vec<Parameter> {
    let all = || agent.xml.child("parameters").into_iter().flat_map(|list| list.elements_named("parameter"));
    let read = |xml: &Element| {
        let declared = agent.parameter(xml.attr("name")?)?;
        let is_deprecated = xml.child("deprecated").is_some()
            || xml.attr("deprecated").and_then(model::parse_bool) == Some(true);
        let has_default = declared.default.as_ref().is_some_and(|default| !default.is_empty());
        let is_replaced = |old: &&Element| {
            let mut successors = old.child("deprecated").into_iter().flat_map(Element::elements);
            successors.any(|successor| successor.attr("name") == Some(declared.name.as_str()))
        };
        let replaces =
            all().filter(is_replaced).filter_map(|old| old.attr("name")).chain(xml.attr("obsoletes"));
        let options = xml.child("content").into_iter().flat_map(|content| content.elements_named("option"));
        Some(Parameter {
            name: declared.name.clone(),
            is_required: declared.required && !has_default && !is_deprecated,
            is_private: declared.private,
            replaces: replaces.map(str::to_owned).collect(),
            choices: options.filter_map(|option| option.attr("value")).map(str::to_owned).collect(),
            kind: xml
                .child("content")
                .and_then(|content| content.attr("type"))
                .unwrap_or_default()
                .to_owned(),
            default: declared.default.clone(),
            description: ["longdesc", "shortdesc"]
                .map(|name| xml.child(name).map(|it| it.text().to_string()).unwrap_or_default())
                .join(" "),
        })
    };
    all().filter_map(read).collect()
}

/// If an agent lists an action more than once, the smallest values apply.
fn advised(agent: &Description) -> Vec<Recommendation> {
    let ms = |span: Option<Interval>| span.and_then(|span| i64::try_from(span.as_ms()).ok());
    let mut all: Vec<Recommendation> = Vec::new();
    for action in &agent.actions {
        let (timeout_ms, interval_ms) = (ms(action.timeout), ms(action.interval).filter(|&ms| ms > 0));
        match all.iter_mut().find(|known| known.action == action.name) {
            Some(known) => {
                known.timeout_ms = known.timeout_ms.min(timeout_ms);
                known.interval_ms = known.interval_ms.min(interval_ms);
            }
            None => all.push(Recommendation { action: action.name.clone(), timeout_ms, interval_ms }),
        }
    }
    all
}
