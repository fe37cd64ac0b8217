// SPDX-License-Identifier: GPL-2.0-or-later
//! Unpacks `rsc_order` into pairs of operations (Pacemaker Explained, "Specifying the Order in which Resources Should
//! Start/Stop").

use super::ConstraintReader;
use super::sets::Set;
use crate::action::relation;
use crate::parse::{flag, integer, is_true, parse_score};
use crate::plan::actions::orderings::Side;
use crate::{ConfigIssue, RelationKind, ResourceId, Task, Variant};
use model::Score;
use model::options::meta;
use xml::Element;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Optional,
    Mandatory,
    Serialize,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Symmetry {
    Asymmetric,
    Symmetric,
    Inverse,
}

fn invert(action: &Task) -> Option<&'static Task> {
    Some(match action {
        Task::Start => &Task::Stop,
        Task::Stop => &Task::Start,
        Task::Promote => &Task::Demote,
        Task::Demote => &Task::Promote,
        Task::Promoted => &Task::Demoted,
        Task::Demoted => &Task::Promoted,
        Task::Running => &Task::Stopped,
        Task::Stopped => &Task::Running,
        _ => return None,
    })
}

fn kind(xml: &Element) -> Kind {
    match xml.attr("kind") {
        Some("Optional") => Kind::Optional,
        Some("Serialize") => Kind::Serialize,
        Some(_) => Kind::Mandatory,
        None => match xml.attr("score").map(|score| parse_score(score).unwrap_or_default()) {
            Some(Score::ZERO) => Kind::Optional,
            _ => Kind::Mandatory,
        },
    }
}

fn symmetry(xml: &Element, parent: Kind, parent_symmetrical: Option<&str>) -> Symmetry {
    let own_kind = xml.attr("kind").is_some() || xml.attr("score").is_some();
    let kind = if own_kind { kind(xml) } else { parent };
    let symmetrical =
        flag(xml, "symmetrical").or_else(|| parent_symmetrical.map(|value| is_true(Some(value))));
    match symmetrical {
        Some(true) if kind != Kind::Serialize => Symmetry::Symmetric,
        Some(_) => Symmetry::Asymmetric,
        None if kind == Kind::Serialize => Symmetry::Asymmetric,
        None => Symmetry::Symmetric,
    }
}

fn flags_for(kind: Kind, first: &Task, symmetry: Symmetry) -> RelationKind {
    match (kind, symmetry) {
        (Kind::Optional, _) => relation::ORDERED,
        (Kind::Serialize, _) => relation::SERIALIZE,
        (Kind::Mandatory, Symmetry::Asymmetric) => relation::ORDERED | relation::ASYMMETRIC,
        (Kind::Mandatory, Symmetry::Inverse) => relation::ORDERED | relation::THEN_IMPLIES_FIRST,
        (Kind::Mandatory, Symmetry::Symmetric) => {
            let up = matches!(first, Task::Start | Task::Promote | Task::MigrateFrom);
            let blocks = if up { relation::UNRUNNABLE_FIRST_BLOCKS } else { relation::NONE };
            relation::ORDERED | relation::FIRST_IMPLIES_THEN | blocks
        }
    }
}

