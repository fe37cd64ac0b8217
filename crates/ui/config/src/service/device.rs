// SPDX-License-Identifier: GPL-2.0-or-later
//! Adds and changes a fence device, and keeps the fencing levels of its nodes in step, as the shipped recipes have them.

use super::addition::{is_added, primitive, with_resource};
use super::edit::{apply, set_operation, with_settings};
use super::find::{Sort, cluster_nodes};
use super::pairs::{self, META, OPTIONS};
use super::setting::Setting;
use advice::lint::{self, AgentName, Agents, FenceTargets};
use diagnostics::{Failure, names};
use merge::safeguards::{DEVICE_MARK, devices_of};
use model::options::cluster::PRIORITY_FENCING_DELAY;
use model::options::fencing::{PCMK_HOST_LIST, PCMK_HOST_MAP};
use model::options::meta::FAILURE_TIMEOUT;
use model::{ExitCode, NodeName, WallTime};
use operations::core::pairs::with_option;
use xml::{Element, sanitized_id};

const WATCHDOG: &str = "watchdog";
pub(super) const WATCHDOG_AGENT: &str = "fence_watchdog";
pub(super) const TOPOLOGY: &str = "fencing-topology";

#[derive(Clone, Debug)]
pub(super) struct Target {
    node: NodeName,
    /// The device's own name for the node.
    plug: Option<String>,
}

impl Target {
    pub fn parse(text: &str) -> Result<Target, String> {
        let (node, plug) = text.split_once('=').map_or((text, None), |(node, plug)| (node, Some(plug)));
        if node.is_empty() || plug.is_some_and(|plug| plug.is_empty() || plug.contains(char::is_control)) {
            return Err(format!("{text:?} is neither NODE nor NODE=PLUG"));
        }
        Ok(Target { node: node.into(), plug: plug.map(str::to_owned) })
    }

    /// Returns its entry in `pcmk_host_map`, in which a backslash escapes a separator.
    fn mapping(&self) -> String {
        let escaped = |letter: char| match letter {
            ';' | ' ' => format!("\\{letter}"),
            _ => letter.to_string(),
        };
        format!(
            "{}:{}",
            self.node,
            String::from_iter(self.plug.as_deref().unwrap_or(&self.node).chars().map(escaped))
        )
    }
}

pub(super) fn agent_named(agent: &str) -> AgentName {
    ("stonith".to_owned(), None, agent.to_owned())
}

pub(super) struct Device<'d> {
    pub name: &'d str,
    /// Empty to leave them as they are.
    pub targets: &'d [Target],
    pub settings: &'d [Setting],
    pub agents: &'d Agents,
    /// Whether a target may be a node that has yet to join.
    pub takes_new_nodes: bool,
}

