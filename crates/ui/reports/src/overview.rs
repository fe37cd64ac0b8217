// SPDX-License-Identifier: GPL-2.0-or-later
//! The report of `systole explain` without a resource: resources that are stopped or about to change, and why.

use ::advice::explain::{Item, Outlook, Overview, Place};
use output::{Entry, Message, Style};
use std::fmt::Write as _;

pub(super) struct Report {
    pub overview: Overview,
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

impl Report {
    /// Writes a group of resources that share a cause.
    fn write_cause(&self, text: &mut String, why: Option<&String>, items: &[&Item]) {
        let width = items.iter().map(|item| item.resource.len()).max().unwrap_or(0);
        for item in items {
            let word = match item.outlook {
                Outlook::Down | Outlook::Lost | Outlook::Stops => self.style.bad(item.outlook.as_str()),
                _ => self.style.warning(item.outlook.as_str()),
            };
            let (now, next) = (places(&item.now), places(&item.next));
            let way = match (now == next, item.outlook) {
                (true, Outlook::Down) if item.now.is_empty() => String::new(),
                (true, _) => format!(" ({now})"),
                (false, _) => format!(" ({now} -> {next})"),
            };
            let _ = writeln!(text, "{:<width$}  {word}{way}", item.resource);
        }
        if let Some(why) = why {
            let _ = writeln!(text, "    because {why}");
        }
    }
}

impl Message for Report {
    fn text(&self, _quiet: bool) -> String {
        let mut text = String::new();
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
        let is_well = items.is_empty() && self.overview.blockers.is_empty();
        let healthy = match (self.overview.healthy, is_well) {
            (0, true) => "no resources are configured".to_owned(),
            (1, true) => "no problems: 1 resource is running, with no changes pending".to_owned(),
            (count, true) => format!("no problems: {count} resources are running, with no changes pending"),
            (0, false) => "no other resources are running".to_owned(),
            (1, false) => "1 other resource is running, with no changes pending".to_owned(),
            (count, false) => format!("{count} other resources are running, with no changes pending"),
        };
        let _ = writeln!(text, "{healthy}");
        if let Some(item) = items.first() {
            let _ = writeln!(text, "(systole explain {} shows details and possible fixes)", item.resource);
        }
        self.style.fit(text)
    }

    fn entry(&self) -> Option<Entry> {
        let place = |name: &str, at: &Place| Entry::new(name).attr("node", &at.node).attr("role", &at.role);
        let entry = Entry::new("overview").attr("well", self.overview.healthy);
        let entry = entry.items(self.overview.items.iter().map(|item| {
            let entry = Entry::new("resource").attr("id", &item.resource);
            let entry = entry.attr("fortune", item.outlook.as_str()).attr_opt("cause", item.why.as_ref());
            let entry = entry.items(item.now.iter().map(|at| place("now", at)));
            entry.items(item.next.iter().map(|at| place("next", at)))
        }));
        let blockers = self.overview.blockers.iter().map(|line| Entry::new("held-up").text(line));
        Some(
            entry.items(blockers).items(
                self.overview
                    .nodes
                    .iter()
                    .map(|(node, why)| Entry::new("node").attr("name", node).attr("reason", why)),
            ),
        )
    }
}
