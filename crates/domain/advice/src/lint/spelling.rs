// SPDX-License-Identifier: GPL-2.0-or-later
//! Tells a misspelt name from a user's own. Stricter than a suggestion after an error, since a match raises a finding.

/// Returns the known name that `name` most likely misspells.
///
/// Case, and `_` for `-`, never count. A name of 5 characters may have one typo, and one of 10 may have two. A
/// difference in digits alone, as in `IPaddr` and `IPaddr2`, is intended.
pub(super) fn misspelt<'k>(name: &str, known: impl IntoIterator<Item = &'k str>) -> Option<&'k str> {
    let folded = |name: &str| name.to_lowercase().replace('_', "-");
    let letters = |name: &str| name.replace(|c: char| c.is_ascii_digit(), "");
    let name = folded(name);
    let typos = |candidate: &'k str| {
        let other = folded(candidate);
        let allowed = (name.len().max(other.len()) / 5).min(2);
        if name.len().abs_diff(other.len()) > allowed || (name != other && letters(&name) == letters(&other))
        {
            return None;
        }
        Some((strsim::osa_distance(&name, &other), candidate)).filter(|(typos, _)| *typos <= allowed)
    };
    known.into_iter().filter_map(typos).min().map(|(_, candidate)| candidate)
}

/// Formats a suggestion as the end of a finding's text.
pub(super) fn suggestion(meant: Option<&str>) -> String {
    meant.map(|meant| format!("; did you mean '{meant}'?")).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::misspelt;

    #[test]
    fn only_near_misses_match() {
        let known = ["ip", "nic", "cidr_netmask", "IPaddr2", "target-role", "notify"];
        for (name, meant) in [
            ("IP", Some("ip")),
            ("cidr-netmsk", Some("cidr_netmask")),
            ("IPAddr2", Some("IPaddr2")),
            ("traget_role", Some("target-role")),
            ("mac", None),
            ("nid", None),
            ("IPaddr", None),
            ("target-site", None),
            ("notified", None),
        ] {
            assert_eq!(misspelt(name, known), meant, "{name}");
        }
    }
}
