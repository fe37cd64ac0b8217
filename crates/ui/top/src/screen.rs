// SPDX-License-Identifier: GPL-2.0-or-later
//! What is on the screen, and what keys do: those that users of htop, k9s and less expect.
//!
//! Decides: everything between a key and a picture. Given: looks at the cluster, keys, answers. Does nothing itself: what it wants
//! done it returns.

use crate::rows::{About, Head, Row, head, rows};
use ratatui::crossterm::event::{KeyCode, KeyEvent, KeyModifiers};
use watch::{Deed, Sight};

/// What is to be done for somebody. Answers come with the number, so that late ones are no answers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Wish {
    /// Nothing any more.
    End,
    /// To know why a resource is where it is.
    Why(u64, String),
    /// To know what a change would do.
    Plan(u64, Deed),
    /// To have it done.
    Do(u64, Deed),
}

/// What is over the list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Over {
    /// A text that can be scrolled.
    Text { title: String, text: String, from: usize, deed: Option<Deed> },
    /// A node is to be chosen for this deed on this resource.
    Choice { kind: &'static str, resource: String, nodes: Vec<String>, at: usize },
}

/// All of it.
#[derive(Clone, Debug, Default)]
pub struct Screen {
    pub head: Head,
    pub rows: Vec<Row>,
    /// The chosen line, by name: it stays the same when others come and go.
    pub chosen: Option<(bool, String)>,
    /// The first line that is seen.
    pub from: usize,
    /// How many lines there is room for; told by who draws.
    pub room: usize,
    pub search: String,
    pub is_searching: bool,
    pub over: Option<Over>,
    number: u64,
}

pub const KEYS: &str = "\
 Up Down  j k     the line above, below        PgUp PgDn  g G   further; first, last
 Tab              to nodes, to services        /  F3            search; Esc ends it
 Enter  F5        why is it there?             q  F10           end
 m                move it to another node      b                keep it off a node
 s                stop it, or start it         x                forget moves and bans
 c                clean up its failures        t                standby of a node

 Every change first shows what it would do: y does it, Esc does not.";

fn is_node(row: &Row) -> bool {
    matches!(row.about, About::Node { .. })
}

impl Screen {
    /// The cluster has changed.
    pub fn see(&mut self, sight: &Sight) {
        self.head = head(sight);
        self.rows = rows(sight);
    }

    /// The lines that are looked at.
    pub fn shown(&self) -> Vec<&Row> {
        let search = self.search.to_lowercase();
        let has = |row: &&Row| {
            [&row.name, &row.words, &row.more].iter().any(|text| text.to_lowercase().contains(&search))
        };
        self.rows.iter().filter(has).collect()
    }

    /// The place of the chosen line.
    pub fn at(&self) -> usize {
        let is_it = |row: &&Row| {
            self.chosen.as_ref().is_some_and(|(node, name)| *node == is_node(row) && *name == row.name)
        };
        self.shown().iter().position(is_it).unwrap_or(0)
    }

    fn choose(&mut self, at: usize) {
        let shown = self.shown();
        let row = shown.get(at.min(shown.len().saturating_sub(1)));
        self.chosen = row.map(|row| (is_node(row), row.name.clone()));
    }

    /// What was found out.
    pub fn answer(&mut self, number: u64, answer: Result<String, String>) {
        let Some(Over::Text { text, title, deed, .. }) = self.over.as_mut().filter(|_| number == self.number)
        else {
            return;
        };
        *text = match answer {
            Ok(said) => said,
            Err(why) => {
                *deed = None;
                *title = "This cannot be done".into();
                why
            }
        };
    }

    fn ask(&mut self, title: String, wish: impl FnOnce(u64) -> Wish) -> Option<Wish> {
        self.number += 1;
        let wish = wish(self.number);
        let deed = if let Wish::Plan(_, deed) = &wish { Some(deed.clone()) } else { None };
        self.over = Some(Over::Text { title, text: "Working it out ...".into(), from: 0, deed });
        Some(wish)
    }

    fn plan(&mut self, kind: &str, resource: Option<&str>, node: Option<&str>) -> Option<Wish> {
        let deed = Deed::new(kind, resource, node).ok()?;
        self.ask(format!("What if: {}", deed.line()), |number| Wish::Plan(number, deed))
    }

