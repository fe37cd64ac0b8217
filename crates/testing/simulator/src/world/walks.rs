// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks that actions follow their graph's order, overtake no earlier graph, and have unique transition keys. Uses only scheduler and executor
//! messages, independently of the code that executes graphs.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use xml::Element;

/// Actions whose completion is tracked. All others only propagate ordering.
const WORK: [&str; 7] = ["start", "stop", "promote", "demote", "notify", "migrate_to", "migrate_from"];

/// A transition's number and UUID. Each scheduler process counts from one.
type Transition = (i32, String);

/// By operation key and node. An action whose node was reset has never ended, and must not pass for another node's.
type Operations = BTreeSet<(String, Option<String>)>;

/// The tracked transition graphs.
#[derive(Debug, Default)]
pub(super) struct Walks {
    /// Graphs with no action requested yet, by scheduler node and transition number; the newest is last.
    planned: BTreeMap<(u32, i32), Vec<Graph>>,
    /// Started graphs, by transition. Never pruned: a suspended node may begin an old graph's action at any time.
    graphs: BTreeMap<Transition, Graph>,
    /// The action that each transition key was first given to.
    keys: BTreeMap<String, String>,
    /// Reused transition keys: a late result of one action would confirm the other.
    pub ambiguous: Vec<String>,
    /// Ordering violations.
    pub wrong: Vec<String>,
    /// The unfinished operations that each node's latest scheduler input lists.
    listed: BTreeMap<u32, Operations>,
    /// Actions in flight at an executor.
    in_flight: BTreeSet<(i32, Transition)>,
    /// Actions that began beside one of an earlier transition which they conflict with.
    pub overtaken: Vec<String>,
    notified: Notified,
}

/// The key of each instance's last notification, and how often in a row it has ended; by node and resource.
type Notified = BTreeMap<(Option<String>, Option<String>), (String, u32)>;

#[derive(Debug, Default)]
struct Graph {
    actions: BTreeMap<i32, Action>,
    ended: BTreeSet<i32>,
    /// The actions that the DC must not initiate.
    held: BTreeSet<i32>,
    /// The unfinished operations that the input listed.
    beside: Operations,
}

#[derive(Debug, Default)]
struct Action {
    /// The operation key; `None` if no executor runs this action.
    key: Option<String>,
    resource: Option<String>,
    node: Option<String>,
    /// The resource that runs the guest node, if this action is on a guest's connection.
    container: Option<String>,
    is_work: bool,
    /// A pseudo-action that only passes an ordering on. The fencing of a guest is more than that.
    is_link: bool,
    /// The probe of a parked node, which belongs to no transition (rule P2).
    is_lookout: bool,
    after: Vec<i32>,
}

impl Graph {
    /// Returns an incomplete action that this one must wait for.
    fn in_the_way_of(&self, id: i32) -> Option<&str> {
        let (mut open, mut seen) = (self.actions.get(&id)?.after.clone(), BTreeSet::new());
        // The next round of notifications does not wait for a recipient that was lost.
        let is_notification = |it: &Action| it.key.as_ref().is_some_and(|key| key.contains("_notify_"));
        while let Some(earlier) = open.pop() {
            let Some(known) = self.actions.get(&earlier).filter(|_| seen.insert(earlier)) else { continue };
            if !known.is_work || is_notification(known) && is_notification(&self.actions[&id]) {
                open.extend(&known.after);
            } else if !self.ended.contains(&earlier) {
                return known.key.as_deref();
            }
        }
        None
    }

    /// Whether an action of another graph must not run while this one does: it is on the same resource, or this graph
    /// orders the same operation directly after it. An ordering through another action ends when a later graph drops that.
    fn conflicts(&self, id: i32, other: &Action) -> bool {
        let Some(own) = self.actions.get(&id) else { return false };
        let copies = self.actions.values().filter(|action| other.is_work && action.key == other.key);
        // An ordering after a guest's container applies only in that guest.
        let copies = copies.filter(|copy| copy.node == other.node || !self.is_in_container(copy, own));
        let mut open: Vec<i32> = copies.flat_map(|action| &action.after).copied().collect();
        let mut seen = BTreeSet::new();
        while let Some(earlier) = open.pop() {
            if let Some(known) = self.actions.get(&earlier).filter(|_| seen.insert(earlier))
                && known.is_link
            {
                open.extend(&known.after);
            }
        }
        own.resource == other.resource || seen.contains(&id)
    }

