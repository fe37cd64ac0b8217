// SPDX-License-Identifier: GPL-2.0-or-later
//! Unpacks constraints, expanding sets, tags and templates.

mod colocation;
mod location;
mod order;
mod sets;
mod ticket;

use crate::handler::handler;
use crate::{ConfigIssue, RelationKind, ResourceId, Task, Topic};

handler! {
    struct ConstraintReader { cluster: &mut, status: &, placement: &mut, actions: &mut, cache: &mut, report: &mut }
    uses resolver, colocations
}

impl ConstraintReader<'_> {
    pub(super) fn unpack_constraints(&mut self) {
        let Some(section) = self.cluster.section("constraints") else { return };
        for element in section.elements() {
            let Some(id) = element.id() else {
                let issue = format!("Ignoring <{}> constraint without id", element.name());
                self.report.add_issue(ConfigIssue::error(issue));
                continue;
            };
            self.placement.ledger.orderings_of(self.actions.orderings.len(), id);
            match element.name() {
                "rsc_order" => self.unpack_order(element, id),
                "rsc_colocation" => self.unpack_colocation(element, id),
                "rsc_location" => self.unpack_location(element, id),
                "rsc_ticket" => self.unpack_ticket_constraint(element, id),
                other => {
                    let issue = format!("Unsupported constraint type: {other}");
                    self.report.add_issue(ConfigIssue::error(issue));
                }
            }
        }
        self.placement.ledger.orderings_of(self.actions.orderings.len(), "");
    }

    /// Resolves a resource reference, and reports an unknown one.
    fn resolve_reference(&mut self, constraint: &str, name: &str) -> Option<ResourceId> {
        let found = self.find_reference(name);
        if found.is_none() {
            self.report_unknown(name);
            let issue =
                format!("Ignoring constraint '{constraint}' because '{name}' is not a valid resource or tag");
            self.report.add_issue(ConfigIssue::error(issue).on(Topic::UnknownReference));
        }
        found
    }

    /// Resolves a resource reference without reporting.
    fn find_reference(&self, name: &str) -> Option<ResourceId> {
        // The history ID of an instance refers to its clone.
        let known = self.status.resource_known_as(self.cluster, name)?;
        Some(if self.cluster.resource_named(name) == Some(known) {
            known
        } else {
            self.cluster.top_of(known)
        })
    }

    fn report_unknown(&mut self, name: &str) {
        let issue = format!("No resource, template, or tag named '{name}'");
        self.report.add_issue(ConfigIssue::warning(issue).logged_by("find_constraint_tag"));
    }

    fn order(
        &mut self,
        first: ResourceId,
        first_task: &Task,
        then: ResourceId,
        then_task: &Task,
        flags: RelationKind,
    ) {
        self.actions.order(self.cluster, self.status, (first, first_task), (then, then_task), flags);
    }
}
