// SPDX-License-Identifier: GPL-2.0-or-later
//! Selects the instances to promote (Pacemaker Explained, "Determining Which Instance is Promoted").

use super::Assigner;
use super::influence::Merge;
use crate::parse::parse_score;
use crate::plan::placement::add_scores;
use crate::{Cause, ConfigIssue, Location, NodeId, QuorumPolicy, ResourceId, ScoreLine};
use model::status::base_name;
use model::{Role, Score};

impl Assigner<'_> {
    /// Adds positive promotion scores to the instances' node scores.
    pub(super) fn add_promotion_scores(&mut self, clone: ResourceId) {
        if std::mem::replace(&mut self.placement.resource_mut(clone).promotion.scores_added, true) {
            return;
        }
        let cause = self.placement.ledger.cause(|| Cause::PromotionScore);
        for instance in self.placement.resource(clone).children.clone() {
            for node in self.cluster.node_ids() {
                let known =
                    self.placement.resource(instance).allowed.get(node.index()).is_some_and(Option::is_some);
                if !known || !self.status.node(node).is_available() {
                    continue;
                }
                let (score, _) = self.promotion_score(instance, node);
                if let Some(Some(allowed)) =
                    self.placement.resource_mut(instance).allowed.get_mut(node.index())
                    && score > 0
                {
                    allowed.score = add_scores(allowed.score, score);
                    self.placement.record_term(instance, node, score, cause);
                }
                let state = self.status.resource_mut(instance);
                state.priority = state.priority.max(score);
            }
        }
    }

    /// Returns an instance's promotion score on a node, summed over a group's members, and whether any is set.
    fn promotion_score(&self, id: ResourceId, node: NodeId) -> (i32, bool) {
        let resource = self.cluster.resource(id);
        if !resource.children.is_empty() {
            let scores = resource.children.iter().map(|&child| self.promotion_score(child, node));
            return scores
                .fold((0, false), |(sum, any), (score, set)| (sum.saturating_add(score), any || set));
        }
        if !self.promotion_score_counts(id, node) {
            return (0, false);
        }
        let named = |name: &str| self.promotion_attribute(id, node, name);
        let base = base_name(&resource.id);
        let plain =
            || if self.status.resource(id).unique || base == &*resource.id { None } else { named(base) };
        let value = named(resource.history_id.as_ref().unwrap_or(&resource.id)).or_else(plain);
        (value.and_then(parse_score).unwrap_or_default().value(), value.is_some())
    }

    fn promotion_attribute(&self, id: ResourceId, node: NodeId, name: &str) -> Option<&str> {
        let current = self.placement.resource(id).unassigned;
        self.placement.attribute_for(self.cluster, self.status, node, &format!("master-{name}"), id, current)
    }

    /// Returns whether a node's promotion score applies to this instance. Anonymous instances share one attribute.
    fn promotion_score_counts(&self, id: ResourceId, node: NodeId) -> bool {
        let resource = self.cluster.resource(id);
        let is_allowed = || {
            let allowed = self.placement.resource(id).allowed.get(node.index()).and_then(Option::as_ref);
            allowed.is_some_and(|allowed| allowed.score >= 0)
        };
        if !self.status.resource(id).unique {
            let base = base_name(&resource.id);
            let siblings = || {
                self.placement
                    .resource(self.cluster.top_of(id))
                    .children
                    .iter()
                    .filter_map(|&child| self.cluster.made_from(child, base))
            };
            let active = siblings().find(|&other| self.status.resource(other).active_on.contains(&node));
            let known = || siblings().any(|other| self.status.resource(other).known_on.contains(&node));
            if active == Some(id) || active.is_none() && known() {
                return is_allowed();
            }
        }
        let state = self.status.resource(id);
        let nothing_known = state.active_on.is_empty() && state.known_on.is_empty();
        let known_here = state.known_on.contains(&node) || state.active_on.contains(&node);
        (nothing_known || known_here) && is_allowed()
    }

    /// Selects the instances to promote, after assignment.
    pub(super) fn choose_promoted(&mut self, clone: ResourceId) {
        self.reset_counts(clone);
        for instance in self.placement.resource(clone).children.clone() {
            self.set_promotion_priority(clone, instance);
        }
        self.sort_by_promotion(clone);
        let mut promoted = 0;
        for instance in self.placement.resource(clone).children.clone() {
            self.choose_role(clone, instance, &mut promoted);
        }
    }

    fn set_promotion_priority(&mut self, clone: ResourceId, instance: ResourceId) {
        if self.status.current_role(self.cluster, instance) == Role::Started {
            self.set_started_to_unpromoted(instance);
        }
        if self.placement.locations(self.cluster, self.status, instance, false).len() > 1 {
            let issue = format!("Cannot promote non-colocated child {}", self.cluster.resource(instance).id);
            self.report.add_issue(ConfigIssue::error(issue));
        }
        let Some(node) = self.placement.location(self.cluster, self.status, instance, false) else { return };
        let next_role = self.status.next_role(self.cluster, instance);
        let mut has_no_score = false;
        match next_role {
            Role::Started | Role::Unknown => {
                // Default to -1, so that a location constraint for the role can still promote the instance.
                let (score, set) = self.promotion_score(instance, node);
                has_no_score = !set;
                self.status.resource_mut(instance).priority = if set { score } else { -1 };
                let cause = || if set { Cause::PromotionScore } else { Cause::PromotionUnset };
                self.placement.record_promotion(self.status, instance, true, cause);
            }
            Role::Unpromoted | Role::Stopped => {
                self.status.resource_mut(instance).priority = Score::MINUS_INFINITY.value();
                self.placement
                    .record_promotion(self.status, instance, true, || Cause::Role { role: next_role });
            }
            Role::Promoted => self
                .placement
                .record_promotion(self.status, instance, true, || Cause::Role { role: next_role }),
        }
        for of in [instance, clone] {
            self.add_promoted_locations(instance, of, node);
        }
        for colocation in self.placement.this_with_colocations(self.cluster, self.status, instance) {
            let constraint = self.placement.colocation(colocation);
            let (primary, by_attribute) = (constraint.primary, *constraint.attribute != *"#uname");
            let before = self.status.resource(instance).priority;
            self.apply_colocation(instance, primary, colocation, true);
            let is_wanted = before < 0 && self.status.resource(instance).priority > 0;
            self.placement.resource_mut(instance).promoted_without_score |=
                has_no_score && by_attribute && is_wanted;
            if self.placement.ledger.is_enabled() {
                let id = self.placement.colocation(colocation).id.clone();
                self.placement.record_promotion(self.status, instance, false, || Cause::Colocation {
                    id,
                    with: primary,
                });
            }
        }
        let priority = self.status.resource(instance).priority;
        let promoted = next_role == Role::Promoted;
        self.placement.resource_mut(instance).promotion_priority =
            if promoted { Score::INFINITY.value() } else { priority };
    }

    fn set_started_to_unpromoted(&mut self, id: ResourceId) {
        let state = self.status.resource_mut(id);
        if state.role == Role::Started {
            state.role = Role::Unpromoted;
        }
        for &child in &self.cluster.resource(id).children {
            self.set_started_to_unpromoted(child);
        }
    }

    /// Adds the promoted-role location scores of `of` to an instance's priority, last constraint first.
    fn add_promoted_locations(&mut self, instance: ResourceId, of: ResourceId, node: NodeId) {
        // A bundle's role constraints apply to the bundled clone.
        let bundle =
            self.cluster.resource(of).parent.filter(|&id| self.cluster.bundled_clone(id) == Some(of));
        let says = |location: &&Location| {
            (location.resource == of || Some(location.resource) == bundle) && location.role == Role::Promoted
        };
        let scores: Vec<(Score, usize)> = self
            .cluster
            .locations
            .iter()
            .enumerate()
            .rev()
            .filter(|(_, location)| says(location))
            .filter_map(|(index, location)| {
                Some((location.nodes.iter().find(|(other, _)| *other == node)?.1, index))
            })
            .collect();
        for (score, index) in scores {
            let state = self.status.resource_mut(instance);
            state.priority = add_scores(state.priority, score.value());
            if self.placement.ledger.is_enabled() {
                let cause = self.cluster.locations[index].cause();
                self.placement.record_promotion(self.status, instance, false, || cause);
            }
        }
    }

    fn sort_by_promotion(&mut self, clone: ResourceId) {
        if std::mem::replace(&mut self.placement.resource_mut(clone).promotion.sorted, true) {
            return;
        }
        self.placement.resource_mut(clone).updating = true;
        let instances = self.placement.resource(clone).children.clone();
        for &instance in &instances {
            let priority = self.placement.resource(instance).promotion_priority;
            if let Some(node) = self.placement.location(self.cluster, self.status, instance, false)
                && let Some(Some(allowed)) = self.placement.resource_mut(clone).allowed.get_mut(node.index())
                && priority >= 0
            {
                allowed.score = add_scores(priority, allowed.score);
                let cause = self.placement.ledger.cause(|| Cause::PromotionPriority { of: instance });
                self.placement.record_term(clone, node, priority, cause);
            }
        }
        for colocation in self.placement.with_this_colocations(self.cluster, self.status, clone) {
            let constraint = self.placement.colocation(colocation);
            if constraint.primary_role != Role::Promoted || !self.has_influence(colocation) {
                continue;
            }
            let merge = Merge {
                colocation: Some(colocation),
                factor: constraint.score.value() as f32 / Score::INFINITY.value() as f32,
                this_with: false,
                nonnegative: true,
                active: true,
            };
            let dependent = constraint.dependent;
            let mut nodes = Some(self.placement.resource(clone).allowed.clone());
            self.add_colocated_scores(dependent, clone, &mut nodes, &merge);
            self.placement.resource_mut(clone).allowed = nodes.unwrap_or_default();
            self.placement.record_dependent(clone, colocation);
        }
        if self.placement.resource(clone).promotion_barred {
            self.placement.add_location(
                self.cluster,
                self.status,
                clone,
                None,
                Score::MINUS_INFINITY,
                || Cause::PromotionBarred,
            );
        }
        for &instance in &instances {
            let priority = self.final_priority(clone, instance);
            self.placement.resource_mut(instance).promotion_priority = priority;
        }
        let sorted = self.sort_instances(&instances, |this, a, b| {
            // Among equivalent nodes, prefer one on which the agent set a promotion score.
            let rank = |id: ResourceId| {
                let entry = this.placement.resource(id);
                let role = this.status.current_role(this.cluster, id);
                (entry.promotion_priority, role, !entry.promoted_without_score)
            };
            rank(b).cmp(&rank(a))
        });
        self.placement.resource_mut(clone).children = sorted;
        self.placement.resource_mut(clone).updating = false;
    }

    fn final_priority(&self, clone: ResourceId, instance: ResourceId) -> i32 {
        let state = self.status.resource(instance);
        let priority = self.placement.resource(instance).promotion_priority;
        if !state.managed && state.next_role == Role::Promoted {
            return Score::INFINITY.value();
        }
        let Some(node) = self.placement.location(self.cluster, self.status, instance, false) else {
            return Score::MINUS_INFINITY.value();
        };
        if priority < 0 {
            return priority;
        }
        let allowed = self.placement.resource(clone).allowed.get(node.index()).and_then(Option::as_ref);
        allowed.map_or(priority, |allowed| allowed.score)
    }

    fn choose_role(&mut self, clone: ResourceId, instance: ResourceId, promoted: &mut usize) {
        self.record_promotion_score(instance);
        let node = self.placement.location(self.cluster, self.status, instance, false);
        self.placement.close_promotion(self.status, clone, instance, node);
        let room = *promoted < self.cluster.resource(clone).instances.promoted_max
            || !self.status.resource(clone).managed;
        let chosen = if self.placement.resource(instance).promotion_priority >= 0 && room {
            self.node_to_promote_on(clone, instance)
        } else {
            None
        };
        let rising = self.status.resource(instance).role < Role::Promoted;
        let frozen =
            rising && !self.cluster.quorate && self.cluster.options.quorum_policy == QuorumPolicy::Freeze;
        let Some(node) = chosen.filter(|_| !frozen) else {
            self.leave_unpromoted(instance);
            return;
        };
        if let Some(Some(allowed)) = self.placement.resource_mut(clone).allowed.get_mut(node.index()) {
            allowed.count += 1;
        }
        self.make_promoted(instance);
        *promoted += 1;
    }

    fn record_promotion_score(&mut self, instance: ResourceId) {
        let node = self
            .placement
            .location(self.cluster, self.status, instance, false)
            .map(|node| self.cluster.node(node).name.clone());
        self.report.scores.push(ScoreLine::Promotion {
            resource: self.cluster.resource(instance).id.clone(),
            node: node.map(Into::into),
            score: Score::new(i64::from(self.placement.resource(instance).promotion_priority)),
        });
    }

    fn leave_unpromoted(&mut self, id: ResourceId) {
        let placed = !self.placement.locations(self.cluster, self.status, id, false).is_empty();
        self.status.resource_mut(id).next_role = if placed { Role::Unpromoted } else { Role::Stopped };
        for &child in &self.cluster.resource(id).children {
            self.leave_unpromoted(child);
        }
    }

    fn make_promoted(&mut self, id: ResourceId) {
        let state = self.status.resource_mut(id);
        if state.next_role == Role::Unknown {
            state.next_role = Role::Promoted;
        }
        for &child in &self.cluster.resource(id).children {
            self.make_promoted(child);
        }
    }

    /// Returns an instance's node if all of its members can be promoted there within `promoted-node-max`.
    fn node_to_promote_on(&self, clone: ResourceId, id: ResourceId) -> Option<NodeId> {
        let resource = self.cluster.resource(id);
        if resource.children.iter().any(|&child| self.node_to_promote_on(clone, child).is_none()) {
            return None;
        }
        let node = self.placement.location(self.cluster, self.status, id, false)?;
        let managed = self.status.resource(id).managed;
        if !managed {
            if self.status.current_role(self.cluster, id) != Role::Promoted {
                return None;
            }
        } else if self.status.resource(id).priority < 0 || !self.is_available_for_promotion(node) {
            return None;
        }
        let allowed = self.placement.resource(clone).allowed.get(node.index()).and_then(Option::as_ref)?;
        let full = allowed.count >= self.cluster.resource(clone).instances.promoted_per_node;
        (!(full && managed)).then_some(node)
    }

    /// Returns whether a node is available and, for a guest, whether its launcher is assigned.
    fn is_available_for_promotion(&self, node: NodeId) -> bool {
        let runs = |launcher: ResourceId| {
            self.placement.location(self.cluster, self.status, launcher, false).is_some()
        };
        self.status.node(node).is_available() && self.cluster.launcher_of(node).is_none_or(runs)
    }
}
