// SPDX-License-Identifier: GPL-2.0-or-later
//! Implicit constraints of a group: members share a node, start in order and stop in reverse.

use super::ImplicitConstraints;
use crate::action::relation;
use crate::plan::colocate::ColocationSpec;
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
                    // A new member was inserted before an active one.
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

    /// Returns whether a member is unmanaged and active on the same nodes as `beside`, so that orderings skip it. A
    /// blocked member is not skipped.
    fn is_left_running(&self, member: ResourceId, beside: ResourceId) -> bool {
        let (state, beside) = (self.status.resource(member), self.status.resource(beside));
        !state.managed && !state.blocked && !state.active_on.is_empty() && state.active_on == beside.active_on
    }

    /// Returns the member to stop before starting one inserted ahead of `from`: the first that is not left running.
    /// If there is none, returns `from`, which blocks the new member.
    fn first_to_be_stopped(&self, group: ResourceId, from: ResourceId) -> ResourceId {
        let members =
            self.cluster.resource(group).children.iter().copied().skip_while(|&member| member != from);
        let next = members.into_iter().find(|&member| !self.is_left_running(member, from));
        next.filter(|&member| self.status.resource(member).active_on == self.status.resource(from).active_on)
            .unwrap_or(from)
    }

    /// Returns the member to start before `member`: `previous` or, if that is left running, a new member ahead of it.
    fn last_to_be_started(&self, group: ResourceId, previous: ResourceId, member: ResourceId) -> ResourceId {
        if !self.is_left_running(previous, member) {
            return previous;
        }
        let members = self.cluster.resource(group).children.iter().copied();
        let mut before = members.rev().skip_while(|&other| other != previous);
        let earlier = before.find(|&other| !self.is_left_running(other, member));
        earlier.filter(|&new| self.status.resource(new).active_on.is_empty()).unwrap_or(previous)
    }

    fn colocate_members(&mut self, member: ResourceId, previous: ResourceId) {
        let spec = ColocationSpec {
            id: "#group-members",
            score: Score::INFINITY,
            attribute: None,
            dependent_role: None,
            primary_role: None,
            influence: self.status.resource(member).critical,
            explicit: false,
        };
        self.colocations().add_colocation(member, previous, &spec);
    }
}
