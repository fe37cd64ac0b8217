// SPDX-License-Identifier: GPL-2.0-or-later
//! Puts events and incidents into words, for all output formats.

use crate::selection::Selection;
use crate::time::span;
use history::timeline::{Cause, Detection, Incident, Outage};
use history::{Attribute, Change, ChangeKind, Fact, Fencing, FencingStage, Loss, NodeChange, Operation};
use model::ExecStatus;

/// Agents publish whole reports in attributes, which would drown a sentence.
const VALUE_CHARS_MAX: usize = 60;

/// Returns `prefix`, the text and `suffix`; nothing if the text is empty.
fn optional(prefix: &str, text: &str, suffix: &str) -> String {
    if text.is_empty() { String::new() } else { format!("{prefix}{text}{suffix}") }
}

pub fn event(fact: &Fact<'_>) -> String {
    match fact {
        Fact::Operation(op) => operation(op),
        Fact::Active(active) => format!("{} is active on {}", active.resource, active.node),
        Fact::Resource(resource) => format!("{} is configured", resource.id),
        Fact::Node { name, change } => format!("{name} {}", node_change(*change)),
        Fact::Loss(Loss { observer, is_quorate, nodes, .. }) => {
            let nodes = nodes.replace(' ', ", ");
            match is_quorate {
                true => format!("{nodes} left the membership{}", optional(" of ", observer, "")),
                false => format!(
                    "{} lost {nodes}, and has no quorum",
                    if observer.is_empty() { "the DC" } else { observer }
                ),
            }
        }
        Fact::Attribute(Attribute { node: "", name, value }) => format!("ticket {name} was {value}"),
        Fact::Attribute(Attribute { node, name, value: "" }) => {
            format!("attribute {name} was deleted on {node}")
        }
        Fact::Attribute(Attribute { node, name, value }) => {
            let (shown, rest) = value
                .char_indices()
                .nth(VALUE_CHARS_MAX)
                .map_or((*value, ""), |(at, _)| (&value[..at], "..."));
            format!("attribute {name} was set to {shown}{rest} on {node}")
        }
        Fact::Fencing(it) => fencing(it),
        Fact::Switched { device, target } => format!("{device} fenced {target}"),
        Fact::Gap { .. } => "a node has dropped events".to_owned(),
        Fact::Change(it) if it.kind == ChangeKind::Sync => {
            format!("{} took configuration {} from its peers", it.origin, it.version)
        }
        Fact::Change(it) => format!("configuration {}{}", it.version, author(it)),
    }
}

fn operation(op: &Operation<'_>) -> String {
    let Operation { resource, node, .. } = op;
    let action = if op.is_probe() { "probe" } else { op.action };
    if op.has_failed() {
        let result = match op.status {
            ExecStatus::Done => op.rc.as_str().to_owned(),
            ExecStatus::Timeout => format!("timed out after {}", span(op.exec_ms)),
            status => status.as_str().to_owned(),
        };
        return format!(
            "{action} of {resource} failed on {node}: {result}{}",
            optional(" (", op.exit_reason, ")")
        );
    }
    let done = match op.action {
        "start" => "started on",
        "stop" => "stopped on",
        "promote" => "promoted on",
        "demote" => "demoted on",
        "migrate_to" => "migrated from",
        "migrate_from" => "migrated to",
        _ => return format!("{action} of {resource} on {node}: {}", op.rc.as_str()),
    };
    format!("{resource} {done} {node} ({})", span(op.exec_ms))
}

fn node_change(change: NodeChange) -> &'static str {
    match change {
        NodeChange::Starting => "started its cluster services",
        NodeChange::Online | NodeChange::OnlineAlone => "joined",
        NodeChange::Dc => "became DC",
        NodeChange::Standby => "is in standby",
        NodeChange::Maintenance => "is in maintenance",
        NodeChange::Available => "is available",
        NodeChange::ShutdownRequested => "requested shutdown",
        NodeChange::Stopping => "stopped its cluster services",
        NodeChange::Offline => "is recorded as down",
        NodeChange::ControllerDown => "lost its controller",
        NodeChange::CorosyncDown => "lost its connection to Corosync",
        NodeChange::Disconnected => "was disconnected",
    }
}

