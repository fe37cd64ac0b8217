// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds the resources that are started, but keep failing. Their executors mark them (rule T9).

use super::{Concern, Kind, Subject};
use crate::failure;
use model::status::base_name;
use node_state::history::{doubt, entries, is_failing};
use scheduler::{Cluster, NodeId, ResourceId};
use std::collections::{BTreeMap, BTreeSet};

/// The marked primitives, by ID without instance number, with their nodes.
pub(super) struct Failing<'c> {
    cluster: &'c Cluster,
    marked: BTreeSet<(&'c str, NodeId)>,
    /// The failures that executors withhold.
    doubts: BTreeMap<(&'c str, NodeId), &'c str>,
}

impl<'c> Failing<'c> {
    pub fn of(cluster: &'c Cluster) -> Failing<'c> {
        let (mut marked, mut doubts) = (BTreeSet::new(), BTreeMap::new());
        for state in node_state::all(&cluster.cib) {
            let Some(node) = state.attr("uname").and_then(|name| cluster.node_named(name)) else { continue };
            let failing = entries(state).filter(|entry| is_failing(entry, cluster.now));
            marked.extend(failing.filter_map(|entry| Some((base_name(entry.id()?), node))));
            doubts.extend(entries(state).filter_map(|it| Some(((base_name(it.id()?), node), doubt(it)?))));
        }
        Failing { cluster, marked, doubts }
    }

    /// Returns the concern about a primitive. A mark stays behind on a node that the resource has left, and means nothing there.
    pub fn concern(&self, id: ResourceId, subject: &Subject) -> Option<Concern> {
        let (cluster, resource) = (self.cluster, self.cluster.resource(id));
        let name = base_name(&resource.id);
        let doubted =
            resource.state.active_on.iter().find_map(|&node| Some((node, self.doubts.get(&(name, node))?)));
        if let Some((node, reason)) = doubted {
            let title = format!("{name} may not work on {}", cluster.node(node).name);
            let detail = model::secret::mask_by_form(&failure::one_line(reason), &['=']);
            return Some(Concern::new(Kind::Failing, subject.clone(), title).with_detail(detail));
        }
        let node = resource.state.active_on.iter().find(|&&node| self.marked.contains(&(name, node)))?;
        let node = &cluster.node(*node).name;
        let failures = failure::failures(cluster, id);
        let last = failures.iter().find(|failed| *node == failed.node);
        Some(Concern {
            detail: last.map(|failed| format!("most recently, {}", failure::describe(failed))),
            command: Some(failure::cleanup_command(name, node)),
            ..Concern::new(Kind::Failing, subject.clone(), format!("{name} does not stay up on {node}"))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::health::health;
    use crate::tests::database::{NOW, database};
    use crate::verdict::{Level, Sight, Verdict};

    /// A monitor's record: its ID, call ID (-1 while it is pending), age in seconds, and mark. A negative mark is that of a doubt.
    type Record = (&'static str, i32, i64, i32);

    /// Returns the titles of the concerns after these records were added to the first history that ends with this one-shot action.
    fn concerns(resource: &str, action: &str, records: &[Record]) -> Vec<String> {
        let record = |&(id, call_id, age_s, mark): &Record| {
            let rc = if id == "last_failure_0" { 7 } else { 0 };
            format!(
                "<lrm_rsc_op id='{resource}_{id}' operation='monitor' interval='10000' call-id='{call_id}' rc-code='{rc}' \
                 op-status='{}' last-rc-change='{}' systole-failing='{mark}' systole-doubt='{} slow'/>",
                call_id.min(0),
                NOW.secs - age_s,
                -mark,
            )
        };
        let text = database("x", ["master-db=5"; 3]).to_string().replace("call-id=\"2\"", "call-id=\"20\"");
        let start = format!("<lrm_rsc_op id=\"{resource}_last_0\" operation_key=\"{resource}_{action}_0\"");
        let added: String = records.iter().map(record).collect();
        assert!(text.contains(&start));
        let cib = xml::parse(&text.replacen(&start, &(added + &start), 1)).unwrap();
        let cluster = scheduler::unpack(&cib, NOW).0;
        let verdict = Verdict::of(&cluster, &health(&cluster, &[]), Sight::Whole, &Default::default());
        let failing = verdict.concerns().iter().filter(|concern| concern.kind == Kind::Failing);
        failing.inspect(|_| assert!(verdict.level() >= Level::Warning)).map(|it| it.title.clone()).collect()
    }

    #[test]
    fn a_started_resource_is_a_concern_while_its_current_monitor_is_marked() {
        const MONITOR: &str = "monitor_10000";
        const FAILURE: &str = "last_failure_0";
        for (records, is_failing) in [
            (&[(MONITOR, 21, 5, 21)][..], true),
            // The mark was revoked, or is an earlier monitor's.
            (&[(MONITOR, 21, 5, 0)], false),
            (&[(MONITOR, 21, 5, 11)], false),
            (&[("monitor_11000", 11, 50, 11), (MONITOR, 21, 5, 0)], false),
            // It has been restarted, and its monitor has no result yet.
            (&[(MONITOR, -1, 0, 11)], true),
            (&[(MONITOR, -1, 0, 0)], false),
            (&[(MONITOR, -1, 0, 0), (FAILURE, 11, 3, 11)], true),
            (&[(MONITOR, -1, 0, 0), (FAILURE, 11, 9000, 11)], false),
        ] {
            let expected = Vec::from_iter(is_failing.then_some("db does not stay up on n2"));
            assert_eq!(concerns("db", "start", records), expected, "{records:?}");
        }
    }

    #[test]
    fn a_withheld_failure_is_a_concern_until_the_next_start() {
        let concerns = |call_id, mark| concerns("db", "start", &[("monitor_10000", call_id, 5, mark)]);
        assert_eq!(concerns(21, -21), ["db may not work on n2"]);
        assert_eq!((concerns(21, -11).len(), concerns(11, -11).len()), (0, 0));
    }

    #[test]
    fn a_reported_second_copy_is_a_concern() {
        let cluster = scheduler::unpack(&database("x", ["a=1", "a=1", "#second-copies=power"]), NOW).0;
        let verdict = Verdict::of(&cluster, &health(&cluster, &[]), Sight::Whole, &Default::default());
        let found = verdict.concerns().iter().filter(|concern| concern.kind == Kind::SecondCopy);
        assert_eq!(Vec::from_iter(found.map(|it| &*it.title)), ["power has a second copy on n3"]);
    }

    #[test]
    fn a_mark_on_a_node_that_the_resource_has_left_is_no_concern() {
        assert_eq!(concerns("power", "stop", &[("monitor_10000", 11, 5, 11)]), [""; 0]);
    }
}
