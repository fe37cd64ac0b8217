// SPDX-License-Identifier: GPL-2.0-or-later
//! Judges a cluster by its configuration and by what its agents did, in the simulator and in the lab.
//!
//! The checker shares no code with the scheduler, the graph or the controller, so a wrong plan does not pass.
//! `docs/internals/checker.md` has the rules. [`sample`] generates configurations for it.

mod activity;
mod configuration;
mod event;
mod instances;
mod rules;
pub mod sample;
mod settings;
#[cfg(test)]
mod tests;

pub use configuration::{Configuration, Resource};
pub use event::{Action, Call, Event, Notification, Placed, Role};
pub use instances::Instances;
pub use rules::Rule;

use activity::Activity;
use rules::{Evidence, Rules, placement};
use settings::Settings;
use std::time::Duration;
use xml::Element;

/// A breach of a rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    pub at: Duration,
    pub rule: Rule,
    pub text: String,
}

/// Follows a trace, and collects its violations.
#[derive(Debug, Default)]
pub struct Checker {
    configuration: Configuration,
    instances: Instances,
    activity: Activity,
    settings: Settings,
    rules: Rules,
    violations: Vec<Violation>,
}

impl Checker {
    /// `latency` is the longest time that a healthy cluster takes from an event to its next action.
    pub fn new(configuration: Configuration, latency: Duration) -> Checker {
        Checker { configuration, activity: Activity::new(latency), ..Checker::default() }
    }

    /// Judges the next event of the trace.
    pub fn observe(&mut self, at: Duration, event: &Event) {
        let Checker { configuration, instances, activity, settings, .. } = self;
        // A service does not survive its migration to a machine without power.
        if let Event::HandedOver { node, resource, target } = event
            && !activity.has_power(target)
        {
            return self.observe(at, &Event::Died { node: node.clone(), resource: resource.clone() });
        }
        activity.pass_to(at, configuration);
        let is_unplanned = instances.is_unplanned(event);
        let evidence = Evidence { at, configuration, instances, activity, settings, is_unplanned };
        let found = self.rules.judge(&evidence, event);
        self.violations.extend(found.into_iter().map(|(rule, text)| Violation { at, rule, text }));
        settings.apply(at, event, activity);
        activity.apply(at, event, is_unplanned);
        instances.apply(at, event, configuration);
    }

    /// Judges the roles of a cluster at rest by its whole CIB, which has the administrator's bans too.
    pub fn observe_cib(&mut self, at: Duration, cib: &Element, roles: &[Placed]) -> Result<(), String> {
        let section = |name| cib.child(name).ok_or_else(|| format!("the CIB lacks <{name}>"));
        let configuration = Configuration::read(section("configuration")?)?;
        let settings = Settings::read(section("status")?);
        for placed in roles {
            let banned = placement::banned(&configuration, &settings, placed, at);
            let lacking = placement::without_ticket(&configuration, &settings, placed, at, false);
            for (rule, texts) in [(Rule::Location, banned), (Rule::Tickets, lacking)] {
                self.violations.extend(texts.into_iter().map(|text| Violation { at, rule, text }));
            }
        }
        Ok(())
    }

    /// Judges the lines of a lab's trace.
    pub fn observe_lines(&mut self, trace: &str) {
        trace.lines().filter_map(Event::parse).for_each(|(at, event)| self.observe(at, &event));
    }

    /// Returns where resources are active, by the trace so far.
    pub fn instances(&self) -> &Instances {
        &self.instances
    }

    /// Whether every node is a sound member, or known to be off.
    pub fn is_stable(&self) -> bool {
        self.activity.is_stable()
    }

    pub fn violations(&self) -> &[Violation] {
        &self.violations
    }

    /// Returns the violations since the last call.
    pub fn take_violations(&mut self) -> Vec<Violation> {
        std::mem::take(&mut self.violations)
    }
}
