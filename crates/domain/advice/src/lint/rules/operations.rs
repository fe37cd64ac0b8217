// SPDX-License-Identifier: GPL-2.0-or-later
//! Operations: monitors that are missing or cannot work, and traps of on-fail.

use crate::lint::facts::{Facts, Operation, at, ms, name};
use crate::lint::{Found, Rule, Severity};
use std::collections::BTreeMap;
use xml::Element;

pub(super) const RULES: &[Rule] = &[
    Rule {
        id: "SL020",
        name: "no-monitor",
        severity: Severity::Warning,
        consequence: "a failure of the service is never noticed, so nothing is recovered",
        remedy: "add a monitor operation with an interval",
        check: no_monitor,
    },
    Rule {
        id: "SL021",
        name: "duplicate-monitor",
        severity: Severity::Danger,
        consequence: "operations of the same name and interval overwrite each other: one of them is not run",
        remedy: "give each monitor an interval of its own (for roles: 10 s and 11 s, say)",
        check: duplicate_monitor,
    },
    Rule {
        id: "SL022",
        name: "timeout-exceeds-interval",
        severity: Severity::Notice,
        consequence: "checks that hang follow each other without a pause, and a failure is noticed late",
        remedy: "make the interval at least as long as the timeout, or keep to what the agent's meta-data advises",
        check: timeout_exceeds_interval,
    },
    Rule {
        id: "SL023",
        name: "timeout-too-short",
        severity: Severity::Warning,
        consequence: "the operation is taken to have failed before it can have finished; for a stop that means fencing",
        remedy: "raise the timeout to what the agent's meta-data advises, or at least to some seconds",
        check: timeout_too_short,
    },
    Rule {
        id: "SL024",
        name: "failed-stop-ignored",
        severity: Severity::Danger,
        consequence: "what could not be stopped is started elsewhere while it may still run: two writers on one disk",
        remedy: "use on-fail=fence for stop operations (the default where fencing is enabled)",
        check: failed_stop_ignored,
    },
    Rule {
        id: "SL025",
        name: "failed-stop-blocks",
        severity: Severity::Warning,
        consequence: "after a failed stop the resource is left as it is until somebody looks, though fencing could recover it",
        remedy: "use on-fail=fence for stop operations",
        check: failed_stop_blocks,
    },
    Rule {
        id: "SL026",
        name: "on-fail-fence-without-fencing",
        severity: Severity::Danger,
        consequence: "on-fail=fence cannot be done, so the failure is answered by stopping the resource instead",
        remedy: "enable fencing, or use another on-fail",
        check: fence_without_fencing,
    },
    Rule {
        id: "SL027",
        name: "threshold-without-timeout",
        severity: Severity::Notice,
        consequence: "failures count for ever: after enough of them, years apart, the node is banned until somebody cleans up",
        remedy: "set failure-timeout, or clean up after failures",
        check: threshold_without_timeout,
    },
    Rule {
        id: "SL028",
        name: "failure-ignored",
        severity: Severity::Notice,
        consequence: "the cluster notices the failure and does nothing",
        remedy: "remove on-fail=ignore, unless the check is for display only",
        check: failure_ignored,
    },
    Rule {
        id: "SL029",
        name: "against-advice",
        severity: Severity::Warning,
        consequence: "the agent may need more time, or fewer checks, than are configured: what works is taken to have failed",
        remedy: "use at least what the agent's meta-data advises (crm_resource --show-metadata ocf:PROVIDER:AGENT)",
        check: against_advice,
    },
];

/// What an operation is given that nothing is configured for.
const DEFAULT_TIMEOUT_MS: i64 = 20_000;

