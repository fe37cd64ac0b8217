// SPDX-License-Identifier: GPL-2.0-or-later
//! The wire format of an [`Activity`]. A wait of an unknown kind counts as omitted, so later releases can add kinds.

use super::{Action, Activity, Attempt, ELEMENT, Fencing, Idle, WAITS_MAX, Wait};
use std::time::Duration;
use xml::Element;

fn with_ms(mut element: Element, name: &'static str, span: Option<Duration>) -> Element {
    element.set_attr_opt(name, span.map(|span| span.as_millis()));
    element
}

fn ms(element: &Element, name: &str) -> Option<Duration> {
    element.attr(name)?.parse().ok().map(Duration::from_millis)
}

impl Activity {
    pub fn to_xml(&self) -> Element {
        let mut report = Element::new(ELEMENT)
            .with_attr("omitted", self.omitted)
            .with_attr("restricted", self.is_restricted);
        if let Some(idle) = &self.idle {
            report.set_attr("idle-at-version", &idle.cib_version);
            report = with_ms(report, "recheck-ms", idle.recheck_in);
        }
        report.with_children(self.waits.iter().map(Wait::to_xml))
    }

    /// Reads the report in a `<ping_response>`; `None` if the controller has given none.
    pub fn from_ping_response(response: &Element) -> Option<Activity> {
        let report = response.child(ELEMENT)?;
        let waits: Vec<Wait> = report.elements().filter_map(Wait::from_xml).take(WAITS_MAX).collect();
        let omitted: usize = report.attr("omitted").and_then(|count| count.parse().ok()).unwrap_or(0);
        let idle =
            |version: &str| Idle { cib_version: version.to_owned(), recheck_in: ms(report, "recheck-ms") };
        Some(Activity {
            omitted: omitted.saturating_add(report.elements().count() - waits.len()),
            waits,
            idle: report.attr("idle-at-version").map(idle),
            is_restricted: report.attr("restricted") == Some("true"),
        })
    }
}

impl Wait {
    fn to_xml(&self) -> Element {
        let mut element = match self {
            Wait::Election => Element::new("election"),
            Wait::Quorum => Element::new("quorum"),
            Wait::QuorumReport => Element::new("quorum-report"),
            Wait::Daemon { name } => Element::new("daemon").with_attr("name", name),
            Wait::Unanswered { age, lost } => {
                with_ms(Element::new("unanswered").with_attr("lost", lost), "age-ms", Some(*age))
            }
            Wait::Fencing(fencing) => fencing.to_xml(),
            Wait::Join { .. } => Element::new("join"),
            Wait::Grace { left, .. } => with_ms(Element::new("grace"), "left-ms", Some(*left)),
            Wait::Action(action) => {
                let mut element = Element::new("action").with_attr("task", &action.task);
                element.set_attr_opt("resource", action.resource.as_ref());
                with_ms(with_ms(element, "age-ms", action.age), "timeout-ms", action.timeout)
            }
            Wait::Scheduler { backoff } => with_ms(Element::new("scheduler"), "backoff-ms", *backoff),
        };
        element.set_attr_opt("node", self.node());
        element
    }

    fn from_xml(element: &Element) -> Option<Wait> {
        let text = |name: &str| element.attr(name).map(str::to_owned);
        Some(match element.name() {
            "election" => Wait::Election,
            "quorum" => Wait::Quorum,
            "quorum-report" => Wait::QuorumReport,
            "daemon" => Wait::Daemon { name: text("name")? },
            "unanswered" => {
                Wait::Unanswered { age: ms(element, "age-ms")?, lost: element.attr("lost")?.parse().ok()? }
            }
            "fencing" => Wait::Fencing(Fencing::from_xml(element)?),
            "join" => Wait::Join { node: text("node")? },
            "grace" => Wait::Grace { node: text("node")?, left: ms(element, "left-ms")? },
            "action" => Wait::Action(Action {
                resource: text("resource"),
                task: text("task")?,
                node: text("node")?,
                age: ms(element, "age-ms"),
                timeout: ms(element, "timeout-ms"),
            }),
            "scheduler" => Wait::Scheduler { backoff: ms(element, "backoff-ms") },
            _ => return None,
        })
    }
}

impl Fencing {
    fn to_xml(&self) -> Element {
        let (attempt, span) = match self.attempt {
            Attempt::InProgress { age } => ("in-progress", age),
            Attempt::After(left) => ("after", Some(left)),
            Attempt::GivenUp => ("given-up", None),
            Attempt::Unknown => ("unknown", None),
        };
        let mut element = Element::new("fencing")
            .with_attr("unfencing", self.is_unfencing)
            .with_attr("failures", self.failures)
            .with_attr("attempt", attempt);
        element.set_attr_opt("last-error", self.last_error.as_ref());
        with_ms(element, "attempt-ms", span)
    }

    fn from_xml(element: &Element) -> Option<Fencing> {
        let attempt = match (element.attr("attempt")?, ms(element, "attempt-ms")) {
            ("in-progress", age) => Attempt::InProgress { age },
            ("after", Some(left)) => Attempt::After(left),
            ("given-up", _) => Attempt::GivenUp,
            _ => Attempt::Unknown,
        };
        Some(Fencing {
            node: element.attr("node")?.to_owned(),
            is_unfencing: element.attr("unfencing") == Some("true"),
            failures: element.attr("failures")?.parse().ok()?,
            last_error: element.attr("last-error").map(str::to_owned),
            attempt,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(report: Element) -> Option<Activity> {
        Activity::from_ping_response(&Element::new("ping_response").with_child(report))
    }

    #[test]
    fn every_kind_of_wait_survives_the_wire() {
        let (span, node) = (Duration::from_millis(1500), || "n1".to_owned());
        let (resource, task) = (Some("db".to_owned()), "start".to_owned());
        let mut waits = vec![
            Wait::Election,
            Wait::Quorum,
            Wait::QuorumReport,
            Wait::Daemon { name: "fencer".into() },
            Wait::Unanswered { age: span, lost: 2 },
            Wait::Join { node: node() },
            Wait::Grace { node: node(), left: span },
            Wait::Action(Action { resource, task, node: node(), age: Some(span), timeout: Some(span * 2) }),
            Wait::Scheduler { backoff: Some(span) },
        ];
        let attempts = [Attempt::InProgress { age: Some(span) }, Attempt::After(span), Attempt::GivenUp];
        waits.extend(attempts.map(|attempt| {
            let last_error = Some("no route".to_owned());
            Wait::Fencing(Fencing { node: node(), is_unfencing: true, failures: 3, last_error, attempt })
        }));
        let idle = Some(Idle { cib_version: "0.7.3".into(), recheck_in: Some(span) });
        let activity = Activity { waits, omitted: 2, idle, is_restricted: true };
        assert_eq!(read(activity.to_xml()), Some(activity));
    }

    #[test]
    fn unknown_and_incomplete_waits_count_as_omitted() {
        let activity =
            read(xml::parse("<activity omitted='1'><future/><join/><quorum/></activity>").unwrap());
        assert_eq!(activity, Some(Activity { waits: vec![Wait::Quorum], omitted: 3, ..Activity::default() }));
    }
}
