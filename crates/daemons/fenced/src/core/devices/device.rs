// SPDX-License-Identifier: GPL-2.0-or-later
//! A fence device: its targets, its capabilities, and the actions that this node may run with it.

use super::parameters::HostCheck;
use fencing_topology::plugs::host_map;
use messages::execd::Parameters;
use messages::fencer::{self, ActionLimits, PeerDevice, RemapLimits, SupportFlags};
use model::options::fencing as parameter;
use model::{Instant, NodeName};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

/// The lifetime of a cached target list. Also the time for which a device is avoided after its host check timed out.
const LIST_AGE: Duration = Duration::from_secs(60);

/// A fence agent's capabilities, from its metadata.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Capabilities {
    /// `list`, `status`, `reboot` and `on`, and whether `on` is to be done when a node joins.
    pub flags: SupportFlags,
    /// Actions that only the target itself can do.
    pub on_target: Vec<String>,
    /// The parameter that names the target.
    pub host_argument: Option<String>,
}

#[derive(Clone, Debug)]
pub(super) struct Device {
    pub id: String,
    pub agent: String,
    pub namespace: Option<String>,
    pub parameters: Parameters,
    /// The agent's capabilities, and the source of the registration.
    pub flags: SupportFlags,
    pub on_target: Vec<String>,
    pub host_argument: Option<String>,
    /// Node to plug, from `pcmk_host_map`.
    pub aliases: BTreeMap<String, String>,
    /// The targets from the configuration or from `list`.
    pub targets: Vec<String>,
    /// The time of the last successful `list`.
    pub listed: Option<Instant>,
    /// Whether `list` has failed, so that the host check falls back to `status`.
    pub cannot_list: bool,
    /// The time at which the last host check timed out, if it did.
    pub hung: Option<Instant>,
    /// Jobs that wait for their turn.
    pub queue: VecDeque<u64>,
    /// The CIB has changed and may not have it any more.
    pub stale: bool,
}

impl Device {
    pub fn new(device: fencer::Device) -> Device {
        let parameters = device.parameters;
        let text = |name: &str| parameters.get(name).map(String::as_str).unwrap_or_default();
        let aliases = host_map(text(parameter::PCMK_HOST_MAP.name()));
        let mut targets = agents::fence::targets(text(parameter::PCMK_HOST_LIST.name()));
        targets.extend(aliases.keys().cloned());
        let mut flags = SupportFlags::default();
        if device.provides.as_deref() == Some("unfencing") {
            flags.insert(SupportFlags::AUTO_UNFENCE);
        }
        Device {
            id: device.id,
            agent: device.agent,
            namespace: device.namespace,
            flags,
            on_target: Vec::new(),
            host_argument: None,
            aliases,
            targets,
            listed: None,
            cannot_list: false,
            hung: None,
            queue: VecDeque::new(),
            stale: false,
            parameters,
        }
    }

    /// Applies the agent's metadata. Unfencing that the configuration requires stays required.
    pub fn learn(&mut self, capabilities: &Capabilities) {
        self.flags.insert(capabilities.flags);
        self.on_target.clone_from(&capabilities.on_target);
        self.host_argument.clone_from(&capabilities.host_argument);
        if !self.has_static_targets() {
            self.targets.clear();
        }
    }

    fn has_static_targets(&self) -> bool {
        self.host_check() == HostCheck::Static
    }

    /// Whether agent and parameters are equal, ignoring meta-attributes and the feature set.
    pub fn is_equal(&self, other: &fencer::Device) -> bool {
        let relevant = |parameters: &Parameters| -> Vec<(String, String)> {
            let own = |name: &str| !model::is_meta(name) && name != "crm_feature_set";
            let all = parameters.iter().filter(|(name, _)| own(name));
            all.map(|(name, value)| (name.clone(), value.clone())).collect()
        };
        self.agent == other.agent && relevant(&self.parameters) == relevant(&other.parameters)
    }

    /// Returns a node's plug from `pcmk_host_map`.
    pub fn alias(&self, target: &str) -> Option<&str> {
        let found = self.aliases.iter().find(|(node, _)| NodeName::same(node, target));
        found.map(|(_, alias)| alias.as_str())
    }

