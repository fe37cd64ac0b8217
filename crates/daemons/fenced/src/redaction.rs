// SPDX-License-Identifier: GPL-2.0-or-later
//! Redacts secret parameter values from a fence agent's error output.
//!
//! Standard output, which clients request, is not redacted, nor is anything that the agent logs itself.

use messages::execd::Parameters;
use model::secret::{is_secret, mask_by_form, mask_values};
use std::collections::BTreeSet;

/// The replacement for a secret.
const MASK: &str = "*****";

/// Masks the values of CIB secrets, of parameters that are `private` or named like secrets, and passwords in URLs.
pub fn masked(
    text: &str,
    configured: &Parameters,
    resolved: &Parameters,
    private: &BTreeSet<String>,
) -> String {
    let secrets = resolved.iter().filter(|(name, value)| {
        is_secret(name)
            || private.contains(*name)
            || configured.get(*name) != Some(*value)
            || mask_by_form(value, &['=']) != **value
    });
    mask_values(text, secrets.map(|(_, value)| value.as_str()), MASK)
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
        assert_eq!(
            masked(text, &configured, &told, &BTreeSet::new()),
            "10.0.0.1 refuses '*****' and '*****'"
        );
        let all = list(&[("community", "one"), ("pin", "two"), ("url", "http://u:three@h")]);
        assert_eq!(
            masked("one two http://u:three@h", &all, &all, &["pin".to_owned()].into()),
            "***** ***** *****"
        );
    }
}
