// SPDX-License-Identifier: GPL-2.0-or-later
//! Compares well-formedness checks with libxml2 on mutated real CIBs.
//!
//! Needs `xmllint` (Debian's libxml2-utils) and the corpus, found through `SYSTOLE_CORPUS` or at
//! `../shared/corpus`.

use rng::Rng;
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

/// The number of mutated documents compared.
const DOCUMENTS: usize = 6_000;
/// Larger ones would only take longer.
const LARGEST: u64 = 6_000;

/// A random range of at most `longest` below `length`.
fn range(rng: &mut Rng, length: usize, longest: usize) -> std::ops::Range<usize> {
    let begin = rng.below(length);
    begin..(begin + 1 + rng.below(longest)).min(length)
}

/// Pieces that mean something in XML, some of them only in places.
const PIECES: [&str; 62] = [
    "<",
    ">",
    "/",
    "/>",
    "</",
    "=",
    "\"",
    "'",
    "&",
    ";",
    "&lt;",
    "&amp;",
    "&#10;",
    "&#x41;",
    "&#0;",
    "&#xFFFE;",
    "&#x110000;",
    "&#;",
    "&x;",
    "<!--",
    "-->",
    "--",
    "--->",
    "<!---->",
    "<!-- x -->",
    "<!",
    "<?",
    "?>",
    "<?p?>",
    "<?p x?>",
    "<?xml?>",
    "<?xml version=\"1.0\"?>",
    "<?XML x?>",
    "<?xml-x y?>",
    "<![CDATA[",
    "]]>",
    "<![CDATA[x]]>",
    "]",
    "]]",
    " ",
    "\n",
    "\r",
    "\r\n",
    "\t",
    "\u{1}",
    "\u{7f}",
    "\u{85}",
    "é",
    "\u{fffe}",
    "\u{ffff}",
    "\u{feff}",
    "\u{d7}",
    "\u{10000}",
    "a",
    "1",
    "-",
    ".",
    "x=\"1\"",
    " x='1'",
    " y",
    "<a/>",
    "</a>",
];

/// Bytes that are no UTF-8, or not here.
const BYTES: [&[u8]; 8] =
    [b"\xff", b"\xc3", b"\x80", b"\xed\xa0\x80", b"\xf4\x90\x80\x80", b"\xc0\x80", b"\0", b"\xe2\x82"];

fn damage(document: &mut Vec<u8>, rng: &mut Rng) {
    let length = document.len();
    let at = rng.below(length + 1);
    match rng.below(12) {
        0 => drop(document.drain(range(rng, length, 8))),
        1 => drop(document.drain(range(rng, length, 200))),
        2 => document.truncate(at),
        3 => {
            let copy = document[range(rng, length, 80)].to_vec();
            drop(document.splice(at..at, copy));
        }
        4 => drop(document.splice(at..at, BYTES[rng.below(BYTES.len())].iter().copied())),
        5 if length > 0 => {
            let at = at.min(length - 1);
            document[at] = rng.below(128) as u8;
        }
        6 => {
            // Most edge cases are inside tags.
            let tags: Vec<usize> =
                document.iter().enumerate().filter(|(_, byte)| **byte == b'<').map(|(at, _)| at).collect();
            let at = tags.get(rng.below(tags.len())).map_or(0, |at| (at + rng.below(12)).min(length));
            drop(document.splice(at..at, PIECES[rng.below(PIECES.len())].bytes()));
        }
        7 => drop(document.splice(0..0, PIECES[rng.below(PIECES.len())].bytes())),
        8 => document.extend(PIECES[rng.below(PIECES.len())].bytes()),
        _ => drop(document.splice(at..at, PIECES[rng.below(PIECES.len())].bytes())),
    }
}

/// The documents to begin with; `None` if they, or `xmllint`, are not here, which has been said then.
fn documents() -> Option<Vec<Vec<u8>>> {
    let mut files =
        dev_support::corpus_files(&["scheduler/xml", "schemas/test-2/xml", "schemas/test-3/xml"])?;
    files.retain(|path| path.metadata().unwrap().len() < LARGEST);
    let mut documents: Vec<Vec<u8>> = files.iter().map(|path| fs::read(path).unwrap()).collect();
    documents.push(b"<?xml version='1.0' encoding='utf-8' standalone='no' ?>\n<a x='1' y=\"2\"><b/><!-- c --><?p q?>t</a>".to_vec());
    dev_support::installed("xmllint", "libxml2-utils").then_some(documents)
}

/// Returns the numbers of the files that `xmllint` rejects, and its output.
fn refused(folder: &Path, count: usize) -> (BTreeSet<usize>, String) {
    let mut said = String::new();
    for from in (0..count).step_by(1_000) {
        let names = (from..count.min(from + 1_000)).map(|number| number.to_string());
        let output = Command::new("xmllint")
            .args(["--noout", "--nonet"])
            .args(names)
            .current_dir(folder)
            .output()
            .unwrap();
        said += &String::from_utf8_lossy(&output.stderr);
    }
    // "12:3: parser error : ..."; what it has to say about namespaces does not make it refuse a document.
    let number = |line: &str| {
        let (number, rest) = line.split_once(':')?;
        let number: usize = number.parse().ok()?;
        let kind = rest.split_once(": ")?.1;
        (kind.starts_with("parser error") || kind.starts_with("encoding error")).then_some(number)
    };
    (said.lines().filter_map(number).collect(), said)
}

#[test]
fn damaged_documents_are_judged_alike() {
    let Some(documents) = documents() else { return };
    let folder = tempfile::tempdir().unwrap();
    let mut rng = Rng::new(0x9E37_79B9_7F4A_7C15);
    let mut ours = Vec::new();
    while ours.len() < DOCUMENTS {
        let mut document = documents[ours.len() % documents.len()].clone();
        for _ in 0..1 + rng.below(3) {
            damage(&mut document, &mut rng);
        }
        fs::write(folder.path().join(ours.len().to_string()), &document).unwrap();
        ours.push(crate::parse_bytes(&document));
    }
    let (refused, said) = refused(folder.path(), ours.len());
    let differ = |number: &usize| ours[*number].is_err() != refused.contains(number);
    let wrong: Vec<usize> = (0..ours.len()).filter(differ).collect();
    for &number in wrong.iter().take(10) {
        let verdict = ours[number].as_ref().map_or_else(ToString::to_string, |_| "accepted".to_owned());
        let theirs: Vec<&str> = said.lines().filter(|line| line.starts_with(&format!("{number}:"))).collect();
        let document = fs::read(folder.path().join(number.to_string())).unwrap();
        eprintln!(
            "{number}: ours: {verdict}\n  libxml2: {theirs:?}\n{}\n",
            String::from_utf8_lossy(&document)
        );
    }
    assert!(wrong.is_empty(), "{} of {} documents are judged differently", wrong.len(), ours.len());
    let accepted = ours.iter().filter(|verdict| verdict.is_ok()).count();
    assert!(
        accepted > 500 && refused.len() > 500,
        "{accepted} accepted: the damage is too great, or too small"
    );
}