impl Device<'_> {
    pub fn added(&self, cib: &Element, agent: &str, now: WallTime) -> Result<Element, Failure> {
        let (mut device, settings) = (monitored(self.name, agent), self.all_settings(cib)?);
        if is_added(cib, Sort::Device, &device, &settings, self.agents)? {
            return Ok(cib.clone());
        }
        settings.iter().try_for_each(|setting| apply(&mut device, setting, self.agents))?;
        let mut new = with_resource(cib, device)?;
        let delay = PRIORITY_FENCING_DELAY.name();
        let options = cib.descend(&["configuration", "crm_config"]);
        // Two nodes that lose contact would switch each other off.
        if cluster_nodes(cib) == 2 && options.and_then(|it| pairs::get(it, OPTIONS, delay)).is_none() {
            new = with_option(&new, delay, Some("15s"));
        }
        self.with_levels(new, now)
    }

    pub fn changed(&self, cib: &Element, now: WallTime) -> Result<Element, Failure> {
        let new = with_settings(cib, self.name, &self.all_settings(cib)?, self.agents)?;
        if self.targets.is_empty() { Ok(new) } else { self.with_levels(new, now) }
    }

    fn all_settings(&self, cib: &Element) -> Result<Vec<Setting>, Failure> {
        let (list, map) = (PCMK_HOST_LIST.name(), PCMK_HOST_MAP.name());
        if let Some(setting) = self.settings.iter().find(|it| it.name == list || it.name == map) {
            return Err(Failure::usage(format_args!(
                "use --node NODE or --node NODE=PLUG in place of {}",
                setting.name
            )));
        }
        self.check_nodes(cib)?;
        let hosts = match self.targets {
            [] => return Ok(self.settings.to_vec()),
            all if all.iter().any(|target| target.plug.is_some()) => [
                Setting::new(list, ""),
                Setting::new(map, Vec::from_iter(all.iter().map(Target::mapping)).join(";")),
            ],
            all => {
                let nodes = Vec::from_iter(all.iter().map(|target| &*target.node));
                [Setting::new(list, nodes.join(" ")), Setting::new(map, "")]
            }
        };
        Ok([self.settings, &hosts].concat())
    }

    fn check_nodes(&self, cib: &Element) -> Result<(), Failure> {
        let nodes = cib.descend(&["configuration", "nodes"]).into_iter().flat_map(Element::elements);
        // A remote node may have an entry only in the status.
        let states = cib.child("status").into_iter().flat_map(Element::elements);
        let mut known = Vec::from_iter(nodes.chain(states).filter_map(|node| node.attr("uname")));
        known.sort_unstable();
        known.dedup();
        for (index, Target { node, .. }) in self.targets.iter().enumerate() {
            if !self.takes_new_nodes && !known.iter().any(|name| NodeName::same(name, node)) {
                return Err(Failure::new(
                    ExitCode::NOSUCH,
                    names::unknown("node", node, &known, known.join(", ")),
                )
                .with_detail("For a node that has yet to join, use --force"));
            }
            if self.targets[..index].iter().any(|earlier| earlier.node == *node) {
                return Err(Failure::usage(format_args!("the node {node} is given twice")));
            }
        }
        Ok(())
    }

    /// A node that has levels is fenced only by those, so the device joins them, ahead of the watchdog. A node gets its first levels if
    /// the watchdog counts as fencing: without them, a device that has lost its power would end the attempt.
    fn with_levels(&self, mut cib: Element, now: WallTime) -> Result<Element, Failure> {
        let devices = lint::fence_targets(&cib, now);
        let (watchdogs, devices): (Vec<_>, Vec<_>) =
            devices.iter().partition(|it| it.agent == WATCHDOG_AGENT);
        let watchdog = watchdogs.first().map_or(WATCHDOG, |device| &device.id);
        let mut levels = Vec::from_iter(
            cib.descend(&["configuration", TOPOLOGY]).into_iter().flat_map(Element::elements).cloned(),
        );
        let original = levels.clone();
        levels.retain(|level| {
            let is_dropped = |node: &str| self.targets.iter().all(|it| !NodeName::same(&it.node, node));
            !(devices_of(level).any(|id| id == self.name) && level.attr("target").is_some_and(is_dropped))
        });
        // New levels would override those for a pattern, and shut out a device whose nodes are not known.
        let may_begin = self.name != watchdog
            && lint::waits_for_watchdogs(&cib, now)
            && levels.iter().all(|level| level.attr("target").is_some())
            && devices.iter().all(|device| device.targets.is_some());
        for Target { node, .. } in self.targets {
            if levels.iter().any(|level| is_for(level, node)) {
                join(&mut levels, node, self.name, watchdog);
            } else if may_begin {
                let own = devices.iter().filter(|it| can_fence(it, node)).map(|it| it.id.as_str());
                let last = watchdogs.first().is_none_or(|it| can_fence(it, node)).then_some(watchdog);
                levels.extend((1..).zip(own.chain(last)).map(|(index, id)| level(node, index, id)));
            }
        }
        if levels == original {
            return Ok(cib);
        }
        if watchdogs.is_empty() && may_begin && levels.iter().flat_map(devices_of).any(|id| id == WATCHDOG) {
            cib = with_resource(&cib, monitored(WATCHDOG, WATCHDOG_AGENT))?;
        }
        cib.child_or_insert("configuration").child_or_insert(TOPOLOGY).set_children(levels);
        Ok(cib)
    }
}

/// Returns a device without parameters. It is tried again two minutes after a failure.
fn monitored(name: &str, agent: &str) -> Element {
    let mark = Element::new(META).with_attr("id", format!("{name}{DEVICE_MARK}"));
    let mut device = primitive(name, &agent_named(agent)).with_child(mark);
    pairs::set(&mut device, META, FAILURE_TIMEOUT.name(), "2min");
    set_operation(&mut device, "monitor", "interval", "60s");
    device
}

fn can_fence(device: &FenceTargets, node: &str) -> bool {
    device.targets.as_ref().is_none_or(|targets| targets.contains(&node.to_lowercase()))
}

fn is_for(level: &Element, node: &str) -> bool {
    level.attr("target").is_some_and(|target| NodeName::same(target, node))
}

fn level(node: &str, index: u32, device: &str) -> Element {
    Element::new("fencing-level")
        .with_attr("id", sanitized_id(&format!("fencing-{node}-{device}")))
        .with_attr("target", node)
        .with_attr("index", index)
        .with_attr("devices", device)
}

fn index_of(level: &Element) -> u32 {
    level.attr("index").and_then(|text| text.parse().ok()).unwrap_or(0)
}

/// Gives a device a level after the other devices of a node, unless it has one.
fn join(levels: &mut Vec<Element>, node: &str, device: &str, watchdog: &str) {
    let own = || levels.iter().filter(|level| is_for(level, node));
    if own().flat_map(devices_of).any(|id| id == device) {
        return;
    }
    let is_last_resort = |level: &Element| devices_of(level).eq([watchdog]);
    let index =
        own().filter(|level| !is_last_resort(level)).map(index_of).max().unwrap_or(0).saturating_add(1);
    for level in levels.iter_mut().filter(|level| is_for(level, node) && index_of(level) == index) {
        level.set_attr("index", index.saturating_add(1));
    }
    levels.push(level(node, index, device));
}
