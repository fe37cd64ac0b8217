// SPDX-License-Identifier: GPL-2.0-or-later
//! The part of the CIB that decides which resources the executors watch for events, which they check, and which they guard.
//!
//! Operations do not carry their resource's meta-attributes, and a monitor keeps running when its resource becomes
//! unmanaged. So the controller reads the configuration, and the scheduler resolves inheritance, defaults and rules.

use super::{Site, guarded_units};
use messages::execd::{WatchOverride, WatchPolicy};
use model::check::{self, Supervision};
use model::options::{cluster, meta};
use model::{NodeName, WallTime, parse_bool};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use xml::Element;

/// Selects the configuration, and the transient attributes of nodes that may be in maintenance.
pub(super) const XPATH: &str = "/cib/configuration \
    | /cib/status/node_state/transient_attributes[instance_attributes/nvpair[@name='maintenance']]";

/// The interval at which rules with dates are evaluated again.
const DATE_RECHECK_INTERVAL: Duration = Duration::from_secs(60);

/// The result of evaluating [`XPATH`].
#[derive(Clone, Debug, Default)]
pub(super) struct WatchConfig {
    maintenance_mode: bool,
    has_unmanaged: bool,
    /// The nodes with the permanent attribute `maintenance`.
    maintenance_names: BTreeSet<NodeName>,
    /// IDs of the nodes with the transient attribute `maintenance`.
    maintenance_ids: BTreeSet<String>,
    overrides: BTreeMap<String, WatchOverride>,
    supervised: BTreeMap<String, Supervision>,
    has_units: bool,
    /// The IDs of each guarded unit's resources.
    guarded: BTreeMap<String, Vec<String>>,
    /// IDs of the `<nvpair>` elements for which [`is_override`] holds.
    override_ids: BTreeSet<String>,
    /// The time after which a rule may change the result.
    pub recheck_after: Option<Duration>,
}

impl WatchConfig {
    pub fn read(matches: &Element, now: WallTime, zone: &rules::LocalTime) -> WatchConfig {
        let ids = |element| overrides_in(element).filter_map(Element::id).map(str::to_owned);
        let mut config = WatchConfig { override_ids: ids(matches).collect(), ..WatchConfig::default() };
        let Some(configuration) = configuration_in(matches) else { return config };
        config.has_units = guarded_units::has_units(configuration);
        // Many clusters have neither, and their configuration need not be unpacked.
        if config.override_ids.is_empty() && !config.has_units {
            return config;
        }
        for attributes in matches.elements_named("transient_attributes") {
            if overrides_in(attributes).any(|pair| pair.attr("name") == Some(meta::MAINTENANCE.name())) {
                config.maintenance_ids.extend(attributes.id().map(str::to_owned));
            }
        }
        let sections = configuration.elements().filter(|section| section.name() != "constraints").cloned();
        let configuration = Element::new("configuration").with_children(sections);
        let has_dates = configuration.descendants().any(|element| element.name() == "date_expression");
        config.recheck_after =
            (has_dates && !config.override_ids.is_empty()).then_some(DATE_RECHECK_INTERVAL);
        let (cluster, _) = scheduler::unpack(&zone.cib_of(configuration, now), now);
        config.guarded = guarded_units::of(&cluster);
        config.maintenance_mode = cluster.options.maintenance_mode;
        let in_maintenance = cluster.nodes.iter().filter(|node| meta::MAINTENANCE.get(&node.attributes));
        config.maintenance_names = in_maintenance.map(|node| node.name.clone()).collect();
        for resource in cluster.resources.iter().filter(|resource| resource.agent.is_some()) {
            config.has_unmanaged |= !resource.state.managed;
            let setting = if !resource.state.managed || !meta::MONITOR_EVENTS.get(&resource.meta) {
                Some(WatchOverride::Off)
            } else {
                let path = meta::MONITOR_PID_FILE.configured(&resource.meta).filter(|path| !path.is_empty());
                path.map(|path| WatchOverride::PidFile(path.to_owned()))
            };
            config
                .overrides
                .extend(setting.map(|setting| (WatchPolicy::key(&resource.id).to_owned(), setting)));
        }
        for id in (0..cluster.resources.len()).map(scheduler::ResourceId::new) {
            let (resource, supervision) = (cluster.resource(id), cluster.supervision_of(id));
            if resource.agent.is_some() && resource.state.managed && supervision != Supervision::default() {
                config.supervised.insert(WatchPolicy::key(&resource.id).to_owned(), supervision);
            }
        }
        config
    }

