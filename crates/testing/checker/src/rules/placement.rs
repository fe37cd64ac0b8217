// SPDX-License-Identifier: GPL-2.0-or-later
//! Where and when a role is forbidden: by a ban, for lack of a ticket, or without quorum.

use super::Evidence;
use crate::configuration::Value;
use crate::settings::Settings;
use crate::{Call, Configuration, Event, Placed};
use std::time::Duration;

/// A role neither begins nor stays where a location constraint bans it.
pub(super) fn locations(evidence: &Evidence<'_>, event: &Event) -> Vec<String> {
    let Evidence { configuration, settings, .. } = evidence;
    subjects(evidence, event)
        .iter()
        .flat_map(|(it, time)| banned(configuration, settings, it, *time))
        .collect()
}

/// A role neither begins nor stays without its ticket.
pub(super) fn tickets(evidence: &Evidence<'_>, event: &Event) -> Vec<String> {
    let Evidence { configuration, settings, .. } = evidence;
    let is_new = !matches!(event, Event::Rest(_));
    let all = subjects(evidence, event);
    all.iter().flat_map(|(it, time)| without_ticket(configuration, settings, it, *time, is_new)).collect()
}

/// No role begins on a node that knows of its loss of quorum. That includes one whose action was queued.
pub(super) fn quorum(evidence: &Evidence<'_>, event: &Event) -> Vec<String> {
    let Event::Begin(call @ Call { node, action, .. }) = event else { return Vec::new() };
    let time = evidence.at.saturating_sub(evidence.activity.latency);
    let is_forbidden = evidence.configuration.needs_quorum
        && action.begins().is_some()
        && evidence.settings.lacks_quorum(node, time, evidence.activity);
    is_forbidden.then(|| format!("{call} begins without quorum")).into_iter().collect()
}

/// Returns the roles that an event begins or shows, each with the time up to which the DC has known of all changes.
fn subjects(evidence: &Evidence<'_>, event: &Event) -> Vec<(Placed, Duration)> {
    let known_at = |at: Duration| at.saturating_sub(evidence.activity.latency);
    match event {
        Event::Rest(shown) => shown.iter().map(|placed| (placed.clone(), known_at(evidence.at))).collect(),
        _ => Vec::from_iter(evidence.new_role(event).map(|it| {
            let time = known_at(evidence.ordered_at(&it));
            (it, time)
        })),
    }
}

pub(crate) fn banned(
    configuration: &Configuration,
    settings: &Settings,
    placed: &Placed,
    time: Duration,
) -> Vec<String> {
    let attribute_of = |name: &str| match configuration.attribute(&placed.node, name) {
        Value::Unknown => settings.attribute(&placed.node, name, time),
        permanent => permanent,
    };
    let own = configuration.constraints.bans.iter().filter(|it| it.side.is(&placed.resource, placed.role));
    let broken = own.filter(|it| it.condition.holds(&attribute_of));
    broken.map(|it| format!("{placed} is banned by {}", it.constraint)).collect()
}

pub(crate) fn without_ticket(
    configuration: &Configuration,
    settings: &Settings,
    placed: &Placed,
    time: Duration,
    is_new: bool,
) -> Vec<String> {
    let own = configuration.constraints.tickets.iter().filter(|it| it.side.is(&placed.resource, placed.role));
    let unmet = own.filter(|it| (is_new || !it.freezes) && settings.lacks_ticket(&it.ticket, time));
    unmet.map(|it| format!("{placed} lacks the ticket {}", it.ticket)).collect()
}
