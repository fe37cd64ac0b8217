// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks the schema, and constructs that our scheduler drops or reads differently.
//!
//! The scheduler upgrades each CIB to schema 4.0 in memory. That converts `<master>`, location constraints with several
//! rules or a lifetime, and ping nodes without loss; the upgrade's own notes name what it drops.

use super::id;
use crate::finding::Finding;
use crate::finding::Severity::{Blocker, Warning};
use crate::replay::own;
use advice::lint::{ChangeKind, changes_since};
use cib::upgrade::Note;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};
use model::{CompatLevel, WallTime};
use scheduler::{About, Cluster, Severity};
use xml::Element;

/// The number of validation errors, and of scheduler errors, that are reported.
const ERRORS_MAX: usize = 10;

/// Returns the cluster as our scheduler reads it, or `None` if it cannot.
pub fn check(
    cib: &Element,
    config: &Element,
    level: Option<CompatLevel>,
    is_local: bool,
    findings: &mut Vec<Finding>,
) -> Option<Cluster> {
    let issues = cib::schema::validate(cib);
    let invalid = |problem: String| {
        Blocker.finding(
            "schema",
            format!("Systole would not accept the CIB: {problem}"),
            "Correct the configuration, or select a released schema with 'cibadmin --upgrade'",
        )
    };
    findings.extend(issues.iter().take(ERRORS_MAX).map(|issue| invalid(issue.to_string())));
    let upgraded =
        own::upgraded(cib).map_err(|problem| findings.extend(issues.is_empty().then(|| invalid(problem))));
    let (upgraded, notes) = upgraded.ok()?;
    findings.extend(notes.iter().filter_map(dropped));
    if cib.attr("validate-with") == Some("none") {
        findings.push(Blocker.finding(
            "schema",
            "Schema validation is disabled (validate-with=\"none\"), so it is unknown whether Systole reads all of the configuration",
            "Set validate-with to a schema that the configuration follows, with 'cibadmin --modify'",
        ));
    }
    check_date_rules(config, is_local.then(TimeZone::system), findings);

    let date = cib.attr("execution-date").and_then(|date| date.parse().ok());
    let now = WallTime::from_secs(date.unwrap_or_else(|| Timestamp::now().as_second()));
    let (cluster, issues) = scheduler::unpack(&upgraded, now);
    let errors = issues
        .iter()
        .filter(|issue| issue.about == About::Configuration && issue.severity >= Severity::Error);
    findings.extend(errors.take(ERRORS_MAX).map(|issue| {
        let text = format!("Systole's scheduler reports: {}", issue.message.trim_end_matches('.'));
        Warning.finding(
            "configuration-error",
            text,
            "Correct it; Pacemaker 2 may use a default where Systole ignores the entry",
        )
    }));
    let level = level.unwrap_or(CompatLevel::OLDEST);
    findings.extend(changes_since(level, &cluster).into_iter().map(|change| {
        let check = match change.kind {
            ChangeKind::NewOption => "new-option",
            ChangeKind::Default => "changed-default",
            ChangeKind::Meaning => "changed-meaning",
        };
        Blocker.finding(check, change.fact, change.remedy)
    }));
    // ACLs apply to the stored CIB, which is not upgraded.
    findings.extend(config.descend(&["acls", "acl_user"]).map(|user| {
        let text =
            format!("The ACLs of {} have the syntax of schema 1, which grants nothing in Systole", id(user));
        Blocker.finding("changed-meaning", text, "Convert them with 'cibadmin --upgrade --force'")
    }));
    Some(cluster)
}