    /// Whether the node, or its plug for a dynamic list, is among the targets.
    pub fn has_target(&self, target: &str) -> bool {
        let named = |name: &str| self.targets.iter().any(|known| NodeName::same(known, name));
        match self.host_check() {
            HostCheck::Dynamic => named(self.alias(target).unwrap_or(target)),
            _ => named(target),
        }
    }

    pub fn list_is_fresh(&self, now: Instant) -> bool {
        self.listed.is_some_and(|listed| now < listed + LIST_AGE)
    }

    /// Whether a host check has timed out recently.
    pub fn is_hung(&self, now: Instant) -> bool {
        self.hung.is_some_and(|hung| now < hung + LIST_AGE)
    }

    /// Whether this node may run the action on the target, ignoring remapping.
    pub fn is_allowed(&self, action: &str, target: &str, local: &str, allow_self: bool) -> bool {
        let is_self = NodeName::same(target, local);
        if self.on_target.iter().any(|known| known == action) { is_self } else { allow_self || !is_self }
    }

    /// Whether this node may run the action or a part of its remapping. A reboot may become `off` and `on`, and the
    /// target can never run that `on`.
    pub fn is_allowed_somehow(&self, action: &str, target: &str, local: &str, allow_self: bool) -> bool {
        self.is_allowed(action, target, local, allow_self)
            || (action == "reboot"
                && (self.is_allowed("off", target, local, allow_self)
                    || self.is_allowed("on", target, local, false)))
    }

    /// Returns the action to execute: `off` for a reboot that the agent does not support.
    pub fn real_action<'a>(&self, action: &'a str) -> &'a str {
        if action == "reboot" && !self.flags.has(SupportFlags::REBOOT) { "off" } else { action }
    }

    pub fn is_required(&self, action: &str) -> bool {
        action == "on" && self.flags.has(SupportFlags::AUTO_UNFENCE)
    }

    fn limits(&self, action: &str, target: Option<&str>) -> ActionLimits {
        ActionLimits {
            timeout_s: self.timeout_s(action).filter(|timeout| *timeout > 0),
            delay_max_s: self.delay_max_s(action),
            delay_base_s: self.delay_base_s(action, target),
            required: self.is_required(action),
            disallowed: false,
        }
    }

    /// Builds the device's entry in a query reply. Without a target, it includes the parameters.
    pub fn describe(&self, action: &str, target: Option<&str>, local: &str, allow_self: bool) -> PeerDevice {
        let disallowed = |action: &str, allow_self: bool| {
            target.is_some_and(|target| !self.is_allowed(action, target, local, allow_self))
        };
        let real = self.real_action(action);
        let mut limits = self.limits(real, target);
        let mut remap = None;
        if action == "reboot" {
            limits.disallowed = disallowed(real, allow_self);
            remap = Some(RemapLimits {
                off: ActionLimits { disallowed: disallowed("off", allow_self), ..self.limits("off", target) },
                on: ActionLimits { disallowed: disallowed("on", false), ..self.limits("on", target) },
            });
        }
        PeerDevice {
            id: self.id.clone(),
            agent: self.agent.clone(),
            namespace: self.namespace.clone(),
            flags: self.flags,
            limits,
            remap,
            parameters: target.is_none().then(|| self.parameters.clone()),
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// Creates a device with these parameters.
    pub fn device(parameters: &[(&str, &str)]) -> Device {
        let parameters = parameters.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        Device::new(fencer::Device {
            id: "f".into(),
            agent: "fence_x".into(),
            namespace: None,
            provides: None,
            parameters: parameters.collect(),
        })
    }

    #[test]
    fn targets_are_those_of_list_and_map() {
        let listed = device(&[("pcmk_host_list", "n1 n2,n3"), ("pcmk_host_map", "n4:7")]);
        assert!(listed.has_target("N2") && listed.has_target("n4") && !listed.has_target("n5"));
        assert!(!listed.has_target("7"), "that is a plug");
        assert_eq!(listed.alias("N4"), Some("7"));
    }

    #[test]
    fn a_target_cannot_turn_itself_on() {
        let device = device(&[]);
        assert!(device.is_allowed("off", "n1", "n1", true) && !device.is_allowed("off", "n1", "n1", false));
        assert!(!device.is_allowed_somehow("reboot", "n1", "n1", false));
        let told = device.describe("reboot", Some("n1"), "n1", true);
        assert!(told.remap.is_some_and(|remap| !remap.off.disallowed && remap.on.disallowed));
    }
}
