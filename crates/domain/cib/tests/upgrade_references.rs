// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks upgrades against the expected outputs of Pacemaker 3.0.2's schema tests, found through
//! `SYSTOLE_CORPUS` or at `../shared/corpus`.
//!
//! Each `xml/NAME.xml` runs through one pipeline. The result of each step is compared with `ref/NAME.ref-N`,
//! and its messages with `ref.err/NAME.ref.err-N`, where N is the last number in the transform's name (4 for
//! `upgrade-3.10-4.xsl`). `test-2` has steps 0 to 2 (to 3.0), and `test-3` has 0 to 4 and 99 (to 4.0). The
//! last reference is the final result.
//!
//! Trees are compared with attribute order and without text. Temporary markers are ignored, because Pacemaker
//! marks original elements and we mark the others.

use cib::schema::SchemaVersion;
use cib::upgrade::{Note, steps};
use std::fs;
use std::path::{Path, PathBuf};
use xml::{Element, Node};

/// The tree without marks.
fn unmarked(element: &Element) -> Element {
    let mut plain = element.clone();
    for mark in ["original", "changed"] {
        plain.remove_attr(mark);
    }
    let children = element.children().iter().filter_map(|child| match child {
        Node::Element(child) if child.name() == "dropped" => None,
        Node::Element(child) => Some(unmarked(child).into()),
        other => Some(other.clone()),
    });
    let children: Vec<Node> = children.collect();
    let mut bare = Element::new(element.name_shared().clone());
    bare.replace_attrs(&plain);
    bare.with_children(children)
}

fn lines(notes: &[Note]) -> String {
    let lines = notes
        .iter()
        .flat_map(|note| note.lines().into_iter().map(|line| format!("{}{line}\n", note.label())));
    lines.collect()
}

/// Takes all cases of a folder through the steps from a version; what differs, and how many references there were.
fn compare(folder: &Path, from: SchemaVersion) -> (Vec<String>, usize) {
    let mut inputs: Vec<PathBuf> =
        fs::read_dir(folder.join("xml")).unwrap().map(|entry| entry.unwrap().path()).collect();
    inputs.sort();
    let (mut differences, mut references) = (Vec::new(), 0);
    for input in inputs {
        let case = input.file_stem().unwrap().to_str().unwrap().to_owned();
        let mut cib = xml::parse(&fs::read_to_string(&input).unwrap()).unwrap();
        for step in steps(from) {
            let number = step.name.strip_suffix(".xsl").unwrap().rsplit('-').next().unwrap();
            let mut notes = Vec::new();
            cib = step.run(&cib, &mut notes).unwrap_or_else(|error| panic!("{case}: {}: {error}", step.name));
            let read = |path: PathBuf| {
                fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
            };
            let wanted = xml::parse(&read(folder.join(format!("ref/{case}.ref-{number}")))).unwrap();
            references += 1;
            let last = steps(from).last().is_some_and(|last| last.name == step.name);
            let same = if last { cib == wanted } else { unmarked(&cib) == unmarked(&wanted) };
            if !same {
                let shown = |tree: &Element| xml::write_indented(&unmarked(tree));
                differences.push(format!(
                    "{case}, {}: expected\n{}found\n{}",
                    step.name,
                    shown(&wanted),
                    shown(&cib)
                ));
            }
            let wanted = read(folder.join(format!("ref.err/{case}.ref.err-{number}")));
            if wanted != lines(&notes) {
                differences.push(format!("{case}, {}: expected\n{wanted}said\n{}", step.name, lines(&notes)));
            }
        }
    }
    (differences, references)
}

#[test]
fn every_step_comes_to_what_pacemakers_does() {
    let Some(folder) = dev_support::corpus_folder("schemas") else { return };
    for (cases, major, minor, at_least) in [("test-2", 2, 10, 27 * 3), ("test-3", 3, 10, 25 * 6)] {
        let from = SchemaVersion::new(major, minor).unwrap();
        let (differences, references) = compare(&folder.join(cases), from);
        assert!(references >= at_least, "{cases}: only {references} references");
        assert!(
            differences.is_empty(),
            "{cases}: {} differences:\n{}",
            differences.len(),
            differences.join("\n")
        );
    }
}
