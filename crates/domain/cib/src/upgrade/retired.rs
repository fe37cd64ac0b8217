// SPDX-License-Identifier: GPL-2.0-or-later
//! Carries settings that Pacemaker 2 schedules past the transforms, which would drop them.

use model::CompatLevel;
use model::options::meta::{RESTART_TYPE, ROLE_AFTER_FAILURE};
use std::collections::BTreeSet;
use xml::Element;

/// Precedes the name of a meta-attribute while it is hidden.
const PREFIX: &str = "systole-retired:";

pub(super) struct Retired<'a> {
    /// The IDs of resources and templates of the class `nagios`.
    nagios: BTreeSet<&'a str>,
}

fn is_retired_pair(element: &Element) -> bool {
    element.name() == "nvpair" && matches!(element.attr("name"), Some(RESTART_TYPE | ROLE_AFTER_FAILURE))
}

impl<'a> Retired<'a> {
    /// Returns `None` if the CIB has no such setting, or its level ignores them.
    pub fn of(cib: &'a Element) -> Option<Retired<'a>> {
        let applies = crate::compat::level_of(cib).is_some_and(CompatLevel::has_retired_settings);
        let configuration = cib.child("configuration").filter(|_| applies)?;
        let resources = configuration.child("resources")?.descendants();
        let nagios: BTreeSet<&str> =
            resources.filter(|it| it.attr("class") == Some("nagios")).filter_map(Element::id).collect();
        (!nagios.is_empty() || configuration.descendants().any(is_retired_pair)).then_some(Retired { nagios })
    }

    /// The transforms keep the class `lsb`, whose syntax is the same.
    pub fn hide(&self, cib: Element) -> Element {
        self.rewrite(cib, "lsb", |pair| {
            pair.attr("name").filter(|_| is_retired_pair(pair)).map(|name| format!("{PREFIX}{name}"))
        })
    }

    pub fn restore(&self, cib: Element) -> Element {
        self.rewrite(cib, "nagios", |pair| pair.attr("name")?.strip_prefix(PREFIX).map(str::to_owned))
    }

    fn rewrite(
        &self,
        mut cib: Element,
        class: &str,
        new_name: impl Fn(&Element) -> Option<String>,
    ) -> Element {
        let mut open = vec![cib.child_or_insert("configuration")];
        while let Some(element) = open.pop() {
            if element.attr("class").is_some() && element.id().is_some_and(|id| self.nagios.contains(id)) {
                element.set_attr("class", class);
            }
            if let Some(name) = new_name(element) {
                element.set_attr("name", name);
            }
            open.extend(element.elements_mut());
        }
        cib
    }
}
