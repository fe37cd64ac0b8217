// SPDX-License-Identifier: GPL-2.0-or-later
//! The steps of a command's plan and of the agents' trace, in one form.

use crate::tour::event::{Entry, Event};
use serde_json::Value;
use std::fmt;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Step {
    pub action: String,
    /// Without an instance's number.
    pub resource: String,
    pub node: String,
}

impl Step {
    pub fn new(action: &str, instance: &str, node: &str) -> Step {
        let resource = instance.split_once(':').map_or(instance, |(resource, _)| resource);
        Step { action: action.to_owned(), resource: resource.to_owned(), node: node.to_owned() }
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {} on {}", self.action, self.resource, self.node)
    }
}

/// Reads a command's JSON output.
pub fn planned(output: &Value) -> Vec<Step> {
    let steps = output["plan"]["step"].as_array().into_iter().flatten().filter_map(Value::as_str);
    let read = |step: &str| match step.split(' ').collect::<Vec<_>>()[..] {
        [action, "of", instance, "on", node] => Some(Step::new(action, instance, node)),
        _ => None,
    };
    steps.filter_map(read).collect()
}

pub fn traced<'a>(entries: impl IntoIterator<Item = &'a Entry>) -> Vec<Step> {
    let read = |entry: &Entry| match &entry.event {
        Event::Asked { node, resource, action } => Some(Step::new(action, resource, node)),
        _ => None,
    };
    entries.into_iter().filter_map(read).collect()
}
