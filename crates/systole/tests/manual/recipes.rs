// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks that a recipe's page shows the packaged files that it has the reader copy.
//!
//! The blocks whose kind is a file's extension, such as `crm`, must add up to that file. Its comments are left out, because
//! the page explains the parts between the blocks.

use crate::manual::pages::pages;
use dev_support::root;
use regex_lite::Regex;
use std::collections::BTreeSet;

#[test]
fn recipes_show_their_packaged_files() {
    let packaged = Regex::new(r"/(usr/share/systole/recipes/[\w-]+\.(\w+))").unwrap();
    let mut compared = 0;
    for page in pages().iter().filter(|page| page.name.starts_with("docs/recipe-")) {
        let files: BTreeSet<[&str; 2]> =
            packaged.captures_iter(&page.text).map(|found| found.extract().1).collect();
        for [path, extension] in files {
            let file = std::fs::read_to_string(root().join("packaging/root").join(path)).unwrap();
            let expected: Vec<&str> =
                file.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).collect();
            let shown: Vec<&str> = page
                .blocks()
                .filter(|block| block.kind == extension)
                .flat_map(|block| block.text())
                .collect();
            assert_eq!(shown, expected, "the `{extension}` blocks of {} differ from /{path}", page.name);
            compared += 1;
        }
    }
    let is_filtered = std::env::var_os("SYSTOLE_PAGE").is_some();
    assert!(compared > 0 || is_filtered, "no recipe names a packaged file");
}
