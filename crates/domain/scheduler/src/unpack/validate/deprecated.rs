// SPDX-License-Identifier: GPL-2.0-or-later
//! HEAD

use super::Validator;
use crate::ConfigIssue;
use model::options::meta;
use xml::Element;

/// Where pairs can be said to be what they are without being said.
const SETS: [&str; 4] = ["cluster_property_set", "meta_attributes", "instance_attributes", "utilization"];

/// The roles by the names they had.
const ROLES: [(&str, &str); 2] = [("Slave", "Unpromoted"), ("Master", "Promoted")];

impl Validator<'_> {
    /// Names the old words in the sections that every look at a cluster reads.
    pub(crate) fn note_old_words(&mut self) {
        for section in ["crm_config", "rsc_defaults", "op_defaults", "nodes", "resources"] {
            let Some(section) = self.cluster.section(section) else { continue };
            section.descendants().for_each(|element| self.note_explicit_defaults(element));
        }
        for section in ["rsc_defaults", "resources"] {
            let Some(section) = self.cluster.section(section) else { continue };
            self.note_old_roles(&section, |element| element.name() != "op");
        }
        let tests = |element: &Element| element.descendants().any(|inner| inner.name() == "expression");
        let defaults = self.cluster.section("op_defaults").is_some_and(|defaults| tests(&defaults));
        if defaults || self.cluster.resources.iter().any(|resource| resource.operations.iter().any(tests)) {
            self.report.note_once(
                "Support for rules with node attribute expressions in op or op_defaults is deprecated and will be dropped \
                 in a future release",
            );
        }
    }

    /// Names them in what only planning reads.
    pub(crate) fn note_old_words_of_constraints(&mut self) {
        if let Some(constraints) = self.cluster.section("constraints") {
            self.note_old_roles(&constraints, |_| true);
        }
    }

    /// Names them in operations, which are only read to plan them.
    pub(crate) fn note_old_words_of_operations(&mut self) {
        if let Some(resources) = self.cluster.section("resources") {
            self.note_old_roles(&resources, |element| element.name() == "op");
        }
    }

    fn note_explicit_defaults(&mut self, set: &Element) {
        if !SETS.contains(&set.name()) {
            return;
        }
        let explicit =
            |pair: &&Element| pair.attr("value").is_some_and(|v| v.eq_ignore_ascii_case("#default"));
        for pair in set.elements_named("nvpair").filter(explicit) {
            let name = pair.attr("name").unwrap_or_default();
            self.report.note_issue(ConfigIssue::deprecated(format!(
                "Support for setting meta-attributes (such as {name}) to the explicit value '#default' is deprecated and \
                 will be removed in a future release"
            )));
        }
    }

    /// Each is named once, however often it is used, in the order in which they are met.
    fn note_old_roles(&mut self, section: &Element, counts: impl Fn(&Element) -> bool) {
        for role in section.descendants().filter(|element| counts(element)).flat_map(roles_in) {
            if let Some((old, new)) = ROLES.iter().find(|(old, _)| old.eq_ignore_ascii_case(role)) {
                let issue = ConfigIssue::deprecated(format!(
                    "Support for the {old} role is deprecated and will be removed in a future release. Use {new} instead."
                ));
                self.report.note_once_as(issue.logged_by("pcmk_parse_role"));
            }
        }
    }
}

/// The roles that an element names.
fn roles_in(element: &Element) -> impl Iterator<Item = &str> {
    let of_rules = element.attr("name") == Some(meta::TARGET_ROLE.name());
    let value = if of_rules { element.attr("value") } else { None };
    ["role", "rsc-role", "with-rsc-role"].into_iter().filter_map(|name| element.attr(name)).chain(value)
}

#[cfg(test)]
mod tests {
    use model::WallTime;

    fn warnings(cib: &str) -> Vec<String> {
        let (_, issues) = crate::unpack(&xml::parse(cib).unwrap(), WallTime::from_secs(1));
        let words = issues.iter().filter(|issue| issue.severity == crate::Severity::Warning);
        words.map(|issue| format!("{}{issue}", if issue.planning { "(planning) " } else { "" })).collect()
    }

    #[test]
    fn old_words_are_named() {
        let cib = "<cib><configuration><crm_config><cluster_property_set id='o'>\
            <nvpair id='o-f' name='fencing-enabled' value='false'/><nvpair id='o-n' name='no-quorum-policy' value='#Default'/>\
            </cluster_property_set></crm_config><nodes/><resources><primitive id='a' class='ocf' provider='p' type='t'>\
            <meta_attributes id='m'><nvpair id='m-t' name='target-role' value='slave'/></meta_attributes><operations>\
            <op id='x' name='monitor' interval='1s' role='Slave'/></operations></primitive></resources>\
            <constraints><rsc_colocation id='c' rsc='a' with-rsc='a' with-rsc-role='Master'/></constraints>\
            </configuration><status/></cib>";
        let default = "Support for setting meta-attributes (such as no-quorum-policy) to the explicit value '#default' is \
                       deprecated and will be removed in a future release";
        let slave = "Support for the Slave role is deprecated and will be removed in a future release. Use Unpromoted \
                     instead.";
        let master = "(planning) Support for the Master role is deprecated and will be removed in a future release. Use \
                      Promoted instead.";
        let told = warnings(cib);
        for expected in [default, slave, master] {
            assert_eq!(told.iter().filter(|line| *line == expected).count(), 1, "{expected}: {told:?}");
        }
        let new =
            cib.replace("slave", "Unpromoted").replace("Slave", "Unpromoted").replace("Master", "Promoted");
        let told = warnings(&new.replace("#Default", "stop"));
        assert!(!told.iter().any(|line| line.contains("Support for")), "{told:?}");
    }
}
