// SPDX-License-Identifier: GPL-2.0-or-later
//! Proposes changes that could place or promote a resource on a node: adjusting constraint scores or stickiness,
//! removing bans, and clearing failures.

use super::change::{Candidate, Goal, INFINITY};
use super::command::{self, Command};
use super::describe::{score, shell_word};
use super::{configured_name, suspect};
use crate::edit;
use crate::failure::missing_agent;
use model::Score;
use scheduler::{Cause, NodeId, ResourceId, Term};
use xml::Element;

/// An adjustable score.
pub(super) struct Tunable<'a> {
    /// The current value.
    pub from: i32,
    /// The required value, estimated from the node scores.
    pub guess: i32,
    /// The furthest value to try.
    pub limit: i32,
    /// Builds the CIB for a value.
    pub cib: Box<dyn Fn(i32) -> Option<Element> + 'a>,
    /// Describes the change to a value.
    pub text: Box<dyn Fn(i32) -> String + 'a>,
    /// Builds the commands that may set a value.
    pub commands: Box<dyn Fn(i32) -> Vec<Command> + 'a>,
}

/// Limits a node's location constraints that are tried. Each costs some plans, and further ones would only repeat the advice.
const LOCATIONS_MAX: usize = 2;

/// Leaves out the plain location constraints beyond the highest scores.
fn strongest(mut terms: Vec<Term>) -> Vec<Term> {
    let is_location = |term: &Term| matches!(term.cause, Cause::Location { rule: None, .. });
    let mut ranked = Vec::from_iter(terms.iter().filter(|it| is_location(it)).cloned());
    ranked.sort_by_key(|term| std::cmp::Reverse(term.value));
    ranked.truncate(LOCATIONS_MAX);
    terms.retain(|term| !is_location(term) || ranked.contains(term));
    terms
}

impl<'a> Goal<'a> {
    /// Proposes a change that lifts a ban.
    pub(super) fn removal(&self, term: &Term, node: NodeId) -> Option<Candidate> {
        let name = self.view.node_name(node);
        Some(match &term.cause {
            Cause::Location { id, .. } => suspect::removal(self.view.cluster, id),
            Cause::Colocation { id, .. } if !id.starts_with('#') => suspect::removal(self.view.cluster, id),
            Cause::FailCount { of, .. } | Cause::Failure { of, .. } | Cause::FailedThere { of }
                if missing_agent(self.view.cluster, *of).is_none() =>
            {
                suspect::cleanup(self.cib, &self.view.resource_id(*of), &name)
            }
            _ => return self.removal(&self.view.origin(term, node)?.1, node),
        })
    }

