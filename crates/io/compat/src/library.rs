// SPDX-License-Identifier: GPL-2.0-or-later
//! The feature set of the installed `libcrmcommon`, through which other programs read the CIB.

use crate::{Host, read};
use model::{CompatLevel, FeatureSet};

/// Limits the bytes read from a library.
const LIBRARY_BYTES_MAX: u64 = 32 << 20;

impl Host {
    /// The level of Pacemaker's library, limited to the supported range. With several installed, as after a
    /// distribution upgrade, the newest counts. `None` if there is none.
    pub fn library_level(&self) -> Option<CompatLevel> {
        let multiarch = std::fs::read_dir(self.path("usr/lib")).into_iter().flatten().flatten();
        let multiarch = multiarch.filter(|entry| entry.file_name().to_string_lossy().contains("-linux-"));
        let folders = multiarch.map(|entry| entry.path()).chain([self.path("usr/lib64")]);
        let libraries =
            folders.filter_map(|folder| std::fs::read_dir(folder).ok()).flatten().flatten().filter(|entry| {
                entry.file_name().to_string_lossy().starts_with("libcrmcommon.so.")
                    && !entry.path().is_symlink()
            });
        let newest =
            libraries.filter_map(|entry| feature_set(&read(&entry.path(), LIBRARY_BYTES_MAX)?)).max()?;
        CompatLevel::of_feature_set(
            newest.clamp(CompatLevel::OLDEST.feature_set(), CompatLevel::NEWEST.feature_set()),
        )
    }
}

/// Finds `CRM_FEATURE_SET` among a library's strings. No symbol exports it, but the library puts it into every
/// message, and its other strings of that form are older feature sets that it compares with.
fn feature_set(library: &[u8]) -> Option<FeatureSet> {
    let strings = library.split(|byte| *byte == 0).filter(|string| string.starts_with(b"3."));
    strings.filter_map(|string| std::str::from_utf8(string).ok()?.parse().ok()).max()
}
