// SPDX-License-Identifier: GPL-2.0-or-later
//! Resolves links, and maps the files of the checkout to those of the site. All paths are relative to one of these two roots.

use std::path::{Component, Path, PathBuf};

/// The manual's index, and the site's first page.
pub const INDEX: &str = "docs/README.md";

/// The parts of a link's destination.
pub enum Link<'a> {
    /// A URL with a scheme or a host.
    External,
    /// An empty `path` means the same page.
    Local { path: &'a str, anchor: Option<&'a str> },
}

impl Link<'_> {
    pub fn parse(url: &str) -> Link<'_> {
        let (path, anchor) = url.split_once('#').map_or((url, None), |(path, anchor)| (path, Some(anchor)));
        if path.contains(':') || path.starts_with("//") {
            Link::External
        } else {
            Link::Local { path, anchor }
        }
    }
}

/// Returns the file that `path` names in `page`; `None` if it is outside the root.
pub fn resolve(page: &Path, path: &str) -> Option<PathBuf> {
    if path.is_empty() {
        return Some(page.to_owned());
    }
    let mut file = page.parent()?.to_owned();
    for component in Path::new(path).components() {
        match component {
            Component::Normal(name) => file.push(name),
            Component::CurDir => {}
            Component::ParentDir if file.pop() => {}
            _ => return None,
        }
    }
    Some(file)
}

/// Returns the path by which `page` links to `file`.
pub fn relative(page: &Path, file: &Path) -> PathBuf {
    let mut path = PathBuf::new();
    for folder in page.ancestors().skip(1) {
        if let Ok(rest) = file.strip_prefix(folder) {
            return path.join(rest);
        }
        path.push("..");
    }
    path.join(file)
}

pub fn is_page(file: &Path) -> bool {
    file.extension().is_some_and(|extension| extension == "md")
}

/// Returns the place in the site of a file of the checkout. `docs/` is the site's root, and the rest is in `project/`.
pub fn in_site(file: &Path) -> PathBuf {
    if file == Path::new(INDEX) {
        return "index.md".into();
    }
    let place = file.strip_prefix("docs").map_or_else(|_| Path::new("project").join(file), Path::to_owned);
    let is_image = file.extension().is_some_and(|extension| extension == "png" || extension == "svg");
    // Browsers download a file of an unknown type instead of showing it, and `systole web` does not serve it.
    if is_page(file) || is_image { place } else { format!("{}.txt", place.display()).into() }
}