pub fn fencing(fencing: &Fencing<'_>) -> String {
    let Fencing { target, action, client, origin, .. } = fencing;
    let noun = if *action == "on" {
        format!("unfencing of {target}")
    } else {
        format!("fencing ({action}) of {target}")
    };
    match fencing.stage {
        FencingStage::Requested => {
            let client = if fencing.is_scheduled() { "the DC" } else { client };
            format!("{noun} requested by {client} on {origin}{}", optional(": ", fencing.reason, ""))
        }
        FencingStage::Succeeded if let Some(evidence) = fencing.evidence => {
            if evidence.is_self_fencing() {
                let caveat = if *action == "off" { ", and nothing keeps it off" } else { "" };
                format!("{noun} succeeded as self-fencing: {evidence}{caveat}")
            } else if evidence == model::OffEvidence::Confirmed {
                format!("{noun} succeeded: {evidence}")
            } else {
                format!("{noun} succeeded{}: {evidence}", optional(", by ", fencing.delegate, ""))
            }
        }
        // A fencer that gives no evidence names the target as the delegate, whichever of the two has happened (rule F14).
        FencingStage::Succeeded if *action != "on" && model::NodeName::same(fencing.delegate, target) => {
            let caveat = if *action == "off" { ", and nothing keeps it off" } else { "" };
            format!("{noun} succeeded as self-fencing: it was reset or has stopped everything{caveat}")
        }
        FencingStage::Succeeded => format!("{noun} succeeded{}", optional(", by ", fencing.delegate, "")),
        FencingStage::Failed => format!("{noun} failed{}", optional(": ", fencing.error, "")),
    }
}

fn author(change: &Change<'_>) -> String {
    let client = change.client.to_owned() + &optional(" on ", change.origin, "");
    let user = match (change.is_by_agent, change.user) {
        (true, "root" | "") => " by an agent".to_owned(),
        (true, user) => format!(" by an agent of {user}"),
        (false, user) => optional(" by ", user, ""),
    };
    user + &optional(" (", client.trim_start(), ")")
}

/// Describes one difference of a configuration.
pub fn change(change: &Change<'_>) -> String {
    let Change { name, old, new, .. } = *change;
    let is_holder = |(name, _): &(&str, _)| {
        !(name.ends_with("_attributes") || matches!(*name, "nvpair" | "cluster_property_set"))
    };
    let (element, id) = change.steps().rfind(is_holder).unwrap_or_default();
    let named =
        |(element, id): (&str, Option<&str>)| element.to_owned() + &optional(" ", id.unwrap_or_default(), "");
    let mut subject = named((element, id));
    // The change is to a set itself, not to the node or resource that has it.
    if let Some(set) =
        change.steps().next_back().filter(|last| !is_holder(last) && (last.0 != "nvpair" || name.is_empty()))
    {
        subject = format!("{} of {subject}", named(set));
    }
    let verb = if change.kind == ChangeKind::Create { "began" } else { "ended" };
    match (change.hold_owner().filter(|_| name.is_empty()), element) {
        (Some(_), "node") => return format!("temporary standby of {} {verb}", id.unwrap_or_default()),
        (Some(_), "rsc_location") => {
            return format!(
                "temporary constraint on {} {verb}",
                [old, new].concat().trim_start_matches("rsc=")
            );
        }
        _ => {}
    }
    if name == model::options::cluster::FENCING_DISARMED.name() {
        return match model::disarming::Request::parse(new) {
            Some(request) => {
                let duration = model::Interval::from_ms(u64::from(request.duration_s) * 1000).readable();
                format!("watchdogs, fencing and recovery suspended for {duration}")
            }
            None => "watchdogs, fencing and recovery resumed".to_owned(),
        };
    }
    let [before, after] = [old, new].map(|value| if value.is_empty() { "(unset)" } else { value });
    match change.kind {
        ChangeKind::Omitted => format!("{new} more differences are not recorded"),
        ChangeKind::Move => format!("{subject}: order {old} -> {new}"),
        ChangeKind::Create if name.is_empty() => format!("added {subject}{}", optional(": ", new, "")),
        ChangeKind::Delete if name.is_empty() => format!("deleted {subject}{}", optional(": ", old, "")),
        _ => format!("{subject}: {name} {before} -> {after}"),
    }
}

