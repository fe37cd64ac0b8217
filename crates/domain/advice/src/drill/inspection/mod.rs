// SPDX-License-Identifier: GPL-2.0-or-later
//! What each node has found of the resources that it may have to start, and what that means for a start.

mod candidate;

pub use candidate::{Candidate, candidates};

use super::{Finding, Readiness};
use model::status::base_name;
use scheduler::{Cluster, NodeId, ResourceId};
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// One node's report.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Inspection {
    /// By the primitive's ID, without an instance number.
    pub resources: BTreeMap<String, Checked>,
    /// The numbers of Corosync's links that are down; `None` if it did not say.
    pub dead_links: Option<BTreeSet<u8>>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Checked {
    pub is_active: bool,
    /// Its unit is enabled, although only one node may run it.
    pub starts_at_boot: bool,
    /// The text is a clause that names neither the resource nor the node.
    pub obstacle: Option<Finding>,
    /// The obstacle is only that no check shows whether its OCF agent could start it.
    pub is_untested: bool,
    /// By parameter.
    pub paths: BTreeMap<String, Path>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Path {
    pub name: String,
    pub exists: bool,
    /// Of a configuration file's content.
    pub digest: Option<String>,
}

/// The use of a path, by the name of its parameter. Meta-data has no type for paths.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    Configuration,
    /// A program or a device.
    Essential,
    /// A folder, which the agent might create.
    Data,
}

impl Purpose {
    /// `None` for what exists only while the resource runs, and for any other name.
    pub fn of(parameter: &str) -> Option<Purpose> {
        let name = parameter.to_lowercase();
        let has = |words: &[&str]| words.iter().any(|word| name.contains(word));
        match () {
            () if has(&["pid", "log", "sock", "tmp", "run", "lock", "state", "status"]) => None,
            () if has(&["conf", "cfg"]) => Some(Purpose::Configuration),
            () if has(&["bin", "exec", "dev", "httpd", "ctl", "command"]) => Some(Purpose::Essential),
            () => has(&["data", "dir"]).then_some(Purpose::Data),
        }
    }
}

/// Each node's report, or the reason why there is none.
#[derive(Clone, Debug, Default)]
pub struct Inspections(pub BTreeMap<String, Result<Inspection, String>>);

impl Inspections {
    /// Returns the links that are down anywhere, and whether all nodes have said.
    pub(super) fn dead_links(&self) -> (BTreeSet<u8>, bool) {
        let reports = || self.0.values().map(|it| it.as_ref().ok()?.dead_links.as_ref());
        (reports().flatten().flatten().copied().collect(), reports().all(|it| it.is_some()))
    }

    /// Finds what a lost node would start by itself when it returns.
    pub(super) fn at_boot(&self, node: &str) -> Vec<Finding> {
        let resources = self.0.get(node).into_iter().flatten().flat_map(|it| &it.resources);
        let finding = |(name, _)| {
            let text = format!(
                "the unit of {name} is enabled on {node}, so it would run twice when that node boots"
            );
            Finding::not_ready(text, "disable the unit there, with 'systemctl disable'")
        };
        resources.filter(|(_, it)| it.starts_at_boot).map(finding).collect()
    }

