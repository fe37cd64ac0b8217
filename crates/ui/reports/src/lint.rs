// SPDX-License-Identifier: GPL-2.0-or-later
//! The report of `systole lint`, with file positions and exit codes. The rules are in `advice::lint`.

use super::{Document, agents, effective_time};
use crate::records;
use advice::lint::{self, Finding, Rule, Severity};
use advice::replicated::Outside as _;
use advice::verdict::Sight;
use cib::upgrade;
use cib_client::{issue_line, schema_errors, with_status};
use corosync_conf::{Conf, Obstacle};
use diagnostics::Failure;
use model::{CompatLevel, ExitCode};
use output::{Entry, Message, Output, Style};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::path::Path;
use std::process::Command;
use xml::{Element, Position};

/// Exit code if the most severe finding is a warning.
const WARNINGS: ExitCode = ExitCode::new(1);
/// Exit code if any finding is a danger.
const DANGERS: ExitCode = ExitCode::new(2);

/// Writes the findings of all rules not in `ignore`, and returns the exit code for the most severe one.
/// `file` names the document in the report. Fails if the CIB is invalid.
pub fn report(
    document: &Document,
    file: Option<&Path>,
    ignore: &[String],
    style: Style,
    out: &mut Output<'_>,
) -> Result<ExitCode, Failure> {
    let unfounded =
        lint::rules().filter(|it| document.is_filtered && it.needs_whole_cib()).map(|it| it.id.to_owned());
    let ignore: Vec<String> = ignore.iter().cloned().chain(unfounded).collect();
    let ignored: BTreeSet<String> = ignore.iter().cloned().collect();
    let given = with_status(document.tree.clone()).map_err(|error| Failure::new(error.exit_code(), error))?;
    let accepted = upgrade::acceptable(&given, CompatLevel::NEWEST);
    // An upgrade may succeed although the CIB does not fit the schema that it claims.
    let mut issues = schema_errors(&given, document.text.as_deref().unwrap_or_default());
    // An added status section is not the user's mistake.
    issues.retain(|issue| issue.element != "status" || document.tree.child("status").is_some());
    let is_usable = accepted.as_ref().is_ok_and(|accepted| issues.is_empty() || accepted.upgraded.is_some());
    if let (false, Some(first)) = (is_usable, issues.first()) {
        let failure = Failure::new(
            ExitCode::CONFIG,
            format_args!("the configuration is not valid: {}", first.message()),
        );
        return Err(issues.iter().map(|issue| issue_line(file, issue)).fold(failure, Failure::with_detail));
    }
    let accepted = accepted.map_err(|refusal| Failure::new(ExitCode::CONFIG, refusal))?;
    let cib =
        Sight::filtered_if(document.is_filtered).completed(&cib_client::upgrade::in_rule_time(accepted.cib));
    let mut agents = agents::look_up(&cib);
    if agents.is_cluster_node {
        let cluster = scheduler::unpack(&cib, effective_time(&cib)).0;
        agents.settings = advice::replicated::local_settings(&cluster, &crate::probe::Machine);
        agents.corosync_obstacles = corosync_obstacles();
    }
    let mut findings = lint::lint(&cib, effective_time(&cib), &agents, &ignored);
    lint::add_schema_findings(&mut findings, &issues, &accepted.events, &ignored);
    // Units and init scripts take no parameters.
    let takes_parameters = |(class, ..): &lint::AgentName| matches!(class.as_str(), "ocf" | "stonith");
    let unchecked = lint::agents(&cib)
        .into_iter()
        .filter(takes_parameters)
        .filter(|name| !agents.described.contains_key(name));
    let unchecked = unchecked.map(|name| lint::agent_label(&name)).collect();
    let places = places(&findings, &document.tree, document.text.as_deref());
    let worst = findings.iter().map(|finding| finding.rule.severity).max();
    let name = file.map(|file| file.display().to_string());

    out.emit(&Report { name, findings, places, ignored: ignore, unchecked, style })?;
    Ok(match worst {
        Some(Severity::Danger) => DANGERS,
        Some(Severity::Warning) => WARNINGS,
        Some(Severity::Notice) | None => ExitCode::OK,
    })
}

/// Returns none if this node's corosync.conf cannot be read.
fn corosync_obstacles() -> Vec<Obstacle> {
    let Ok(Some(text)) = crate::probe::Machine.read(Path::new(corosync_conf::FILE)) else {
        return Vec::new();
    };
    let version = Command::new("/usr/sbin/corosync").arg("-v").output();
    let is_enforced =
        version.is_ok_and(|it| corosync_conf::enforces_encryption(&String::from_utf8_lossy(&it.stdout)));
    Conf::new(text).obstacles(is_enforced)
}

/// Locates each finding's element in the source text.
fn places(findings: &[Finding], tree: &Element, text: Option<&str>) -> Vec<Option<Position>> {
    let Some(text) = text else { return vec![None; findings.len()] };
    let name = |name: &str| if name == "master" { "clone".to_owned() } else { name.to_owned() };
    let key = |finding: &Finding| (name(&finding.element), finding.id.clone());
    let mut ways: BTreeMap<(String, Option<String>), Option<Vec<usize>>> =
        findings.iter().map(|finding| (key(finding), None)).collect();
    let mut open: Vec<(&Element, Vec<usize>)> = vec![(tree, Vec::new())];
    while let Some((element, way)) = open.pop() {
        let ids = [None, element.id(), element.attr("uname")];
        for id in ids.into_iter().map(|id| id.map(str::to_owned)) {
            if let Some(slot) = ways.get_mut(&(name(element.name()), id)) {
                slot.get_or_insert_with(|| way.clone());
            }
        }
        // Findings never refer to the status section.
        for (index, child) in element.children().iter().enumerate().rev() {
            if let Some(child) = child.element().filter(|child| child.name() != "status") {
                let mut way = way.clone();
                way.push(index);
                open.push((child, way));
            }
        }
    }
    let mut sorted: Vec<&[usize]> = ways.values().flatten().map(Vec::as_slice).collect();
    sorted.sort_unstable();
    let wanted: Vec<(&[usize], Option<&str>)> = sorted.iter().map(|way| (*way, None)).collect();
    let found: BTreeMap<&[usize], Option<Position>> =
        sorted.iter().copied().zip(xml::locate_all(text, &wanted)).collect();
    let place = |finding: &Finding| {
        let way = ways.get(&key(finding))?.as_ref()?;
        found.get(way.as_slice()).copied().flatten()
    };
    findings.iter().map(place).collect()
}

