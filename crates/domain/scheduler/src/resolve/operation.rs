// SPDX-License-Identifier: GPL-2.0-or-later
//! Evaluates operation meta-attributes: timeouts, delays and `on-fail` (Pacemaker Explained, "Resource Operations").

use super::Resolver;
use crate::parse::{
    RuleEffects, flag, interval_ms, parse_timestamp, rule_input, timeout_ms, unpack_blocks, whole_seconds,
};
use crate::{ConfigIssue, MetaKey, NodeId, NodeKind, Parameters, ResourceId, Task, Topic};
use model::options::fencing;
use model::{Interval, Role};
use rules::Input;
use std::sync::Arc;
use xml::Element;

const DEFAULT_TIMEOUT_MS: i64 = 20_000;

/// `on-fail`: the response to a failure, in order of increasing severity.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum OnFail {
    /// Treat the failure as a success.
    #[default]
    Ignore,
    /// Demote, and perhaps promote again.
    Demote,
    /// Stop and start, perhaps elsewhere.
    Restart,
    /// Fence the remote node, or else reconnect it.
    ResetRemote,
    /// Restart the resource's launcher.
    RestartContainer,
    /// Ban the resource from the node.
    Ban,
    /// Perform no further actions on the resource.
    Block,
    /// Stop the resource and keep it stopped.
    Stop,
    /// Put the node into standby.
    Standby,
    /// Fence the node.
    Fence,
}

