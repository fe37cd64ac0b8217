// SPDX-License-Identifier: GPL-2.0-or-later
//! HEAD

use super::placement::colocations::{Colocation, ColocationId};
use super::{ActionGraph, Placement, Report, Status};
use crate::action::relation;
use crate::notation::insert_ordered;
use crate::{Cluster, ConfigIssue, ResourceId, Task};
use model::{Role, Score};
use std::sync::Arc;

/// What a colocation is made of, besides the two resources.
pub(crate) struct Terms<'a> {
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

pub(crate) struct ColocationBuilder<'a> {
    cluster: &'a Cluster,
    status: &'a Status,
    placement: &'a mut Placement,
    actions: &'a mut ActionGraph,
    report: &'a mut Report,
}

impl<'a> ColocationBuilder<'a> {
    pub(crate) fn new(
        cluster: &'a Cluster,
        status: &'a Status,
        placement: &'a mut Placement,
        actions: &'a mut ActionGraph,
        report: &'a mut Report,
    ) -> Self {
        Self { cluster, status, placement, actions, report }
    }

    /// Adds a colocation.
    pub(crate) fn add_colocation(&mut self, dependent: ResourceId, primary: ResourceId, terms: &Terms<'_>) {
        let roles = (role(terms.dependent_role), role(terms.primary_role));
        let (dependent_role, primary_role) = roles;
        let (Some(dependent_role), Some(primary_role)) = (dependent_role, primary_role) else {
            let wrong = if dependent_role.is_none() { terms.dependent_role } else { terms.primary_role };
            let wrong = wrong.unwrap_or_default();
            let issue = format!("Ignoring constraint {}: Invalid role '{wrong}'", terms.id);
            self.report.note_issue(ConfigIssue::error(issue).logged_by("pcmk__parse_constraint_role"));
            return;
        };
        if terms.score == Score::ZERO {
            return;
        }
        let id = ColocationId(self.placement.colocations.len() as u32);
        self.placement.colocations.push(Colocation {
            id: Arc::from(terms.id),
            dependent,
            primary,
            score: terms.score,
            dependent_role,
            primary_role,
            attribute: Arc::from(terms.attribute.unwrap_or("#uname")),
            influence: terms.influence,
            explicit: terms.explicit,
        });
        // Nothing that their order depends on changes before resources are placed, and by then all have been added.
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
        if terms.score == Score::MINUS_INFINITY {
            self.order_apart(dependent, dependent_role, primary, primary_role);
            self.order_apart(primary, primary_role, dependent, dependent_role);
        }
    }

    /// What may not be together has to leave a node before the other comes.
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
                    first,
                    leave,
                    then,
                    come,
                    relation::IF_REQUIRED_ON_SAME_NODE,
                );
            }
        }
    }
}
