// SPDX-License-Identifier: GPL-2.0-or-later
//! Faults in small clusters: `systole explain` names them first, and its commands help. `cargo xtask faults` does the same with
//! the scheduler's corpus, for as long as one likes.

#[allow(dead_code)]
#[path = "../../../domain/scheduler/tests/random_cib/choices.rs"]
mod choices;
mod judge;

use choices::Choices;
use judge::Stage;
use std::fs;
use std::path::Path;

/// So many faults that make a difference.
const FAULTS: usize = 24;

#[test]
fn faults_are_named_and_can_be_mended() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cli/fixtures");
    let cibs: Vec<xml::Element> = ["advice.xml", "held.xml", "resources.xml"]
        .map(|name| xml::parse(&fs::read_to_string(folder.join(name)).unwrap()).unwrap())
        .into();
    let scratch = tempfile::tempdir().unwrap();
    let stage = Stage::new(Path::new(env!("CARGO_BIN_EXE_systole")), scratch.path()).unwrap();
    let mut wrong = Vec::new();
    let (mut tried, mut offered, mut seed) = (0, 0, 0);
    while tried < FAULTS && seed < 2_000 {
        seed += 1;
        let mut choices = Choices::from_seed(seed);
        let cib = choices.pick_any(&cibs).unwrap();
        let Some(verdict) = stage.try_one(cib, &mut choices) else { continue };
        tried += 1;
        offered += verdict.offered;
        if !verdict.named || !verdict.wrong.is_empty() {
            let judge::Verdict { kind, resource, said, wrong: commands, cib, .. } = verdict;
            wrong.push(format!("seed {seed}: {kind}: {resource}: {said}; {}\n{cib}", commands.join(", ")));
        }
    }
    assert_eq!(tried, FAULTS);
    assert!(offered >= FAULTS / 2, "{offered} commands for {FAULTS} faults");
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