impl Resolver<'_> {
    /// Returns the rule input for an operation.
    fn operation_input<'a>(&'a self, resource: ResourceId, task: &'a str, interval: u64) -> Input<'a> {
        let xml = &self.cluster.resource(resource).xml;
        Input {
            standard: xml.attr("class"),
            provider: xml.attr("provider"),
            agent: xml.attr("type"),
            operation: Some((task, Interval::from_ms(interval))),
            ..rule_input(self.cluster.now, &self.cluster.cib)
        }
    }

    /// Evaluates all meta-attributes of an operation.
    pub(crate) fn action_meta(
        &mut self,
        resource: ResourceId,
        node: Option<NodeId>,
        task: &Task,
        interval: u64,
        config: Option<&Element>,
    ) -> Parameters {
        let mut meta = Parameters::new();
        let mut effects = RuleEffects::since(self.report.recheck_by);
        let input = self.operation_input(resource, task, interval);
        let is_probe = interval == 0 && *task == Task::Monitor;
        if let Some(config) = config {
            unpack_blocks(config, "meta_attributes", &input, &mut effects, &mut meta);
            for attribute in config.attributes() {
                meta.insert(attribute.name().to_shared(), Arc::from(attribute.value()));
            }
        }
        if is_probe && !meta.contains_key(MetaKey::Timeout.name()) {
            let frequent = self.most_frequent_monitor(resource);
            if let Some(timeout) = frequent.as_ref().and_then(|op| op.attr("timeout")) {
                meta.insert(Arc::from(MetaKey::Timeout.name()), Arc::from(timeout));
            }
        }
        if let Some(defaults) = &self.cluster.defaults.operations {
            unpack_blocks(defaults, "meta_attributes", &input, &mut effects, &mut meta);
        }
        self.report.absorb(effects);
        meta.remove("id");
        if interval > 0 {
            meta.insert(Arc::from(MetaKey::Interval.name()), Arc::from(interval.to_string()));
        } else {
            meta.remove(MetaKey::Interval.name());
        }
        let fences = self
            .cluster
            .resource(resource)
            .agent
            .as_ref()
            .is_some_and(|a| a.class.eq_ignore_ascii_case("stonith"));
        if fences && (*task == Task::Start || is_probe) {
            let parameters = self.parameters(resource, node);
            if let Some(timeout) = parameters.get(fencing::MONITOR.timeout.name()) {
                meta.insert(Arc::from(MetaKey::Timeout.name()), timeout.clone());
            }
        }
        let timeout = meta.get(MetaKey::Timeout.name()).and_then(|t| timeout_ms(t)).filter(|&ms| ms > 0);
        let timeout = timeout.unwrap_or(DEFAULT_TIMEOUT_MS).min(i64::from(i32::MAX));
        meta.insert(Arc::from(MetaKey::Timeout.name()), Arc::from(timeout.to_string()));
        self.validate_on_fail(resource, task, config, &mut meta);
        self.set_start_delay(interval, config, &mut meta);
        meta
    }

    fn most_frequent_monitor(&self, resource: ResourceId) -> Option<Element> {
        let recurring = self.cluster.resource(resource).operations.iter().filter(|op| {
            op.attr("name") == Some("monitor")
                && interval_ms(op.attr("interval")) > 0
                && flag(op, "enabled") != Some(false)
        });
        // The first one wins a tie.
        recurring.min_by_key(|op| interval_ms(op.attr("interval"))).cloned()
    }

    fn set_start_delay(&mut self, interval: u64, config: Option<&Element>, meta: &mut Parameters) {
        let delay_ms = if let Some(delay) = meta.get(MetaKey::StartDelay.name()) {
            timeout_ms(delay).unwrap_or(0).clamp(0, i64::from(i32::MAX))
        } else if let Some(origin) = meta.get(MetaKey::IntervalOrigin.name()).filter(|_| interval > 0) {
            let Some(timestamp) = parse_timestamp(origin, self.cluster.now, &self.cluster.cib) else {
                let id = config.and_then(Element::id).unwrap_or("(missing ID)");
                let issue = format!(
                    "Ignoring 'interval-origin' for operation '{id}' because '{origin}' is not valid"
                );
                self.report.add_issue(ConfigIssue::error(issue).logged_by("unpack_interval_origin"));
                return;
            };
            let origin = timestamp;
            let interval_s = whole_seconds(interval).max(1);
            let past = (self.cluster.now.secs - origin) % interval_s;
            (if past <= 0 { -past } else { interval_s - past }) * 1000
        } else {
            return;
        };
        meta.insert(Arc::from(MetaKey::StartDelay.name()), Arc::from(delay_ms.to_string()));
    }

    fn validate_on_fail(
        &mut self,
        resource: ResourceId,
        task: &Task,
        config: Option<&Element>,
        meta: &mut Parameters,
    ) {
        let value = meta.get(MetaKey::OnFail.name()).map(|v| v.to_ascii_lowercase());
        let value = value.as_deref();
        let is_promoted_monitor = |op: &Element| {
            op.attr("name") == Some("monitor")
                && op.attr("role").is_some_and(|role| role.parse() == Ok(Role::Promoted))
                && interval_ms(op.attr("interval")) > 0
        };
        match (task, value) {
            (Task::Stop, Some("standby" | "demote" | "stop")) => {
                self.reset_on_fail(resource, task, meta);
            }
            (Task::Demote, None) => {
                for op in &self.cluster.resource(resource).operations {
                    let Some(on_fail) = op.attr("on-fail") else { continue };
                    let counts = is_promoted_monitor(op) && flag(op, "enabled") != Some(false);
                    if counts && !on_fail.eq_ignore_ascii_case("demote") {
                        meta.insert(Arc::from(MetaKey::OnFail.name()), Arc::from(on_fail));
                    }
                }
            }
            (Task::LrmDelete, other) if other != Some("ignore") => {
                meta.insert(Arc::from(MetaKey::OnFail.name()), Arc::from("ignore"));
            }
            (_, Some("demote")) => {
                let fits =
                    config.is_some_and(|op| op.attr("name") == Some("promote") || is_promoted_monitor(op));
                if !fits {
                    self.reset_on_fail(resource, task, meta);
                }
            }
            _ => {}
        }
        if let Some(value) = meta.get(MetaKey::OnFail.name()).cloned() {
            self.check_on_fail_value(resource, task, &value);
        }
    }

    /// Reports an `on-fail` value that is unknown, or that needs fencing while it is disabled.
    fn check_on_fail_value(&mut self, resource: ResourceId, task: &str, value: &str) {
        let id = self.cluster.resource(resource).id.clone();
        let issue = match &*value.to_ascii_lowercase() {
            "fence" if !self.cluster.options.fencing_enabled => format!(
                "Resetting 'on-fail' for {task} of {id} to 'stop' because 'fence' is not valid when fencing is disabled"
            ),
            "restart-container" | "block" | "fence" | "standby" | "ignore" | "nothing" | "migrate"
            | "stop" | "restart" | "demote" => return,
            _ => format!("Using default 'on-fail' for {task} of {id} because '{value}' is not valid"),
        };
        self.report.add_issue(
            ConfigIssue::error(issue)
                .on(value.eq_ignore_ascii_case("fence").then_some(Topic::FencingDisabled))
                .logged_by("pcmk__parse_on_fail"),
        );
    }

    fn reset_on_fail(&mut self, resource: ResourceId, task: &Task, meta: &mut Parameters) {
        let value = meta.remove(MetaKey::OnFail.name()).unwrap_or_default();
        let id = self.cluster.resource(resource).id.clone();
        let issue = match task {
            Task::Stop => format!(
                "Resetting 'on-fail' for {id} stop action to default value because '{value}' is not allowed for stop"
            ),
            _ => format!(
                "Resetting 'on-fail' for {id} {task} action to default value because 'demote' is not allowed for it"
            ),
        };
        self.report.add_issue(ConfigIssue::error(issue).logged_by("validate_on_fail"));
    }

    /// Returns the effective response to an operation's failure.
    pub(crate) fn on_fail(
        &mut self,
        resource: ResourceId,
        task: &Task,
        interval: u64,
        value: Option<&str>,
    ) -> OnFail {
        let fencing = self.cluster.options.fencing_enabled;
        let container = self.cluster.resource(resource).launcher.map(|_| OnFail::RestartContainer);
        // A dropped connection leaves the node unmonitored; a failed start or probe does not.
        let is_probe = *task == Task::Monitor && interval == 0;
        let drops = !is_probe
            && *task != Task::Start
            && self
                .cluster
                .remote_node_of(resource)
                .is_some_and(|node| self.cluster.node(node).kind == NodeKind::Remote);
        let managed = self.status.resource(resource).managed;
        if let Some(value) = value {
            self.check_on_fail_value(resource, task, value);
        }
        let configured = match value.map(str::to_ascii_lowercase).as_deref() {
            None => None,
            Some("restart-container") => container,
            Some("block") => Some(OnFail::Block),
            Some("fence") if fencing => Some(OnFail::Fence),
            Some("fence") => Some(OnFail::Stop),
            Some("standby") => Some(OnFail::Standby),
            Some("ignore" | "nothing") => Some(OnFail::Ignore),
            Some("migrate") => Some(OnFail::Ban),
            Some("stop") => Some(OnFail::Stop),
            Some("restart") => Some(OnFail::Restart),
            Some("demote") => Some(OnFail::Demote),
            Some(_) => None,
        };
        let configured = configured.filter(|_| !drops || managed);
        let reset = drops.then_some(if managed { OnFail::ResetRemote } else { OnFail::Stop });
        configured.or(container).or(reset).unwrap_or(match task {
            Task::Stop if fencing => OnFail::Fence,
            Task::Stop => OnFail::Block,
            _ => OnFail::Restart,
        })
    }

    /// Evaluates an operation's own instance attributes for a node.
    pub(crate) fn operation_parameters(&mut self, config: Option<&Element>, node: NodeId) -> Parameters {
        let mut parameters = Parameters::new();
        let Some(config) = config else { return parameters };
        let mut effects = RuleEffects::since(self.report.recheck_by);
        let input = Input {
            node_attributes: Some(&self.cluster.node(node).attributes),
            ..rule_input(self.cluster.now, &self.cluster.cib)
        };
        unpack_blocks(config, "instance_attributes", &input, &mut effects, &mut parameters);
        self.report.absorb(effects);
        parameters
    }
}
