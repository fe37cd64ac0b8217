// SPDX-License-Identifier: GPL-2.0-or-later
//! Unpacks `rsc_colocation` into pairs of resources (Pacemaker Explained, "Placing Resources Relative to other
//! Resources").

use super::ConstraintReader;
use super::sets::Set;
use crate::parse::{flag, parse_bool, parse_score};
use crate::plan::colocate::ColocationSpec;
use crate::{ConfigIssue, ResourceId};
use model::Score;
use xml::Element;

impl ConstraintReader<'_> {
    pub(super) fn unpack_colocation(&mut self, xml: &Element, id: &str) {
        let is_tag = |name: &str| xml.attr(name).is_some_and(|name| self.is_tag(name));
        if is_tag("rsc") && is_tag("with-rsc") {
            let issue =
                format!("Ignoring constraint '{id}' because two templates or tags cannot be colocated");
            self.report.add_issue(ConfigIssue::error(issue));
            return;
        }
        let expanded =
            self.expand_tags(xml, &[("rsc", "rsc-role", "role"), ("with-rsc", "with-rsc-role", "role")]);
        let Some(score) = xml.attr("score").map_or(Some(Score::ZERO), parse_score) else {
            let score = xml.attr("score").unwrap_or_default();
            let issue = format!("Ignoring colocation {id} because '{score}' is not a valid score");
            self.report.add_issue(ConfigIssue::error(issue));
            return;
        };
        let influence = xml.attr("influence");
        if influence.is_some_and(|value| parse_bool(value).is_none()) {
            let issue = format!("Constraint '{id}' has invalid value for influence (using default)");
            self.report.add_issue(ConfigIssue::error(issue).logged_by("unpack_influence"));
        }
        if expanded.child("resource_set").is_none() {
            self.unpack_simple_colocation(xml, id, score, influence);
            return;
        }
        let sets = self.sets(&expanded);
        let mut last: Option<Set> = None;
        for set in sets {
            self.colocate_set(id, &set, score, influence);
            if let Some(last) = &last {
                self.colocate_sets(id, last, &set, score, influence);
            }
            last = Some(set);
        }
    }

    fn influence(&self, dependent: ResourceId, configured: Option<&str>) -> bool {
        configured.and_then(parse_bool).unwrap_or(self.status.resource(dependent).critical)
    }

    fn unpack_simple_colocation(&mut self, xml: &Element, id: &str, score: Score, influence: Option<&str>) {
        let (Some(dependent), Some(primary)) = (xml.attr("rsc"), xml.attr("with-rsc")) else {
            let issue = format!("Ignoring colocation '{id}' without rsc and with-rsc");
            self.report.add_issue(ConfigIssue::error(issue));
            return;
        };
        let Some(dependent) = self.resolve_reference(id, dependent) else { return };
        let Some(primary) = self.resolve_reference(id, primary) else { return };
        if flag(xml, "symmetrical") == Some(true) {
            let issue = "The colocation constraint 'symmetrical' attribute has been removed";
            self.report.add_issue(ConfigIssue::warning(issue).logged_by("unpack_simple_colocation"));
        }
        let spec = ColocationSpec {
            id,
            score,
            attribute: xml.attr("node-attribute"),
            dependent_role: xml.attr("rsc-role"),
            primary_role: xml.attr("with-rsc-role"),
            influence: self.influence(dependent, influence),
            explicit: true,
        };
        self.colocations().add_colocation(dependent, primary, &spec);
    }

    /// Colocates the members of a set with each other.
    fn colocate_set(&mut self, id: &str, set: &Set, score: Score, influence: Option<&str>) {
        let own = set.xml.attr("score");
        let Some(score) = own.map_or(Some(score), parse_score) else {
            let issue = format!(
                "Ignoring colocation '{id}' for set '{}' because '{}' is not a valid score",
                set.id,
                own.unwrap_or_default()
            );
            self.report.add_issue(ConfigIssue::error(issue).logged_by("unpack_colocation_set"));
            return;
        };
        if score == Score::ZERO {
            return;
        }
        let with_previous = set.xml.attr("ordering").is_none_or(|word| word.eq_ignore_ascii_case("group"));
        if !with_previous {
            self.report.warn_deprecated(format!(
                "Support for 'ordering' other than 'group' in resource_set (such as {}) is deprecated and will be removed \
                 in a future release",
                set.id
            ));
        }
        if set.sequential == Some(false) {
            return;
        }
        let role = set.xml.attr("role");
        let spec = |reader: &Self, member: ResourceId| ColocationSpec {
            id: &set.id,
            score,
            attribute: None,
            dependent_role: role,
            primary_role: role,
            influence: reader.influence(member, influence),
            explicit: true,
        };
        let known = set.names.iter().map_while(|(name, resource)| Some((name, (*resource)?)));
        let known: Vec<(&String, ResourceId)> = known.collect();
        if let Some((name, _)) = set.names.get(known.len()) {
            let issue = format!("Ignoring {name} and later resources in set {}: No such resource", set.id);
            self.report.add_issue(ConfigIssue::error(issue).logged_by("unpack_colocation_set"));
        }
        if score > Score::ZERO {
            for pair in known.windows(2) {
                let &[(_, other), (_, member)] = pair else { continue };
                let spec = spec(self, member);
                let (dependent, primary) = if with_previous { (member, other) } else { (other, member) };
                self.colocations().add_colocation(dependent, primary, &spec);
            }
            return;
        }
        for &(_, member) in &known {
            let spec = spec(self, member);
            // Take the preceding members. A clone referenced by its primitive's ID matches no name, and takes all.
            let before = known.iter().take_while(|(name, _)| **name != *self.cluster.resource(member).id);
            for (_, other) in before.copied().collect::<Vec<_>>() {
                self.colocations().add_colocation(member, other, &spec);
            }
        }
    }

    /// Colocates a set with the next one.
    fn colocate_sets(&mut self, id: &str, set: &Set, next: &Set, score: Score, influence: Option<&str>) {
        if score == Score::ZERO {
            return;
        }
        // For a sequential set, only the member next to the other set counts, and it must exist.
        let touching = |set: &Set, at_end: bool| match set.sequential {
            Some(false) => Some(set.members()),
            _ => {
                let one = if at_end { set.names.last() } else { set.names.first() };
                one.map_or(Some(Vec::new()), |(_, resource)| resource.map(|resource| vec![resource]))
            }
        };
        let (Some(dependents), Some(primaries)) = (touching(set, false), touching(next, true)) else {
            let issue = format!(
                "Ignoring colocation of set {} with set {} because a resource was not found",
                set.id, next.id
            );
            self.report.add_issue(ConfigIssue::error(issue).logged_by("colocate_rsc_sets"));
            return;
        };
        for &dependent in &dependents {
            for &primary in &primaries {
                let spec = ColocationSpec {
                    id,
                    score,
                    attribute: None,
                    dependent_role: set.xml.attr("role"),
                    primary_role: next.xml.attr("role"),
                    influence: self.influence(dependent, influence),
                    explicit: true,
                };
                self.colocations().add_colocation(dependent, primary, &spec);
            }
        }
    }
}