    /// Whether `inner` runs on the guest node whose container is the resource of `outer`.
    fn is_in_container(&self, inner: &Action, outer: &Action) -> bool {
        let mut connections = self.actions.values().filter(|action| action.container.is_some());
        connections
            .any(|connection| connection.resource == inner.node && connection.container == outer.resource)
    }
}

/// Parses a transition key: `ACTION:TRANSITION:RC:UUID`.
fn place(key: &str) -> Option<(i32, Transition)> {
    let mut parts = key.split(':');
    Some((parts.next()?.parse().ok()?, (parts.next()?.parse().ok()?, parts.nth(1)?.to_owned())))
}

fn number(element: &Element, name: &str) -> Option<i32> {
    element.attr(name)?.parse().ok()
}

impl Walks {
    /// Records the graph in a scheduler's reply.
    pub fn planned(&mut self, node: u32, answer: &Element) {
        let Some(graph) = answer.descend(&["crm_xml", "transition_graph"]) else { return };
        let Some(id) = number(graph, "transition_id") else { return };
        let actions = graph.elements_named("synapse").flat_map(|synapse| {
            let inputs = synapse.child("inputs").into_iter().flat_map(Element::elements);
            let after: Vec<i32> =
                inputs.flat_map(Element::elements).filter_map(|input| number(input, "id")).collect();
            let set = synapse.child("action_set").into_iter().flat_map(Element::elements);
            set.filter_map(move |action| {
                let key = action.attr("operation_key").filter(|_| action.name() == "rsc_op");
                // The agent of remote connections is inside the controller, so its results are not seen here.
                let is_connection =
                    action.child("primitive").is_some_and(|agent| agent.attr("type") == Some("remote"));
                let is_work = key.is_some()
                    && !is_connection
                    && action.attr("operation").is_some_and(|name| WORK.contains(&name));
                let resource = action.child("primitive").and_then(Element::id).map(str::to_owned);
                let is_link = action.name() == "pseudo_event" && action.attr("operation") != Some("stonith");
                let node = action.attr("on_node").map(str::to_owned);
                let meta = |name| action.child("attributes").and_then(|meta| meta.attr(name));
                let container = meta("CRM_meta_container").filter(|_| is_connection).map(str::to_owned);
                let is_lookout = meta("CRM_meta_systole_lookout").is_some();
                let key = key.map(str::to_owned);
                let known = Action {
                    key,
                    resource,
                    node,
                    container,
                    is_work,
                    is_link,
                    is_lookout,
                    after: after.clone(),
                };
                Some((number(action, "id")?, known))
            })
        });
        let beside = self.listed.remove(&node).unwrap_or_default();
        let held = graph.attr("systole-held").unwrap_or_default().split(' ').filter_map(|id| id.parse().ok());
        let mut graph =
            Graph { actions: actions.collect(), beside, held: held.collect(), ..Graph::default() };
        // A `pre` notification that was its recipient's last, twice in a row, need not be repeated (rule T6).
        for action in graph.actions.values_mut() {
            let last = self.notified.get(&(action.node.clone(), action.resource.clone()));
            action.is_work &= !last.is_some_and(|(key, count)| {
                action.key.as_ref() == Some(key) && key.contains("_pre_notify_") && *count >= 2
            });
        }
        self.planned.entry((node, id)).or_default().push(graph);
    }

    /// Records the unfinished actions in a request to the scheduler. The DC has given up on all others, for example
    /// after a timeout or an election, and leaves those to the scheduler's reading of the history.
    pub fn plans(&mut self, node: u32, request: &Element) {
        let list = request.descend(&["crm_xml", "cib", "status", "systole_unfinished"]);
        let key = |action: &Element| {
            let key = format!("{}_{}_0", action.attr("resource")?, action.attr("operation")?);
            Some((key, action.attr("node").map(str::to_owned)))
        };
        self.listed.insert(node, list.into_iter().flat_map(Element::elements).filter_map(key).collect());
    }

