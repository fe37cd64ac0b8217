// SPDX-License-Identifier: GPL-2.0-or-later
//! The actions that only remove something from the status section. A prediction that skipped them would plan them again in every
//! transition, and miss what follows from them.

use super::histories::Histories;
use graph::Action;
use model::{Interval, OpKey};
use node_state::OpRecord;
use xml::Element;

/// Edits a `node_state` as the controller does for an action. Returns false if the action is of another kind.
pub(super) fn apply(state: &mut Element, action: &Action, histories: &mut Histories) -> bool {
    let Some(resource) = &action.resource else { return false };
    match &*action.identity.operation {
        "delete" => delete_history(state, &resource.id),
        "cancel" => {
            let interval =
                Interval::from_ms(action.meta("interval").and_then(|ms| ms.parse().ok()).unwrap_or(0));
            let key =
                OpKey::new(&resource.id, action.meta("operation").unwrap_or_default(), interval).to_string();
            histories.edit(state, &resource.id, |history| {
                history.remove_elements(|record| record.id() == Some(&key));
            });
        }
        "clear_failcount" => clear_failures(state, &resource.id, histories),
        _ => return false,
    }
    true
}

fn delete_history(state: &mut Element, resource: &str) {
    if let Some(histories) = state.child_mut("lrm").and_then(|lrm| lrm.child_mut("lrm_resources")) {
        histories.remove_elements(|history| history.id() == Some(resource));
    }
}

fn clear_failures(state: &mut Element, resource: &str, histories: &mut Histories) {
    histories.edit(state, resource, |history| {
        history.remove_elements(|record| OpRecord(record).is_last_failure());
    });
    let counts = |attribute: &str| {
        let subject = attribute.strip_prefix("fail-count-").or(attribute.strip_prefix("last-failure-"));
        subject.and_then(|subject| subject.split_once('#')).is_some_and(|(id, _)| id == resource)
    };
    for set in state.child_mut("transient_attributes").into_iter().flat_map(Element::elements_mut) {
        set.remove_elements(|pair| pair.attr("name").is_some_and(counts));
    }
}
