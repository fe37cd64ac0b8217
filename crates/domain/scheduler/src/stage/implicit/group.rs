// SPDX-License-Identifier: GPL-2.0-or-later
//! HEAD

use super::ImplicitConstraints;
use crate::action::relation;
use crate::plan::colocate::Terms;
use crate::{ResourceId, Task};
use model::Score;

impl ImplicitConstraints<'_> {
    pub(super) fn add_group_constraints(&mut self, group: ResourceId) {
        self.order(group, &Task::Stop, group, &Task::Stopped, relation::UNRUNNABLE_FIRST_BLOCKS);
        self.order(group, &Task::Stopped, group, &Task::Start, relation::ORDERED);
        self.order(group, &Task::Start, group, &Task::Running, relation::UNRUNNABLE_FIRST_BLOCKS);
        let mut previous = None;
        let mut last_active = None;
        for &member in &self.cluster.resource(group).children {
            self.add_member_constraints(group, member, previous, &mut last_active);
            previous = Some(member);
        }
    }

    fn add_member_constraints(
        &mut self,
        group: ResourceId,
        member: ResourceId,
        previous: Option<ResourceId>,
        last_active: &mut Option<ResourceId>,
    ) {
        use relation::{
            FIRST_IMPLIES_THEN, FIRST_IMPLIES_THEN_GRAPHED, INTERMEDIATE_STOP, NONE, ORDERED,
            THEN_IMPLIES_FIRST, THEN_IMPLIES_FIRST_GRAPHED, UNRUNNABLE_FIRST_BLOCKS,
        };
        let (ordered, colocated) =
            (self.cluster.resource(group).ordered, self.cluster.resource(group).colocated);
        self.add_internal_constraints(member);
        let first_of_ordered = previous.is_none() && ordered;
        if let Some(previous) = previous.filter(|_| colocated) {
            self.colocate_members(member, previous);
        }
        let down = THEN_IMPLIES_FIRST_GRAPHED | if first_of_ordered { ORDERED } else { NONE };
        let after_down = if first_of_ordered { FIRST_IMPLIES_THEN } else { FIRST_IMPLIES_THEN_GRAPHED };
        let promotable = self.cluster.resource(self.cluster.top_of(group)).promotable;
        if promotable {
            self.order(group, &Task::Demote, member, &Task::Demote, down);
            self.order(member, &Task::Demote, group, &Task::Demoted, after_down);
            let after_up = UNRUNNABLE_FIRST_BLOCKS | FIRST_IMPLIES_THEN | FIRST_IMPLIES_THEN_GRAPHED;
            self.order(member, &Task::Promote, group, &Task::Promoted, after_up);
            self.order(group, &Task::Promote, member, &Task::Promote, THEN_IMPLIES_FIRST_GRAPHED);
        }
        self.order(group, &Task::Stop, member, &Task::Stop, down);
        self.order(member, &Task::Stop, group, &Task::Stopped, after_down);
        self.order(group, &Task::Start, member, &Task::Start, THEN_IMPLIES_FIRST_GRAPHED);
        let after_up = UNRUNNABLE_FIRST_BLOCKS | FIRST_IMPLIES_THEN | FIRST_IMPLIES_THEN_GRAPHED;
        self.order(member, &Task::Start, group, &Task::Running, after_up);
        let member_active = !self.status.resource(member).active_on.is_empty();
        match previous {
            _ if !ordered => {
                let up = FIRST_IMPLIES_THEN | UNRUNNABLE_FIRST_BLOCKS | THEN_IMPLIES_FIRST_GRAPHED;
                self.order(group, &Task::Start, member, &Task::Start, up);
                if promotable {
                    self.order(group, &Task::Promote, member, &Task::Promote, up);
                }
            }
            None => {
                self.order(group, &Task::Start, member, &Task::Start, NONE);
                if promotable {
                    self.order(group, &Task::Promote, member, &Task::Promote, NONE);
                }
            }
            Some(previous) => {
                let up = FIRST_IMPLIES_THEN | UNRUNNABLE_FIRST_BLOCKS;
                let first =
                    if member_active { self.last_to_be_started(group, previous, member) } else { previous };
                self.order(first, &Task::Start, member, &Task::Start, up);
                self.order(member, &Task::Stop, previous, &Task::Stop, ORDERED | INTERMEDIATE_STOP);
                if member_active && self.status.resource(previous).active_on.is_empty() {
                    // A member that was put before one that runs already.
                    let flags = THEN_IMPLIES_FIRST | UNRUNNABLE_FIRST_BLOCKS;
                    let stopped = self.first_to_be_stopped(group, member);
                    self.order(stopped, &Task::Stop, previous, &Task::Start, flags);
                }
                if promotable {
                    self.order(previous, &Task::Promote, member, &Task::Promote, up);
                    self.order(member, &Task::Demote, previous, &Task::Demote, ORDERED);
                }
            }
        }
        if member_active {
            let gap = previous.is_some_and(|previous| self.status.resource(previous).active_on.is_empty());
            if let Some(last) = last_active.filter(|_| ordered && gap) {
                self.order(member, &Task::Stop, last, &Task::Stop, ORDERED);
            }
            *last_active = Some(member);
        }
    }

    /// What is not managed and runs where another member does: it is left alone, whatever its neighbours do. What is blocked
    /// after a failure holds them up.
    fn is_left_running(&self, member: ResourceId, beside: ResourceId) -> bool {
        let (state, beside) = (self.status.resource(member), self.status.resource(beside));
        !state.managed && !state.blocked && !state.active_on.is_empty() && state.active_on == beside.active_on
    }

    /// Who has to be stopped before a new member that was put before one that runs is started: that one, or, if it is left alone,
    /// the next behind it that is not. If all are, none can be, and the new one waits.
    fn first_to_be_stopped(&self, group: ResourceId, from: ResourceId) -> ResourceId {
        let members =
            self.cluster.resource(group).children.iter().copied().skip_while(|&member| member != from);
        let next = members.into_iter().find(|&member| !self.is_left_running(member, from));
        next.filter(|&member| self.status.resource(member).active_on == self.status.resource(from).active_on)
            .unwrap_or(from)
    }

    /// Who is to be started before the one behind a member: that member, or, if it is left alone, a new one before it.
    fn last_to_be_started(&self, group: ResourceId, previous: ResourceId, member: ResourceId) -> ResourceId {
        let before =
            self.cluster.resource(group).children.iter().copied().take_while(|&member| member != previous);
        let before: Vec<ResourceId> = before.collect();
        let earlier = before.into_iter().rev().find(|&other| !self.is_left_running(other, member));
        let new = earlier.filter(|&member| self.status.resource(member).active_on.is_empty());
        new.filter(|_| self.is_left_running(previous, member)).unwrap_or(previous)
    }

    fn colocate_members(&mut self, member: ResourceId, previous: ResourceId) {
        let terms = Terms {
            id: "#group-members",
            score: Score::INFINITY,
            attribute: None,
            dependent_role: None,
            primary_role: None,
            influence: self.status.resource(member).critical,
            explicit: false,
        };
        self.colocations().add_colocation(member, previous, &terms);
    }
}
