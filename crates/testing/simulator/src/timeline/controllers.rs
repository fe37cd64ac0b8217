// SPDX-License-Identifier: GPL-2.0-or-later
//! DC terms and elections, derived from the states that controllers log.

use super::Event;
use super::lane::{Item, Run, list, span};
use messages::core::Service;
use std::collections::BTreeMap;
use std::time::Duration;

/// The controller states of a DC.
const LEADS: [&str; 5] =
    ["S_INTEGRATION", "S_FINALIZE_JOIN", "S_POLICY_ENGINE", "S_TRANSITION_ENGINE", "S_IDLE"];

/// A state of a node's controller.
#[derive(Clone, Debug)]
pub(super) struct Stay<'a> {
    node: u32,
    state: &'a str,
    from: Duration,
    to: Duration,
    next: &'a str,
}

/// All states of all controllers, in the order in which they ended.
pub(super) fn stays<'a>(run: &Run<'a>) -> Vec<Stay<'a>> {
    let mut open: BTreeMap<u32, (&str, Duration)> = BTreeMap::new();
    let mut stays = Vec::new();
    for entry in &run.journal.entries {
        let (node, at) = (entry.node, entry.at);
        let next = match &entry.event {
            Event::PowerLost | Event::Ended(Service::Controld) => "",
            Event::Log(Service::Controld, _, text) => match text.strip_prefix("State transition ") {
                Some(said) => said.split([' ', '|']).nth(2).unwrap_or_default(),
                None => continue,
            },
            _ => continue,
        };
        if let Some((state, from)) = open.remove(&node) {
            stays.push(Stay { node, state, from, to: at, next });
        }
        if !next.is_empty() {
            open.insert(node, (next, at));
        }
    }
    let last =
        open.into_iter().map(|(node, (state, from))| Stay { node, state, from, to: run.end, next: "" });
    stays.extend(last);
    stays
}

/// Returns a node's terms as DC.
pub(super) fn leads(run: &Run<'_>, stays: &[Stay<'_>], node: u32) -> Vec<Item> {
    let mut terms: Vec<(Duration, Duration)> = Vec::new();
    for stay in stays.iter().filter(|stay| stay.node == node && LEADS.contains(&stay.state)) {
        match terms.last_mut() {
            Some((_, to)) if *to == stay.from => *to = stay.to,
            _ => terms.push((stay.from, stay.to)),
        }
    }
    let name = run.name(node);
    let term = |(from, to): (Duration, Duration)| Item {
        from,
        to,
        kind: "leads",
        label: "DC".to_owned(),
        text: format!("{name} is DC (it decides for the cluster), for {}", span(to.saturating_sub(from))),
    };
    terms.into_iter().map(term).collect()
}

/// Returns the elections. Overlapping ones are merged, although each partition may have its own winner.
pub(super) fn elections(run: &Run<'_>, stays: &[Stay<'_>]) -> Vec<Item> {
    let mut votes: Vec<&Stay<'_>> = stays.iter().filter(|stay| stay.state == "S_ELECTION").collect();
    votes.sort_by_key(|stay| stay.from);
    let mut elections: Vec<(Duration, Duration, Vec<&Stay<'_>>)> = Vec::new();
    for vote in votes {
        match elections.last_mut() {
            Some((_, to, who)) if vote.from <= *to => {
                *to = vote.to.max(*to);
                who.push(vote);
            }
            _ => elections.push((vote.from, vote.to, vec![vote])),
        }
    }
    let election = |(from, to, who): (Duration, Duration, Vec<&Stay<'_>>)| {
        let names = |stays: &mut dyn Iterator<Item = &&Stay<'_>>| {
            let mut nodes: Vec<u32> = stays.map(|stay| stay.node).collect();
            nodes.sort_unstable();
            nodes.dedup();
            list(&nodes.into_iter().map(|node| run.name(node)).collect::<Vec<_>>())
        };
        let stood = names(&mut who.iter());
        let won = names(&mut who.iter().filter(|stay| stay.next == "S_INTEGRATION"));
        let text = format!("DC election among {stood}: {won} won after {}", span(to.saturating_sub(from)));
        Item { from, to, kind: "election", label: format!("election: {won} won"), text }
    };
    elections.into_iter().map(election).collect()
}
