// SPDX-License-Identifier: GPL-2.0-or-later
//! Replays the saved fuzzing corpus as a regression test.

use crate::TARGETS;
use std::time::Duration;

/// An input that needs more CPU time counts as a hang, even in a debug build.
const LONGEST: Duration = Duration::from_secs(10);

#[test]
fn corpus_replays_without_panic_or_hang() {
    let corpus = dev_support::root().join("fuzz/corpus");
    for target in TARGETS {
        let folder = corpus.join(target.name);
        let mut inputs: Vec<_> =
            std::fs::read_dir(&folder).unwrap().map(|entry| entry.unwrap().path()).collect();
        inputs.sort();
        assert!(!inputs.is_empty(), "{} holds no inputs", folder.display());
        for path in inputs {
            let data = std::fs::read(&path).unwrap();
            // Identifies the input if the test fails.
            println!("{}", path.display());
            dev_support::within_cpu_time(LONGEST, || (target.run)(&data));
        }
    }
}
