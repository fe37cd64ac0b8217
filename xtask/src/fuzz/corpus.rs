// SPDX-License-Identifier: GPL-2.0-or-later
//! The seeds and dictionary of a fuzzing campaign, and the minimization of its corpus.

use super::{BOUNDS, folder};
use anyhow::{Context, Result};
use fuzz_targets::Target;
use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Limits on the number and size of checked-in inputs per target.
const MOST_KEPT: usize = 200;
const LONGEST_KEPT_BYTES: u64 = 3_000;

/// Feature-rich CIBs that seed the XML targets.
const EXAMPLES: &str = "crates/domain/cib/tests/verdicts/cibs";

/// The folders and files of a campaign.
pub struct Work {
    /// The working corpus, to which libFuzzer adds inputs with new coverage.
    pub tried: PathBuf,
    /// Additional seed directories.
    pub seeds: Vec<PathBuf>,
    /// The libFuzzer dictionary file.
    pub dictionary: PathBuf,
    /// The directory for failing inputs.
    pub failures: PathBuf,
}

impl Work {
    pub fn prepare(target: &Target) -> Result<Work> {
        let base = folder().join("target").join("campaigns").join(target.name);
        let (tried, failures) = (base.join("tried"), base.join("failures"));
        for folder in [&tried, &failures, &kept(target)] {
            fs::create_dir_all(folder).with_context(|| format!("cannot create {}", folder.display()))?;
        }
        let dictionary = base.join("dictionary");
        fs::write(&dictionary, dictionary_of(&(target.dictionary)()))?;
        let mut seeds = vec![kept(target)];
        if target.is_xml {
            seeds.push(dev_support::root().join(EXAMPLES));
        }
        Ok(Work { tried, seeds, dictionary, failures })
    }
}

/// The directory of a target's checked-in corpus.
fn kept(target: &Target) -> PathBuf {
    folder().join("corpus").join(target.name)
}

/// Formats a libFuzzer dictionary: one quoted word per line, with non-printable bytes in hex.
fn dictionary_of(words: &[&str]) -> String {
    let mut text = String::new();
    for word in words {
        text.push('"');
        for byte in word.bytes() {
            match byte {
                b'"' | b'\\' => text.push_str(&format!("\\{}", char::from(byte))),
                b' '..=b'~' => text.push(char::from(byte)),
                _ => text.push_str(&format!("\\x{byte:02X}")),
            }
        }
        text.push_str("\"\n");
    }
    text
}

/// Minimizes the working corpus, and adds its new inputs to the checked-in one, within the limits.
pub fn keep(program: &Path, target: &Target, work: &Work) -> Result<()> {
    let fewest = work.tried.with_file_name("fewest");
    if fewest.exists() {
        fs::remove_dir_all(&fewest)?;
    }
    fs::create_dir_all(&fewest)?;
    // Merge the checked-in inputs first, so that they stay. Only edge coverage matters, not hit counts.
    for from in [kept(target), work.tried.clone()] {
        let mut merge = Command::new(program);
        merge.args(BOUNDS).args(["-merge=1", "-use_counters=0"]).args([&fewest, &from]).stderr(Stdio::null());
        dev_support::check(&mut merge)?;
    }
    let known = kept(target);
    let mut new: Vec<(u64, PathBuf)> = Vec::new();
    for path in files(&fewest)? {
        let bytes = fs::metadata(&path)?.len();
        let is_new = path.file_name().is_some_and(|name| !known.join(name).exists());
        if bytes <= LONGEST_KEPT_BYTES && is_new && !has_same(&known, &path)? {
            new.push((bytes, path));
        }
    }
    new.sort();
    let room = MOST_KEPT.saturating_sub(files(&known)?.len());
    for (_, path) in new.iter().take(room) {
        fs::copy(path, known.join(path.file_name().unwrap_or(OsStr::new("input"))))?;
    }
    println!(
        "fuzz: {} new inputs, of which {} are kept in {}",
        new.len(),
        new.len().min(room),
        known.display()
    );
    Ok(())
}

fn has_same(folder: &Path, path: &Path) -> Result<bool> {
    let wanted = fs::read(path)?;
    for known in files(folder)? {
        if fs::read(known)? == wanted {
            return Ok(true);
        }
    }
    Ok(false)
}

fn files(folder: &Path) -> Result<Vec<PathBuf>> {
    let entries = fs::read_dir(folder).with_context(|| format!("cannot read {}", folder.display()))?;
    let mut paths = entries.map(|entry| Ok(entry?.path())).collect::<std::io::Result<Vec<_>>>()?;
    paths.retain(|path| path.is_file());
    paths.sort();
    Ok(paths)
}
