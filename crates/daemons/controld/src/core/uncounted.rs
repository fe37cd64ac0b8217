// SPDX-License-Identifier: GPL-2.0-or-later
//! Failures of monitors that nobody has counted, as there was no DC or a join was under way, and that no plan has dealt with.
//!
//! When `failure-timeout` is over, the scheduler has a fail count cleared, and the node then looks at the resource anew. Without a
//! count it only overlooks the failure, as Pacemaker's does; and a monitor tells nothing but changes. The service would stay dead.
//! So such a failure is shown to the scheduler as new for as long as it is the last that is known.

use super::leftovers::{can_be_asked, forgets_failures, history_mut, number, state_mut};
use model::WallTime;
use xml::Element;

/// The record of a failed monitor, if nothing was done to the resource since, and the monitor has said nothing else.
fn standing_failure(resource: &Element) -> Option<&Element> {
    let failure = resource
        .elements()
        .find(|operation| operation.id().is_some_and(|id| id.ends_with("_last_failure_0")))?;
    let place = |operation: &Element| (number(operation, "call-id"), number(operation, "last-rc-change"));
    let interval = number(failure, "interval");
    let outdates =
        |other: &Element| [0, interval].contains(&number(other, "interval")) && place(other) > place(failure);
    (interval > 0 && !resource.elements().any(outdates)).then_some(failure)
}

fn is_counted(state: &Element, resource: &str) -> bool {
    let mut pairs = state.child("transient_attributes").into_iter().flat_map(Element::descendants);
    pairs.any(|pair| {
        let of = pair.attr("name").and_then(|name| name.strip_prefix("fail-count-")?.split('#').next());
        of == Some(resource) && pair.attr("value") != Some("0")
    })
}

/// Gives them the date of now.
pub(super) fn remind_of_uncounted(cib: &mut Element, now: WallTime) {
    let states = cib.child("status").into_iter().flat_map(Element::elements);
    let found = states.filter(|state| can_be_asked(state)).flat_map(|state| {
        let resources = state.descend(&["lrm", "lrm_resources"]).into_iter().flat_map(Element::elements);
        resources.filter_map(move |resource| {
            let ids = [state.id()?, resource.id()?, standing_failure(resource)?.id()?];
            (!is_counted(state, resource.id()?)).then(|| ids.map(str::to_owned))
        })
    });
    let found: Vec<[String; 3]> = found.collect();
    if found.is_empty() || !forgets_failures(cib) {
        return;
    }
    for ids in &found {
        if let Some(failure) = record(cib, ids) {
            failure.set_attr("last-rc-change", now.secs.max(number(failure, "last-rc-change")));
        }
    }
}

fn record<'a>(cib: &'a mut Element, [node, resource, id]: &[String; 3]) -> Option<&'a mut Element> {
    history_mut(state_mut(cib, node)?, resource)?.child_with_id_mut("lrm_rsc_op", id)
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
            // It has come back by itself; it was restarted.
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
            remind_of_uncounted(&mut given, WallTime::from_secs(900));
            assert_eq!(given, cib(shown));
        }
    }
}
