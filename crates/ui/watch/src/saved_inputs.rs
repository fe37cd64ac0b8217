// SPDX-License-Identifier: GPL-2.0-or-later
//! Lists and opens saved scheduler inputs (`pe-*.bz2`), to show past cluster states.

use crate::source::Sources;
use bzip2::read::BzDecoder;
use std::io::Read;
use std::path::PathBuf;
use std::time::UNIX_EPOCH;
use xml::Element;

/// Maximum decompressed size of an input.
const INPUT_BYTES_MAX: u64 = model::limits::DOCUMENT_BYTES_MAX as u64;
/// The scheduler's input directory, relative to the node's root.
const FOLDER: &str = "var/lib/pacemaker/pengine";

/// A saved scheduler input.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, schemars::JsonSchema)]
pub struct SavedInput {
    /// Milliseconds since the epoch.
    #[serde(rename = "at")]
    pub at_ms: u64,
    /// `INDEX.FILE`: the index in [`Sources::places`], and the file name without `.bz2`.
    pub name: String,
    /// The series: `input`, `warn` or `error`.
    pub kind: String,
}

/// The saved inputs of a site.
#[derive(Clone, Debug)]
pub struct SavedInputs<'a>(pub &'a Sources);

impl SavedInputs<'_> {
    /// The newest before a time (in milliseconds since the epoch), newest first.
    pub fn before(&self, before_ms: u64, count: usize) -> Vec<SavedInput> {
        let mut all: Vec<SavedInput> = Vec::new();
        for (index, place) in self.0.places.iter().enumerate() {
            for entry in std::fs::read_dir(place.path(FOLDER)).into_iter().flatten().flatten() {
                let file = entry.file_name().to_string_lossy().into_owned();
                let Some(kind) = kind_of(&file) else { continue };
                let saved = entry.metadata().and_then(|data| data.modified()).ok();
                let at = saved.and_then(|saved| saved.duration_since(UNIX_EPOCH).ok()).unwrap_or_default();
                let at_ms = u64::try_from(at.as_millis()).unwrap_or(0);
                if at_ms < before_ms {
                    let name = format!("{index}.{}", file.trim_end_matches(".bz2"));
                    all.push(SavedInput { at_ms, name, kind: kind.to_owned() });
                }
            }
        }
        all.sort_unstable_by(|a, b| b.cmp(a));
        all.truncate(count);
        all
    }

    /// Reads an input. Fails if the name is invalid, or the file is missing, too large or malformed.
    pub fn open(&self, name: &str) -> Result<Element, String> {
        let path = self.path(name).ok_or_else(|| {
            format!("'{name}' is not a saved scheduler input; expected a name such as 0.pe-input-7")
        })?;
        let gone = |error: std::io::Error| format!("could not open scheduler input '{name}': {error}");
        let file = sys::files::read(&path).map_err(gone)?;
        let mut bytes = Vec::new();
        BzDecoder::new(file).take(INPUT_BYTES_MAX + 1).read_to_end(&mut bytes).map_err(gone)?;
        if bytes.len() as u64 > INPUT_BYTES_MAX {
            return Err(format!("scheduler input '{name}' is larger than {} MiB", INPUT_BYTES_MAX >> 20));
        }
        xml::parse_bytes(&bytes).map_err(|error| format!("scheduler input '{name}' cannot be read: {error}"))
    }

    /// Accepts only scheduler file names, so that no other file can be opened.
    fn path(&self, name: &str) -> Option<PathBuf> {
        let (index, file) = name.split_once('.')?;
        let file = format!("{file}.bz2");
        kind_of(&file)?;
        Some(self.0.places.get(index.parse::<usize>().ok()?)?.path(FOLDER).join(file))
    }
}

/// The kind of a file by its name, `pe-KIND-NUMBER.bz2`.
fn kind_of(file: &str) -> Option<&str> {
    let (kind, number) = file.strip_prefix("pe-")?.strip_suffix(".bz2")?.split_once('-')?;
    let is_number = !number.is_empty() && number.bytes().all(|byte| byte.is_ascii_digit());
    (matches!(kind, "input" | "warn" | "error") && is_number).then_some(kind)
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test may
mod tests {
    use super::*;
    use crate::source::Source;
    use std::io::Write;

    #[test]
    fn only_what_the_scheduler_saved_can_be_opened() {
        let root = tempfile::tempdir().unwrap();
        let place = Source { root: root.path().to_owned(), ..Source::local() };
        let folder = place.path(FOLDER);
        std::fs::create_dir_all(&folder).unwrap();
        for (name, text) in
            [("pe-input-1.bz2", "<cib a='1'/>"), ("pe-warn-2.bz2", "<cib"), ("secret.bz2", "<x/>")]
        {
            let file = std::fs::File::create(folder.join(name)).unwrap();
            let mut out = bzip2::write::BzEncoder::new(file, bzip2::Compression::fast());
            out.write_all(text.as_bytes()).unwrap();
            out.finish().unwrap();
        }
        let site = Sources { places: vec![place], program: PathBuf::new() };
        let inputs = SavedInputs(&site);
        let mut names: Vec<String> = inputs.before(u64::MAX, 9).into_iter().map(|input| input.name).collect();
        names.sort();
        assert_eq!(names, ["0.pe-input-1", "0.pe-warn-2"]);
        assert_eq!(inputs.before(u64::MAX, 1).len(), 1);
        assert_eq!(inputs.before(1, 9).len(), 0);
        assert_eq!(inputs.open("0.pe-input-1").unwrap().attr("a"), Some("1"));
        assert!(inputs.open("0.pe-warn-2").unwrap_err().contains("cannot be read"));
        assert!(inputs.open("0.pe-error-9").unwrap_err().contains("could not open"));
        for wrong in ["0.secret", "0.pe-input-1/../../x", "1.pe-input-1", "pe-input-1", "0.pe-input-", ""] {
            assert!(inputs.open(wrong).unwrap_err().contains("is not a saved scheduler input"), "{wrong}");
        }
    }
}
