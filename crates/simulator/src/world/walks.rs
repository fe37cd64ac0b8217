// SPDX-License-Identifier: GPL-2.0-or-later
//! Whether transitions are carried out in the order that their graphs say, and results can be told apart.
//!
//! Decides: what had to be done before an action begins. Given: the graphs that schedulers hand out, and what executors are told
//! to do and say that they have done, as it goes over the wire. The code that walks graphs has no part in it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use xml::Element;

/// What changes a resource, and has to be waited for. Everything else in a graph only passes the order on.
const WORK: [&str; 7] = ["start", "stop", "promote", "demote", "notify", "migrate_to", "migrate_from"];

/// All graphs that are walked.
#[derive(Debug, Default)]
pub(super) struct Walks {
    /// By their number, the oldest first. Every scheduler counts from one, and again when it is started anew; and what an old
    /// graph has asked for may begin at any time, on a node that has stood still.
    graphs: BTreeMap<i32, Vec<Graph>>,
    /// The action that each transition key was first given to.
    keys: BTreeMap<String, String>,
    /// Keys that were given to another as well: a late result of the one would pass for the other's.
    pub ambiguous: Vec<String>,
    /// What was done too early.
    pub wrong: Vec<String>,
}

#[derive(Debug, Default)]
struct Graph {
    actions: BTreeMap<i32, Action>,
    /// Work is begun once: the same again is another graph's.
    begun: BTreeSet<i32>,
    ended: BTreeSet<i32>,
}

#[derive(Debug, Default)]
struct Action {
    /// As executors know it. None if it is nothing for them.
    key: Option<String>,
    is_work: bool,
    after: Vec<i32>,
}

impl Graph {
    fn has(&self, id: i32, key: &str) -> bool {
        self.actions.get(&id).is_some_and(|action| action.key.as_deref() == Some(key))
    }

    /// Work that an action has to wait for, and that has not ended.
    fn in_the_way_of(&self, id: i32) -> Option<&str> {
        let (mut open, mut seen) = (self.actions.get(&id)?.after.clone(), BTreeSet::new());
        while let Some(earlier) = open.pop() {
            let Some(known) = self.actions.get(&earlier).filter(|_| seen.insert(earlier)) else { continue };
            if !known.is_work {
                open.extend(&known.after);
            } else if !self.ended.contains(&earlier) {
                return known.key.as_deref();
            }
        }
        None
    }
}

/// An action's place in a transition: `ACTION:TRANSITION:RC:UUID`.
fn place(key: &str) -> Option<(i32, i32)> {
    let mut parts = key.split(':');
    Some((parts.next()?.parse().ok()?, parts.next()?.parse().ok()?))
}

fn number(element: &Element, name: &str) -> Option<i32> {
    element.attr(name)?.parse().ok()
}

impl Walks {
    /// A scheduler answers the controller of its node.
    pub fn planned(&mut self, answer: &Element) {
        let Some(graph) = answer.descend(&["crm_xml", "transition_graph"]) else { return };
        let Some(id) = number(graph, "transition_id") else { return };
        let actions = graph.elements_named("synapse").flat_map(|synapse| {
            let inputs = synapse.child("inputs").into_iter().flat_map(Element::elements);
            let after: Vec<i32> =
                inputs.flat_map(Element::elements).filter_map(|input| number(input, "id")).collect();
            let set = synapse.child("action_set").into_iter().flat_map(Element::elements);
            set.filter_map(move |action| {
                let key = action.attr("operation_key").filter(|_| action.name() == "rsc_op");
                let is_work =
                    key.is_some() && action.attr("operation").is_some_and(|name| WORK.contains(&name));
                let known = Action { key: key.map(str::to_owned), is_work, after: after.clone() };
                Some((number(action, "id")?, known))
            })
        });
        self.graphs.entry(id).or_default().push(Graph { actions: actions.collect(), ..Graph::default() });
    }

