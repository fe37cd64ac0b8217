// SPDX-License-Identifier: GPL-2.0-or-later
//! Builds the report for JSON and XML. `docs/history.md` lists its fields.

use crate::timeline::describe;
use crate::timeline::selection::Selection;
use history::timeline::{Availability, Detection, Incident, Lane, Outage};
use history::{Change, Fact, FencingStage, NodeChange};
use output::Entry;

/// The limit on the events that are listed for each of several incidents.
const EVENTS_MAX: usize = 200;
/// The limit on the spans of one lane. With many lanes it shrinks, down to the minimum, to stay within the limit on all.
const LANE_SPANS_MAX: usize = 200;
const LANE_SPANS_MIN: usize = 5;
const SPANS_MAX: usize = 20_000;

fn present(text: &str) -> Option<&str> {
    Some(text).filter(|text| !text.is_empty())
}

pub fn report(selection: &Selection<'_, '_>, source: &str) -> Entry {
    let nodes = selection.nodes().map(|lane| ("node", lane));
    let lanes: Vec<_> = nodes.chain(selection.resources().map(|lane| ("resource", lane))).collect();
    let spans_max = (SPANS_MAX / lanes.len().max(1)).clamp(LANE_SPANS_MIN, LANE_SPANS_MAX);
    Entry::new("history")
        .attr("since_ms", selection.period.start)
        .attr("until_ms", selection.period.end)
        .attr("source", source)
        .attr("events", selection.events())
        .attr("incidents", selection.matching)
        .items(selection.incidents.iter().map(|it| incident(selection, it)))
        .items(lanes.iter().map(|(kind, it)| lane(selection, kind, it, spans_max)))
        .items(selection.availabilities().filter_map(availability))
        .items(selection.availabilities().filter(|(_, it)| it.unknown_ms > 0).map(|(name, it)| {
            Entry::new("unobserved").attr("resource", name).attr("unknown_ms", it.unknown_ms)
        }))
        .items(selection.notes.iter().map(|note| Entry::new("note").text(note)))
}

fn incident<'t, 'a>(selection: &Selection<'t, 'a>, incident: &'t Incident<'a>) -> Entry {
    let changes =
        [Some(incident.trigger), incident.first_cause.map(|(_, trigger)| trigger)].into_iter().flatten();
    let author =
        changes.filter_map(|event| selection.timeline.events[event].fact()).find_map(|fact| match fact {
            Fact::Change(change) => Some((change.user, change.client)),
            _ => None,
        });
    let mut entry = Entry::new("incident")
        .attr("id", selection.id(incident))
        .attr("cause", incident.cause.as_str())
        .attr("planned", incident.is_planned)
        .attr("summary", describe::summary(selection, incident))
        .attr("start_ms", incident.start_ms)
        .attr("end_ms", selection.end_ms(incident))
        .attr("ongoing", incident.is_ongoing)
        .attr_opt("discarded", incident.is_discarded.then_some(true))
        .attr_opt("node", incident.nodes.first().copied())
        .attr_opt("resource", incident.resource)
        .attr_opt("user", author.and_then(|(user, _)| present(user)))
        .attr_opt("client", author.and_then(|(_, client)| present(client)));
    if let Some(detection) = incident.detection {
        let ((by, text), at_ms) =
            (describe::detection(detection), selection.timeline.events[incident.trigger].at_ms());
        let interval_ms =
            if let Detection::Polling { interval_ms } = detection { Some(interval_ms) } else { None };
        let detection =
            Entry::new("detection").attr("by", by).attr("at_ms", at_ms).attr_opt("interval_ms", interval_ms);
        entry = entry.child(detection.attr("text", text));
    }
    let fencings = describe::fencings(selection, incident).into_iter().map(|(at_ms, fencing)| {
        Entry::new("fencing")
            .attr("target", fencing.target)
            .attr("action", fencing.action)
            .attr("reason", fencing.reason)
            .attr("succeeded", fencing.stage == FencingStage::Succeeded)
            .attr("at_ms", at_ms)
            .attr("text", describe::fencing(&fencing))
    });
    let mut facts = selection.facts(incident);
    let listed: Vec<_> =
        facts.by_ref().take(if selection.is_complete { usize::MAX } else { EVENTS_MAX }).collect();
    let is_one_change = |a: &(i64, Fact<'_>), b: &(i64, Fact<'_>)| matches!((a.1, b.1), (Fact::Change(a), Fact::Change(b)) if (a.version, a.client) == (b.version, b.client));
    entry
        .attr("events_omitted", facts.count())
        .items(fencings)
        .items(selection.outages(incident).into_iter().map(|it| outage(selection, it)))
        .items(listed.chunk_by(is_one_change).filter_map(event))
}

