// SPDX-License-Identifier: GPL-2.0-or-later
//! The report of `systole explain` without a resource: resources that are stopped or about to change, and why.

use crate::progress::Prospect;
use crate::records;
use crate::waiting::Waiting;
use crate::{misspelt, verdict};
use ::advice::explain::{Item, Outlook, Overview, Place};
use ::advice::verdict::{Concern, Kind, Level, Subject};
use output::{Entry, Message, Style};
use std::collections::BTreeSet;
use std::fmt::Write as _;

pub(super) struct Report<'a> {
    pub overview: Overview,
    pub waiting: Waiting<'a>,
    pub style: Style,
}

fn places(places: &[Place]) -> String {
    if places.is_empty() {
        return "nowhere".to_owned();
    }
    let is_plain = places.iter().all(|place| place.role == "Started");
    let word = |place: &Place| {
        if is_plain { place.node.clone() } else { format!("{} on {}", place.role, place.node) }
    };
    places.iter().map(word).collect::<Vec<String>>().join(", ")
}

impl Report<'_> {
    /// Whether the lines about waits, resources and nodes leave a concern unsaid.
    fn is_unsaid(&self, concern: &Concern, missing_agents: &BTreeSet<&String>) -> bool {
        match (concern.kind, &concern.subject) {
            (Kind::Waiting | Kind::Stalled | Kind::NoStatus, _) => false,
            (Kind::NoQuorum, _) => self.overview.blockers.is_empty(),
            (Kind::NodeHealth, _) => true,
            (Kind::NoDc, _) => self.overview.items.is_empty(),
            // A blocked resource's entry lacks the way out.
            (Kind::Failed, _) if concern.command.is_some() => true,
            (Kind::NoTicket, Subject::Resource(id)) => {
                self.overview.items.iter().all(|item| item.resource != *id)
            }
            (Kind::Banned, Subject::Resource(id)) => !missing_agents.contains(id),
            (_, Subject::Node(name)) => self.overview.nodes.iter().all(|(node, _)| node != name),
            _ => !concern.is_resource_state() || self.overview.items.is_empty(),
        }
    }

    /// Words an outlook. A scheduled change is predicted only if nothing is known to hold it up.
    fn outlook(&self, outlook: Outlook) -> String {
        match (outlook.change(), self.waiting.prospect) {
            (Some(change), Prospect::Waiting) => format!("is waiting to {change}"),
            (Some(change), Prospect::Stalled) => format!("should {change}, but the cluster is not acting"),
            (None, _) | (_, Prospect::Proceeding) => outlook.to_string(),
        }
    }

    /// Writes a group of resources that share a cause.
    fn write_cause(&self, text: &mut String, why: Option<&String>, items: &[&Item]) {
        let width = items.iter().map(|item| item.resource.len()).max().unwrap_or(0);
        for item in items {
            let word = self.outlook(item.outlook);
            let word = match item.outlook {
                Outlook::Down | Outlook::Lost | Outlook::Stops | Outlook::Failed => self.style.bad(&word),
                _ => self.style.warning(&word),
            };
            let (now, next) = (places(&item.now), places(&item.next));
            let way = match (now == next, item.outlook) {
                (_, Outlook::Unknown) => String::new(),
                (true, Outlook::Down) if item.now.is_empty() => String::new(),
                (true, _) => format!(" ({now})"),
                (false, _) => format!(" ({now} -> {next})"),
            };
            let _ = writeln!(text, "{:<width$}  {word}{way}", item.resource);
            for line in item.problem.iter().chain(&item.failure) {
                let _ = writeln!(text, "    {line}");
            }
        }
        if let Some(why) = why {
            let _ = writeln!(text, "    because {why}");
        }
        for missing in items.iter().filter_map(|item| item.missing_agent.as_ref()) {
            let _ = writeln!(text, "    {}", misspelt::hint(missing));
        }
    }
}

impl Message for Report<'_> {
    fn text(&self, _quiet: bool) -> String {
        let mut text = String::new();
        self.waiting.write(&mut text, self.style);
        let items = &self.overview.items;
        let mut told: Vec<Option<&String>> = Vec::new();
        for item in items {
            let why = item.why.as_ref();
            if why.is_some() && told.contains(&why) {
                continue;
            }
            told.push(why);
            let same: Vec<&Item> = match why {
                Some(_) => items.iter().filter(|other| other.why.as_ref() == why).collect(),
                None => vec![item],
            };
            self.write_cause(&mut text, why, &same);
        }
        for line in &self.overview.blockers {
            let _ = writeln!(text, "{}", self.style.bad(line));
        }
        for (node, why) in &self.overview.nodes {
            let _ = writeln!(text, "node {}: {why}", self.style.heading(node));
        }
        let found = &self.overview.verdict;
        let missing_agents =
            items.iter().filter(|item| item.missing_agent.is_some()).map(|item| &item.resource).collect();
        verdict::write_concerns(
            &mut text,
            self.style,
            found.concerns().iter().filter(|it| self.is_unsaid(it, &missing_agents)),
        );
        let has_others = !items.is_empty() || !self.overview.blockers.is_empty();
        let other = if has_others { "other " } else { "" };
        let is_well =
            !has_others && found.level() == Level::Ok && self.waiting.prospect == Prospect::Proceeding;
        let verdict = if is_well { format!("{}: ", verdict::all_clear(found)) } else { String::new() };
        let _ = match self.overview.healthy {
            0 if found.concerns().iter().any(|concern| concern.kind == Kind::Hidden) => Ok(()),
            0 if has_others => writeln!(text, "no other resources are running"),
            0 => writeln!(text, "no resources are configured"),
            1 => writeln!(text, "{verdict}1 {other}resource is running, with no changes pending"),
            count => writeln!(text, "{verdict}{count} {other}resources are running, with no changes pending"),
        };
        self.waiting.write_note(
            &mut text,
            self.style,
            items.iter().any(|item| item.outlook.change().is_some()),
        );
        if let Some(item) = items.first() {
            let _ = writeln!(text, "(systole explain {} shows details and possible fixes)", item.resource);
        }
        self.style.fit(text)
    }

    fn entry(&self) -> Option<Entry> {
        let Overview { items, healthy, verdict, blockers, nodes } = self.overview.clone();
        let resources = items.into_iter().map(|item| records::Outlook {
            id: item.resource,
            fortune: self.outlook(item.outlook),
            cause: item.why,
            problem: item.problem,
            failure: item.failure,
            hint: item.missing_agent.as_ref().map(misspelt::hint),
            outlook: item.outlook.code(),
            now: records::locations(&item.now),
            next: records::locations(&item.next),
        });
        let record = records::Overview {
            well: healthy,
            healthy: verdict.level() == Level::Ok,
            prospect: self.waiting.prospect.as_str(),
            progress: self.waiting.record(),
            resource: resources.collect(),
            held_up: blockers,
            node: nodes.into_iter().map(|(name, reason)| records::UnusableNode { name, reason }).collect(),
            health: verdict::record(&verdict),
        };
        Some(Entry::of("overview", &record))
    }
}
