// SPDX-License-Identifier: GPL-2.0-or-later
//! README.md, CONTRIBUTING.md and the pages under docs/: where their blocks are, and the sessions in them.

use dev_support::root;
use std::ops::Range;

pub struct Page {
    /// Its path in the project.
    pub name: String,
    pub text: String,
}

/// What stands between two lines of three backticks.
pub struct Block<'a> {
    /// What stands behind the first backticks.
    pub kind: &'a str,
    /// Where its lines are in the page, counted from 0.
    pub lines: Range<usize>,
    page: Vec<&'a str>,
}

/// A command, and where the page shows what it prints.
pub struct Session<'a> {
    pub command: &'a str,
    pub output: Range<usize>,
}

/// README, CONTRIBUTING and the pages, as far as `SYSTOLE_PAGE` wants them.
pub fn pages() -> Vec<Page> {
    let wanted = std::env::var("SYSTOLE_PAGE").unwrap_or_default();
    let mut names = Vec::new();
    for folder in ["docs", "docs/internals"] {
        let files = std::fs::read_dir(root().join(folder)).unwrap().map(|entry| entry.unwrap().file_name());
        names.extend(files.map(|file| format!("{folder}/{}", file.to_str().unwrap())));
    }
    names.extend(["README.md", "CONTRIBUTING.md"].map(str::to_owned));
    names.retain(|name| name.ends_with(".md") && name.contains(&wanted));
    names.sort();
    assert!(!names.is_empty(), "no page is called '{wanted}'");
    let read = |name: String| Page { text: std::fs::read_to_string(root().join(&name)).unwrap(), name };
    names.into_iter().map(read).collect()
}

impl Page {
    pub fn lines(&self) -> Vec<&str> {
        self.text.lines().collect()
    }

    pub fn blocks(&self) -> impl Iterator<Item = Block<'_>> {
        let lines = self.lines();
        let fences = lines.iter().enumerate().filter_map(|(at, line)| Some((at, line.strip_prefix("```")?)));
        let fences: Vec<(usize, &str)> = fences.collect();
        assert!(fences.len().is_multiple_of(2), "{}: a block has no end", self.name);
        let blocks = fences.chunks(2).map(|pair| (pair[0].1, pair[0].0 + 1..pair[1].0));
        let blocks: Vec<(&str, Range<usize>)> = blocks.collect();
        blocks.into_iter().map(move |(kind, range)| Block { kind, lines: range, page: lines.clone() })
    }
}

impl<'a> Block<'a> {
    pub fn text(&self) -> Vec<&'a str> {
        self.page[self.lines.clone()].to_vec()
    }

    pub fn sessions(self) -> Vec<Session<'a>> {
        let lines = self.lines.clone().zip(self.text());
        let commands = lines.filter_map(|(at, line)| Some((at, line.strip_prefix("$ ")?)));
        let commands: Vec<(usize, &str)> = commands.collect();
        let first = commands.first().map(|(at, _)| *at);
        assert_eq!(first, Some(self.lines.start), "a session begins with a command");
        let ends = commands.iter().skip(1).map(|(at, _)| *at).chain([self.lines.end]);
        let sessions = commands.iter().zip(ends);
        sessions.map(|((at, command), end)| Session { command, output: at + 1..end }).collect()
    }
}
