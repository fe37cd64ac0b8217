// SPDX-License-Identifier: GPL-2.0-or-later
//! HEAD

use super::ImplicitConstraints;
use crate::action::relation;
use crate::plan::colocate::Terms;
use crate::{Replica, ResourceId};
use model::Score;

impl ImplicitConstraints<'_> {
    pub(super) fn add_bundle_constraints(&mut self, bundle: ResourceId) {
        for replica in self.cluster.resource(bundle).replicas.clone() {
            self.add_replica_constraints(bundle, &replica);
        }
        let Some(clone) = self.cluster.bundled_clone(bundle) else { return };
        self.order_bundle_with_clone(bundle, clone, ["start", "running"]);
        self.order_bundle_with_clone(bundle, clone, ["stop", "stopped"]);
        self.add_internal_constraints(clone);
        if self.cluster.resource(clone).promotable {
            self.order_promotion_restarts(bundle);
            self.order_bundle_with_clone(bundle, clone, ["demote", "demoted"]);
            self.order_bundle_with_clone(bundle, clone, ["promote", "promoted"]);
        }
    }

    fn order_bundle_with_clone(&mut self, bundle: ResourceId, clone: ResourceId, [task, done]: [&str; 2]) {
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
        self.order(bundle, "start", container, "start", up);
        if let Some(child) = replica.child {
            self.order(bundle, "stop", child, "stop", THEN_IMPLIES_FIRST_GRAPHED);
        }
        self.order(bundle, "stop", container, "stop", THEN_IMPLIES_FIRST_GRAPHED);
        self.order(container, "start", bundle, "running", FIRST_IMPLIES_THEN_GRAPHED);
        self.order(container, "stop", bundle, "stopped", FIRST_IMPLIES_THEN_GRAPHED);
        if let Some(ip) = replica.ip {
            self.add_internal_constraints(ip);
            self.order(ip, "start", container, "start", UNRUNNABLE_FIRST_BLOCKS | GUEST_ALLOWED);
            self.order(container, "stop", ip, "stop", THEN_IMPLIES_FIRST | GUEST_ALLOWED);
            let terms = Terms {
                id: "#ip-with-container",
                score: Score::INFINITY,
                attribute: None,
                dependent_role: None,
                primary_role: None,
                influence: true,
                explicit: false,
            };
            self.colocations().add_colocation(ip, container, &terms);
        }
        if let Some(remote) = replica.remote {
            self.add_internal_constraints(remote);
        }
    }
}
