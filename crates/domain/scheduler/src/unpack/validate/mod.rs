// SPDX-License-Identifier: GPL-2.0-or-later
//! Reports errors in configuration that the scheduler otherwise ignores.

mod deprecated;

use crate::handler::handler;
use crate::parse::{integer, is_true, parse_score};
use crate::{ConfigIssue, NodeKind, Topic};
use std::collections::BTreeSet;

/// Valid fencing level indices.
const LEVELS: std::ops::RangeInclusive<i64> = 1..=9;

/// The deprecated node attribute that disables probes.
const DISCOVERY: &str = "resource-discovery-enabled";

handler! {
    struct Validator { cluster: &, report: &mut }
}

impl Validator<'_> {
    /// Validates the fencing topology for `crm_verify`. Only the fencer uses it.
    pub(super) fn check_fencing_levels(&mut self) {
        for level in
            self.cluster.section("fencing-topology").iter().flat_map(|t| t.elements_named("fencing-level"))
        {
            let issue = match (level.id(), level.attr("index").map(integer)) {
                (None | Some(""), _) => "Ignoring fencing level without ID".to_owned(),
                (Some(id), None | Some(None)) => format!("Ignoring fencing level {id} with invalid index"),
                (Some(_), Some(Some(index))) if LEVELS.contains(&index) => continue,
                (Some(id), Some(Some(index))) => {
                    format!("Ignoring fencing level {id} with out-of-range index {index}")
                }
            };
            self.report.add_issue(ConfigIssue::error(issue).logged_by("pcmk__validate_fencing_topology"));
        }
    }

    pub(super) fn check_tags(&mut self) {
        for tag in self.cluster.section("tags").iter().flat_map(|tags| tags.elements_named("tag")) {
            let nameless = || tag.elements_named("obj_ref").any(|reference| reference.id().is_none());
            let issue = match tag.id() {
                None => "Ignoring <tag> without id".to_owned(),
                Some(id) if nameless() => format!("Ignoring <obj_ref> for tag '{id}' without id"),
                Some(_) => continue,
            };
            self.report.add_issue(ConfigIssue::error(issue).logged_by("unpack_tags"));
        }
    }

    pub(super) fn check_nodes(&mut self) {
        for node in self.cluster.section("nodes").iter().flat_map(|nodes| nodes.elements_named("node")) {
            if let Some(score) = node.attr("score").filter(|score| parse_score(score).is_none()) {
                let name = node.attr("uname").unwrap_or("without name");
                let issue = format!(
                    "Using 0 as score for node {name} because '{score}' is not a valid score: Bad input value provided"
                );
                self.report.add_issue(ConfigIssue::warning(issue).logged_by("unpack_nodes"));
            }
        }
        // Only nodes with a status entry are checked.
        let seen: BTreeSet<&str> = self
            .cluster
            .cib
            .child("status")
            .iter()
            .flat_map(|s| s.elements())
            .filter_map(|s| s.id())
            .collect();
        let refuses = |node: &&crate::Node| {
            seen.contains(&*node.id) && node.attributes.get(DISCOVERY).is_some_and(|v| !is_true(Some(&**v)))
        };
        let silent: Vec<_> =
            self.cluster.nodes.iter().filter(refuses).map(|n| (n.name.clone(), n.kind)).collect();
        for (name, kind) in silent {
            if kind == NodeKind::Cluster {
                let issue = format!(
                    "Ignoring {DISCOVERY} attribute for {name} because disabling resource discovery is not allowed for \
                     cluster nodes"
                );
                self.report.add_issue(ConfigIssue::warning(issue).logged_by("unpack_transient_attributes"));
                continue;
            }
            self.report.warn_deprecated(format!(
                "Support for the {DISCOVERY} node attribute is deprecated and will be removed (and behave as 'true') in a \
                 future release."
            ));
            if kind == NodeKind::Remote && !self.cluster.options.fencing_enabled {
                let issue = format!(
                    "Ignoring {DISCOVERY} attribute on Pacemaker Remote node {name} because fencing is disabled"
                );
                self.report.add_issue(
                    ConfigIssue::warning(issue)
                        .on(Topic::FencingDisabled)
                        .logged_by("unpack_handle_remote_attrs"),
                );
            }
        }
    }
}
