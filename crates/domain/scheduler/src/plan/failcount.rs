// SPDX-License-Identifier: GPL-2.0-or-later
//! Fail counts, their expiry, and the migration threshold (Pacemaker Explained, "Failure Counts").

use super::{Report, Status};
use crate::parse::{integer, interval_ms, op_key, parse_score, whole_seconds};
use crate::{Cluster, ConfigIssue, NodeId, ResourceId};
use model::status::base_name;
use model::{Interval, Score, TransitionKey};
use node_state::OpRecord;
use xml::Element;

/// The failures to include in a count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FailCountScope {
    All,
    Unexpired,
}

/// Matches `PREFIX-NAME[:INSTANCE]#OPERATION_MILLISECONDS`.
fn is_failure_of(attribute: &str, prefix: &str, name: &str, unique: bool) -> bool {
    let rest = attribute.strip_prefix(prefix).and_then(|rest| rest.strip_prefix(name));
    let Some(rest) = rest else { return false };
    let rest = match rest.strip_prefix(':').filter(|_| !unique) {
        Some(instance) => {
            let digits = instance.bytes().take_while(u8::is_ascii_digit).count();
            if digits == 0 {
                return false;
            }
            &instance[digits..]
        }
        None => rest,
    };
    let Some(operation) = rest.strip_prefix('#') else { return false };
    operation.rsplit_once('_').is_some_and(|(task, interval)| {
        !task.is_empty() && !interval.is_empty() && interval.bytes().all(|b| b.is_ascii_digit())
    })
}

/// Returns the expected exit status; `None` if the entry has no transition key.
pub(crate) fn expected_rc(operation: &Element) -> Option<i32> {
    let key = operation.attr("transition-key")?;
    // An unparsable key is treated as expecting success.
    Some(TransitionKey::target_rc_of(key).map_or(0, |rc| rc.value()))
}

impl Status {
    /// Returns the fail count and the time of the last failure (zero if unknown). Disables a failure timeout that
    /// conflicts with `on-fail=block`.
    pub(crate) fn fail_count(
        &mut self,
        cluster: &Cluster,
        report: &mut Report,
        resource: ResourceId,
        node: NodeId,
        scope: FailCountScope,
        operation: Option<&Element>,
    ) -> (i32, i64) {
        let (mut count, last) = self.recorded_failures(cluster, resource, node);
        let timeout_ms = self.resource(resource).failure_timeout_ms;
        if count > 0 && timeout_ms > 0 && self.is_blocking_failure(cluster, resource, node, operation) {
            let (timeout, name) = (Interval::from_ms(timeout_ms).readable(), &cluster.resource(resource).id);
            let issue = format!(
                "Ignoring failure timeout ({timeout}) for {name} because it conflicts with on-fail=block"
            );
            report.add_issue(ConfigIssue::warning(issue).logged_by("pe_get_failcount"));
            self.resource_mut(resource).failure_timeout_ms = 0;
        }
        let timeout_ms = self.resource(resource).failure_timeout_ms;
        if scope == FailCountScope::Unexpired && count > 0 && last > 0 && timeout_ms > 0 {
            let timeout_s = whole_seconds(timeout_ms);
            if cluster.now.secs > last.saturating_add(timeout_s) || cluster.is_future_dated(last, timeout_s) {
                count = 0;
            }
        }
        (count, if count > 0 { last } else { 0 })
    }

