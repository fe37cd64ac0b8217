// SPDX-License-Identifier: GPL-2.0-or-later
//! Parses and validates the `pcmk_*` parameters of a fence device, which configure the fencer and not the agent.
//!
//! The rules are those of "Special Instance Attributes for Fencing Resources" in Pacemaker Explained.

use super::device::Device;
use fencing_topology::plugs::{host_and_plug, host_pairs};
use messages::execd::Parameters;
use messages::fencer::{SupportFlags, is_fencing_action};
use model::options::fencing as parameter;
use model::{Interval, NodeName};

/// `pcmk_host_check`: the way to determine which nodes a device can fence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum HostCheck {
    /// Any node.
    None,
    /// The nodes in `pcmk_host_list` and `pcmk_host_map`.
    Static,
    /// The nodes that the `list` action returns.
    Dynamic,
    /// The nodes for which the `status` action reports on or off.
    Status,
    /// An unknown value.
    Invalid(String),
}

impl HostCheck {
    fn read(text: &str) -> HostCheck {
        match text.to_ascii_lowercase().as_str() {
            "none" => HostCheck::None,
            "static-list" => HostCheck::Static,
            "dynamic-list" => HostCheck::Dynamic,
            "status" => HostCheck::Status,
            _ => HostCheck::Invalid(text.to_owned()),
        }
    }
}

impl Device {
    fn own(&self, name: &str) -> Option<&str> {
        self.parameters.get(name).map(String::as_str)
    }

    pub fn host_check(&self) -> HostCheck {
        let is_configured = || {
            self.own(parameter::PCMK_HOST_LIST.name()).or(self.own(parameter::PCMK_HOST_MAP.name())).is_some()
        };
        match self.own(parameter::PCMK_HOST_CHECK.name()) {
            Some(text) => HostCheck::read(text),
            None if is_configured() => HostCheck::Static,
            None if self.flags.has(SupportFlags::LIST) && !self.cannot_list => HostCheck::Dynamic,
            None if self.flags.has(SupportFlags::STATUS) => HostCheck::Status,
            None => HostCheck::None,
        }
    }

    /// Returns `pcmk_ACTION_timeout`; `None` if it is unset or invalid.
    pub fn timeout_s(&self, action: &str) -> Option<u32> {
        let text = self.own(&format!("pcmk_{}_timeout", self.real_action(action)))?;
        let timeout: Interval = text.parse().ok()?;
        u32::try_from(timeout.as_ms().div_ceil(1000)).ok()
    }

    /// Returns the number of attempts (`pcmk_ACTION_retries`).
    pub fn tries(&self, action: &str) -> u32 {
        let text = self.own(&format!("pcmk_{}_retries", self.real_action(action)));
        // All actions have the same default.
        let default = u32::try_from(parameter::REBOOT.retries.default_value()).unwrap_or_default();
        text.and_then(|text| text.trim().parse().ok()).unwrap_or(default).max(1)
    }

    /// Returns the limit on concurrent actions; `None` for unlimited.
    pub fn limit(&self) -> Option<usize> {
        match self.own(parameter::PCMK_ACTION_LIMIT.name()).and_then(|text| text.trim().parse::<i64>().ok()) {
            Some(limit) if limit < 0 => None,
            Some(limit) if limit > 0 => usize::try_from(limit).ok(),
            _ => usize::try_from(parameter::PCMK_ACTION_LIMIT.default_value()).ok(),
        }
    }

    pub fn delay_max_s(&self, action: &str) -> u32 {
        self.own(parameter::PCMK_DELAY_MAX.name())
            .filter(|_| is_fencing_action(action))
            .map(span_s)
            .unwrap_or_default()
    }

    /// Returns `pcmk_delay_base`, which is one duration or one for each node: `n1:5s;n2:0`.
    pub fn delay_base_s(&self, action: &str, target: Option<&str>) -> u32 {
        let Some(text) = self.own(parameter::PCMK_DELAY_BASE.name()).filter(|_| is_fencing_action(action))
        else {
            return 0;
        };
        let of_target = |target: &str| {
            let pairs = text.split([';', ' ', '\t']).filter_map(|pair| pair.split_once(':'));
            pairs.into_iter().find(|(node, _)| NodeName::same(node, target)).map(|(_, span)| span)
        };
        span_s(target.filter(|_| text.contains(':')).and_then(of_target).unwrap_or(text))
    }
}

fn span_s(text: &str) -> u32 {
    let span = text.trim().parse::<Interval>().unwrap_or_default();
    u32::try_from(span.as_secs()).unwrap_or(u32::MAX)
}