    /// Records a controller's request for an action. The first controller to name a transition is its DC.
    pub fn asks(&mut self, node: u32, key: &str) {
        let Some((id, transition)) = place(key) else { return };
        // A scheduler that restarts repeats its numbers, also while an earlier transition is in progress.
        let may_ask = |graph: &Graph| {
            graph.actions.get(&id).is_some_and(|it| it.is_lookout || !graph.held.contains(&id))
        };
        if let Entry::Vacant(unknown) = self.graphs.entry(transition)
            && let Some(graphs) = self.planned.get_mut(&(node, unknown.key().0))
            && let Some(index) = graphs.iter().rposition(may_ask)
        {
            unknown.insert(graphs.remove(index));
        }
    }

    /// Checks an action that an executor is asked to run.
    pub fn begins(&mut self, key: &str, action_key: &str, when: Duration) {
        let Some((id, transition)) = place(key) else { return };
        let first = self.keys.entry(key.to_owned()).or_insert_with(|| action_key.to_owned());
        if first != action_key {
            self.ambiguous.push(format!("{action_key} has the key {key} of {first}, after {when:.3?}"));
        }
        // Without this, the check would pass silently if graphs were no longer intercepted.
        let Some(graph) = self.graphs.get(&transition).filter(|graph| graph.actions.contains_key(&id)) else {
            return self
                .wrong
                .push(format!("{action_key} begins as {key}, which is in no graph, after {when:.3?}"));
        };
        if let Some(earlier) = graph.in_the_way_of(id) {
            self.wrong.push(format!("{action_key} begins before {earlier} has ended, after {when:.3?}"));
        }
        let action = &graph.actions[&id];
        for (other_id, other) in self.in_flight.iter().filter(|(_, other)| *other != transition) {
            let earlier = &self.graphs[other];
            let Some(other_key) = &earlier.actions[other_id].key else { continue };
            let other_node = &earlier.actions[other_id].node;
            let is_apart = action.is_lookout && action.node != *other_node;
            let is_listed = graph.beside.contains(&(other_key.clone(), other_node.clone()));
            if !is_apart && is_listed && earlier.conflicts(*other_id, action) {
                self.overtaken
                    .push(format!("{action_key} begins while {other_key} is in flight, after {when:.3?}"));
            }
        }
        if action.is_work {
            self.in_flight.insert((id, transition));
        }
    }

    /// Records the failures in a controller's update of the CIB that no executor has had, as without an admission (rule F4).
    pub fn recorded(&mut self, node: u32, update: &Element) {
        let has_failed = |op: &&Element| (op.attr("op-status"), op.attr("rc-code")) == (Some("0"), Some("1"));
        for key in update.descendants().filter(has_failed).filter_map(|op| op.attr("transition-key")) {
            if !self.keys.contains_key(key) {
                self.asks(node, key);
                self.ended(key);
            }
        }
    }

    /// Records an action's completion.
    pub fn ended(&mut self, key: &str) {
        let Some((id, transition)) = place(key) else { return };
        if let Some(graph) = self.graphs.get_mut(&transition) {
            graph.ended.insert(id);
            if let Some(Action { key: Some(key), node, resource, .. }) = graph.actions.get(&id)
                && key.contains("_notify_")
            {
                let last = self.notified.entry((node.clone(), resource.clone())).or_default();
                *last = (key.clone(), if last.0 == *key { last.1 + 1 } else { 1 });
            }
        }
        self.in_flight.remove(&(id, transition));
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
        walks.planned(1, &xml::parse(ANSWER).unwrap());
        walks.asks(1, "1:7:0:x");
        walks.begins("1:7:0:x", "a_stop_0", Duration::from_secs(1));
        assert!(walks.wrong.is_empty());
        walks.begins("3:7:0:x", "a_start_0", Duration::from_secs(2));
        assert_eq!(walks.wrong, ["a_start_0 begins before a_stop_0 has ended, after 2.000s"]);
        walks.ended("1:7:0:y");
        walks.begins("3:7:0:x", "a_start_0", Duration::from_secs(3));
        assert_eq!(walks.wrong.len(), 2);
        walks.ended("1:7:0:x");
        walks.begins("3:7:0:x", "a_start_0", Duration::from_secs(4));
        assert_eq!(walks.wrong.len(), 2);
    }