struct Report {
    name: Option<String>,
    findings: Vec<Finding>,
    places: Vec<Option<Position>>,
    ignored: Vec<String>,
    /// The agents whose meta-data this machine does not have.
    unchecked: Vec<String>,
    style: Style,
}

impl Report {
    fn severity(&self, severity: Severity) -> String {
        match severity {
            Severity::Danger => self.style.bad(severity.as_str()),
            Severity::Warning => self.style.warning(severity.as_str()),
            Severity::Notice => self.style.faint(severity.as_str()),
        }
    }

    fn count(&self, severity: Severity) -> usize {
        self.findings.iter().filter(|finding| finding.rule.severity == severity).count()
    }
}

impl Message for Report {
    fn text(&self, quiet: bool) -> String {
        let mut text = String::new();
        let mut last = "";
        for (finding, at) in self.findings.iter().zip(&self.places) {
            let rule = finding.rule;
            let file = self.name.as_deref().unwrap_or("");
            let place = match at {
                Some(at) => format!("{file}:{}:{}: ", at.line, at.column),
                None if file.is_empty() => String::new(),
                None => format!("{file}: "),
            };
            let element = match &finding.id {
                Some(id) => format!("<{} {id}>", finding.element),
                None => format!("<{}>", finding.element),
            };
            let severity = self.severity(rule.severity);
            if quiet {
                let _ = writeln!(
                    text,
                    "{place}{severity} {} {}: {element}: {}",
                    rule.id, rule.name, finding.text
                );
                continue;
            }
            if std::mem::replace(&mut last, rule.id) != rule.id {
                let name = self.style.heading(&format!("{} {}", rule.id, rule.name));
                let _ = writeln!(text, "{severity} {name}: {}", rule.consequence);
                let _ = writeln!(text, "    fix: {}", rule.remedy);
            }
            let _ = writeln!(text, "  {place}{element}: {}", finding.text);
        }
        if !quiet && !self.unchecked.is_empty() {
            let label = self.style.faint("not checked");
            let _ = writeln!(
                text,
                "{label}, for lack of meta-data on this machine: {}",
                self.unchecked.join(", ")
            );
        }
        let counts: Vec<String> = [Severity::Danger, Severity::Warning, Severity::Notice]
            .into_iter()
            .filter(|severity| self.count(*severity) > 0)
            .map(|severity| {
                format!("{} {}{}", self.count(severity), severity.as_str(), plural(self.count(severity)))
            })
            .collect();
        let counts = if counts.is_empty() { "no problems found".to_owned() } else { counts.join(", ") };
        let ignored = if self.ignored.is_empty() {
            String::new()
        } else {
            format!(" (ignored: {})", self.ignored.join(", "))
        };
        let _ = writeln!(text, "{counts}{ignored}");
        self.style.fit(text)
    }

    fn entry(&self) -> Option<Entry> {
        let findings = self.findings.iter().zip(&self.places).map(|(it, at)| records::LintFinding {
            rule: it.rule.id,
            name: it.rule.name,
            severity: it.rule.severity.as_str(),
            element: it.element.clone(),
            id: it.id.clone(),
            line: at.map(|at| at.line),
            column: at.map(|at| at.column),
            text: it.text.clone(),
            consequence: it.rule.consequence,
            remedy: it.remedy.clone(),
        });
        let record = records::Lint {
            dangers: self.count(Severity::Danger),
            warnings: self.count(Severity::Warning),
            notices: self.count(Severity::Notice),
            file: self.name.clone(),
            finding: findings.collect(),
            unchecked: self.unchecked.iter().cloned().map(|agent| records::Unchecked { agent }).collect(),
        };
        Some(Entry::of("lint", &record))
    }
}

fn plural(count: usize) -> &'static str {
    if count == 1 { "" } else { "s" }
}

/// The description of a rule.
pub struct Description {
    pub rule: &'static Rule,
    /// Prints one line only, as in `--list`.
    pub brief: bool,
    pub style: Style,
}

impl Message for Description {
    fn text(&self, _quiet: bool) -> String {
        let rule = self.rule;
        if self.brief {
            return format!("{}  {:<7}  {}\n", rule.id, rule.severity.as_str(), rule.name);
        }
        self.style.fit(format!(
            "{} ({})\n  risk:  {}\n  fix:   {}\n",
            self.style.heading(&format!("{} {}", rule.id, rule.name)),
            rule.severity.as_str(),
            rule.consequence,
            rule.remedy
        ))
    }

    fn entries(&self) -> Vec<Entry> {
        let rule = self.rule;
        let entry = Entry::new("rule").attr("id", rule.id).attr("name", rule.name);
        let entry = entry.attr("severity", rule.severity.as_str()).attr("consequence", rule.consequence);
        vec![entry.attr("remedy", rule.remedy)]
    }
}