    /// An executor is told to do something. That is too early if it is so in every graph that it may be from.
    pub fn begins(&mut self, key: &str, action_key: &str, when: Duration) {
        let Some((id, transition)) = place(key) else { return };
        let first = self.keys.entry(key.to_owned()).or_insert_with(|| action_key.to_owned());
        if first != action_key {
            self.ambiguous.push(format!("{action_key} has the key {key} of {first}, after {when:.3?}"));
        }
        let graphs = self.graphs.get_mut(&transition).into_iter().flatten().rev();
        let mut complaint = None;
        for graph in graphs.filter(|graph| graph.has(id, action_key) && !graph.begun.contains(&id)) {
            let Some(earlier) = graph.in_the_way_of(id) else {
                if graph.actions.get(&id).is_some_and(|action| action.is_work) {
                    graph.begun.insert(id);
                }
                return;
            };
            complaint.get_or_insert_with(|| {
                format!("{action_key} begins before {earlier} has ended, after {when:.3?}")
            });
        }
        self.wrong.extend(complaint);
    }

    /// An executor says that something is done. Monitors have their keys for long: it may have been another graph's action.
    pub fn ended(&mut self, key: &str, action_key: &str) {
        let Some((id, transition)) = place(key) else { return };
        let graphs = self.graphs.get_mut(&transition).into_iter().flatten();
        for graph in graphs.filter(|graph| graph.has(id, action_key)) {
            graph.ended.insert(id);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ANSWER: &str = "<r><crm_xml><transition_graph transition_id='7'>\
        <synapse id='0'><action_set><rsc_op id='1' operation='stop' operation_key='a_stop_0'/></action_set><inputs/></synapse>\
        <synapse id='1'><action_set><pseudo_event id='2' operation='stopped' operation_key='g_stopped_0'/></action_set>\
        <inputs><trigger><rsc_op id='1'/></trigger></inputs></synapse>\
        <synapse id='2'><action_set><rsc_op id='3' operation='start' operation_key='a_start_0'/></action_set>\
        <inputs><trigger><pseudo_event id='2'/></trigger></inputs></synapse></transition_graph></crm_xml></r>";

    #[test]
    fn what_begins_too_early_is_seen_through_what_is_between() {
        let mut walks = Walks::default();
        walks.planned(&xml::parse(ANSWER).unwrap());
        walks.begins("1:7:0:x", "a_stop_0", Duration::from_secs(1));
        assert!(walks.wrong.is_empty());
        walks.begins("3:7:0:x", "a_start_0", Duration::from_secs(2));
        assert_eq!(walks.wrong, ["a_start_0 begins before a_stop_0 has ended, after 2.000s"]);
        walks.ended("1:7:0:x", "b_monitor_10000");
        walks.begins("3:7:0:x", "a_start_0", Duration::from_secs(3));
        assert_eq!(walks.wrong.len(), 2);
        walks.ended("1:7:0:x", "a_stop_0");
        walks.begins("3:7:0:x", "a_start_0", Duration::from_secs(4));
        assert_eq!(walks.wrong.len(), 2);
    }

    #[test]
    fn a_scheduler_that_counts_anew_is_watched_like_the_first() {
        let mut walks = Walks::default();
        for number in 7..100 {
            walks.planned(&xml::parse(&ANSWER.replace("'7'", &format!("'{number}'"))).unwrap());
        }
        walks.ended("1:7:0:x", "a_stop_0");
        walks.planned(&xml::parse(ANSWER).unwrap());
        walks.begins("3:7:0:x", "a_start_0", Duration::ZERO);
        assert!(walks.wrong.is_empty(), "that of the old graph is only late");
        walks.begins("3:7:0:y", "a_start_0", Duration::ZERO);
        assert_eq!(walks.wrong.len(), 1);
    }

    #[test]
    fn a_key_is_for_one_action() {
        let mut walks = Walks::default();
        walks.begins("1:7:0:x", "b_monitor_10000", Duration::ZERO);
        walks.begins("1:7:0:y", "a_stop_0", Duration::ZERO);
        walks.begins("1:7:0:x", "a_stop_0", Duration::from_secs(1));
        assert_eq!(walks.ambiguous, ["a_stop_0 has the key 1:7:0:x of b_monitor_10000, after 1.000s"]);
    }
}