fn against_advice(facts: &Facts<'_>, found: &mut Vec<Found>) {
    let defaults = facts.section("op_defaults").into_iter().flat_map(Element::descendants);
    let default =
        defaults.filter(|pair| pair.attr("name") == Some("timeout")).find_map(|p| ms(p.attr("value")));
    let default = default.unwrap_or(DEFAULT_TIMEOUT_MS);
    for primitive in facts.primitives() {
        let operations = facts.operations(primitive);
        for advised in facts.advised(primitive) {
            let task = &advised.action;
            let minimum = advised.timeout_ms.unwrap_or(0);
            let of_task = operations.iter().filter(|operation| operation.xml.attr("name") == Some(task));
            let mut configured = false;
            for operation in of_task {
                configured = true;
                let timeout = ms(operation.xml.attr("timeout")).unwrap_or(default);
                if timeout < minimum {
                    found.push(at(operation.xml, less(primitive, task, timeout, minimum)));
                }
                let (interval, pause) = (interval(operation.xml), advised.interval_ms.unwrap_or(0));
                if 0 < interval && interval < pause {
                    let (every, pause) = (seconds(interval), seconds(pause));
                    let text =
                        format!("{}: {task} every {every}, where {pause} are advised", name(primitive));
                    found.push(at(operation.xml, text));
                }
            }
            // These are done whether they are configured or not.
            if !configured && matches!(&**task, "start" | "stop") && default < minimum {
                found.push(at(
                    primitive,
                    less(primitive, task, default, minimum) + " (nothing is configured for it)",
                ));
            }
        }
    }
}

fn less(primitive: &Element, task: &str, timeout: i64, minimum: i64) -> String {
    format!("{}: {task} has {}, where {} are advised", name(primitive), seconds(timeout), seconds(minimum))
}

fn seconds(ms: i64) -> String {
    if ms % 1000 == 0 { format!("{} s", ms / 1000) } else { format!("{ms} ms") }
}

fn interval(op: &Element) -> i64 {
    ms(op.attr("interval")).unwrap_or(0)
}

fn is_monitor(operation: &Operation<'_>) -> bool {
    operation.xml.attr("name") == Some("monitor") && interval(operation.xml) > 0
}

fn no_monitor(facts: &Facts<'_>, found: &mut Vec<Found>) {
    for primitive in facts.primitives().filter(|primitive| facts.class(primitive) != "stonith") {
        if !facts.operations(primitive).iter().any(is_monitor) {
            found.push(at(primitive, format!("{} has no recurring monitor", name(primitive))));
        }
    }
}

fn duplicate_monitor(facts: &Facts<'_>, found: &mut Vec<Found>) {
    for primitive in facts.primitives() {
        let mut seen: BTreeMap<(&str, i64), &Element> = BTreeMap::new();
        for operation in facts.operations(primitive).iter().filter(|operation| interval(operation.xml) > 0) {
            let key = (operation.xml.attr("name").unwrap_or_default(), interval(operation.xml));
            if let Some(other) = seen.insert(key, operation.xml) {
                let text = format!(
                    "{}: {} and {} are both {} every {} s",
                    name(primitive),
                    name(other),
                    name(operation.xml),
                    key.0,
                    key.1 / 1000
                );
                found.push(at(operation.xml, text));
            }
        }
    }
}

fn timeout_exceeds_interval(facts: &Facts<'_>, found: &mut Vec<Found>) {
    for operation in facts.all_operations().iter().filter(|operation| is_monitor(operation)) {
        let Some(timeout) = ms(operation.xml.attr("timeout")) else { continue };
        // Agents advise such times themselves; only who goes beyond that may not have meant it.
        let monitors = facts.advised(operation.resource).iter().filter(|advised| advised.action == "monitor");
        let advised = monitors.map(|advised| (advised.timeout_ms, advised.interval_ms));
        let Some((longest, shortest)) = advised.reduce(|a, b| (a.0.max(b.0), a.1.min(b.1))) else { continue };
        let is_advised = longest.is_some_and(|longest| timeout <= longest)
            && shortest.is_none_or(|shortest| interval(operation.xml) >= shortest);
        if timeout > interval(operation.xml) && !is_advised {
            let text = format!(
                "{}: monitor every {} s may take {} s",
                name(operation.resource),
                interval(operation.xml) / 1000,
                timeout / 1000
            );
            found.push(at(operation.xml, text));
        }
    }
}

