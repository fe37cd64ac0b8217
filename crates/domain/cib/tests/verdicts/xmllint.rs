// SPDX-License-Identifier: GPL-2.0-or-later
//! `xmllint --relaxng`, many files at a time.

use crate::verdicts::Trial;
use cib::schema::SchemaVersion;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

pub struct Xmllint {
    folder: PathBuf,
}

impl Xmllint {
    /// With a folder of RNG files. Reports a skip if they or the program are missing.
    pub fn with(folder: &Path) -> Option<Xmllint> {
        let is_usable = dev_support::installed("xmllint", "libxml2-utils")
            & dev_support::installed(folder.join("pacemaker-3.0.rng"), "pacemaker-common");
        is_usable.then(|| Xmllint { folder: folder.to_owned() })
    }

    fn rng(&self, version: SchemaVersion) -> PathBuf {
        self.folder.join(format!("{version}.rng"))
    }

    /// Whether the folder has this version.
    pub fn has(&self, version: SchemaVersion) -> bool {
        self.rng(version).is_file()
    }

    /// Returns whether `xmllint` accepts each trial.
    pub fn verdicts(&self, trials: &[Trial]) -> Vec<bool> {
        let folder = tempfile::tempdir().unwrap();
        let mut by_version: BTreeMap<SchemaVersion, Vec<usize>> = BTreeMap::new();
        for (number, trial) in trials.iter().enumerate() {
            let path = folder.path().join(number.to_string());
            std::fs::write(path, xml::write_document(&trial.tree)).unwrap();
            by_version.entry(trial.version).or_default().push(number);
        }
        let mut verdicts = vec![None; trials.len()];
        for (version, numbers) in by_version {
            let output = Command::new("xmllint")
                .current_dir(folder.path())
                .args(["--noout", "--relaxng"])
                .arg(self.rng(version))
                .args(numbers.iter().map(ToString::to_string))
                .output()
                .unwrap();
            for line in String::from_utf8_lossy(&output.stderr).lines() {
                let valid = line.strip_suffix(" validates").map(|number| (number, true));
                let verdict =
                    valid.or_else(|| line.strip_suffix(" fails to validate").map(|number| (number, false)));
                if let Some((number, valid)) = verdict
                    && let Ok(number) = number.parse::<usize>()
                {
                    verdicts[number] = Some(valid);
                }
            }
        }
        let verdicts = verdicts.into_iter().enumerate();
        verdicts
            .map(|(number, verdict)| {
                verdict.unwrap_or_else(|| panic!("no verdict on {}", trials[number].what))
            })
            .collect()
    }
}
