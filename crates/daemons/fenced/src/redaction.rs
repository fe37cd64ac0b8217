// SPDX-License-Identifier: GPL-2.0-or-later
//! Redacts secret parameter values from a fence agent's error output.
//!
//! Standard output, which clients request, is not redacted, nor is anything that the agent logs itself.

use messages::execd::Parameters;

/// The replacement for a secret.
const MASK: &str = "*****";

/// The names of parameters for passwords and the like contain one of these.
const NAMES: [&str; 3] = ["passw", "secret", "token"];

/// Masks the values of CIB secrets, and of parameters that are named like secrets.
pub fn masked(text: &str, configured: &Parameters, told: &Parameters) -> String {
    let is_secret = |(name, value): &(&String, &String)| {
        let is_named_so = NAMES.iter().any(|part| name.to_ascii_lowercase().contains(part));
        !value.is_empty() && (is_named_so || configured.get(*name) != Some(*value))
    };
    let mut secrets: Vec<&str> = told.iter().filter(is_secret).map(|(_, value)| value.as_str()).collect();
    // Longest first, because one secret may contain another.
    secrets.sort_by_key(|secret| std::cmp::Reverse(secret.len()));
    secrets.into_iter().fold(text.to_owned(), |text, secret| text.replace(secret, MASK))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_do_not_show_and_the_rest_does() {
        let list = |list: &[(&str, &str)]| -> Parameters {
            list.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
        };
        let configured = list(&[("ip", "10.0.0.1"), ("Password", "open"), ("key", "lrm://"), ("token", "")]);
        let told = list(&[("ip", "10.0.0.1"), ("Password", "open"), ("key", "open sesame"), ("token", "")]);
        let text = "10.0.0.1 refuses 'open sesame' and 'open'";
        assert_eq!(masked(text, &configured, &told), "10.0.0.1 refuses '*****' and '*****'");
    }
}