    #[test]
    fn a_graph_is_not_excused_by_another_of_its_number() {
        let mut walks = Walks::default();
        for key in ["1:7:0:x", "1:7:0:y"] {
            walks.planned(1, &xml::parse(ANSWER).unwrap());
            walks.asks(1, key);
        }
        walks.ended("1:7:0:x");
        walks.begins("3:7:0:y", "a_start_0", Duration::ZERO);
        assert_eq!(walks.wrong.len(), 1);
        walks.begins("3:7:0:x", "a_start_0", Duration::ZERO);
        assert_eq!(walks.wrong.len(), 1, "that of the old graph is only late");
    }

    #[test]
    fn only_an_ordering_after_a_container_is_limited_to_its_node() {
        let synapse = |id: i32, resource: &str, node: &str, inputs: &str| {
            let (agent, meta) =
                if resource == "guest" { ("remote", "CRM_meta_container='box'") } else { ("Dummy", "") };
            format!(
                "<synapse><action_set><rsc_op id='{id}' operation='start' operation_key='{resource}_start_0' \
                 on_node='{node}'><primitive id='{resource}' type='{agent}'/><attributes {meta}/></rsc_op></action_set>\
                 <inputs>{inputs}</inputs></synapse>"
            )
        };
        let answer = |id: i32, synapses: &[String]| {
            let graph =
                format!("<transition_graph transition_id='{id}'>{}</transition_graph>", synapses.concat());
            xml::parse(&format!("<r><crm_xml>{graph}</crm_xml></r>")).unwrap()
        };
        let request = "<r><crm_xml><cib><status><systole_unfinished><action resource='box' operation='start' node='n1'/>\
                       </systole_unfinished></status></cib></crm_xml></r>";
        let after_box = "<trigger><rsc_op id='1'/></trigger>";
        for (planned_on, begins_on, violations) in
            [("guest", "n2", 0), ("guest", "guest", 1), ("n3", "n2", 1)]
        {
            let mut walks = Walks::default();
            let first = [
                synapse(1, "box", "n1", ""),
                synapse(2, "guest", "n1", after_box),
                synapse(3, "a", planned_on, after_box),
            ];
            walks.planned(1, &answer(7, &first));
            walks.asks(1, "1:7:0:x");
            walks.begins("1:7:0:x", "box_start_0", Duration::ZERO);
            walks.plans(1, &xml::parse(request).unwrap());
            walks.planned(1, &answer(8, &[synapse(1, "a", begins_on, "")]));
            walks.asks(1, "1:8:0:x");
            walks.begins("1:8:0:x", "a_start_0", Duration::ZERO);
            assert_eq!(walks.overtaken.len(), violations, "{planned_on} {begins_on}");
        }
    }

    #[test]
    fn a_key_is_for_one_action() {
        let mut walks = Walks::default();
        walks.begins("1:7:0:x", "b_monitor_10000", Duration::ZERO);
        walks.begins("1:7:0:y", "a_stop_0", Duration::ZERO);
        walks.begins("1:7:0:x", "a_stop_0", Duration::from_secs(1));
        assert_eq!(walks.ambiguous, ["a_stop_0 has the key 1:7:0:x of b_monitor_10000, after 1.000s"]);
    }

    #[test]
    fn what_no_graph_asks_for_does_not_pass() {
        let mut walks = Walks::default();
        walks.begins("1:7:0:x", "a_stop_0", Duration::from_secs(1));
        assert_eq!(walks.wrong, ["a_stop_0 begins as 1:7:0:x, which is in no graph, after 1.000s"]);
    }
}