/// Describes the cause of an incident.
pub fn cause(selection: &Selection<'_, '_>, incident: &Incident<'_>) -> String {
    let describe = |cause, trigger: usize| {
        selection.timeline.events[trigger]
            .fact()
            .map(|fact| trigger_text(cause, &fact, incident))
            .unwrap_or_default()
    };
    let first = incident.first_cause.map(|(cause, trigger)| describe(cause, trigger)).unwrap_or_default();
    describe(incident.cause, incident.trigger)
        + &optional(", after: ", &first, "")
        + if incident.is_discarded { " (discarded when the partitions merged)" } else { "" }
}

fn trigger_text(cause: Cause, fact: &Fact<'_>, incident: &Incident<'_>) -> String {
    let nodes = incident.nodes.join(", ");
    let was = if incident.nodes.len() > 1 { "were" } else { "was" };
    match (cause, fact) {
        (Cause::NodeLost, Fact::Node { .. }) => {
            format!("{nodes} restarted without a shutdown (power loss or crash)")
        }
        (Cause::NodeLost, _) if incident.has_restarted => format!("{nodes} {was} lost (power loss or crash)"),
        (Cause::NodeLost, _) => format!("{nodes} {was} lost (power loss, crash or network failure)"),
        (Cause::NodeIsolated, _) => {
            format!("{nodes} {was} cut off from the cluster (network failure or stall)")
        }
        (Cause::QuorumLost, _) => "the cluster split, and no partition had quorum".to_owned(),
        (Cause::ClusterStart, _) => "the cluster started".to_owned(),
        (Cause::Other, _) => format!("{}, without a recorded cause", event(fact)),
        (Cause::Cleanup, Fact::Attribute(Attribute { node, name, .. })) => {
            let resource = name.trim_start_matches("fail-count-").split('#').next().unwrap_or_default();
            format!("the failures of {resource} on {node} were cleared")
        }
        (Cause::Cleanup, Fact::Change(_)) => "resources were refreshed".to_owned(),
        (Cause::Standby, Fact::Change(it)) if it.hold_owner().is_some() => {
            let is_update = it.hold_owner().is_some_and(|owner| owner.starts_with("update-"));
            // A failure in its course has replaced the incident's nodes.
            let nodes = if incident.cause == cause { &nodes } else { it.node().unwrap_or_default() };
            format!("{} of {nodes}{}", if is_update { "restart" } else { "drain" }, author(it))
        }
        (Cause::Standby, Fact::Change(it)) => {
            format!("{} was put in standby{}", it.node().unwrap_or_default(), author(it))
        }
        (Cause::Unstandby, Fact::Change(it)) => {
            format!("{} was taken out of standby{}", it.node().unwrap_or_default(), author(it))
        }
        (Cause::Move | Cause::Restart, Fact::Change(it)) if it.hold_owner().is_some() => {
            let verb = if cause == Cause::Move { "move" } else { "restart" };
            // A failure in its course has replaced the incident's resource.
            match it.constrained_resource().or(incident.resource.filter(|_| incident.cause == cause)) {
                Some(resource) => format!("{verb} of {resource}{}", author(it)),
                None => format!("end of a {verb}{}", author(it)),
            }
        }
        (Cause::Move, Fact::Change(it)) => {
            let verb = if it.new.is_empty() { "released from its move or ban" } else { "moved" };
            format!("{} was {verb}{}", it.moved_resource().unwrap_or_default(), author(it))
        }
        (_, Fact::Change(it)) => format!("configuration changed{}: {}", author(it), change(it)),
        _ => event(fact),
    }
}

