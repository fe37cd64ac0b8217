// SPDX-License-Identifier: GPL-2.0-or-later
//! Lists of alternatives and spelling suggestions for error messages.

/// Formats alternatives as "a, b or c".
pub(super) fn either<T: AsRef<str>>(words: &[T]) -> String {
    match words {
        [] => "nothing".to_owned(),
        [only] => only.as_ref().to_owned(),
        [most @ .., last] => {
            let most: Vec<&str> = most.iter().map(AsRef::as_ref).collect();
            format!("{} or {}", most.join(", "), last.as_ref())
        }
    }
}

/// The maximum length, in bytes, of a word considered for suggestions.
const MAX_LENGTH: usize = 64;

/// Returns the closest of `known`, if `word` is a plausible typo for it.
pub(super) fn nearest<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    if word.is_empty() || word.len() > MAX_LENGTH {
        return None;
    }
    let limit = (word.chars().count() / 3).min(3);
    let others = known.into_iter().filter(|candidate| candidate.len() <= MAX_LENGTH && *candidate != word);
    others
        .map(|candidate| (distance(word, candidate), candidate))
        .filter(|(distance, _)| *distance <= limit)
        .min()
        .map(|(_, candidate)| candidate)
}

/// Returns the optimal string alignment distance, ignoring ASCII case and treating `_` as `-`.
fn distance(a: &str, b: &str) -> usize {
    let normalized = |text: &str| text.to_ascii_lowercase().replace('_', "-");
    strsim::osa_distance(&normalized(a), &normalized(b))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slips_of_the_pen_are_understood() {
        let known = ["primitive", "group", "clone", "template", "rsc_location", "Started", "score"];
        for (word, meant) in [
            ("primitve", Some("primitive")),
            ("primtiive", Some("primitive")),
            ("rsc-location", Some("rsc_location")),
            ("started", Some("Started")),
            ("socre", Some("score")),
            ("zoo", None),
            ("g", None),
            ("primitive", None),
            ("", None),
        ] {
            assert_eq!(nearest(word, known), meant, "{word}");
        }
        assert_eq!(nearest(&"x".repeat(1_000_000), known), None);
    }

    #[test]
    fn lists_read_as_one_would_say_them() {
        assert_eq!(either::<&str>(&[]), "nothing");
        assert_eq!(either(&["a"]), "a");
        assert_eq!(either(&["a", "b", "c"]), "a, b or c");
    }
}
