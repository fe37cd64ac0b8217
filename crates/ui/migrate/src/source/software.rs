// SPDX-License-Identifier: GPL-2.0-or-later
//! The versions of a node's cluster software, parsed from `pacemakerd --features` and `corosync -v`.
//!
//! The `sysinfo.txt` of a report contains the same lines.

use model::FeatureSet;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Software {
    /// The node's name, or a description such as "this node".
    pub node: String,
    /// Pacemaker's release, with the distribution's suffix: `2.1.5-9.el9`.
    pub pacemaker: Option<String>,
    pub feature_set: Option<FeatureSet>,
    /// Build options, such as `default-concurrent-fencing`.
    pub features: Vec<String>,
    pub corosync: Option<String>,
    /// That Corosync runs only encrypted rings on knet.
    pub enforces_encryption: bool,
    /// The programs are Systole's.
    pub is_systole: bool,
}

impl Software {
    pub fn parse(node: &str, text: &str) -> Software {
        let mut software = Software { node: node.to_owned(), ..Software::default() };
        for line in text.lines().map(str::trim) {
            let words = |text: &str| text.split_whitespace().map(str::to_owned).collect();
            if let Some(rest) = line.strip_prefix("Pacemaker ") {
                let release =
                    rest.split_whitespace().next().filter(|word| word.starts_with(char::is_numeric));
                software.pacemaker = software.pacemaker.or(release.map(str::to_owned));
                if let Some((_, features)) = rest.split_once("): ") {
                    software.features = words(features);
                }
            } else if let Some((number, features)) =
                line.strip_prefix("Supporting v").and_then(|rest| rest.split_once(':'))
            {
                (software.feature_set, software.features) = (number.parse().ok(), words(features));
            } else if let Some(rest) = line.strip_prefix("Corosync Cluster Engine, version ") {
                software.corosync = rest.split('\'').nth(1).map(str::to_owned);
            }
            software.enforces_encryption |= corosync_conf::enforces_encryption(line);
            software.is_systole |= line.starts_with("Written by the Systole project");
        }
        software
    }
}

/// Returns the first three numbers of a version such as `2.1.5-9.el9`, for comparisons. Missing ones are zero.
pub fn release_numbers(version: &str) -> [u32; 3] {
    let mut numbers = version.split(|c: char| !c.is_ascii_digit()).map(|number| number.parse().unwrap_or(0));
    std::array::from_fn(|_| numbers.next().unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_forms_of_the_version_line_are_read() {
        let live = "Pacemaker 2.1.5-9.el9 (Build: a3f4)\n Supporting v3.16.2: lha default-concurrent-fencing\n\
                    Corosync Cluster Engine, version '3.1.7'\n";
        let software = Software::parse("n1", live);
        assert_eq!(software.pacemaker.as_deref(), Some("2.1.5-9.el9"));
        assert_eq!(software.feature_set, Some(FeatureSet::new(3, 16, 2)));
        assert_eq!(software.features, ["lha", "default-concurrent-fencing"]);
        assert_eq!(software.corosync.as_deref(), Some("3.1.7"));
        let report =
            Software::parse("n1", "Pacemaker 2.0.5\r\nPacemaker 2.0.5 (Build: ba59):  nagios systemd\r\n");
        assert_eq!((report.pacemaker.as_deref(), report.features.len()), (Some("2.0.5"), 2));
    }
}
