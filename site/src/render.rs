// SPDX-License-Identifier: GPL-2.0-or-later
//! Assembles the book and its theme, and has mdBook render them.

use crate::contents;
use crate::page::Page;
use crate::paths::{INDEX, in_site, is_page};
use anyhow::{Context, Result, ensure};
use mdbook_html::HtmlHandlebars;
use mdbook_renderer::book::{Book, BookItem, Chapter};
use mdbook_renderer::{RenderContext, Renderer};
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

/// The licences of what mdBook puts into the site.
pub const NOTICES: &str = include_str!("../notices.txt");

/// Our files in the book's folder. mdBook copies those in `src` unchanged.
const THEME: [(&str, &str); 6] = [
    ("manual.css", include_str!("../theme/manual.css")),
    ("theme/head.hbs", include_str!("../theme/head.hbs")),
    ("theme/favicon.svg", include_str!("../theme/favicon.svg")),
    // In place of mdBook's, which brings eleven fonts.
    ("theme/fonts/fonts.css", include_str!("../theme/fonts.css")),
    ("src/storage.js", include_str!("../../crates/ui/web/src/manual/storage.js")),
    ("src/notices.txt", NOTICES),
];

/// Replaces the content of `site`, which must be missing, empty or an earlier site.
pub fn render(checkout: &Path, site: &Path) -> Result<()> {
    let is_empty = fs::read_dir(site).map_or(true, |mut entries| entries.next().is_none());
    let is_site = ["toc.html", "notices.txt"].iter().all(|name| site.join(name).is_file());
    ensure!(
        is_empty || is_site,
        "{} holds other files, which would be deleted: name an empty folder",
        site.display()
    );

    let folder = tempfile::tempdir()?;
    for (name, content) in THEME {
        write(&folder.path().join(name), content.as_bytes())?;
    }
    let (book, linked) = book(checkout)?;
    // The check of the site reports a missing file, with the page that links to it.
    for file in linked.iter().filter(|file| !is_page(file) && checkout.join(file).is_file()) {
        write(&folder.path().join("src").join(in_site(file)), &fs::read(checkout.join(file))?)?;
    }
    let config = include_str!("../book.toml").parse()?;
    HtmlHandlebars::new().render(&RenderContext::new(folder.path(), book, config, site))?;
    // A marker for GitHub Pages.
    Ok(fs::remove_file(site.join(".nojekyll"))?)
}

/// Returns the book, and the files of the checkout that its pages link to.
fn book(checkout: &Path) -> Result<(Book, BTreeSet<PathBuf>)> {
    let read = |file: &Path| {
        fs::read_to_string(checkout.join(file))
            .with_context(|| format!("cannot read {} in {}", file.display(), checkout.display()))
    };
    let mut linked = BTreeSet::new();
    // Search results show `parents` before the title.
    let mut chapter = |title: &str, file: &Path, parents: Vec<String>| -> Result<BookItem> {
        let page = Page::relocate(file, &read(file)?);
        linked.extend(page.linked);
        Ok(Chapter::new(title, page.markdown, in_site(file), parents).into())
    };
    let index = Path::new(INDEX);
    let mut items = vec![chapter("Contents", index, Vec::new())?];
    for part in contents::parts(&read(index)?) {
        items.push(BookItem::PartTitle(part.title.clone()));
        for entry in part.entries {
            items.push(chapter(&entry.title, &entry.page, vec![part.title.clone()])?);
        }
    }
    Ok((Book::new_with_items(items), linked))
}

fn write(file: &Path, content: &[u8]) -> Result<()> {
    file.parent().map_or(Ok(()), fs::create_dir_all)?;
    fs::write(file, content).with_context(|| format!("cannot write {}", file.display()))
}
