// SPDX-License-Identifier: GPL-2.0-or-later
//! Holds README.md and the pages under docs/ to what the programs do.
//!
//! | a block of | holds |
//! |---|---|
//! | `console` | a session: `$ command`, and below it what that prints. It is typed (`desk`), and compared (`compare`) |
//! | `sh` | commands that a test cannot type. Each stands in a list with the reason (`untyped`) |
//! | `crm`, `res` in a recipe | the packaged file that the page names (`recipes`) |
//! | anything else | text: files, settings |
//!
//! The reference pages are generated from tables in the code (`reference`).
//!
//! `SYSTOLE_BLESS=1 cargo test -p systole manual::` writes what the commands say now into the pages: look at the
//! difference before you believe it. `SYSTOLE_PAGE=NAME` takes only pages whose name contains NAME.

mod compare;
mod desk;
mod first_cluster;
mod options;
mod pages;
mod recipes;
mod reference;
mod settings;
mod terminal;
mod untyped;

use compare::{difference, fitted};
use desk::Desk;
use dev_support::root;
use pages::{Block, pages};
use regex_lite::Regex;
use std::time::{Duration, Instant};
use terminal::COLUMNS;

/// How long a cluster may take until it is as a page says, all waits of the page together. On an idle machine that is seconds.
const PATIENCE: Duration = Duration::from_secs(240);

#[test]
fn programs_say_what_pages_show() {
    let bless = dev_support::is_blessing();
    let mut wrong = String::new();
    // One after the other: a cluster is busy enough.
    for page in pages() {
        let mut desk = Desk::new();
        let mut came = Vec::new();
        let mut patience = PATIENCE;
        for session in page.blocks().filter(|block| block.kind == "console").flat_map(Block::sessions) {
            let shown = &page.lines()[session.output.clone()];
            let said = said(&mut desk, session.command, shown, &mut patience);
            if let Some(at) = difference(shown, &said) {
                let place = session.output.start + at + 1;
                wrong += &format!("\n{}:{place}: not so. $ {}\n{said}", page.name, session.command);
                came.push((session.output, said));
            }
        }
        if bless && !came.is_empty() {
            let mut lines: Vec<String> = page.lines().iter().map(|line| (*line).to_owned()).collect();
            for (output, said) in came.into_iter().rev() {
                lines.splice(output, said.lines().flat_map(fitted));
            }
            std::fs::write(root().join(&page.name), lines.join("\n") + "\n").unwrap();
        }
    }
    assert!(wrong.is_empty() || bless, "this is not what the pages show:\n{wrong}");
}

/// What a command says; where a cluster runs, when it is as shown or there is no more patience: people wait, too.
fn said(desk: &mut Desk, command: &str, shown: &[&str], patience: &mut Duration) -> String {
    let since = Instant::now();
    loop {
        let said = desk.run(command);
        if difference(shown, &said).is_none() || !desk.has_cluster() || since.elapsed() > *patience {
            *patience = patience.saturating_sub(since.elapsed());
            return said;
        }
        std::thread::sleep(Duration::from_millis(200));
    }
}

#[test]
fn pages_fit_a_terminal_and_are_found() {
    let link = Regex::new(r"\]\(([^)#:]*)(#[^):]+)?\)").unwrap();
    let index = std::fs::read_to_string(root().join("docs/README.md")).unwrap();
    let mut wrong = String::new();
    for page in pages() {
        let lines = page.lines();
        for at in page.blocks().flat_map(|block| block.lines) {
            if lines[at].chars().count() > COLUMNS {
                wrong += &format!("{}:{}: wider than {COLUMNS} columns\n", page.name, at + 1);
            }
        }
        let own = root().join(&page.name);
        for found in link.captures_iter(&page.text) {
            let file = if found[1].is_empty() { own.clone() } else { own.with_file_name(&found[1]) };
            let heading = found.get(2).map(|heading| heading.as_str());
            let leads =
                |heading| std::fs::read_to_string(&file).unwrap().lines().any(|line| anchor(line) == heading);
            if !file.exists() || heading.is_some_and(|heading| !leads(heading)) {
                wrong += &format!("{}: {} leads nowhere\n", page.name, &found[0]);
            }
        }
        if page
            .name
            .strip_prefix("docs/")
            .is_some_and(|name| name != "README.md" && !index.contains(&format!("]({name})")))
        {
            wrong += &format!("docs/README.md: has no link to {}\n", page.name);
        }
    }
    assert!(wrong.is_empty(), "\n{wrong}");
}

/// What leads to a heading, as forges make it.
fn anchor(line: &str) -> String {
    let text = line.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
    let kept = text.chars().filter(|c| c.is_alphanumeric() || "-_".contains(*c));
    if line.starts_with('#') { format!("#{}", kept.collect::<String>()) } else { String::new() }
}
