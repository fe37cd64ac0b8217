// SPDX-License-Identifier: GPL-2.0-or-later
//! The commands that `explain` may suggest, and the results of trying one on a copy of the CIB.

use shell_quoting::quote;
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// A command line, by the way in which it can be tried.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// One of Pacemaker's tools, which changes a copy.
    Tool(String),
    /// A command of ours that changes a copy, and may ask first.
    Setting(String),
    /// A command of ours that acts only on a running cluster. On a copy, its dry run has the plan.
    Operation(String),
}

impl Command {
    pub fn line(&self) -> &str {
        let (Command::Tool(line) | Command::Setting(line) | Command::Operation(line)) = self;
        line
    }
}

/// The result of a command on a copy of the CIB.
pub enum Trial {
    Changed(Element),
    Planned(Forecast),
}

/// The end of an operation's plan. Resources have no instance number.
#[derive(Default)]
pub struct Forecast {
    /// The nodes on which each primitive runs.
    pub nodes: BTreeMap<String, BTreeSet<String>>,
    /// The primitives that the operation affects.
    pub affected: BTreeSet<String>,
}

/// Tries a command on a copy of a CIB. Returns `None` if the command fails, or has nothing to do.
pub type Perform<'a> = dyn FnMut(&Command, &Element) -> Option<Trial> + 'a;

/// Returns the commands that may set a meta-attribute or, for `None`, remove it. Of ours, one takes only services and one only
/// fence devices.
pub(super) fn set_meta(resource: &str, name: &str, value: Option<&str>) -> Vec<Command> {
    let (resource, text) = (quote(resource), value.unwrap_or_default());
    let own = |program| Command::Setting(format!("systole {program} set {resource} {name}={text}"));
    let option = match value {
        Some(value) => format!("--set-parameter {name} --parameter-value {value}"),
        None => format!("--delete-parameter {name}"),
    };
    vec![
        own("service"),
        own("fence"),
        Command::Tool(format!("crm_resource --resource {resource} --meta {option}")),
    ]
}

/// Returns the command that ends the maintenance of a node or a resource; for `None`, that of the cluster.
pub(super) fn end_maintenance(name: Option<&str>) -> Command {
    let operand = name.map(|name| format!(" {}", quote(name))).unwrap_or_default();
    Command::Operation(format!("systole maintenance off{operand}"))
}
