// SPDX-License-Identifier: GPL-2.0-or-later
//! Monitor failures that have no fail count, because there was no DC or a join was in progress (rule T3).
//!
//! When `failure-timeout` expires, the scheduler clears the fail count, which makes the node report the resource's state again.
//! Without a count it only ignores the failure, as Pacemaker's does, and a monitor reports nothing but changes. The resource
//! would stay failed. So the failure keeps the current time for as long as it is the latest result.

use super::{has_failure_timeout, history_mut, is_reachable};
use crate::core::liveness::Entry;
use model::WallTime;
use node_state::OpRecord;
use xml::Element;

/// Returns the entry of a failed monitor, unless a later operation or result supersedes it.
fn current_failure(resource: &Element) -> Option<&Element> {
    let failure = OpRecord::all(resource).find(|it| it.is_last_failure())?;
    let place = |it: OpRecord<'_>| (it.call_id(), it.changed_at());
    let interval = failure.interval();
    let outdates = |other: OpRecord<'_>| {
        (other.interval().is_zero() || other.interval() == interval) && place(other) > place(failure)
    };
    (!interval.is_zero() && !OpRecord::all(resource).any(outdates)).then_some(failure.0)
}

fn is_counted(state: &Element, resource: &str) -> bool {
    let mut pairs = state.child("transient_attributes").into_iter().flat_map(Element::descendants);
    pairs.any(|pair| {
        let of = pair.attr("name").and_then(|name| name.strip_prefix("fail-count-")?.split('#').next());
        of == Some(resource) && pair.attr("value") != Some("0")
    })
}

/// Whether a `<node_state>` is that of a connected remote or guest node, which has neither a controller nor a join state.
fn is_connected_remote(state: &Element) -> bool {
    node_state::is_remote(state) && Entry::read(state).is_member()
}

/// Sets the time of such failures to now.
pub(super) fn keep_failures_current(cib: &mut Element, now: WallTime) {
    // The configuration is much smaller than the history.
    if !has_failure_timeout(cib) {
        return;
    }
    let states = cib.child("status").into_iter().flat_map(Element::elements);
    let found = states.filter(|state| is_reachable(state) || is_connected_remote(state)).flat_map(|state| {
        let resources = state.descend(&["lrm", "lrm_resources"]).into_iter().flat_map(Element::elements);
        resources.filter_map(move |resource| {
            let ids = [state.id()?, resource.id()?, current_failure(resource)?.id()?];
            (!is_counted(state, resource.id()?)).then(|| ids.map(str::to_owned))
        })
    });
    let found: Vec<[String; 3]> = found.collect();
    for ids in &found {
        if let Some(failure) = record(cib, ids) {
            failure.set_attr("last-rc-change", now.secs.max(OpRecord(failure).changed_at().unwrap_or(0)));
        }
    }
}

fn record<'a>(cib: &'a mut Element, [node, resource, id]: &[String; 3]) -> Option<&'a mut Element> {
    history_mut(node_state::find_mut(cib, node)?, resource)?.child_with_id_mut("lrm_rsc_op", id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_is_neither_counted_nor_over_stays_new() {
        for (counted, (interval, call, when), shown) in [
            ("web", (10_000, 5, 50), 900),
            ("web", (0, 4, 50), 900),
            ("db", (10_000, 5, 50), 100),
            // The resource has recovered by itself; it was restarted.
            ("web", (10_000, 5, 110), 100),
            ("web", (0, 7, 100), 100),
        ] {
            let cib = |failed_at: i64| {
                let text = format!(
                    "<cib><configuration><nvpair name='failure-timeout'/></configuration><status>\
                     <node_state id='1' crmd='online' join='member'><transient_attributes>\
                     <nvpair name='fail-count-{counted}#monitor_10000' value='1'/></transient_attributes>\
                     <lrm><lrm_resources><lrm_resource id='db'>\
                     <lrm_rsc_op id='other' interval='{interval}' call-id='{call}' last-rc-change='{when}'/>\
                     <lrm_rsc_op id='db_last_failure_0' interval='10000' call-id='5' last-rc-change='{failed_at}'/>\
                     </lrm_resource></lrm_resources></lrm></node_state></status></cib>"
                );
                xml::parse(&text).unwrap()
            };
            let mut given = cib(100);
            keep_failures_current(&mut given, WallTime::from_secs(900));
            assert_eq!(given, cib(shown));
        }
    }
}
