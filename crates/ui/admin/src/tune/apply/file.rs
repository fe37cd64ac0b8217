// SPDX-License-Identifier: GPL-2.0-or-later
//! Edits corosync.conf, and keeps its comments and layout. The syntax is that of `parse_section` in Corosync's `exec/coroparse.c`:
//! each line is a comment, `NAME {`, `NAME: VALUE` or `}`.

use super::FILE;
use super::steps::{Key, Settings};
use crate::tune::sample::Configuration;

#[derive(Default)]
struct Section<'a> {
    path: Vec<&'a str>,
    /// The index of each setting's line, its name and its value.
    settings: Vec<(usize, &'a str, &'a str)>,
    /// The index of the closing line.
    end: usize,
}

impl Section<'_> {
    /// Whether this is `totem` itself, or else the link's `interface` in it.
    fn is_for(&self, link: Option<u8>) -> bool {
        let number = self.settings.iter().rfind(|(_, name, _)| ["linknumber", "ringnumber"].contains(name));
        match self.path[..] {
            ["totem"] => link.is_none(),
            ["totem", "interface"] => link.is_some() && link == number.map_or("0", |it| it.2).parse().ok(),
            _ => false,
        }
    }
}

fn sections(text: &str) -> Vec<Section<'_>> {
    let (mut open, mut closed) = (Vec::<Section<'_>>::new(), Vec::new());
    for (index, line) in text.lines().map(str::trim).enumerate().filter(|(_, line)| !line.starts_with('#')) {
        if let Some((name, _)) = line.split_once('{') {
            // Deeper sections are of no interest.
            let parents = open.last().into_iter().flat_map(|parent| &parent.path).take(2).copied();
            open.push(Section { path: parents.chain([name.trim()]).collect(), ..Section::default() });
        } else if let Some(((name, value), section)) = line.split_once(':').zip(open.last_mut()) {
            section.settings.push((index, name.trim(), value.trim()));
        } else if line == "}" {
            closed.extend(open.pop().map(|section| Section { end: index, ..section }));
        }
    }
    closed
}

/// Fails if the file visibly differs from what Corosync has loaded, since a reload would bring that into effect too.
pub fn check(text: &str, current: &Configuration) -> Result<(), String> {
    let sections = sections(text);
    let nodes = sections.iter().filter(|section| section.path == ["nodelist", "node"]).count();
    let totem =
        sections.iter().find(|section| section.is_for(None)).ok_or(format!("{FILE} has no totem section"))?;
    let is_loaded = |(_, name, value): &(usize, &str, &str)| {
        value.parse().ok().is_none_or(|number: u64| current.written.get(*name) == Some(&number))
    };
    if nodes as u64 == current.nodes && totem.settings.iter().all(is_loaded) {
        return Ok(());
    }
    Err(format!("{FILE} has changes that are not in effect: take them back, or run `corosync-cfgtool -R`"))
}

/// Returns a checked file with these settings. A `config_version` rises, so that a node with the old file cannot join.
pub fn with_settings(text: &str, settings: &Settings) -> String {
    let mut own = sections(text).into_iter().filter(|it| it.is_for(None)).flat_map(|it| it.settings);
    let version =
        own.find(|it| it.1 == "config_version").and_then(|it| it.2.parse::<u64>().ok()).filter(|it| *it > 0);
    let version = version.map(|version| (Key(None, "config_version"), version.saturating_add(1)));
    settings
        .clone()
        .into_iter()
        .chain(version)
        .fold(text.to_owned(), |text, (key, value)| with_setting(&text, key, value))
}

fn with_setting(text: &str, Key(link, name): Key<'_>, value: u64) -> String {
    let (sections, mut lines) = (sections(text), Vec::from_iter(text.lines().map(str::to_owned)));
    let Some(totem) = sections.iter().rfind(|section| section.is_for(None)) else { return text.to_owned() };
    let indent_of = |line: &str| line.chars().take_while(|it| it.is_whitespace()).collect::<String>();
    let indent = totem.settings.first().map(|it| indent_of(&lines[it.0])).unwrap_or_default();
    let line = format!("{}{name}: {value}", indent.repeat(1 + usize::from(link.is_some())));
    let mut owners = sections.iter().filter(|section| section.is_for(link));
    let existing = Vec::from_iter(owners.clone().flat_map(|it| &it.settings).filter(|it| it.1 == name));
    match (owners.next_back(), link) {
        _ if !existing.is_empty() => existing.iter().for_each(|it| lines[it.0].clone_from(&line)),
        (None, Some(link)) => lines.insert(
            totem.end,
            format!("{indent}interface {{\n{indent}{indent}linknumber: {link}\n{line}\n{indent}}}"),
        ),
        (owner, _) => lines.insert(owner.unwrap_or(totem).end, line),
    }
    lines.join("\n") + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "totem {| # token: 1 {| token : 3000| config_version: 7| interface {|  ringnumber: 1| }|}|other {| token: 5|}";

    #[test]
    fn settings_are_replaced_or_added_in_their_own_sections() {
        let settings =
            [Key(None, "token"), Key(None, "hold"), Key(Some(0), "a"), Key(Some(0), "b"), Key(Some(1), "a")];
        assert_eq!(
            with_settings(&TEXT.replace('|', "\n"), &settings.map(|key| (key, 9)).into()).replace('\n', "|"),
            "totem {| # token: 1 {| token: 9| config_version: 8| interface {|  ringnumber: 1|  a: 9| }| hold: 9| \
             interface {|  linknumber: 0|  a: 9|  b: 9| }|}|other {| token: 5|}|"
        );
    }

    #[test]
    fn a_file_with_pending_changes_is_refused() {
        let written = [("token".to_owned(), 3000), ("config_version".to_owned(), 7)].into();
        let current = Configuration { written, ..Configuration::default() };
        let texts =
            [TEXT, &TEXT.replace("3000", "4000"), &format!("{TEXT}|nodelist {{|node {{|}}|}}"), "totem {"];
        assert_eq!(
            texts.map(|text| check(&text.replace('|', "\n"), &current).is_ok()),
            [true, false, false, false]
        );
    }
}