    /// Returns the fail count, including expired failures, and the time of the last failure in seconds since the
    /// epoch (zero if unknown).
    pub(crate) fn recorded_failures(
        &self,
        cluster: &Cluster,
        resource: ResourceId,
        node: NodeId,
    ) -> (i32, i64) {
        if !cluster.has_failures(node) {
            return (0, 0);
        }
        let what = cluster.resource(resource);
        let unique = self.resource(resource).unique;
        let name = what.history_id.as_ref().unwrap_or(&what.id);
        let name = if unique { name } else { base_name(name) };
        let values = |prefix: &'static str| {
            let starts = ['#', ':'].into_iter().map(move |mark| format!("{prefix}{name}{mark}"));
            let candidates = starts.flat_map(|start| cluster.attributes_starting_with(node, start));
            candidates
                .filter(move |(attribute, _)| is_failure_of(attribute, prefix, name, unique))
                .map(|(_, value)| value)
        };
        let count = values("fail-count-").filter_map(parse_score).fold(Score::ZERO, |sum, count| sum + count);
        let last = values("last-failure-").filter_map(integer).fold(0, i64::max);
        (count.value(), last)
    }

    /// Returns whether the failed operation has `on-fail=block`. Such failures never expire.
    fn is_blocking_failure(
        &self,
        cluster: &Cluster,
        resource: ResourceId,
        node: NodeId,
        operation: Option<&Element>,
    ) -> bool {
        let what = cluster.resource(resource);
        let name = base_name(&what.id);
        let blocking = || what.operations.iter().filter(|op| op.attr("on-fail") == Some("block"));
        let Some(operation) = operation else {
            return blocking().any(|config| self.any_failure_in_history(cluster, name, node, config));
        };
        blocking().any(|config| is_matched_failure(name, config, operation))
    }

    fn any_failure_in_history(&self, cluster: &Cluster, name: &str, node: NodeId, config: &Element) -> bool {
        let interval = interval_ms(config.attr("interval"));
        let task = config.attr("name");
        cluster
            .node_history(&cluster.node(node).name)
            .flat_map(|resource| resource.elements_named("lrm_rsc_op"))
            .filter(|op| OpRecord(op).action() == task && OpRecord(op).interval().as_ms() == interval)
            .any(|op| is_matched_failure(name, config, op))
    }

    /// Returns the resource to ban and the fail count, if a primitive has reached its migration threshold on a node.
    pub(crate) fn threshold_reached(
        &mut self,
        cluster: &Cluster,
        report: &mut Report,
        id: ResourceId,
        node: NodeId,
    ) -> Option<(ResourceId, i32)> {
        let state = self.resource(id);
        let threshold = state.migration_threshold;
        if threshold == 0 || state.failure_ignored {
            return None;
        }
        let count = self.failures_of_all_in(cluster, report, id, node);
        let banned = if self.resource(id).unique { id } else { cluster.top_of(id) };
        if count <= 0 || count < threshold {
            return None;
        }
        let issue = format!(
            "{} cannot run on {} due to reaching migration threshold (clean up resource to allow again) | \
             failures={count} migration-threshold={threshold}",
            cluster.resource(banned).id,
            cluster.node(node).name
        );
        report.add_issue(ConfigIssue::state_warning(issue).logged_by("pcmk__threshold_reached"));
        Some((banned, count))
    }

    /// Sums the fail counts of a resource and, transitively, of the resources that it launches.
    fn failures_of_all_in(
        &mut self,
        cluster: &Cluster,
        report: &mut Report,
        id: ResourceId,
        node: NodeId,
    ) -> i32 {
        let (mut all, mut next, mut count) = (vec![id], 0, 0_i32);
        while let Some(&id) = all.get(next) {
            next += 1;
            count = count.saturating_add(
                self.fail_count(cluster, report, id, node, FailCountScope::Unexpired, None).0,
            );
            if !cluster.is_bundled(id) {
                let launched = &cluster.resource(id).launched;
                let new: Vec<ResourceId> = launched.iter().filter(|id| !all.contains(id)).copied().collect();
                all.extend(new);
            }
        }
        count
    }
}

fn is_matched_failure(name: &str, config: &Element, operation: &Element) -> bool {
    let task = config.attr("name").unwrap_or_default();
    let interval = interval_ms(config.attr("interval"));
    let actual = OpRecord(operation).interval().as_ms();
    let same_task = OpRecord(operation).action().is_some_and(|op| op.eq_ignore_ascii_case(task));
    if interval != actual || !same_task {
        return false;
    }
    let id = operation.id().unwrap_or_default();
    if id == op_key(name, "last_failure", 0) {
        return true;
    }
    let rc = OpRecord(operation).rc().map_or(0, model::OcfCode::value);
    id == op_key(name, task, interval) && rc != expected_rc(operation).unwrap_or(-1)
}

#[cfg(test)]
mod tests {
    use super::is_failure_of;

    #[test]
    fn attributes_are_matched_as_a_whole() {
        let matches = |attribute, unique| is_failure_of(attribute, "fail-count-", "web", unique);
        assert!(matches("fail-count-web#monitor_10000", true));
        assert!(matches("fail-count-web:3#start_0", false));
        assert!(!matches("fail-count-web:3#start_0", true));
        assert!(!matches("fail-count-web2#start_0", true));
        assert!(!matches("fail-count-web", true));
        assert!(!matches("last-failure-web#start_0", true));
        assert!(!matches("fail-count-web#start_", true));
    }
}
