// SPDX-License-Identifier: GPL-2.0-or-later
//! Recognises and masks secrets by their names, which are those that `crm_report` and the fencer mask.

/// The replacement for a secret.
pub const MASK: &str = "****";

/// The name of a secret contains one of these, ignoring case, `-` and `_`.
const WORDS: [&str; 10] = [
    "passw",
    "passphrase",
    "secret",
    "token",
    "credential",
    "community",
    "apikey",
    "accesskey",
    "privatekey",
    "authkey",
];

/// Whether a parameter or attribute of this name holds a secret.
pub fn is_secret(name: &str) -> bool {
    let letters = name.chars().filter(|letter| !matches!(letter, '-' | '_'));
    let name: String = letters.map(|letter| letter.to_ascii_lowercase()).collect();
    WORDS.iter().any(|word| name.contains(word))
}

/// Masks the password of a URL, and all that follows the name of a secret and one of `separators`, as in `password=`.
pub fn mask_by_form(text: &str, separators: &[char]) -> String {
    mask_assignment(mask_urls(text), separators)
}

fn mask_urls(text: &str) -> String {
    let mut parts = text.split("://");
    let mut masked = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let url = part.split(' ').next().unwrap_or_default();
        match (url.find(':'), url.rfind('@')) {
            (Some(colon), Some(at)) if colon < at => {
                masked += &format!("://{}:{MASK}{}", &part[..colon], &part[at..])
            }
            _ => masked += &format!("://{part}"),
        }
    }
    masked
}

/// Cuts a text after the first `NAME=` or `--NAME ` of a secret. The value's end depends on its consumer's quoting.
fn mask_assignment(mut text: String, separators: &[char]) -> String {
    let is_name = |letter: char| letter.is_ascii_alphanumeric() || matches!(letter, '-' | '_');
    let mut start = 0;
    let end = text.char_indices().filter(|(_, letter)| !is_name(*letter)).find_map(|(at, letter)| {
        let name = &text[std::mem::replace(&mut start, at + letter.len_utf8())..at];
        if name.is_empty() {
            return None;
        }
        let value = text[at..].trim_start_matches(['"', '\'', ' ']).strip_prefix(separators);
        let value = value.or_else(|| text[at..].strip_prefix(' ').filter(|_| name.starts_with('-')));
        value.filter(|value| !value.is_empty() && is_secret(name)).map(|value| text.len() - value.len())
    });
    if let Some(end) = end {
        text.replace_range(end.., MASK);
    }
    text
}