    /// Returns nothing if a primitive can be expected to start on a node.
    pub(super) fn judge_start(
        all: &Result<Inspections, String>,
        cluster: &Cluster,
        id: ResourceId,
        node: NodeId,
    ) -> Vec<Finding> {
        let (name, node) = (base_name(&cluster.resource(id).id), &*cluster.node(node).name);
        let all = match all {
            Ok(all) => &all.0,
            Err(why) => return vec![Finding::unknown(format!("the nodes were not checked: {why}"))],
        };
        let checked = match all.get(node) {
            Some(Err(why)) => return vec![Finding::unknown(format!("{node} was not checked: {why}"))],
            inspection => inspection.into_iter().flatten().find_map(|it| it.resources.get(name)),
        };
        let Some(checked) = checked else {
            return vec![Finding::unknown(format!("{name} was not checked on {node}"))];
        };
        let mut others =
            all.iter().filter_map(|(node, it)| Some((node, it.as_ref().ok()?.resources.get(name)?)));
        let working = others.find(|(_, it)| it.is_active && !checked.is_active);
        let differences = checked.paths.iter().filter_map(|(parameter, path)| {
            let (other, there) = working?;
            path.difference(Purpose::of(parameter)?, other, there.paths.get(parameter)?)
        });
        let in_full = |it: Finding| {
            let verb = if it.readiness == Readiness::NotReady { "would" } else { "may" };
            Finding { text: format!("{name} {verb} not start on {node}: {}", it.text), ..it }
        };
        // The same words for all resources of a node, so that a report has them once.
        let untested = checked.is_untested.then(|| {
            Finding::unknown(format!(
                "no start was tested on {node}: an agent's validate-all can change the node, so none is run"
            ))
        });
        let obstacle = checked.obstacle.clone().filter(|_| !checked.is_untested);
        obstacle.into_iter().chain(differences).map(in_full).chain(untested).collect()
    }
}

impl Path {
    /// Compares with the node `other`, where the resource works.
    fn difference(&self, purpose: Purpose, other: &str, there: &Path) -> Option<Finding> {
        if there.exists && !self.exists {
            let missing =
                Finding::not_ready(format!("{} is missing", self.name), format!("provide it as on {other}"));
            return Some(if purpose == Purpose::Data {
                Finding { readiness: Readiness::Unknown, ..missing }
            } else {
                missing
            });
        }
        let differs = self.name == there.name && self.digest.as_ref()? != there.digest.as_ref()?;
        differs.then(|| Finding::unknown(format!("{} differs from that on {other}", self.name)))
    }
}

impl Inspection {
    pub fn to_xml(&self) -> Element {
        let mut xml = Element::new("inspection");
        let links =
            self.dead_links.as_ref().map(|all| Vec::from_iter(all.iter().map(u8::to_string)).join(" "));
        xml.set_attr_opt("dead-links", links);
        for (id, checked) in &self.resources {
            let mut resource = Element::new("resource")
                .with_attr("id", id)
                .with_attr("active", checked.is_active)
                .with_attr("starts-at-boot", checked.starts_at_boot);
            if let Some(Finding { readiness, text, remedy }) = &checked.obstacle {
                resource.set_attr("result", readiness.as_str());
                resource.set_attr("obstacle", text);
                resource.set_attr("untested", checked.is_untested);
                resource.set_attr_opt("remedy", remedy.as_ref());
            }
            for (parameter, Path { name, exists, digest }) in &checked.paths {
                let mut path = Element::new("path")
                    .with_attr("id", parameter)
                    .with_attr("name", name)
                    .with_attr("exists", exists);
                path.set_attr_opt("digest", digest.as_ref());
                resource.push(path);
            }
            xml.push(resource);
        }
        xml
    }

    pub fn from_xml(xml: &Element) -> Inspection {
        let text = |it: &Element, name| it.attr(name).map(str::to_owned);
        let flag = |it: &Element, name| it.attr(name) == Some("true");
        let path = |it: &Element| {
            Some((
                text(it, "id")?,
                Path { name: text(it, "name")?, exists: flag(it, "exists"), digest: text(it, "digest") },
            ))
        };
        let resource = |it: &Element| {
            let readiness = Readiness::named(it.attr("result").unwrap_or_default());
            let checked = Checked {
                is_active: flag(it, "active"),
                is_untested: flag(it, "untested"),
                starts_at_boot: flag(it, "starts-at-boot"),
                obstacle: text(it, "obstacle").map(|clause| Finding {
                    readiness,
                    text: clause,
                    remedy: text(it, "remedy"),
                }),
                paths: it.elements_named("path").filter_map(path).collect(),
            };
            Some((text(it, "id")?, checked))
        };
        Inspection {
            resources: xml.elements_named("resource").filter_map(resource).collect(),
            dead_links: xml
                .attr("dead-links")
                .map(|all| all.split(' ').filter_map(|it| it.parse().ok()).collect()),
        }
    }
}
