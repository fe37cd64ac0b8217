// SPDX-License-Identifier: GPL-2.0-or-later
//! Parameter lists from an agent's metadata, as recorded with operation results.
//!
//! Pacemaker's controller fetches metadata itself and ignores these attributes. Systole's tolerates an executor
//! that omits them.

use xml::Element;

/// Lists of parameter names, with a space on either side of each name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ParameterLists {
    /// Parameters whose change requires a restart; `None` if all do.
    pub restart: Option<String>,
    /// Private parameters; `None` if there are none.
    pub secret: Option<String>,
}

const RESTART: &str = "op-force-restart";
const SECRET: &str = "op-secure-params";

impl ParameterLists {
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

    /// Whether the lists are recorded with this action: true for actions that show a resource's effective
    /// parameters.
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

    /// Sets the attributes `op-force-restart` and `op-secure-params`, as in the CIB.
    pub fn write(&self, element: &mut Element) {
        element.set_attr_opt(RESTART, self.restart.as_ref());
        element.set_attr_opt(SECRET, self.secret.as_ref());
    }

    pub(super) fn read(element: &Element) -> ParameterLists {
        let list = |name| element.attr(name).map(str::to_owned);
        ParameterLists { restart: list(RESTART), secret: list(SECRET) }
    }
}
