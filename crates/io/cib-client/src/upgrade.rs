// SPDX-License-Identifier: GPL-2.0-or-later
//! In-memory upgrade of a CIB to the current schema, for clients that schedule or display it.

use ::cib::schema;
pub use ::cib::upgrade::Unacceptable;
use ::cib::upgrade::{self, Event, Severity};
use diagnostics::log::{Log, Source};
use model::CompatLevel;
use xml::Element;

/// Returns the CIB upgraded to the newest schema series. Passes upgrade notes to `report` line by line, as well as the
/// validation errors of a CIB that cannot be upgraded.
pub fn acceptable(cib: &Element, mut report: impl FnMut(String)) -> Result<Element, Unacceptable> {
    match upgrade::acceptable(cib, CompatLevel::NEWEST) {
        Ok(accepted) => {
            report_events(&accepted.events, Some(Severity::Debug), &mut report);
            if accepted.unchecked {
                report(
                    "Schema validation of configuration is disabled (support for validate-with set to \"none\" is \
                     deprecated and will be removed in a future release)"
                        .to_owned(),
                );
            }
            Ok(in_rule_time(accepted.cib))
        }
        Err(refusal) => {
            report_events(&refusal.events, Some(Severity::Debug), &mut report);
            schema::validate(cib).into_iter().for_each(|issue| report(issue.to_string()));
            Err(refusal)
        }
    }
}

/// Gives a CIB the time zone in which this host's scheduler reads date rules. A saved input keeps its own.
pub fn in_rule_time(cib: Element) -> Element {
    if cib.attr("execution-date").is_some() {
        return cib;
    }
    let is_local = compat::Host::from_environment().has_local_rule_time();
    rules::with_utc_offset(cib, if is_local { compat::utc_offset_secs().into() } else { 0 })
}

/// Reports upgrade notes down to severity `down_to` (`None`: no notes), and other events if they are traced.
pub fn report_events(events: &[Event], down_to: Option<Severity>, mut report: impl FnMut(String)) {
    let log = Log::from_environment();
    for event in events {
        match (event, event.function()) {
            (Event::Note(note), _) if Some(note.severity()) <= down_to => {
                note.lines().iter().for_each(|line| report(format!("{}{line}", note.label())));
            }
            (event, Some(function)) if log.is_traced(function) => {
                log.line(event.level().into(), Source { file: "schemas", function }, event)
                    .into_iter()
                    .for_each(&mut report);
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cib(claim: &str, resources: &str) -> Element {
        let text = format!(
            "<cib validate-with='{claim}' admin_epoch='0' epoch='1' num_updates='0'><configuration><crm_config/><nodes/>\
             <resources>{resources}</resources><constraints/></configuration><status/></cib>"
        );
        xml::parse(&text).unwrap()
    }

    fn told(cib: &Element) -> (Result<Element, Unacceptable>, Vec<String>) {
        let mut lines = Vec::new();
        let result = acceptable(cib, |line| lines.push(line));
        (result, lines)
    }

    #[test]
    fn what_an_upgrade_changed_is_told_with_its_severity() {
        let old = "<primitive id='a' class='ocf' provider='p' type='x'><operations>\
                   <op id='s' name='stop' interval='0' requires='fencing'/></operations></primitive>";
        let (new, lines) = told(&cib("pacemaker-2.3", old));
        assert_eq!(new.unwrap().attr("validate-with"), Some("pacemaker-4.0"));
        assert_eq!(
            lines,
            [
                "INFO: Resources-operation: s (rsc=a): dropping requires",
                "INFO: Resources-operation: ... only start/promote operation taken into account"
            ]
        );
    }

    #[test]
    fn what_cannot_be_upgraded_is_told_with_its_places() {
        let (refused, lines) = told(&cib("pacemaker-2.3", "<zoo id='z'/>"));
        assert!(
            refused
                .unwrap_err()
                .to_string()
                .starts_with("Cannot upgrade configuration (claiming pacemaker-2.3")
        );
        assert!(lines.iter().any(|line| line.contains("zoo")), "{lines:?}");
        let (free, lines) = told(&cib("none", "<zoo id='z'/>"));
        assert!(free.is_ok());
        assert!(lines[0].starts_with("Schema validation of configuration is disabled"), "{lines:?}");
    }
}
