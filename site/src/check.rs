// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks the generated site: its links and anchors exist, its pages load nothing from the network, and its scripts have a notice.

use crate::paths::{Link, resolve};
use crate::render::NOTICES;
use anyhow::Result;
use html5ever::tokenizer::states::RawKind;
use html5ever::tokenizer::{
    BufferQueue, TagKind, Token, TokenSink, TokenSinkResult, Tokenizer, TokenizerOpts,
};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

/// What a file refers to, and what others can refer to in it. Empty unless it is HTML.
#[derive(Default)]
struct References {
    anchors: BTreeSet<String>,
    /// URLs that the reader may follow.
    links: BTreeSet<String>,
    /// URLs that the browser loads with the page.
    resources: BTreeSet<String>,
}

/// Returns a line for each fault.
pub fn faults(site: &Path) -> Result<Vec<String>> {
    let files = read(site)?;
    let mut faults = Vec::new();
    for (file, references) in &files {
        let mut report = |fault: String| faults.push(format!("{}: {fault}", file.display()));
        for url in references.links.union(&references.resources) {
            match Link::parse(url) {
                Link::External if references.resources.contains(url) => {
                    report(format!("loads {url} from the network"));
                }
                Link::External => {}
                Link::Local { path, anchor } => {
                    match resolve(file, path).and_then(|target| files.get(&target)) {
                        None => report(format!(
                            "dead link {url}: no such file, or a page that docs/README.md does not list"
                        )),
                        Some(target) if anchor.is_some_and(|name| !target.anchors.contains(name)) => {
                            report(format!("dead link {url}: no such heading"));
                        }
                        Some(_) => {}
                    }
                }
            }
        }
        if script_name(file).is_some_and(|name| !NOTICES.contains(&format!(" {name}*.js"))) {
            report("site/notices.txt does not name this script's licence".to_owned());
        }
    }
    Ok(faults)
}

/// Returns a script's name without the digest that mdBook appends, and without extensions.
fn script_name(file: &Path) -> Option<&str> {
    file.file_name()?.to_str()?.strip_suffix(".js")?.split(['-', '.']).next()
}

/// Returns all files by their paths in the site.
fn read(site: &Path) -> Result<BTreeMap<PathBuf, References>> {
    let mut files = BTreeMap::new();
    let mut folders = vec![PathBuf::new()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(site.join(&folder))? {
            let entry = entry?;
            let path = folder.join(entry.file_name());
            if entry.file_type()?.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|extension| extension == "html") {
                files.insert(path, references(&fs::read_to_string(entry.path())?));
            } else {
                files.insert(path, References::default());
            }
        }
    }
    Ok(files)
}

fn references(html: &str) -> References {
    let input = BufferQueue::default();
    input.push_back(html.into());
    let tokenizer = Tokenizer::new(Collector::default(), TokenizerOpts::default());
    // It pauses only if the sink asks for that.
    let _done = tokenizer.feed(&input);
    tokenizer.end();
    tokenizer.sink.0.take()
}

#[derive(Default)]
struct Collector(RefCell<References>);

impl TokenSink for Collector {
    type Handle = ();

    fn process_token(&self, token: Token, _line: u64) -> TokenSinkResult<()> {
        let tag = match token {
            Token::TagToken(tag) if tag.kind == TagKind::StartTag => tag,
            _ => return TokenSinkResult::Continue,
        };
        let mut found = self.0.borrow_mut();
        for attribute in &tag.attrs {
            let set = match (&*tag.name, &*attribute.name.local) {
                (_, "id") | ("a", "name") => &mut found.anchors,
                ("a", "href") => &mut found.links,
                (_, "href" | "src") => &mut found.resources,
                _ => continue,
            };
            set.insert(attribute.value.to_string());
        }
        if &*tag.name == "script" {
            TokenSinkResult::RawData(RawKind::ScriptData)
        } else {
            TokenSinkResult::Continue
        }
    }
}
