// SPDX-License-Identifier: GPL-2.0-or-later
//! Implicit constraints between a bundle, its replicas and its clone.

use super::ImplicitConstraints;
use crate::action::relation;
use crate::plan::colocate::ColocationSpec;
use crate::{Replica, ResourceId, Task};
use model::Score;

impl ImplicitConstraints<'_> {
    pub(super) fn add_bundle_constraints(&mut self, bundle: ResourceId) {
        for replica in &self.cluster.resource(bundle).replicas {
            self.add_replica_constraints(bundle, replica);
        }
        let Some(clone) = self.cluster.bundled_clone(bundle) else { return };
        self.order_bundle_with_clone(bundle, clone, [&Task::Start, &Task::Running]);
        self.order_bundle_with_clone(bundle, clone, [&Task::Stop, &Task::Stopped]);
        self.add_internal_constraints(clone);
        if self.cluster.resource(clone).promotable {
            self.order_promotion_restarts(bundle);
            self.order_bundle_with_clone(bundle, clone, [&Task::Demote, &Task::Demoted]);
            self.order_bundle_with_clone(bundle, clone, [&Task::Promote, &Task::Promoted]);
        }
    }

    fn order_bundle_with_clone(&mut self, bundle: ResourceId, clone: ResourceId, [task, done]: [&Task; 2]) {
        self.order(bundle, task, clone, task, relation::THEN_IMPLIES_FIRST_GRAPHED);
        self.order(clone, done, bundle, done, relation::FIRST_IMPLIES_THEN_GRAPHED);
    }

    fn add_replica_constraints(&mut self, bundle: ResourceId, replica: &Replica) {
        use relation::{
            FIRST_IMPLIES_THEN_GRAPHED, GUEST_ALLOWED, THEN_IMPLIES_FIRST, THEN_IMPLIES_FIRST_GRAPHED,
            UNRUNNABLE_FIRST_BLOCKS,
        };
        let container = replica.container;
        self.add_internal_constraints(container);
        let up = UNRUNNABLE_FIRST_BLOCKS | THEN_IMPLIES_FIRST_GRAPHED;
        self.order(bundle, &Task::Start, container, &Task::Start, up);
        if let Some(child) = replica.child {
            self.order(bundle, &Task::Stop, child, &Task::Stop, THEN_IMPLIES_FIRST_GRAPHED);
        }
        self.order(bundle, &Task::Stop, container, &Task::Stop, THEN_IMPLIES_FIRST_GRAPHED);
        self.order(container, &Task::Start, bundle, &Task::Running, FIRST_IMPLIES_THEN_GRAPHED);
        self.order(container, &Task::Stop, bundle, &Task::Stopped, FIRST_IMPLIES_THEN_GRAPHED);
        if let Some(ip) = replica.ip {
            self.add_internal_constraints(ip);
            self.order(ip, &Task::Start, container, &Task::Start, UNRUNNABLE_FIRST_BLOCKS | GUEST_ALLOWED);
            self.order(container, &Task::Stop, ip, &Task::Stop, THEN_IMPLIES_FIRST | GUEST_ALLOWED);
            let spec = ColocationSpec {
                id: "#ip-with-container",
                score: Score::INFINITY,
                attribute: None,
                dependent_role: None,
                primary_role: None,
                influence: true,
                explicit: false,
            };
            self.colocations().add_colocation(ip, container, &spec);
        }
        if let Some(remote) = replica.remote {
            self.add_internal_constraints(remote);
        }
    }
}
