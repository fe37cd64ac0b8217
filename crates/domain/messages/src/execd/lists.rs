// SPDX-License-Identifier: GPL-2.0-or-later
//! What an agent says of its parameters, as it is recorded with a result: names, with blanks around each.
//!
//! Pacemaker's controllers ask agents themselves. They overlook what is said here, as do ours if an executor does not say it.

use xml::Element;

/// Names of parameters.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ParameterLists {
    /// Those that take a restart when they change; `None` if all do.
    pub restart: Option<String>,
    /// Those that are secret; `None` if none is.
    pub secret: Option<String>,
}

const RESTART: &str = "op-force-restart";
const SECRET: &str = "op-secure-params";

impl ParameterLists {
    /// From names.
    pub fn new(restart: Option<Vec<&str>>, secret: &[&str]) -> ParameterLists {
        let list = |names: &[&str]| match names {
            [] => String::new(),
            names => format!("  {}  ", names.join(" ")),
        };
        ParameterLists {
            restart: restart.map(|names| list(&names)),
            secret: Some(list(secret)).filter(|list| !list.is_empty()),
        }
    }

    /// Whether they are recorded with an action's result: with all that tell with which parameters a resource runs.
    pub fn belong_to(action: &str) -> bool {
        const ACTIONS: [&str; 9] = [
            "start",
            "monitor",
            "promote",
            "demote",
            "reload",
            "reload-agent",
            "migrate_to",
            "migrate_from",
            "notify",
        ];
        ACTIONS.contains(&action)
    }

    /// Whether nothing is known of the agent's parameters.
    pub fn is_empty(&self) -> bool {
        self.restart.is_none() && self.secret.is_none()
    }

    /// Writes them, by the names that the CIB has for them.
    pub fn write(&self, element: &mut Element) {
        element.set_attr_opt(RESTART, self.restart.as_ref());
        element.set_attr_opt(SECRET, self.secret.as_ref());
    }

    pub(super) fn read(element: &Element) -> ParameterLists {
        let list = |name| element.attr(name).map(str::to_owned);
        ParameterLists { restart: list(RESTART), secret: list(SECRET) }
    }
}
