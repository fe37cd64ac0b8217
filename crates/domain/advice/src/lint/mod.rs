// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds risky settings in a valid configuration. Each rule has a stable ID and is a view of a [risk](crate::risks), or has a check
//! function in `rules`.
//!
//! Schema violations are reported by `cib::schema`.

mod devices;
pub(crate) mod facts;
mod field;
mod installed;
pub(crate) mod rules;
mod settings;
mod spelling;

use crate::risks::{Proof, Risk};
use cib::schema::Issue;
use cib::upgrade::{self, Event};
pub use devices::{FenceTargets, fence_targets, waits_for_watchdogs};
pub(crate) use devices::{device_addresses, fencing_timeout_ms};
use facts::Facts;
pub use facts::agent;
pub(crate) use facts::is_resource;
pub use field::{Field, Objection};
pub use installed::{Agent, AgentName, Agents, Parameter, Recommendation, agent_label};
use model::WallTime;
pub use rules::releases::{ChangeKind, ReleaseChange, changes_since, contradicting_names};
use std::collections::BTreeSet;
use xml::Element;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// Possibly intentional.
    Notice,
    /// Probably does not work as intended.
    Warning,
    /// Data or service is at risk.
    Danger,
}

impl Severity {
    /// Returns the name used in reports.
    pub const fn as_str(self) -> &'static str {
        match self {
            Severity::Notice => "notice",
            Severity::Warning => "warning",
            Severity::Danger => "danger",
        }
    }
}

/// A lint check with its documentation.
#[derive(Debug)]
pub struct Rule {
    /// Stable ID, such as `SL001`; never reused.
    pub id: &'static str,
    /// Readable name, such as `fencing-disabled`.
    pub name: &'static str,
    pub severity: Severity,
    /// The risk of leaving a finding unfixed.
    pub consequence: &'static str,
    pub remedy: &'static str,
    pub(crate) check: fn(&Facts<'_>, &mut Vec<Found>),
}

impl Rule {
    /// Whether a change that adds a finding needs consent. A second resource for an address or mount does harm at once.
    pub fn needs_consent(&self) -> bool {
        self.severity == Severity::Danger || self.name == "one-thing-twice"
    }

    /// Whether it concludes from the absence of an element, and so says nothing about a CIB that ACLs have filtered.
    pub fn needs_whole_cib(&self) -> bool {
        let of_risks = Risk::ALL.iter().map(|risk| risk.answers()).filter(|it| it.proof == Proof::Absence);
        let ids = of_risks.filter_map(|it| Some(it.lint?.id));
        ids.chain(["SL014", "SL015", "SL016", "SL061", "SL102"]).any(|id| id == self.id)
    }

    fn is_among(&self, names: &BTreeSet<String>) -> bool {
        names.iter().any(|name| name.eq_ignore_ascii_case(self.id) || name == self.name)
    }
}

/// A [`Finding`] without its rule, as produced by a check function.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Found {
    pub element: String,
    pub id: Option<String>,
    pub text: String,
    /// The resource or node for the commands of the remedy.
    pub subject: Option<String>,
}

impl Found {
    pub fn new(element: &str, id: Option<&str>, text: impl Into<String>) -> Found {
        Found { element: element.to_owned(), id: id.map(str::to_owned), text: text.into(), subject: None }
    }

    pub fn about(self, subject: &str) -> Found {
        Found { subject: Some(subject.to_owned()), ..self }
    }

    pub fn at_node(name: &str, text: impl Into<String>) -> Found {
        Found::new("node", Some(name), text).about(name)
    }
}

/// A rule violation.
#[derive(Clone, Debug)]
pub struct Finding {
    pub rule: &'static Rule,
    /// The XML tag of the offending element.
    pub element: String,
    /// The element's ID (for a node, its name), if it has one.
    pub id: Option<String>,
    /// Description of this violation, with the names and values involved.
    pub text: String,
    /// The rule's remedy, with the name of the resource or node in its commands where that is known.
    pub remedy: String,
}