impl ConstraintReader<'_> {
    pub(super) fn unpack_order(&mut self, xml: &Element, id: &str) {
        let expanded =
            self.expand_tags(xml, &[("first", "first-action", "action"), ("then", "then-action", "action")]);
        if expanded.child("resource_set").is_none() {
            self.unpack_simple_order(xml, id);
            return;
        }
        let sets = self.sets(&expanded);
        self.check_kind(xml, id);
        let kind = kind(xml);
        let symmetry = symmetry(xml, kind, None);
        let mut last: Option<Set> = None;
        for set in sets {
            self.check_kind(&set.xml, &set.id);
            if !self.members_until_unknown(&set).1 {
                return;
            }
            self.order_within(&set, kind, xml.attr("symmetrical"));
            if let Some(last) = &last {
                self.order_sets(last, &set, kind, symmetry);
                if symmetry == Symmetry::Symmetric {
                    self.order_sets(&set, last, kind, Symmetry::Inverse);
                }
            }
            last = Some(set);
        }
    }

    fn unpack_simple_order(&mut self, xml: &Element, id: &str) {
        let (Some(first), Some(then)) = (xml.attr("first"), xml.attr("then")) else {
            let missing = if xml.attr("first").is_none() { "first" } else { "then" };
            let issue = format!("Ignoring constraint '{id}' without {missing}");
            self.report.add_issue(ConfigIssue::error(issue));
            return;
        };
        let Some(first) = self.resolve_reference(id, first) else { return };
        let Some(then) = self.resolve_reference(id, then) else { return };
        let first_action = &xml.attr("first-action").map_or(Task::Start, Task::from);
        let then_action = &xml.attr("then-action").map_or_else(|| first_action.clone(), Task::from);
        self.check_kind(xml, id);
        let kind = kind(xml);
        let symmetry = symmetry(xml, kind, None);
        if flag(xml, "require-all").is_some()
            && self.cluster.resource(first).variant == Variant::Clone
            && !self.cluster.resource(first).meta.contains_key(meta::CLONE_MIN.name())
        {
            self.report.warn_deprecated(
                "Support for require-all in ordering constraints is deprecated and will be removed in a future release (use \
                 clone-min clone meta-attribute instead)",
            );
        }
        let restart_type = self.cluster.resource(then).meta.get(meta::RESTART_TYPE);
        let follows_restarts =
            kind == Kind::Optional && restart_type.is_some_and(|it| it.eq_ignore_ascii_case("restart"));
        let implied = |flag| if follows_restarts { flag } else { relation::NONE };
        let flags = flags_for(kind, first_action, symmetry) | implied(relation::FIRST_IMPLIES_THEN);
        match self.minimum_before(first, xml) {
            0 => self.order(first, first_action, then, then_action, flags),
            minimum => self.order_some_before(id, first, first_action, then, then_action, (flags, minimum)),
        }
        if symmetry != Symmetry::Symmetric {
            return;
        }
        match (self.inverse(first_action), self.inverse(then_action)) {
            (Some(first_inverse), Some(then_inverse)) => {
                let flags =
                    flags_for(kind, first_inverse, Symmetry::Inverse) | implied(relation::THEN_IMPLIES_FIRST);
                self.order(then, then_inverse, first, first_inverse, flags);
            }
            _ => {
                let issue = format!("Cannot invert constraint '{id}' (please specify inverse manually)");
                self.report.add_issue(ConfigIssue::warning(issue));
            }
        }
    }

    /// Reports an invalid or deprecated `kind`, `score` or `symmetrical`.
    fn check_kind(&mut self, xml: &Element, id: &str) {
        match xml.attr("kind") {
            None if xml.attr("score").is_some() => self.report.warn_deprecated(
                "Support for 'score' in rsc_order is deprecated and will be removed in a future release (use 'kind' instead)",
            ),
            None | Some("Mandatory" | "Optional") => {}
            Some("Serialize") => {
                if flag(xml, "symmetrical") == Some(true) {
                    let issue =
                        format!("Ignoring symmetrical for '{id}' because not valid with kind of 'Serialize'");
                    self.report.add_issue(ConfigIssue::warning(issue).logged_by("get_ordering_symmetry"));
                }
            }
            Some(other) => {
                let issue =
                    format!("Resetting 'kind' for constraint {id} to 'Mandatory' because '{other}' is not valid");
                self.report.add_issue(ConfigIssue::error(issue).logged_by("get_ordering_type"));
            }
        }
    }

    /// Returns the inverse task. Warns on every call if there is none.
    fn inverse(&mut self, action: &Task) -> Option<&'static Task> {
        let inverse = invert(action);
        if inverse.is_none() {
            let issue = format!("Unknown action '{action}' specified in order constraint");
            self.report.issues.push(ConfigIssue::warning(issue).logged_by("invert_action"));
        }
        inverse
    }

    /// Returns the number of instances that must be runnable; zero means all.
    fn minimum_before(&self, first: ResourceId, xml: &Element) -> usize {
        let resource = self.cluster.resource(first);
        if resource.variant != Variant::Clone {
            return 0;
        }
        match resource.meta.get(meta::CLONE_MIN.name()) {
            Some(minimum) => integer(minimum).and_then(|n| usize::try_from(n).ok()).unwrap_or(0),
            None => usize::from(flag(xml, "require-all") == Some(false)),
        }
    }

    /// Orders `then` after a minimum number of a clone's instances.
    fn order_some_before(
        &mut self,
        id: &str,
        first: ResourceId,
        first_action: &Task,
        then: ResourceId,
        then_action: &Task,
        (flags, minimum): (RelationKind, usize),
    ) {
        let gate = self.actions.pseudo_action(&format!("clone-one-or-more:{id}"));
        self.actions[gate].required_before = minimum;
        for instance in self.cluster.resource(first).children.clone() {
            let first = Side::operation(self.cluster, instance, first_action);
            let then = Side::action(self.actions, gate);
            let kinds = relation::MIN_RUNNABLE | relation::FIRST_IMPLIES_THEN_GRAPHED;
            self.actions.add_ordering(self.cluster, self.status, first, then, kinds);
        }
        let then = Side::operation(self.cluster, then, then_action);
        let first = Side::action(self.actions, gate);
        self.actions.add_ordering(
            self.cluster,
            self.status,
            first,
            then,
            flags | relation::UNRUNNABLE_FIRST_BLOCKS,
        );
    }

    /// Orders the members of a set.
    fn order_within(&mut self, set: &Set, parent: Kind, parent_symmetrical: Option<&str>) {
        let members = set.members();
        if members.len() < 2 {
            return;
        }
        let action = &set.xml.attr("action").map_or(Task::Start, Task::from);
        let local = if set.xml.attr("kind").is_some() { kind(&set.xml) } else { parent };
        let sequential = set.xml.attr("sequential").is_none_or(|value| is_true(Some(value)));
        let symmetry = symmetry(&set.xml, parent, parent_symmetrical);
        let flags = flags_for(local, action, symmetry);
        if local == Kind::Serialize {
            for (index, &first) in members.iter().enumerate() {
                for &then in members.iter().skip(index + 1) {
                    self.order(first, action, then, action, flags);
                }
            }
        } else if sequential {
            for pair in members.windows(2) {
                let &[first, then] = pair else { continue };
                self.order(first, action, then, action, flags);
            }
        }
        if symmetry == Symmetry::Asymmetric {
            return;
        }
        let Some(inverse) = self.inverse(action).filter(|_| sequential) else { return };
        let flags = flags_for(local, inverse, Symmetry::Inverse);
        for pair in members.windows(2) {
            let &[first, then] = pair else { continue };
            self.order(then, inverse, first, inverse, flags);
        }
    }

    /// Orders a set before the next one.
    fn order_sets(&mut self, set: &Set, next: &Set, kind: Kind, symmetry: Symmetry) {
        let inverse = symmetry == Symmetry::Inverse;
        let mut action = |set: &Set| {
            let action = set.xml.attr("action").map_or(Task::Start, Task::from);
            if inverse { self.inverse(&action).cloned() } else { Some(action) }
        };
        let (Some(first_action), Some(then_action)) = (action(set), action(next)) else { return };
        let down = matches!(first_action, Task::Stop | Task::Demote);
        let require_all = flag(&set.xml, "require-all").unwrap_or(true) || down;
        let flags = flags_for(kind, &first_action, symmetry);
        if !require_all {
            self.order_any_before(set, &first_action, next, &then_action, flags);
            return;
        }
        // For a sequential set, only the member next to the other set is ordered.
        let touching = |set: &Set, at_end: bool| {
            let members = set.members();
            let one = if at_end { members.last() } else { members.first() };
            match one {
                Some(&one) if set.sequential == Some(true) => vec![one],
                _ => members,
            }
        };
        let firsts = touching(set, !inverse);
        let thens = touching(next, inverse);
        for &first in &firsts {
            for &then in &thens {
                self.order(first, &first_action, then, &then_action, flags);
            }
        }
    }

    /// Orders the next set after any one member of this set (`require-all=false`).
    fn order_any_before(
        &mut self,
        set: &Set,
        first_action: &Task,
        next: &Set,
        then_action: &Task,
        flags: RelationKind,
    ) {
        let gate = self.actions.pseudo_action(&format!("one-or-more:{}", set.id));
        self.actions[gate].required_before = 1;
        for first in set.members() {
            let first = Side::operation(self.cluster, first, first_action);
            let then = Side::action(self.actions, gate);
            let kinds = relation::MIN_RUNNABLE | relation::FIRST_IMPLIES_THEN_GRAPHED;
            self.actions.add_ordering(self.cluster, self.status, first, then, kinds);
        }
        for then in next.members() {
            let first = Side::action(self.actions, gate);
            let then = Side::operation(self.cluster, then, then_action);
            self.actions.add_ordering(
                self.cluster,
                self.status,
                first,
                then,
                flags | relation::UNRUNNABLE_FIRST_BLOCKS,
            );
        }
    }
}
