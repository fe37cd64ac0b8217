// SPDX-License-Identifier: GPL-2.0-or-later
//! Keeps the [safeguards](merge::safeguards) that a file lacks, unless `--remove` names them.

use super::document::Document;
use merge::safeguards::{Safeguard, omitted, with_kept};
use operations::listed;
use std::collections::BTreeMap;

/// Returns `file` with all safeguards of `base`.
pub(super) fn completed(base: &Document, file: &Document) -> Document {
    let (base, own) = (&base.configuration, &file.configuration);
    Document { configuration: with_kept(base, own, &omitted(base, own)), ..file.clone() }
}

fn unnamed(base: &Document, file: &Document, removed: &[String]) -> Vec<Safeguard> {
    let mut all = omitted(&base.configuration, &file.configuration);
    all.retain(|safeguard| !removed.iter().any(|word| safeguard.is_named(word)));
    all
}

/// Adds the safeguards of `base` that are not `removed` to `file`. Returns a note on them.
pub(super) fn keep(base: &Document, file: &mut Document, removed: &[String]) -> Option<String> {
    let kept = unnamed(base, file, removed);
    file.configuration = with_kept(&base.configuration, &file.configuration, &kept);
    Some(format!("kept, although the file lacks them: {}; --remove NAME removes one", by_topic(&kept)?))
}

/// Returns the reason to ask before a restore that removes safeguards.
pub(super) fn doubt(base: &Document, file: &Document, removed: &[String]) -> Option<String> {
    Some(format!("this removes {}", by_topic(&unnamed(base, file, removed))?))
}

fn by_topic(safeguards: &[Safeguard]) -> Option<String> {
    let mut names: BTreeMap<_, Vec<&str>> = BTreeMap::new();
    for safeguard in safeguards {
        names.entry(safeguard.topic).or_default().push(safeguard.name());
    }
    let parts = names.into_iter().map(|(topic, names)| format!("{} ({})", topic.as_str(), listed(names)));
    (!safeguards.is_empty()).then(|| Vec::from_iter(parts).join(", "))
}
