// SPDX-License-Identifier: GPL-2.0-or-later
//! Unpacks `rsc_location` and evaluates its rules (Pacemaker Explained, "Deciding Which Nodes a Resource Can Run
//! On").

use super::ConstraintReader;
use crate::parse::{RuleEffects, evaluate_rule, parse_score, resolve, rule_input};
use crate::{ConfigIssue, Discovery, Location, NodeId, ResourceId};
use model::{Role, Score};
use rules::{Input, Pattern, Submatches, role_of, score_of};
use std::sync::Arc;
use xml::Element;

fn role_filter(text: Option<&str>) -> Option<Role> {
    match text.map(str::parse) {
        None => Some(Role::Unknown),
        Some(Ok(Role::Started | Role::Unpromoted)) => Some(Role::Unknown),
        Some(Ok(Role::Unknown) | Err(_)) => None,
        Some(Ok(role)) => Some(role),
    }
}

/// Context from the resource set or pattern that selected a resource.
#[derive(Default)]
struct Named<'a> {
    role: Option<&'a str>,
    score: Option<&'a str>,
    found: Option<Submatches>,
}

impl ConstraintReader<'_> {
    pub(super) fn unpack_location(&mut self, xml: &Element, id: &str) {
        let expanded = self.expand_tags(xml, &[("rsc", "role", "role")]);
        if expanded.child("resource_set").is_some() {
            for set in self.sets(&expanded) {
                let (role, score) = (set.xml.attr("role"), set.xml.attr("score"));
                let (members, all) = self.members_until_unknown(&set);
                for resource in members {
                    let named = Named { role, score, found: None };
                    self.add_location_constraint(&expanded, id, resource, &named);
                }
                if !all {
                    return;
                }
            }
            return;
        }
        if let Some(name) = xml.attr("rsc")
            && let Some(resource) = self.resolve_reference(id, name)
        {
            self.add_location_constraint(xml, id, resource, &Named::default());
        }
        if let Some(pattern) = xml.attr("rsc-pattern") {
            self.unpack_pattern(xml, id, pattern);
        }
    }

    /// Applies a constraint to all resources whose IDs match a pattern or, with a leading `!`, do not.
    fn unpack_pattern(&mut self, xml: &Element, id: &str, pattern: &str) {
        let (pattern, invert) = match pattern.strip_prefix('!') {
            Some(pattern) => (pattern, true),
            None => (pattern, false),
        };
        let Ok(parsed) = Pattern::parse(pattern) else {
            let issue =
                format!("Ignoring constraint '{id}' because rsc-pattern has invalid value '{pattern}'");
            self.report.add_issue(ConfigIssue::error(issue));
            return;
        };
        for resource in self.cluster.top.clone() {
            let found = parsed.find(&self.cluster.resource(resource).id);
            if found.is_some() != invert {
                self.add_location_constraint(xml, id, resource, &Named { found, ..Named::default() });
            }
        }
    }

    fn add_location_constraint(&mut self, xml: &Element, id: &str, resource: ResourceId, named: &Named<'_>) {
        let score = named.score.or(xml.attr("score"));
        let (Some(node), Some(score)) = (xml.attr("node"), score) else {
            if let Some(rule) = xml.child("rule") {
                self.add_location_rule(xml, rule, resource, named);
            }
            return;
        };
        let Some(node) = self.cluster.node_named(node) else { return };
        let role = named.role.or(xml.attr("role"));
        let (Some(role), Some(score)) = (role_filter(role), parse_score(score)) else {
            let (what, value) = match parse_score(score) {
                None => ("score", score),
                Some(_) => ("role", role.unwrap_or_default()),
            };
            let issue = format!("Ignoring location constraint {id} because '{value}' is not a valid {what}");
            self.report.add_issue(ConfigIssue::error(issue));
            return;
        };
        self.push_location(xml, id, resource, role, vec![(node, score)]);
    }

    fn add_location_rule(&mut self, xml: &Element, rule: &Element, resource: ResourceId, named: &Named<'_>) {
        let cib = self.cluster.cib.clone();
        let Some(rule) = resolve(rule, &cib) else { return };
        let constraint = xml.id().unwrap_or_default();
        let Some(rule_id) = rule.id() else {
            let issue = format!("Ignoring location constraint '{constraint}' because its rule has no id");
            self.report.add_issue(ConfigIssue::error(issue));
            return;
        };
        let plain = Input { submatches: named.found.as_ref(), ..rule_input(self.cluster.now, &cib) };
        let (Ok(role), Ok(score)) = (role_of(rule, &plain), score_of(rule, &plain)) else {
            self.report.add_issue(ConfigIssue::error(invalid_rule_message(
                constraint,
                rule_id,
                rule,
                role_of(rule, &plain).is_err(),
            )));
            return;
        };
        let is_join = |word: &str| ["and", "or"].iter().any(|join| word.eq_ignore_ascii_case(join));
        if !rule.attr("boolean-op").is_none_or(is_join) {
            let join = rule.attr("boolean-op").unwrap_or_default();
            let issue = format!(
                "Ignoring location constraint '{constraint}' because rule '{rule_id}' has invalid boolean-op '{join}'"
            );
            self.report.add_issue(ConfigIssue::error(issue));
            return;
        }
        let mut nodes: Vec<(NodeId, Score)> = Vec::new();
        let mut effects = RuleEffects::since(self.report.recheck_by);
        for node in self.cluster.node_ids() {
            let parameters = self.resolver().parameters(resource, Some(node));
            let input = Input {
                node_attributes: Some(&self.cluster.node(node).attributes),
                parameters: Some(&*parameters),
                meta: Some(&self.cluster.resource(resource).meta),
                ..plain
            };
            if evaluate_rule(rule, &input, &mut effects) {
                nodes.extend(score.value(&input).map(|score| (node, score)));
            }
        }
        self.report.absorb(effects);
        // Tools list the nodes in this order.
        nodes.reverse();
        self.push_location(xml, rule_id, resource, role.unwrap_or(Role::Unknown), nodes);
    }

    fn push_location(
        &mut self,
        xml: &Element,
        id: &str,
        resource: ResourceId,
        role: Role,
        nodes: Vec<(NodeId, Score)>,
    ) {
        let discovery = match xml.attr("resource-discovery").map(str::to_ascii_lowercase).as_deref() {
            None | Some("always") => Discovery::Always,
            Some("never") => Discovery::Never,
            Some("exclusive") => {
                self.placement.resource_mut(resource).exclusive_probes = true;
                Discovery::Exclusive
            }
            Some(other) => {
                let issue = format!("Invalid resource-discovery value {other} in location constraint");
                self.report.add_issue(ConfigIssue::error(issue));
                Discovery::Always
            }
        };
        let constraint = Some(Arc::from(xml.id().unwrap_or_default()));
        self.cluster.locations.push(Location {
            id: id.to_owned(),
            constraint,
            resource,
            role,
            nodes,
            discovery,
        });
    }
}

/// Returns the message for a rule with an invalid role or score.
fn invalid_rule_message(constraint: &str, id: &str, rule: &Element, role_is_wrong: bool) -> String {
    if role_is_wrong {
        let role = rule.attr("role").unwrap_or_default();
        return format!(
            "Ignoring location constraint '{constraint}' because rule '{id}' has invalid role '{role}'"
        );
    }
    let why = match rule.attr("score") {
        Some(score) => format!("'{score}' is not a valid score: Bad input value provided"),
        None => "neither score nor score-attribute was specified".to_owned(),
    };
    format!("Ignoring location constraint rule {id} because {why}")
}
