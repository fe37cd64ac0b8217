// SPDX-License-Identifier: GPL-2.0-or-later
//! HEAD

use super::ImplicitConstraints;
use crate::ResourceId;
use crate::action::relation;

impl ImplicitConstraints<'_> {
    pub(super) fn add_clone_constraints(&mut self, clone: ResourceId) {
        use relation::{
            FIRST_IMPLIES_THEN_GRAPHED, ORDERED, THEN_IMPLIES_FIRST_GRAPHED, UNRUNNABLE_FIRST_BLOCKS,
        };
        self.order(clone, "stopped", clone, "start", ORDERED);
        self.order(clone, "start", clone, "running", UNRUNNABLE_FIRST_BLOCKS);
        self.order(clone, "stop", clone, "stopped", UNRUNNABLE_FIRST_BLOCKS);
        let promotable = self.cluster.resource(clone).promotable;
        if promotable {
            self.order(clone, "demoted", clone, "stop", ORDERED);
            self.order(clone, "running", clone, "promote", UNRUNNABLE_FIRST_BLOCKS);
        }
        let ordered = self.cluster.resource(clone).instances.ordered;
        if ordered {
            self.placement.sort_by_number(self.cluster, clone);
        }
        let instances = self.placement.resource(clone).children.clone();
        for (index, &instance) in instances.iter().enumerate() {
            self.add_internal_constraints(instance);
            let up = UNRUNNABLE_FIRST_BLOCKS | THEN_IMPLIES_FIRST_GRAPHED;
            self.order(clone, "start", instance, "start", up);
            self.order(instance, "start", clone, "running", FIRST_IMPLIES_THEN_GRAPHED);
            self.order(clone, "stop", instance, "stop", THEN_IMPLIES_FIRST_GRAPHED);
            self.order(instance, "stop", clone, "stopped", FIRST_IMPLIES_THEN_GRAPHED);
            // As only some may have to start or stop, each is ordered with every later one.
            for &later in instances.iter().skip(index + 1).filter(|_| ordered) {
                self.order(instance, "start", later, "start", ORDERED);
                self.order(later, "stop", instance, "stop", ORDERED);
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
            self.order(instance, "demote", instance, "promote", ORDERED);
            self.order(clone, "promote", instance, "promote", ORDERED);
            self.order(instance, "promote", clone, "promoted", ORDERED);
            let previous = previous.replace(instance).filter(|_| ordered);
            if let Some(previous) = previous {
                self.order(previous, "promote", instance, "promote", ORDERED);
            }
            self.order(clone, "demote", instance, "demote", THEN_IMPLIES_FIRST_GRAPHED);
            self.order(instance, "demote", clone, "demoted", FIRST_IMPLIES_THEN_GRAPHED);
            if let Some(previous) = previous {
                self.order(instance, "demote", previous, "demote", ORDERED);
            }
        }
    }

    /// What is stopped, started, demoted and promoted in one transition is so in this order.
    pub(super) fn order_promotion_restarts(&mut self, collective: ResourceId) {
        for (first, then) in [
            ("stopped", "start"),
            ("stopped", "promote"),
            ("demoted", "stop"),
            ("demoted", "start"),
            ("demoted", "promote"),
            ("running", "promote"),
            ("demote", "demoted"),
        ] {
            self.order(collective, first, collective, then, relation::ORDERED);
        }
    }
}