    /// A key was hit.
    pub fn press(&mut self, key: KeyEvent) -> Option<Wish> {
        if key.modifiers.contains(KeyModifiers::CONTROL) && key.code == KeyCode::Char('c') {
            return Some(Wish::End);
        }
        if self.is_searching {
            match key.code {
                KeyCode::Char(c) => self.search.push(c),
                KeyCode::Backspace => drop(self.search.pop()),
                KeyCode::Esc => {
                    self.search.clear();
                    self.is_searching = false;
                }
                _ => self.is_searching = false,
            }
            return None;
        }
        match self.over.take() {
            None => self.press_in_list(key.code),
            Some(Over::Text { title, text, from, deed }) => {
                let most = text.lines().count().saturating_sub(1);
                let from = match key.code {
                    KeyCode::Esc | KeyCode::Char('q' | 'n') | KeyCode::Left => return None,
                    KeyCode::Char('y') if deed.is_some() => {
                        return self.ask(title, |number| Wish::Do(number, deed.unwrap_or_else(nothing)));
                    }
                    KeyCode::Down | KeyCode::Char('j') => from + 1,
                    KeyCode::Up | KeyCode::Char('k') => from.saturating_sub(1),
                    KeyCode::PageDown | KeyCode::Char(' ') => from + self.room,
                    KeyCode::PageUp => from.saturating_sub(self.room),
                    KeyCode::Home | KeyCode::Char('g') => 0,
                    KeyCode::End | KeyCode::Char('G') => most,
                    _ => from,
                };
                self.over = Some(Over::Text { title, text, from: from.min(most), deed });
                None
            }
            Some(Over::Choice { kind, resource, nodes, at }) => {
                let at = match key.code {
                    KeyCode::Esc | KeyCode::Char('q') => return None,
                    KeyCode::Enter => {
                        return self.plan(kind, Some(&resource), nodes.get(at).map(String::as_str));
                    }
                    KeyCode::Down | KeyCode::Char('j') => (at + 1).min(nodes.len().saturating_sub(1)),
                    KeyCode::Up | KeyCode::Char('k') => at.saturating_sub(1),
                    _ => at,
                };
                self.over = Some(Over::Choice { kind, resource, nodes, at });
                None
            }
        }
    }

    fn press_in_list(&mut self, code: KeyCode) -> Option<Wish> {
        let at = self.at();
        let last = self.shown().len().saturating_sub(1);
        let row = self.shown().get(at).map(|row| (*row).clone());
        match code {
            KeyCode::Char('q') | KeyCode::F(10) => return Some(Wish::End),
            KeyCode::Down | KeyCode::Char('j') => self.choose(at + 1),
            KeyCode::Up | KeyCode::Char('k') => self.choose(at.saturating_sub(1)),
            KeyCode::PageDown | KeyCode::Char(' ') => self.choose(at + self.room),
            KeyCode::PageUp => self.choose(at.saturating_sub(self.room)),
            KeyCode::Home | KeyCode::Char('g') => self.choose(0),
            KeyCode::End | KeyCode::Char('G') => self.choose(last),
            KeyCode::Tab | KeyCode::BackTab => {
                let here = row.as_ref().is_some_and(is_node);
                let other = self.shown().iter().position(|row| is_node(row) != here);
                self.choose(other.unwrap_or(at));
            }
            KeyCode::Char('/') | KeyCode::F(3 | 4) => {
                self.search.clear();
                self.is_searching = true;
            }
            KeyCode::Esc => self.search.clear(),
            KeyCode::Char('?' | 'h') | KeyCode::F(1) => {
                self.over = Some(Over::Text { title: "Keys".into(), text: KEYS.into(), from: 0, deed: None });
            }
            code => return self.press_on(code, &row?),
        }
        None
    }

    /// What is done with the chosen line.
    fn press_on(&mut self, code: KeyCode, row: &Row) -> Option<Wish> {
        let name = Some(row.name.as_str());
        match (code, &row.about) {
            (
                KeyCode::Enter | KeyCode::Right | KeyCode::F(5) | KeyCode::Char('d'),
                About::Resource { .. },
            ) => {
                let resource = row.name.clone();
                self.ask(format!("Why is {resource} there?"), |number| Wish::Why(number, resource))
            }
            (KeyCode::Char('s'), About::Resource { stopped }) => {
                self.plan(if *stopped { "start" } else { "stop" }, name, None)
            }
            (KeyCode::Char('c'), About::Resource { .. }) => self.plan("cleanup", name, None),
            (KeyCode::Char('x'), About::Resource { .. }) => self.plan("clear", name, None),
            (KeyCode::Char(key @ ('m' | 'b')), About::Resource { .. }) => {
                let nodes = self.rows.iter().filter(|row| is_node(row)).map(|row| row.name.clone()).collect();
                let kind = if key == 'm' { "move" } else { "ban" };
                self.over = Some(Over::Choice { kind, resource: row.name.clone(), nodes, at: 0 });
                None
            }
            (KeyCode::Char('t'), About::Node { standby }) => {
                self.plan(if *standby { "online" } else { "standby" }, None, name)
            }
            _ => None,
        }
    }
}

fn nothing() -> Deed {
    Deed { words: Vec::new(), input: None }
}