/// All rules, in the order of their ids.
pub fn rules() -> impl Iterator<Item = &'static Rule> {
    let of_risks = Risk::ALL.iter().filter_map(|risk| risk.answers().lint);
    let mut all = Vec::from_iter(rules::ALL.iter().copied().flatten().chain(of_risks));
    all.sort_by_key(|rule| rule.id);
    all.into_iter()
}

/// Looks up a rule by ID (case-insensitive) or name.
pub fn rule(name: &str) -> Option<&'static Rule> {
    rules().find(|rule| rule.id.eq_ignore_ascii_case(name) || rule.name == name)
}

/// Whether the cluster reads a resource's meta-attribute of this name.
pub fn is_meta_attribute(name: &str) -> bool {
    settings::Scope::Resource.kind(name).is_some()
}

/// The agents of a configuration's primitives.
pub fn agents(cib: &Element) -> BTreeSet<AgentName> {
    let resources = cib.descend(&["configuration", "resources"]);
    resources.into_iter().flat_map(Element::descendants).filter_map(facts::agent).collect()
}

/// Runs all rules whose ID or name is not in `ignored`. Findings are sorted by descending severity, then rule ID.
pub fn lint(cib: &Element, now: WallTime, agents: &Agents, ignored: &BTreeSet<String>) -> Vec<Finding> {
    let facts = Facts::new(cib, now, agents);
    let mut findings = Vec::new();
    for rule in rules() {
        if rule.is_among(ignored) {
            continue;
        }
        let mut found = Vec::new();
        (rule.check)(&facts, &mut found);
        findings.extend(found.into_iter().map(|found| Finding {
            rule,
            element: found.element,
            id: found.id,
            text: found.text,
            remedy: crate::remedy::for_subject(rule.remedy, found.subject.as_deref()),
        }));
    }
    sort(&mut findings);
    findings
}

/// Returns the warnings and dangers that `new` has and `old` has not.
pub fn added([old, new]: [&Element; 2], now: WallTime, agents: &Agents, is_filtered: bool) -> Vec<Finding> {
    let is_skipped =
        |rule: &&Rule| rule.severity == Severity::Notice || is_filtered && rule.needs_whole_cib();
    let ignored = rules().filter(is_skipped).map(|rule| rule.id.to_owned()).collect();
    let mut findings = lint(new, now, agents, &ignored);
    if !findings.is_empty() {
        let known: BTreeSet<_> =
            lint(old, now, agents, &ignored).into_iter().map(|it| (it.rule.id, it.text)).collect();
        findings.retain(|finding| !known.contains(&(finding.rule.id, finding.text.clone())));
        // The first fence device takes none away from the other nodes.
        let had_no_device = known.iter().any(|(id, _)| *id == "SL002");
        findings.retain(|finding| !(had_no_device && finding.rule.id == "SL003"));
    }
    findings
}

/// Adds what `crm_verify` finds before the upgrade, which [`lint`] cannot see after it: violations of the declared
/// schema, and settings that the upgrade drops.
pub fn add_schema_findings(
    findings: &mut Vec<Finding>,
    issues: &[Issue],
    events: &[Event],
    ignored: &BTreeSet<String>,
) {
    let Some(rule) = rule("rejected-setting").filter(|rule| !rule.is_among(ignored)) else { return };
    findings.extend(issues.iter().map(|issue| Finding {
        rule,
        element: issue.element.clone(),
        id: issue.id.clone(),
        text: issue.message(),
        remedy: rule.remedy.to_owned(),
    }));
    for event in events {
        if let Event::Note(note) = event
            && note.severity() <= upgrade::Severity::Warning
        {
            let text = format!("the schema upgrade reports: {}", note.lines().join(" "));
            let (element, remedy) = ("configuration".to_owned(), rule.remedy.to_owned());
            findings.push(Finding { rule, element, id: None, text, remedy });
        }
    }
    sort(findings);
}

fn sort(findings: &mut [Finding]) {
    findings.sort_by_key(|finding| (std::cmp::Reverse(finding.rule.severity), finding.rule.id));
}
