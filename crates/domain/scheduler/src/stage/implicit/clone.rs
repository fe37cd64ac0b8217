// SPDX-License-Identifier: GPL-2.0-or-later
//! Implicit orderings between a clone and its instances.

use super::ImplicitConstraints;
use crate::action::relation;
use crate::{ResourceId, Task};

impl ImplicitConstraints<'_> {
    pub(super) fn add_clone_constraints(&mut self, clone: ResourceId) {
        use relation::{
            FIRST_IMPLIES_THEN_GRAPHED, ORDERED, THEN_IMPLIES_FIRST_GRAPHED, UNRUNNABLE_FIRST_BLOCKS,
        };
        self.order(clone, &Task::Stopped, clone, &Task::Start, ORDERED);
        self.order(clone, &Task::Start, clone, &Task::Running, UNRUNNABLE_FIRST_BLOCKS);
        self.order(clone, &Task::Stop, clone, &Task::Stopped, UNRUNNABLE_FIRST_BLOCKS);
        let promotable = self.cluster.resource(clone).promotable;
        if promotable {
            self.order(clone, &Task::Demoted, clone, &Task::Stop, ORDERED);
            self.order(clone, &Task::Running, clone, &Task::Promote, UNRUNNABLE_FIRST_BLOCKS);
        }
        let ordered = self.cluster.resource(clone).instances.ordered;
        if ordered {
            self.placement.sort_by_number(self.cluster, clone);
        }
        let instances = self.placement.resource(clone).children.clone();
        for (index, &instance) in instances.iter().enumerate() {
            self.add_internal_constraints(instance);
            let up = UNRUNNABLE_FIRST_BLOCKS | THEN_IMPLIES_FIRST_GRAPHED;
            self.order(clone, &Task::Start, instance, &Task::Start, up);
            self.order(instance, &Task::Start, clone, &Task::Running, FIRST_IMPLIES_THEN_GRAPHED);
            self.order(clone, &Task::Stop, instance, &Task::Stop, THEN_IMPLIES_FIRST_GRAPHED);
            self.order(instance, &Task::Stop, clone, &Task::Stopped, FIRST_IMPLIES_THEN_GRAPHED);
            // Any subset of the instances may start or stop, so order each with every later one.
            for &later in instances.iter().skip(index + 1).filter(|_| ordered) {
                self.order(instance, &Task::Start, later, &Task::Start, ORDERED);
                self.order(later, &Task::Stop, instance, &Task::Stop, ORDERED);
            }
        }
        if promotable {
            self.order_promotions(clone);
        }
    }

    fn order_promotions(&mut self, clone: ResourceId) {
        use relation::{FIRST_IMPLIES_THEN_GRAPHED, ORDERED, THEN_IMPLIES_FIRST_GRAPHED};
        self.order_promotion_restarts(clone);
        let ordered = self.cluster.resource(clone).instances.ordered;
        let mut previous = None;
        for instance in self.placement.resource(clone).children.clone() {
            self.order(instance, &Task::Demote, instance, &Task::Promote, ORDERED);
            self.order(clone, &Task::Promote, instance, &Task::Promote, ORDERED);
            self.order(instance, &Task::Promote, clone, &Task::Promoted, ORDERED);
            let previous = previous.replace(instance).filter(|_| ordered);
            if let Some(previous) = previous {
                self.order(previous, &Task::Promote, instance, &Task::Promote, ORDERED);
            }
            self.order(clone, &Task::Demote, instance, &Task::Demote, THEN_IMPLIES_FIRST_GRAPHED);
            self.order(instance, &Task::Demote, clone, &Task::Demoted, FIRST_IMPLIES_THEN_GRAPHED);
            if let Some(previous) = previous {
                self.order(instance, &Task::Demote, previous, &Task::Demote, ORDERED);
            }
        }
    }

    /// Orders a collective's pseudo-actions as demote, stop, start, promote.
    pub(super) fn order_promotion_restarts(&mut self, collective: ResourceId) {
        for (first, then) in &[
            (Task::Stopped, Task::Start),
            (Task::Stopped, Task::Promote),
            (Task::Demoted, Task::Stop),
            (Task::Demoted, Task::Start),
            (Task::Demoted, Task::Promote),
            (Task::Running, Task::Promote),
            (Task::Demote, Task::Demoted),
        ] {
            self.order(collective, first, collective, then, relation::ORDERED);
        }
    }
}