/// Nothing that talks to a service is sure to be done within less.
const SECONDS_MIN: i64 = 3;

fn timeout_too_short(facts: &Facts<'_>, found: &mut Vec<Found>) {
    for operation in facts.all_operations() {
        let Some(task) = operation.xml.attr("name") else { continue };
        let Some(timeout) = ms(operation.xml.attr("timeout")).filter(|&timeout| timeout > 0) else {
            continue;
        };
        if matches!(task, "start" | "stop" | "promote" | "demote" | "monitor") && timeout < SECONDS_MIN * 1000
        {
            let text = format!("{}: {task} has only {timeout} ms", name(operation.resource));
            found.push(at(operation.xml, text));
        }
    }
}

fn with_on_fail<'a>(facts: &Facts<'a>, word: &str) -> Vec<Operation<'a>> {
    let mut operations = facts.all_operations();
    operations.retain(|operation| {
        operation.xml.attr("on-fail").is_some_and(|given| given.eq_ignore_ascii_case(word))
    });
    operations
}

fn failed_stop_ignored(facts: &Facts<'_>, found: &mut Vec<Found>) {
    for operation in with_on_fail(facts, "ignore") {
        if operation.xml.attr("name") == Some("stop") {
            found.push(at(operation.xml, format!("{}: stop with on-fail=ignore", name(operation.resource))));
        }
    }
}

fn failed_stop_blocks(facts: &Facts<'_>, found: &mut Vec<Found>) {
    for operation in with_on_fail(facts, "block") {
        if operation.xml.attr("name") == Some("stop") && facts.is_fencing_enabled() {
            found.push(at(operation.xml, format!("{}: stop with on-fail=block", name(operation.resource))));
        }
    }
}

fn fence_without_fencing(facts: &Facts<'_>, found: &mut Vec<Found>) {
    if facts.is_fencing_enabled() {
        return;
    }
    for operation in with_on_fail(facts, "fence") {
        let task = operation.xml.attr("name").unwrap_or_default();
        let text = format!("{}: {task} with on-fail=fence, and fencing is off", name(operation.resource));
        found.push(at(operation.xml, text));
    }
}

fn failure_ignored(facts: &Facts<'_>, found: &mut Vec<Found>) {
    for operation in with_on_fail(facts, "ignore") {
        let task = operation.xml.attr("name").unwrap_or_default();
        if task != "stop" {
            found
                .push(at(operation.xml, format!("{}: {task} with on-fail=ignore", name(operation.resource))));
        }
    }
}

/// Where a meta-attribute of resources is set: each resource that has it, and the defaults.
fn holders<'a>(facts: &Facts<'a>, meta: &str) -> Vec<&'a Element> {
    let defaults = facts.section("rsc_defaults").into_iter().flat_map(Element::elements);
    let own = facts.resources().flat_map(|resource| resource.elements_named("meta_attributes"));
    let sets = defaults.chain(own);
    sets.flat_map(Element::elements).filter(|pair| pair.attr("name") == Some(meta)).collect()
}

fn threshold_without_timeout(facts: &Facts<'_>, found: &mut Vec<Found>) {
    if !holders(facts, "failure-timeout").is_empty() {
        return;
    }
    let finite = |pair: &&Element| {
        pair.attr("value").is_some_and(|v| v.parse::<u32>().is_ok_and(|n| n > 0 && n < 1_000_000))
    };
    if let Some(pair) = holders(facts, "migration-threshold").into_iter().find(finite) {
        let value = pair.attr("value").unwrap_or_default();
        found.push(at(pair, format!("migration-threshold is {value}, and there is no failure-timeout")));
    }
}
