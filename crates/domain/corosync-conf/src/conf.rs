// SPDX-License-Identifier: GPL-2.0-or-later
//! A whole file, and the edits of its node list.

use crate::{Entry, KEY_FILE, Section, sections};
use core::net::IpAddr;

const NODE: [&str; 2] = ["nodelist", "node"];
const VERSION: &str = "config_version";
/// The port of link 0. Each further link has the next (`mcastport` in corosync.conf(5)).
const FIRST_PORT: u16 = 5405;

/// A section's path, and its names and values.
type Content<'a> = (Vec<&'a str>, Vec<(&'a str, &'a str)>);

/// The text of a corosync.conf. An edit that changes nothing keeps each byte. Values must be single lines without braces.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Conf(String);

impl Conf {
    pub fn new(text: impl Into<String>) -> Conf {
        Conf(text.into())
    }

    /// Returns a file that has only a node list, in the layout of pcs.
    pub fn of_entries(entries: &[Entry]) -> Conf {
        let section = |entry: &Entry| {
            format!(
                "    node {{\n{}    }}\n",
                String::from_iter(entry.lines().map(|line| format!("        {line}\n")))
            )
        };
        Conf(format!("nodelist {{\n{}}}\n", Vec::from_iter(entries.iter().map(section)).join("\n")))
    }

    pub fn text(&self) -> &str {
        &self.0
    }

    pub fn value(&self, path: &[&str], name: &str) -> Option<&str> {
        sections(&self.0).iter().rev().filter(|it| it.path == path).find_map(|it| it.value(name))
    }

    /// Whether a setting of `quorum` is turned on.
    pub fn has_quorum_flag(&self, name: &str) -> bool {
        self.value(&["quorum"], name).is_some_and(|value| value != "0")
    }

    pub fn has_quorum_device(&self) -> bool {
        self.value(&["quorum", "device"], "model").is_some()
    }

    pub fn cluster_name(&self) -> &str {
        self.value(&["totem"], "cluster_name").unwrap_or_default()
    }

    pub fn key_file(&self) -> &str {
        self.value(&["totem"], "keyfile").unwrap_or(KEY_FILE)
    }

    pub fn is_knet(&self) -> bool {
        self.value(&["totem"], "transport").is_none_or(|transport| transport == "knet")
    }

    pub fn port(&self, link: u8) -> u16 {
        let all = sections(&self.0);
        let own =
            all.iter().filter(|it| it.is_for(Some(link))).find_map(|it| it.value("mcastport")?.parse().ok());
        own.unwrap_or(FIRST_PORT + u16::from(link))
    }

    /// Returns `config_version`; 0 if the file has none.
    pub fn version(&self) -> u64 {
        self.value(&["totem"], VERSION).and_then(|it| it.parse().ok()).unwrap_or(0)
    }

    /// Returns the node list, ordered by ID.
    pub fn entries(&self) -> Vec<Entry> {
        let mut entries = Vec::from_iter(sections(&self.0).iter().filter(|it| it.path == NODE).map(entry_of));
        entries.sort();
        entries
    }

    /// Whether it is more than Debian's example, which lists one node on the loopback address.
    pub fn is_of_cluster(&self) -> bool {
        let is_loopback =
            |it: &String| it == "localhost" || it.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
        let is_example = matches!(&self.entries()[..], [entry] if entry.addresses.values().all(is_loopback));
        !is_example && !sections(&self.0).is_empty()
    }

    /// Whether two files have the same settings, apart from their order and `config_version`.
    pub fn is_like(&self, other: &Conf) -> bool {
        self.content() == other.content()
    }