fn outage(selection: &Selection<'_, '_>, outage: &Outage<'_>) -> Entry {
    let duration_ms = selection.duration_ms(outage);
    Entry::new("outage")
        .attr("resource", outage.resource)
        .attr("role", if outage.is_promotion { "Promoted" } else { "Started" })
        .attr("start_ms", outage.start_ms)
        .attr("end_ms", outage.start_ms + duration_ms)
        .attr("duration_ms", duration_ms)
        .attr("ongoing", outage.end_ms.is_none())
        .attr("disabled", outage.is_intended)
        .attr("uncertainty_ms", outage.uncertainty_ms)
        .attr_opt("from", outage.from)
        .attr_opt("to", outage.to)
}

/// Builds an event from one fact, or from the differences of one configuration change.
fn event(facts: &[(i64, Fact<'_>)]) -> Option<Entry> {
    let (at_ms, fact) = facts.first()?;
    let (kind, node, resource, has_failed) = match *fact {
        Fact::Operation(op) => ("operation", op.node, op.resource, op.has_failed()),
        Fact::Node { name, change: NodeChange::Dc } => ("dc", name, "", false),
        Fact::Node { name, change } => {
            ("node", name, "", matches!(change, NodeChange::ControllerDown | NodeChange::CorosyncDown))
        }
        Fact::Loss(loss) if !loss.is_quorate => ("quorum", loss.observer, "", true),
        Fact::Loss(loss) => ("node", loss.nodes.split(' ').next()?, "", true),
        Fact::Attribute(attribute) => ("attribute", attribute.node, "", false),
        Fact::Fencing(fencing) => ("fencing", fencing.target, "", fencing.stage == FencingStage::Failed),
        Fact::Change(_) => ("configuration", "", "", false),
        Fact::Active(_) | Fact::Resource(_) | Fact::Gap { .. } => return None,
    };
    let changes = facts
        .iter()
        .filter_map(|(_, fact)| if let Fact::Change(it) = fact { Some(change(it)) } else { None });
    let entry = Entry::new("event").attr("at_ms", *at_ms).attr("kind", kind);
    let entry = entry.attr_opt("node", present(node)).attr_opt("resource", present(resource));
    Some(entry.attr("failed", has_failed).attr("text", describe::event(fact)).items(changes))
}

fn change(change: &Change<'_>) -> Entry {
    Entry::new("change")
        .attr("op", change.kind.as_str())
        .attr("path", change.path)
        .attr_opt("agent", change.is_by_agent.then_some(true))
        .attr_opt("name", present(change.name))
        .attr_opt("old", present(change.old))
        .attr_opt("new", present(change.new))
        .attr("text", describe::change(change))
}

fn lane(selection: &Selection<'_, '_>, kind: &str, lane: &Lane<'_>, spans_max: usize) -> Entry {
    let omitted = lane.spans(selection.period.clone()).count().saturating_sub(spans_max);
    let spans = lane.spans(selection.period.clone()).skip(omitted).map(|(part, span)| {
        Entry::new("span")
            .attr("start_ms", part.start)
            .attr("end_ms", part.end)
            .attr("state", span.state.as_str())
            .attr_opt("nodes", present(&span.nodes.join(" ")))
            .attr_opt(
                "incident",
                span.incident.map(|incident| selection.id(&selection.timeline.incidents[incident])),
            )
    });
    Entry::new("lane").attr("kind", kind).attr("name", lane.name).attr("spans_omitted", omitted).items(spans)
}

fn availability((name, it): (&str, Availability)) -> Option<Entry> {
    let entry = Entry::new("availability")
        .attr("resource", name)
        .attr("percent", describe::percent(it.millipercent()?))
        .attr("up_ms", it.up_ms)
        .attr("down_ms", it.down_ms)
        .attr("planned_down_ms", it.planned_down_ms)
        .attr("stopped_ms", it.stopped_ms)
        .attr("unknown_ms", it.unknown_ms)
        .attr("outages", it.outages);
    Some(entry)
}
