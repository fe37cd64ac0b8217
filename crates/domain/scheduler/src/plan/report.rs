// SPDX-License-Identifier: GPL-2.0-or-later
//! HEAD

use crate::notation::RuleNews;
use crate::{Cluster, ConfigIssue, ScoreLine};
use std::collections::BTreeSet;

/// Results other than the plan itself: issues, score lines, and the time at which the plan expires.
#[derive(Clone, Debug, Default)]
pub(crate) struct Report {
    pub issues: Vec<ConfigIssue>,
    /// Once-only messages that have been reported.
    deprecated: BTreeSet<String>,
    pub scores: Vec<ScoreLine>,
    /// Adds utilization lines to `scores`.
    pub record_utilization: bool,
    /// The earliest time at which a rule or timeout changes the result, in seconds since the epoch.
    pub recheck_by: Option<i64>,
}

/// How many of the latest issues are looked at to see whether a new one is new.
const ISSUES_COMPARED: usize = 64;

impl Report {
    /// Remembers what is wrong, unless it was said already.
    pub(crate) fn note_issue(&mut self, issue: ConfigIssue) {
        if !self.issues.iter().rev().take(ISSUES_COMPARED).any(|known| *known == issue) {
            self.issues.push(issue);
        }
    }

    /// Takes to heart what rules told.
    pub(crate) fn heed(&mut self, news: RuleNews) {
        self.recheck_by = news.recheck;
        self.note_rule_issues(news.issues);
    }

    /// Remembers what is wrong in rules and in what they govern.
    pub(crate) fn note_rule_issues(&mut self, issues: Vec<rules::RuleError>) {
        for issue in issues {
            let text = issue.to_string();
            self.note_issue(match issue {
                // What is set to its default is told of once, wherever it is.
                rules::RuleError::ExplicitDefault { .. } => continue,
                rules::RuleError::Empty { .. } | rules::RuleError::Score { .. } => ConfigIssue::warning(text),
                _ => ConfigIssue::error(text),
            });
        }
    }

    /// Remembers something deprecated, which is worth telling once.
    pub(crate) fn note_once(&mut self, issue: impl Into<String>) {
        self.note_once_as(ConfigIssue::deprecated(issue));
    }

    /// The same, of what is logged by a known function.
    pub(crate) fn note_once_as(&mut self, issue: ConfigIssue) {
        if self.deprecated.insert(without_example(&issue.message)) {
            self.issues.push(ConfigIssue { once: true, ..issue });
        }
    }

    /// Brings the next look at the cluster forward to a moment that is still to come.
    pub(crate) fn recheck_at(&mut self, cluster: &Cluster, when: i64) {
        if when > cluster.now.secs && self.recheck_by.is_none_or(|other| when < other) {
            self.recheck_by = Some(when);
        }
    }
}

/// A text without the one that it names of many: `(such as in x)`.
fn without_example(text: &str) -> String {
    let parts =
        text.split_once("(such as").and_then(|(before, rest)| Some((before, rest.split_once(')')?.1)));
    parts.map_or_else(|| text.to_owned(), |(before, after)| format!("{before}{after}"))
}