    fn is_in_maintenance(&self, site: &Site) -> bool {
        self.maintenance_mode
            || self.maintenance_names.contains(&site.name)
            || self.maintenance_ids.contains(&site.id.to_string())
    }

    /// Whether only the cluster may start resources there.
    pub fn is_all_managed(&self, site: &Site) -> bool {
        !self.has_unmanaged && !self.is_in_maintenance(site)
    }

    pub fn resources_of(&self, unit: &str) -> Option<&[String]> {
        self.guarded.get(unit).map(Vec::as_slice)
    }

    pub fn policy_for(&self, site: &Site) -> WatchPolicy {
        if self.is_in_maintenance(site) {
            return WatchPolicy::default();
        }
        WatchPolicy {
            enabled: true,
            overrides: self.overrides.clone(),
            supervised: self.supervised.clone(),
            guarded: self.guarded.keys().cloned().collect(),
        }
    }

    /// Whether a `<change>` of a patchset may alter this result. Routine changes, such as of `target-role`, constraints
    /// and history, must not make every node read the configuration.
    pub fn is_affected_by(&self, change: &Element) -> bool {
        let path = change.attr("path").unwrap_or_default();
        let is_status = path.starts_with("/cib/status");
        if path.contains("/lrm[") || path.starts_with("/cib/configuration/constraints") {
            return false;
        }
        if overrides_in(change).next().is_some()
            || guarded_units::has_units(change)
            || self.has_units && guarded_units::alters_resources(change)
        {
            return true;
        }
        if self.override_ids.is_empty() {
            return false;
        }
        let last_step = path.rsplit('/').next().unwrap_or_default();
        if let Some(id) = last_step.strip_prefix("nvpair[@id='").and_then(|rest| rest.strip_suffix("']"))
            && self.override_ids.contains(id)
        {
            return true;
        }
        if is_status {
            return !self.maintenance_ids.is_empty() && change.attr("operation") == Some("delete");
        }
        let subject = change.child("change-result").unwrap_or(change).first_element();
        match subject {
            // The version numbers change with every update.
            Some(root) if root.name() == "cib" => false,
            // `is-managed=true` is no override, but may take precedence over one.
            Some(pair) if pair.name() == "nvpair" => pair.attr("name").is_none_or(is_relevant_name),
            // The deleted element may have been such a pair, and any other change may alter what is inherited.
            _ => true,
        }
    }
}

/// Returns the `<configuration>` among the matches of [`XPATH`]. A single match is not wrapped.
pub(super) fn configuration_in(matches: &Element) -> Option<&Element> {
    Some(matches).filter(|only| only.name() == "configuration").or_else(|| matches.child("configuration"))
}

fn overrides_in(element: &Element) -> impl Iterator<Item = &Element> {
    element.descendants().filter(|inner| inner.name() == "nvpair" && is_override(inner))
}

/// Returns the default of a boolean option that turns watching or guarding off.
fn boolean_default(name: &str) -> Option<bool> {
    let keys = [
        meta::IS_MANAGED,
        meta::MAINTENANCE,
        meta::MONITOR_EVENTS,
        meta::REFUSE_MANUAL_START,
        cluster::MAINTENANCE_MODE,
    ];
    keys.iter().find(|key| key.name() == name).map(|key| key.default_value())
}

fn is_relevant_name(name: &str) -> bool {
    boolean_default(name).is_some()
        || check::SETTINGS.contains(&name)
        || [meta::MONITOR_PID_FILE.name(), cluster::FENCING_DISARMED.name()].contains(&name)
}

/// Whether an `<nvpair>` gives a relevant option another value than its default.
fn is_override(pair: &Element) -> bool {
    let name = pair.attr("name").unwrap_or_default();
    match boolean_default(name) {
        Some(default) => pair.attr("value").and_then(parse_bool) != Some(default),
        None => is_relevant_name(name),
    }
}