/// Returns the name and the description of a detection.
pub fn detection(detection: Detection) -> (&'static str, String) {
    match detection {
        Detection::Membership { after_ms: 0 } => ("membership", "by the cluster layer".to_owned()),
        Detection::Membership { after_ms } => {
            ("membership", format!("by Corosync, after its timeouts of {}", span(after_ms)))
        }
        Detection::Event { after_ms } => {
            ("event", format!("by an event, which a monitor confirmed after {}", span(after_ms)))
        }
        Detection::Polling { interval_ms } => (
            "polling",
            format!("by polling, so the failure may be up to {} older than shown", span(interval_ms)),
        ),
        Detection::Operation => ("operation", "by the operation's result".to_owned()),
        Detection::Restart { gap_ms } => {
            ("restart", format!("at the next start; no node had recorded anything for {}", span(gap_ms)))
        }
    }
}

/// Describes an outage: `web down for 4.2s`.
pub fn outage(selection: &Selection<'_, '_>, outage: &Outage<'_>) -> String {
    let state = if outage.is_promotion {
        "not promoted"
    } else if outage.is_intended {
        "stopped"
    } else {
        "down"
    };
    let duration_ms = selection.duration_ms(outage);
    let mut duration = span(duration_ms);
    if outage.uncertainty_ms > 0 {
        duration += &format!(" to {}", span(duration_ms + outage.uncertainty_ms));
    }
    match outage.end_ms {
        Some(_) => format!("{} {state} for {duration}", outage.resource),
        None if outage.is_intended => format!("{} {state}", outage.resource),
        None => format!("{} still {state} after {duration}", outage.resource),
    }
}

/// Returns the last result of each target's fencing in an incident, or its request while there is none.
pub fn fencings<'t, 'a>(
    selection: &Selection<'t, 'a>,
    incident: &'t Incident<'a>,
) -> Vec<(i64, Fencing<'a>)> {
    let mut found: Vec<(i64, Fencing<'a>)> = Vec::new();
    for (at_ms, fact) in selection.facts(incident) {
        let Fact::Fencing(mut new) = fact else { continue };
        match found.iter_mut().find(|(_, known)| (known.target, known.action) == (new.target, new.action)) {
            Some((_, known)) if known.stage == FencingStage::Succeeded => {}
            Some(known) => {
                new.reason = if new.reason.is_empty() { known.1.reason } else { new.reason };
                *known = (at_ms, new);
            }
            None => found.push((at_ms, new)),
        }
    }
    found.retain(|(_, fencing)| fencing.action != "on" || fencing.stage == FencingStage::Failed);
    found
}

/// Describes an incident in one line.
pub fn summary<'t, 'a>(selection: &Selection<'t, 'a>, incident: &'t Incident<'a>) -> String {
    let mut parts = vec![cause(selection, incident)];
    parts.extend(fencings(selection, incident).iter().map(|(_, fencing)| match fencing.stage {
        FencingStage::Succeeded => format!("{} fenced", fencing.target),
        FencingStage::Requested => format!("fencing of {} requested", fencing.target),
        FencingStage::Failed => self::fencing(&Fencing { error: "", ..*fencing }),
    }));
    if let [longest, others @ ..] = &selection.outages(incident)[..] {
        let others = if others.is_empty() { String::new() } else { format!(" (and {} more)", others.len()) };
        parts.push(outage(selection, longest) + &others);
    }
    parts.join("; ")
}

/// Formats thousandths of a percent.
pub fn percent(millipercent: i64) -> String {
    format!("{}.{:03}", millipercent / 1000, millipercent % 1000)
}

#[cfg(test)]
mod tests {
    use super::*;
    use model::OffEvidence;

    #[test]
    fn a_fencing_is_described_by_its_evidence_and_else_by_its_delegate() {
        let text = |evidence, delegate| {
            let (stage, client, origin) = (FencingStage::Succeeded, "crmd", "n1");
            let (target, action) = ("n2", "reboot");
            fencing(&Fencing {
                target,
                action,
                stage,
                client,
                origin,
                delegate,
                reason: "",
                error: "",
                evidence,
            })
        };
        assert!(
            text(Some(OffEvidence::LeaseExpired), "n1").ends_with("as self-fencing: its lease has expired")
        );
        assert!(
            text(Some(OffEvidence::Device), "n2").ends_with(", by n2: its fence device has reported success")
        );
        assert!(text(None, "n2").ends_with("as self-fencing: it was reset or has stopped everything"));
    }
}