/// Returns a warning for each invalid parameter, with the expected form and the fallback. A typo would otherwise show
/// only when a node has to be fenced.
pub(super) fn parameter_warnings(parameters: &Parameters) -> Vec<String> {
    let mut parameter_warnings = Vec::new();
    let mut complain = |name: &str, value: &str, expected: &str| {
        parameter_warnings.push(format!("{name} is '{value}', expected {expected}"));
    };
    for (name, value) in parameters.iter().filter(|(name, _)| name.starts_with("pcmk_")) {
        let is_span = || value.trim().parse::<Interval>().is_ok();
        let is_number = || value.trim().parse::<i64>().is_ok();
        match name.as_str() {
            "pcmk_host_check" if matches!(HostCheck::read(value), HostCheck::Invalid(_)) => {
                complain(
                    name,
                    value,
                    "static-list, dynamic-list, status or none: the device cannot fence any node",
                );
            }
            "pcmk_host_map" => {
                for pair in host_pairs(value).iter().filter(|pair| host_and_plug(pair).is_none()) {
                    complain(name, pair, "NODE:PLUG pairs separated by semicolons: ignoring this entry");
                }
            }
            "pcmk_delay_base" if !is_span() && !value.contains(':') => {
                complain(
                    name,
                    value,
                    "a duration such as 5s, or NODE:DURATION for each node: using no delay",
                );
            }
            "pcmk_delay_max" if !is_span() => complain(name, value, "a duration such as 5s: using no delay"),
            "pcmk_action_limit" if !is_number() => complain(name, value, "a number: using 1"),
            _ if name.ends_with("_timeout") && !is_span() => {
                complain(name, value, "a duration such as 60s: ignoring it");
            }
            _ if name.ends_with("_retries") && !is_number() => {
                complain(name, value, "a number: using 2");
            }
            _ => {}
        }
    }
    let of = |name: &str| parameters.get(name).and_then(|text| text.trim().parse::<Interval>().ok());
    if let (Some(base), Some(max)) =
        (of(parameter::PCMK_DELAY_BASE.name()), of(parameter::PCMK_DELAY_MAX.name()))
        && base > max
        && !max.is_zero()
    {
        let (base, max) = (base.as_secs(), max.as_secs());
        parameter_warnings.push(format!(
            "pcmk_delay_base ({base}s) is larger than pcmk_delay_max ({max}s): using the maximum"
        ));
    }
    parameter_warnings
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::core::devices::device::tests::device;

    #[test]
    fn hosts_are_static_if_configured_else_as_the_agent_can() {
        let mut plain = device(&[]);
        assert_eq!(plain.host_check(), HostCheck::None);
        plain.flags.insert(SupportFlags::STATUS);
        assert_eq!(plain.host_check(), HostCheck::Status);
        plain.flags.insert(SupportFlags::LIST);
        assert_eq!(plain.host_check(), HostCheck::Dynamic);
        for (name, value, expected) in [
            ("pcmk_host_list", "n1", HostCheck::Static),
            ("pcmk_host_map", "n1:1", HostCheck::Static),
            ("pcmk_host_check", "Dynamic-List", HostCheck::Dynamic),
            ("pcmk_host_check", "guess", HostCheck::Invalid("guess".into())),
        ] {
            assert_eq!(device(&[(name, value)]).host_check(), expected, "{name}={value}");
        }
    }

    #[test]
    fn timeouts_delays_tries_and_limits_are_read() {
        let mut device = device(&[
            ("pcmk_off_timeout", "1500ms"),
            ("pcmk_delay_base", "n1:5s;n2:0"),
            ("pcmk_delay_max", "9s"),
            ("pcmk_off_retries", "4"),
            ("pcmk_reboot_retries", "7"),
            ("pcmk_action_limit", "-1"),
        ]);
        assert_eq!((device.timeout_s("off"), device.timeout_s("monitor")), (Some(2), None));
        // An agent that cannot reboot turns off.
        assert_eq!((device.timeout_s("reboot"), device.tries("reboot")), (Some(2), 4));
        device.flags.insert(SupportFlags::REBOOT);
        assert_eq!((device.timeout_s("reboot"), device.tries("reboot")), (None, 7));
        let base = |target| device.delay_base_s("off", Some(target));
        assert_eq!((base("n1"), base("N1"), base("n2"), base("n3")), (5, 5, 0, 0));
        assert_eq!((device.delay_max_s("off"), device.delay_max_s("monitor")), (9, 0));
        assert_eq!((device.tries("off"), device.tries("on"), device.limit()), (4, 2, None));
    }

    #[test]
    fn each_action_has_its_own_command_timeout_and_tries() {
        let actions = ["reboot", "off", "on", "list", "monitor", "status"];
        for configured in actions {
            let [command, timeout, retries] =
                ["action", "timeout", "retries"].map(|what| format!("pcmk_{configured}_{what}"));
            let mut device = device(&[(&command, "other"), (&timeout, "7s"), (&retries, "5")]);
            device.flags.insert(SupportFlags::REBOOT);
            for action in actions {
                let call = agents::fence::Call {
                    agent: &device.agent,
                    action,
                    target: None,
                    alias: None,
                    parameters: &device.parameters,
                    host_argument: None,
                    timeout_ms: 0,
                };
                let (_, sent) = agents::fence::options(&call).remove(0);
                let expected = if action == configured { ("other", Some(7), 5) } else { (action, None, 2) };
                assert_eq!((&*sent, device.timeout_s(action), device.tries(action)), expected);
            }
        }
    }

    #[test]
    fn invalid_parameters_are_reported() {
        let told = |name: &str, value: &str| {
            parameter_warnings(&[(name.to_owned(), value.to_owned())].into()).join(", ")
        };
        for (name, value) in [
            ("pcmk_host_check", "guess"),
            ("pcmk_host_map", "n1:1;n2"),
            ("pcmk_delay_base", "soon"),
            ("pcmk_delay_max", "soon"),
            ("pcmk_action_limit", "all"),
            ("pcmk_reboot_timeout", "long"),
            ("pcmk_list_retries", "often"),
        ] {
            let wrong = if name == "pcmk_host_map" { "n2" } else { value };
            assert!(told(name, value).starts_with(&format!("{name} is '{wrong}', expected ")), "{name}");
        }
        for (name, value) in [
            ("pcmk_host_map", "n1:1;n2:2"),
            ("pcmk_delay_base", "n1:5s;n2:0"),
            ("pcmk_off_timeout", "PT1M"),
            ("timeout", "whatever the agent likes"),
        ] {
            assert_eq!(told(name, value), "", "{name}");
        }
        let delays = [("pcmk_delay_base", "2"), ("pcmk_delay_max", "1")];
        let delays = delays.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        assert_eq!(
            parameter_warnings(&delays),
            ["pcmk_delay_base (2s) is larger than pcmk_delay_max (1s): using the maximum"]
        );
    }
}