    /// Returns the scores that could move the resource to a node from which it is not banned.
    pub(super) fn tunables(self, node: NodeId) -> Vec<Tunable<'a>> {
        let mut tunables = Vec::new();
        let here = self.assigned();
        let best = here.map_or(-1, |here| scheduler::sum(&self.terms(here)));
        let own = scheduler::sum(&self.terms(node));
        // Add one, because ties are not decided by scores.
        let lacking = best.saturating_sub(own).saturating_add(1).max(1);
        for term in strongest(self.terms(node)) {
            if let Cause::Location { id, rule: None } = &term.cause {
                tunables.extend(self.tunable_score(
                    id,
                    term.value.saturating_add(lacking),
                    INFINITY,
                    "raise",
                ));
            }
        }
        // Stickiness can keep the resource on a node where it is already active.
        if self.view.cluster.resource(self.leaf).state.active_on.contains(&node) {
            let terms = self.terms(node);
            let own = terms.iter().filter(|term| term.cause == Cause::Stickiness).map(|term| term.value);
            let now = own.sum();
            tunables.push(self.tunable_stickiness(now, now.saturating_add(lacking), INFINITY));
        }
        for term in strongest(here.map(|here| self.terms(here)).unwrap_or_default()) {
            let lowered = term.value.saturating_sub(lacking);
            match &term.cause {
                Cause::Location { id, rule: None } if term.value > 0 => {
                    tunables.extend(self.tunable_score(id, lowered.max(0), 0, "lower"));
                }
                Cause::Stickiness if term.value > 0 => {
                    tunables.push(self.tunable_stickiness(term.value, lowered.max(0), 0));
                }
                Cause::Colocation { id, .. } if term.value > 0 && term.value < INFINITY => {
                    tunables.extend(self.tunable_score(id, lowered.max(0), 0, "lower"));
                }
                _ => {}
            }
        }
        tunables.push(self.preference(node, None, lacking));
        tunables
    }

    fn tunable_score(self, id: &str, guess: i32, limit: i32, word: &'static str) -> Option<Tunable<'a>> {
        let element = self.view.cluster.configured(id)?;
        let from = element.attr("score")?.parse::<Score>().ok()?.value();
        let kind = if element.name() == "rsc_location" { "location" } else { "colocation" };
        let tag = element.name().to_owned();
        let (id, text_id, command_id) = (id.to_owned(), id.to_owned(), id.to_owned());
        Some(Tunable {
            from,
            guess,
            limit,
            cib: Box::new(move |value| {
                edit::with_changed(self.cib, &id, |element| element.set_attr("score", score(value)))
            }),
            text: Box::new(move |value| {
                format!("{word} {text_id} ({kind}) from {} to {}", score(from), score(value))
            }),
            commands: Box::new(move |value| {
                let changed = format!("<{tag} id=\"{command_id}\" score=\"{}\"/>", score(value));
                vec![Command::Tool(format!(
                    "cibadmin --modify --scope constraints --xml-text {}",
                    shell_word(&changed)
                ))]
            }),
        })
    }

    fn tunable_stickiness(self, from: i32, guess: i32, limit: i32) -> Tunable<'a> {
        let owner = configured_name(self.view, self.resource);
        let (name, command_name) = (owner.clone(), owner.clone());
        Tunable {
            from,
            guess,
            limit,
            cib: Box::new(move |value| {
                edit::with_meta(self.cib, &owner, "resource-stickiness", Some(&score(value)))
            }),
            text: Box::new(move |value| {
                format!("set resource-stickiness of {name} from {} to {}", score(from), score(value))
            }),
            commands: Box::new(move |value| {
                command::set_meta(&command_name, "resource-stickiness", Some(&score(value)))
            }),
        }
    }

    /// Proposes a location preference that promotes the instance on `node`.
    pub(super) fn tunable_promotion(self, node: NodeId) -> Tunable<'a> {
        let priority = |&instance: &ResourceId| self.view.promotion(instance).map_or(-1, |(score, _)| score);
        let instances = self.view.instances(self.resource);
        let is_here = |instance: &&ResourceId| {
            self.view.primitives(**instance).iter().any(|&leaf| self.view.destination(leaf) == Some(node))
        };
        let best = instances.iter().map(priority).max().unwrap_or(-1);
        let own = instances.iter().find(is_here).map_or(-1, priority);
        self.preference(node, Some("Promoted"), best.max(-1).saturating_sub(own).saturating_add(1).max(1))
    }

    fn preference(self, node: NodeId, role: Option<&'static str>, guess: i32) -> Tunable<'a> {
        let (owner, target) = (configured_name(self.view, self.resource), self.view.node_name(node));
        let (owner_words, target_words) = (owner.clone(), target.clone());
        let role_words = role.map(|role| format!(" in role {role}")).unwrap_or_default();
        let id = self.new_id(&format!("prefer-{target}-for-{owner}"));
        let constraint = move |value: i32| {
            let mut constraint = Element::new("rsc_location")
                .with_attr("id", &id)
                .with_attr("rsc", &owner)
                .with_attr("node", &target)
                .with_attr("score", score(value));
            constraint.set_attr_opt("role", role);
            constraint
        };
        let told = constraint.clone();
        Tunable {
            from: 0,
            guess,
            limit: INFINITY,
            cib: Box::new(move |value| edit::with_constraint(self.cib, constraint(value))),
            text: Box::new(move |value| {
                format!(
                    "add a location constraint that prefers {target_words} for {owner_words}{role_words} with score {}",
                    score(value)
                )
            }),
            commands: Box::new(move |value| {
                let constraint = shell_word(&told(value).to_string());
                vec![Command::Tool(format!("cibadmin --create --scope constraints --xml-text {constraint}"))]
            }),
        }
    }

    /// Derives a valid, unused XML ID from `text`.
    fn new_id(self, text: &str) -> String {
        let plain = |c: char| if c.is_alphanumeric() || "_.-".contains(c) { c } else { '-' };
        let id: String = text.chars().map(plain).collect();
        let numbered = (2..).map(|number| format!("{id}-{number}"));
        let free = |id: &String| self.view.cluster.configured(id).is_none();
        std::iter::once(id.clone()).chain(numbered).find(free).unwrap_or_default()
    }
}
