// SPDX-License-Identifier: GPL-2.0-or-later
//! Reports deprecated syntax as Pacemaker does.

use super::Validator;
use crate::ConfigIssue;
use model::options::meta;
use xml::Element;

/// The sets in which `#default` may occur.
const SETS: [&str; 4] = ["cluster_property_set", "meta_attributes", "instance_attributes", "utilization"];

/// Legacy role names and their replacements.
const ROLES: [(&str, &str); 2] = [("Slave", "Unpromoted"), ("Master", "Promoted")];

impl Validator<'_> {
    /// Reports deprecated syntax in the sections that status displays read.
    pub(crate) fn check_deprecated_syntax(&mut self) {
        for section in ["crm_config", "rsc_defaults", "op_defaults", "nodes", "resources"] {
            let Some(section) = self.cluster.section(section) else { continue };
            section.descendants().for_each(|element| self.check_explicit_defaults(element));
        }
        for section in ["rsc_defaults", "resources"] {
            let Some(section) = self.cluster.section(section) else { continue };
            self.check_legacy_roles(&section, |element| element.name() != "op");
        }
        let tests = |element: &Element| element.descendants().any(|inner| inner.name() == "expression");
        let defaults = self.cluster.section("op_defaults").is_some_and(|defaults| tests(&defaults));
        if defaults || self.cluster.resources.iter().any(|resource| resource.operations.iter().any(tests)) {
            self.report.warn_deprecated(
                "Support for rules with node attribute expressions in op or op_defaults is deprecated and will be dropped \
                 in a future release",
            );
        }
    }

    /// Reports legacy roles in constraints.
    pub(crate) fn check_constraint_roles(&mut self) {
        if let Some(constraints) = self.cluster.section("constraints") {
            self.check_legacy_roles(&constraints, |_| true);
        }
    }

    /// Reports legacy roles in operations, which only scheduling reads.
    pub(crate) fn check_operation_roles(&mut self) {
        if let Some(resources) = self.cluster.section("resources") {
            self.check_legacy_roles(&resources, |element| element.name() == "op");
        }
    }

    fn check_explicit_defaults(&mut self, set: &Element) {
        if !SETS.contains(&set.name()) {
            return;
        }
        let explicit =
            |pair: &&Element| pair.attr("value").is_some_and(|v| v.eq_ignore_ascii_case("#default"));
        for pair in set.elements_named("nvpair").filter(explicit) {
            let name = pair.attr("name").unwrap_or_default();
            self.report.add_issue(ConfigIssue::deprecated(format!(
                "Support for setting meta-attributes (such as {name}) to the explicit value '#default' is deprecated and \
                 will be removed in a future release"
            )));
        }
    }

    /// Reports each legacy role once, in order of first use.
    fn check_legacy_roles(&mut self, section: &Element, counts: impl Fn(&Element) -> bool) {
        for role in section.descendants().filter(|element| counts(element)).flat_map(roles_in) {
            if let Some((old, new)) = ROLES.iter().find(|(old, _)| old.eq_ignore_ascii_case(role)) {
                let issue = ConfigIssue::deprecated(format!(
                    "Support for the {old} role is deprecated and will be removed in a future release. Use {new} instead."
                ));
                self.report.add_once(issue.logged_by("pcmk_parse_role"));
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
    fn deprecated_syntax_is_reported() {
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
