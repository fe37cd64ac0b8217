// SPDX-License-Identifier: GPL-2.0-or-later
//! Adds a colocation to the placement, and the orderings that it implies to the action graph.

use super::placement::colocations::{Colocation, ColocationId};
use crate::action::relation;
use crate::handler::handler;
use crate::parse::insert_ordered;
use crate::{ConfigIssue, ResourceId, Task};
use model::{Role, Score};
use std::sync::Arc;

/// A colocation's properties other than its two resources.
pub(crate) struct ColocationSpec<'a> {
    pub id: &'a str,
    pub score: Score,
    pub attribute: Option<&'a str>,
    pub dependent_role: Option<&'a str>,
    pub primary_role: Option<&'a str>,
    pub influence: bool,
    pub explicit: bool,
}

fn role(text: Option<&str>) -> Option<Role> {
    match text.map(str::parse) {
        None | Some(Ok(Role::Started)) => Some(Role::Unknown),
        Some(Ok(Role::Unknown) | Err(_)) => None,
        Some(Ok(role)) => Some(role),
    }
}

handler! {
    struct ColocationBuilder { cluster: &, status: &, placement: &mut, actions: &mut, report: &mut }
}

impl ColocationBuilder<'_> {
    pub(crate) fn add_colocation(
        &mut self,
        dependent: ResourceId,
        primary: ResourceId,
        spec: &ColocationSpec<'_>,
    ) {
        let roles = (role(spec.dependent_role), role(spec.primary_role));
        let (dependent_role, primary_role) = roles;
        let (Some(dependent_role), Some(primary_role)) = (dependent_role, primary_role) else {
            let wrong = if dependent_role.is_none() { spec.dependent_role } else { spec.primary_role };
            let wrong = wrong.unwrap_or_default();
            let issue = format!("Ignoring constraint {}: Invalid role '{wrong}'", spec.id);
            self.report.add_issue(ConfigIssue::error(issue).logged_by("pcmk__parse_constraint_role"));
            return;
        };
        if spec.score == Score::ZERO {
            return;
        }
        let id = ColocationId(self.placement.colocations.len() as u32);
        self.placement.colocations.push(Colocation {
            id: Arc::from(spec.id),
            dependent,
            primary,
            score: spec.score,
            dependent_role,
            primary_role,
            attribute: Arc::from(spec.attribute.unwrap_or("#uname")),
            influence: spec.influence,
            explicit: spec.explicit,
        });
        // The sort keys do not change before assignment, so binary search is valid.
        let mut list = std::mem::take(&mut self.placement.resource_mut(dependent).this_with);
        insert_ordered(&mut list, id, |a, b| {
            self.placement.compare_primaries(self.cluster, self.status, *a, *b)
        });
        self.placement.resource_mut(dependent).this_with = list;
        let mut list = std::mem::take(&mut self.placement.resource_mut(primary).with_this);
        insert_ordered(&mut list, id, |a, b| {
            self.placement.compare_dependents(self.cluster, self.status, *a, *b)
        });
        self.placement.resource_mut(primary).with_this = list;
        if spec.score == Score::MINUS_INFINITY {
            self.order_apart(dependent, dependent_role, primary, primary_role);
            self.order_apart(primary, primary_role, dependent, dependent_role);
        }
    }

    /// Orders one side of an anti-colocation to leave a node before the other arrives.
    fn order_apart(&mut self, first: ResourceId, first_role: Role, then: ResourceId, then_role: Role) {
        let leaving: &[Task] = match first_role {
            Role::Promoted => &[Task::Demote],
            Role::Unpromoted => &[Task::Stop, Task::Promote],
            _ => &[Task::Stop],
        };
        let coming: &[Task] = match then_role {
            Role::Promoted => &[Task::Promote],
            Role::Unpromoted => &[Task::Start, Task::Demote],
            _ => &[Task::Start],
        };
        for leave in leaving {
            for come in coming {
                self.actions.order(
                    self.cluster,
                    self.status,
                    (first, leave),
                    (then, come),
                    relation::IF_REQUIRED_ON_SAME_NODE,
                );
            }
        }
    }
}
