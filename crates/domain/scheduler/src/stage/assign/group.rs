// SPDX-License-Identifier: GPL-2.0-or-later
//! Assigns groups, and applies their colocations through their members.

use super::Assigner;
use crate::plan::placement::add_scores;
use crate::plan::placement::colocations::ColocationId;
use crate::{ConfigIssue, NodeId, ResourceId};
use model::Score;

impl Assigner<'_> {
    pub(super) fn assign_group(
        &mut self,
        group: ResourceId,
        prefer: Option<NodeId>,
        stop_if_fail: bool,
    ) -> Option<NodeId> {
        let entry = self.placement.resource(group);
        if !entry.unassigned {
            return entry.assigned;
        }
        if entry.assigning {
            return None;
        }
        let members = &self.cluster.resource(group).children;
        let Some(&first) = members.first() else {
            self.placement.resource_mut(group).unassigned = false;
            return None;
        };
        self.placement.resource_mut(group).assigning = true;
        self.status.resource_mut(group).role = self.status.resource(first).role;
        self.record_scores(group, "pcmk__group_assign");
        let node = self.within_group(group, |this| {
            members.iter().fold(None, |node, &member| node.or(this.assign(member, prefer, stop_if_fail)))
        });
        let next_role = self.status.resource(first).next_role;
        self.status.resource_mut(group).next_role = next_role;
        let entry = self.placement.resource_mut(group);
        entry.assigning = false;
        entry.unassigned = false;
        node.filter(|_| self.cluster.resource(group).colocated)
    }

    fn report_non_colocated(&mut self, group: ResourceId) {
        let id = self.cluster.resource(group).id.clone();
        let issue = format!("{id}: Cannot perform mandatory colocation with non-colocated group");
        self.report.add_issue(ConfigIssue::error(issue));
    }

    pub(super) fn colocate_group_with(
        &mut self,
        group: ResourceId,
        primary: ResourceId,
        colocation: ColocationId,
    ) -> i32 {
        let members = &self.cluster.resource(group).children;
        let Some(&first) = members.first() else { return 0 };
        let mut delta = 0;
        if self.cluster.resource(group).colocated {
            delta = self.apply_colocation(first, primary, colocation, true);
        } else {
            if self.placement.colocation(colocation).score == Score::INFINITY {
                self.report_non_colocated(group);
                return 0;
            }
            for &member in members {
                let one = self.apply_colocation(member, primary, colocation, false);
                delta = add_scores(delta, one);
            }
        }
        if delta != 0 {
            let state = self.status.resource_mut(group);
            state.priority = add_scores(delta, state.priority);
        }
        delta
    }

    pub(super) fn colocate_with_group(
        &mut self,
        dependent: ResourceId,
        group: ResourceId,
        colocation: ColocationId,
    ) -> i32 {
        if self.placement.resource(group).unassigned {
            return 0;
        }
        let members = &self.cluster.resource(group).children;
        let mandatory = self.placement.colocation(colocation).score == Score::INFINITY;
        if self.cluster.resource(group).colocated {
            let member = if mandatory { members.last() } else { members.first() };
            return member.map_or(0, |&member| self.apply_colocation(dependent, member, colocation, false));
        }
        if mandatory {
            self.report_non_colocated(group);
            return 0;
        }
        let mut delta = 0;
        for &member in members {
            let one = self.apply_colocation(dependent, member, colocation, false);
            delta = add_scores(delta, one);
        }
        delta
    }
}
