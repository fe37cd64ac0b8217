// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs the builder on small checkouts.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::fs;
use std::process::Command;
use tempfile::TempDir;

const INDEX: &str = "# Manual\n\nBegin with [the project](../README.md).\n\n\
                     ## Tasks\n\n| page |\n|---|\n| [The `first` page](first.md) |\n\n\
                     ## Internals\n\n| page |\n|---|\n| [Lab](internals/lab.md) |\n| [About](../README.md) |\n";

struct Checkout(TempDir);

impl Checkout {
    /// `first` is the text of `docs/first.md` below its title.
    fn new(first: &str) -> Checkout {
        let checkout = Checkout(tempfile::tempdir().unwrap());
        checkout.write("docs/README.md", INDEX);
        checkout.write("docs/first.md", &format!("# First\n\n{first}\n"));
        checkout.write("docs/internals/lab.md", "# Lab\n\n## Suites\n\n[About](../../README.md#systole)\n");
        checkout.write("README.md", "# Systole\n\n[Index](docs/README.md), [licence][l]\n\n[l]: LICENSE\n");
        checkout.write("LICENSE", "the licence");
        checkout
    }

    fn write(&self, name: &str, text: &str) {
        let path = self.0.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.path().join(name)).unwrap()
    }

    /// The error is what the builder has printed.
    fn build(&self, into: &str) -> Result<(), String> {
        let mut builder = Command::new(env!("CARGO_BIN_EXE_systole-site"));
        let output = builder.current_dir(self.0.path()).args([".", into]).output().unwrap();
        if output.status.success() { Ok(()) } else { Err(String::from_utf8(output.stderr).unwrap()) }
    }
}

#[test]
fn the_table_of_contents_follows_the_tables_of_the_index() {
    let checkout = Checkout::new("");
    checkout.build("out").unwrap();
    let contents = checkout.read("out/toc.html");
    let order =
        ["index.html", "Tasks", "The first page", "Internals", "internals/lab.html", "project/README.html"];
    assert!(order.map(|text| contents.find(text).unwrap()).is_sorted(), "{contents}");
}

#[test]
fn links_follow_their_targets_into_the_site() {
    let checkout = Checkout::new("[Suites](internals/lab.md#suites) and `[code](../README.md)`");
    checkout.build("out").unwrap();
    for (page, text) in [
        ("first.html", "href=\"internals/lab.html#suites\""),
        ("first.html", "[code](../README.md)"),
        ("internals/lab.html", "href=\"../project/README.html#systole\""),
        ("project/README.html", "href=\"../index.html\""),
        ("project/README.html", "href=\"LICENSE.txt\""),
        ("project/LICENSE.txt", "the licence"),
    ] {
        assert!(checkout.read(&format!("out/{page}")).contains(text), "{page} lacks {text}");
    }
}

#[test]
fn dead_links_and_remote_resources_fail_the_build() {
    let checkout = Checkout::new(
        "[a](gone.md) [b](internals/lab.md#gone) [c](#gone) [d](unlisted.md) [e](../../outside.md) ![f](gone.png) \
         ![g](https://example.com/g.png) [allowed](https://example.com/) [allowed](#first)",
    );
    checkout.write("docs/unlisted.md", "# Unlisted\n");
    let error = checkout.build("out").unwrap_err();
    let expected = [
        "dead link gone.html: no such file",
        "dead link internals/lab.html#gone: no such heading",
        "dead link #gone: no such heading",
        "dead link unlisted.html: no such file, or a page that docs/README.md does not list",
        "dead link ../../outside.html",
        "dead link gone.png",
        "loads https://example.com/g.png from the network",
    ];
    for fault in expected {
        assert!(error.contains(&format!("first.html: {fault}")), "{fault} is not in {error}");
    }
    assert_eq!(error.matches(".html: dead").count() + error.matches(": loads").count(), expected.len());
}

#[test]
fn only_an_earlier_site_is_replaced() {
    let checkout = Checkout::new("");
    assert!(checkout.build("docs").unwrap_err().contains("holds other files"));
    assert_eq!(checkout.read("docs/README.md"), INDEX);
    checkout.build("out").unwrap();
    checkout.write("out/stale.html", "");
    checkout.build("out").unwrap();
    assert!(!checkout.0.path().join("out/stale.html").exists());
}