fn dropped(note: &Note) -> Option<Finding> {
    let (severity, text, remedy) = match note {
        Note::Rkt { bundle } => (
            Blocker,
            format!("Bundle {bundle} uses rkt, which Systole does not support"),
            "Use podman or docker".to_owned(),
        ),
        Note::Lifetime { constraint } => (
            Blocker,
            format!(
                "Systole ignores the <lifetime> of constraint {constraint}, and always applies the constraint"
            ),
            "Remove the lifetime, or the constraint".to_owned(),
        ),
        Note::Moon { date_spec } => (
            Blocker,
            format!("Systole ignores the moon phase in date_spec {date_spec}"),
            "Rewrite the rule without it".to_owned(),
        ),
        Note::RemoveAfterStop { nvpair } => (
            Warning,
            format!("Systole ignores the cluster option remove-after-stop ({nvpair})"),
            "Delete the option".to_owned(),
        ),
        Note::MetaAttribute { name, set, instead } => {
            (Blocker, format!("Systole ignores the meta-attribute {name} in {set}"), format!("Use {instead}"))
        }
        // The agent check names resources of dropped classes. ACLs apply to the stored CIB, which is not upgraded.
        // Pacemaker 2.1 applies the older transforms too.
        Note::Class { .. }
        | Note::Emptied { .. }
        | Note::AclXPath
        | Note::AclAttribute { .. }
        | Note::Table { .. }
        | Note::ReferencedGone { .. } => return None,
    };
    Some(severity.finding("unsupported", text, remedy))
}

/// The controller and the fencer evaluate rules in UTC. `zone` is the node's time zone; `None` if it is unknown.
fn check_date_rules(config: &Element, zone: Option<TimeZone>, findings: &mut Vec<Finding>) {
    // Two dates half a year apart cover daylight saving time.
    let dates = [Timestamp::now(), Timestamp::now() + SignedDuration::from_hours(24 * 182)];
    if zone.as_ref().is_some_and(|zone| dates.iter().all(|date| zone.to_offset(*date).is_zero())) {
        return;
    }
    let has_offset =
        |date: &str| date.split_once([' ', 'T']).is_some_and(|(_, time)| time.contains(['Z', '+', '-']));
    let is_local = |rule: &&Element| {
        let mut dates = ["start", "end"].into_iter().filter_map(|name| rule.attr(name));
        rule.name() == "date_expression" && (rule.child("date_spec").is_some() || !dates.all(has_offset))
    };
    let is_device =
        |resource: &&Element| resource.descendants().any(|it| it.attr("class") == Some("stonith"));
    let devices = config.child("resources").into_iter().flat_map(Element::elements).filter(is_device);
    let devices: Vec<&Element> = devices.collect();
    let may_place_device = |location: &&Element| {
        let mut parts = devices.iter().flat_map(|device| device.descendants());
        parts.any(|part| {
            part.name() == "template" || location.attr("rsc").is_none_or(|resource| resource == id(part))
        })
    };
    let locations =
        config.child("constraints").into_iter().flat_map(Element::elements).filter(may_place_device);
    let read_in_utc = config.child("crm_config").into_iter().chain(devices.iter().copied()).chain(locations);
    findings.extend(read_in_utc.flat_map(Element::descendants).filter(is_local).map(|rule| {
        Warning.finding(
            "time-zone",
            format!(
                "Pacemaker evaluates date expression {} in the node's time zone, and Systole's controller and fencer in UTC",
                id(rule)
            ),
            "Give start and end a UTC offset, and avoid a date_spec here",
        )
    }));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn date_rules_matter_outside_utc_unless_they_have_an_offset() {
        let config = xml::parse(
            "<c><crm_config><date_expression id='hours'><date_spec hours='9-16'/></date_expression><date_expression id='day' start='2026-01-01'/>
             <date_expression id='ban' end='2026-01-01 10:00:00 -05:00'/><date_expression id='z' end='2026-01-01T10:00:00Z'/></crm_config>
             <constraints><rsc_location rsc='a'><date_expression id='service' start='2026-01-01'/></rsc_location></constraints></c>",
        )
        .unwrap();
        let named = |zone: &str| {
            let mut findings = Vec::new();
            check_date_rules(&config, Some(TimeZone::posix(zone).unwrap()), &mut findings);
            findings
                .iter()
                .map(|finding| finding.text.split(' ').nth(4).unwrap().to_owned())
                .collect::<Vec<_>>()
        };
        assert_eq!(named("GMT0BST,M3.5.0/1,M10.5.0"), ["hours", "day"]);
        assert!(named("UTC0").is_empty());
    }
}
