// SPDX-License-Identifier: GPL-2.0-or-later
//! Lists of names in a sentence.

/// Limits the names that are spelled out.
const SHOWN: usize = 5;

/// Joins names as in `a, b and c`, or `a, b, c, d, e and 7 more`.
pub fn listed<T: AsRef<str>>(names: impl IntoIterator<Item = T>) -> String {
    let mut names = Vec::from_iter(names.into_iter().map(|name| name.as_ref().to_owned()));
    if names.len() > SHOWN + 1 {
        let more = names.split_off(SHOWN).len();
        names.push(format!("{more} more"));
    }
    match names.split_last() {
        Some((last, others @ [_, ..])) => format!("{} and {last}", others.join(", ")),
        _ => names.concat(),
    }
}