    fn content(&self) -> Vec<Content<'_>> {
        let mut all = Vec::new();
        for section in sections(&self.0) {
            let settings = section.settings.iter().map(|it| (it.1, it.2)).filter(|it| it.0 != VERSION);
            let mut settings = Vec::from_iter(settings);
            settings.sort_unstable();
            all.push((section.path, settings));
        }
        all.sort();
        all
    }

    /// Raises `config_version` if the file has one, so that a node with the old file cannot join.
    pub fn with_next_version(&self) -> Conf {
        match self.version() {
            0 => self.clone(),
            version => {
                self.with(|it| it.path == ["totem"], VERSION, Some(&version.saturating_add(1).to_string()))
            }
        }
    }

    /// Sets a value in `totem`, or in a link's `interface` there, which is added if it is missing.
    pub fn with_totem_setting(&self, link: Option<u8>, name: &str, value: &str) -> Conf {
        let all = sections(&self.0);
        let missing = link.filter(|_| !all.iter().any(|it| it.is_for(link)));
        let Some((link, totem)) = missing.zip(all.iter().rfind(|it| it.is_for(None))) else {
            return self.with(|it| it.is_for(link), name, Some(value));
        };
        let mut lines = self.lines();
        let outer = inner_indent(&lines, totem);
        let inner = outer.repeat(2);
        lines.insert(
            totem.end,
            format!("{outer}interface {{\n{inner}linknumber: {link}\n{inner}{name}: {value}\n{outer}}}"),
        );
        Conf::of_lines(&lines)
    }

    /// Sets or deletes a setting of the node with this ID.
    pub fn with_node_setting(&self, id: u32, name: &str, value: Option<&str>) -> Conf {
        self.with(|it| it.path == NODE && entry_of(it).id == id, name, value)
    }

    pub fn with_address(&self, id: u32, link: u8, address: Option<&str>) -> Conf {
        let mark = mark_of(link);
        let text = if address.is_some() { self.0.replace(&mark, "") } else { self.0.clone() };
        Conf(text).with_node_setting(id, &format!("ring{link}_addr"), address)
    }

    /// Corosync counts an `interface` section as a link (`totem_config_validate` in its `exec/totemconfig.c`), so this link's becomes
    /// a comment until the link has an address again.
    pub fn without_link(&self, link: u8) -> Conf {
        let conf =
            self.entries().iter().fold(self.clone(), |conf, entry| conf.with_address(entry.id, link, None));
        let all = sections(&conf.0);
        let own =
            Vec::from_iter(all.iter().filter(|it| it.is_for(Some(link))).flat_map(|it| it.start..=it.end));
        if own.is_empty() {
            return conf;
        }
        let mut lines = conf.lines();
        own.into_iter().for_each(|at| lines[at].insert_str(0, &mark_of(link)));
        Conf::of_lines(&lines)
    }

    /// Makes `corosync -t` print its objections.
    pub fn logging_to_stderr(&self) -> Conf {
        self.with(|it| it.path == ["logging"], "to_stderr", Some("yes"))
    }

    /// Appends an entry unless its ID is listed, and adapts the quorum settings.
    pub fn with_entry(&self, entry: &Entry) -> Conf {
        let all = sections(&self.0);
        let last = all.iter().rfind(|it| it.path == NODE);
        let Some(last) = last.filter(|_| self.entries().iter().all(|it| it.id != entry.id)) else {
            return self.clone();
        };
        let mut lines = self.lines();
        let (outer, inner) = (indent_of(&lines[last.start]), inner_indent(&lines, last));
        let settings = String::from_iter(entry.lines().map(|line| format!("{inner}{line}\n")));
        lines.insert(last.end + 1, format!("\n{outer}node {{\n{settings}{outer}}}"));
        Conf::of_lines(&lines).with_quorum_after(self)
    }

    /// Removes an entry, and adapts the quorum settings.
    pub fn without_entry(&self, id: u32) -> Conf {
        let all = sections(&self.0);
        let Some(section) = all.iter().find(|it| it.path == NODE && entry_of(it).id == id) else {
            return self.clone();
        };
        let mut lines = self.lines();
        let has_gap = section.start > 0 && lines[section.start - 1].trim().is_empty();
        lines.drain(section.start - usize::from(has_gap)..=section.end);
        Conf::of_lines(&lines).with_quorum_after(self)
    }

    /// Sets `two_node` by the rule of pcs (`__update_two_node` in its `config_facade.py`). crmsh also writes `expected_votes`, which
    /// overrules the node list (`votequorum_readconfig` in Corosync).
    fn with_quorum_after(&self, former: &Conf) -> Conf {
        let is_quorum = |section: &Section<'_>| section.path == ["quorum"];
        let is_pair = self.entries().len() == 2
            && !self.has_quorum_device()
            && !self.has_quorum_flag("auto_tie_breaker");
        let expected = self.value(&["quorum"], "expected_votes").and_then(|it| it.parse::<u64>().ok());
        let expected =
            expected.map(|it| it.saturating_add(self.votes()).saturating_sub(former.votes()).to_string());
        self.with(is_quorum, "two_node", is_pair.then_some("1")).with(
            is_quorum,
            "expected_votes",
            expected.as_deref(),
        )
    }

    /// Sums the nodes' votes.
    pub fn votes(&self) -> u64 {
        self.entries().iter().map(|entry| u64::from(entry.votes.unwrap_or(1))).sum()
    }

    /// Sets a value in the last of the chosen sections, and deletes it in the others.
    fn with(&self, is_chosen: impl Fn(&Section<'_>) -> bool, name: &str, value: Option<&str>) -> Conf {
        let all = sections(&self.0);
        let chosen = Vec::from_iter(all.iter().filter(|it| is_chosen(it)));
        let existing = Vec::from_iter(chosen.iter().flat_map(|it| &it.settings).filter(|it| it.1 == name));
        let Some(last) = chosen.last().filter(|_| existing.last().map(|it| it.2) != value) else {
            return self.clone();
        };
        let mut lines = self.lines();
        if let Some(value) = value {
            let line = format!("{}{name}: {value}", inner_indent(&lines, last));
            lines.insert(existing.last().map_or(last.end, |it| it.0 + 1), line);
        }
        existing.iter().rev().for_each(|it| drop(lines.remove(it.0)));
        Conf::of_lines(&lines)
    }

    fn lines(&self) -> Vec<String> {
        self.0.lines().map(str::to_owned).collect()
    }

    fn of_lines(lines: &[String]) -> Conf {
        Conf(lines.join("\n") + "\n")
    }
}

fn mark_of(link: u8) -> String {
    format!("# while link {link} is absent: ")
}

fn entry_of(section: &Section<'_>) -> Entry {
    let mut entry = Entry::default();
    section.settings.iter().for_each(|(_, name, value)| entry.take(name, value));
    entry
}

fn indent_of(line: &str) -> String {
    line.chars().take_while(|it| it.is_whitespace()).collect()
}

fn inner_indent(lines: &[String], section: &Section<'_>) -> String {
    section
        .settings
        .first()
        .map_or_else(|| indent_of(&lines[section.start]) + "    ", |it| indent_of(&lines[it.0]))
}
