// SPDX-License-Identifier: GPL-2.0-or-later
//! Recognises secrets by their names, which are those that `crm_report` and the fencer mask.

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
