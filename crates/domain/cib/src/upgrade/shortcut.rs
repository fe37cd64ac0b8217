// SPDX-License-Identifier: GPL-2.0-or-later
//! Upgrades a CIB that is known to be valid without compiling a schema, which would be most of the work of a tool that an agent
//! calls. The lists here cover the guards `[..3.10]` and `[4.0..]` in `cib.schema`.

use super::acceptable::is_legacy;
use xml::Element;

/// The attribute values that version 4.0 rejects in some place.
const REMOVED_VALUES: [&str; 11] = [
    "can_fail",
    "crmd-finalization-timeout",
    "crmd-integration-timeout",
    "crmd-transition-delay",
    "nagios",
    "ping",
    "poweroff",
    "remove-after-stop",
    "restart-type",
    "role_after_failure",
    "upstart",
];

/// Takes a CIB that is valid under its declared schema, and declares version 4.0 if it is certainly valid under that too.
/// [`acceptable`](super::acceptable()) then has nothing to do.
pub fn relabel_valid(cib: Element) -> Element {
    let is_certain = matches!(cib.attr("validate-with"), Some("pacemaker-3.9" | "pacemaker-3.10"))
        && cib.child("configuration").is_some_and(|it| !it.descendants().any(may_be_removed));
    if is_certain { cib.with_attr("validate-with", "pacemaker-4.0") } else { cib }
}

fn may_be_removed(element: &Element) -> bool {
    // The schema ignores whitespace around words.
    let has_removed = |name| element.attr(name).is_some_and(|value| REMOVED_VALUES.contains(&value.trim()));
    is_legacy(element)
        || match element.name() {
            "nvpair" => {
                element.attr("value").or(element.attr("id-ref")).is_none()
                    || element.attr("name").is_some_and(|name| name != name.trim())
                    || has_removed("name")
                    || has_removed("value")
            }
            "primitive" | "template" => has_removed("class"),
            "node" => has_removed("type"),
            "date_spec" => element.attr("moon").is_some(),
            "fencing-level" => element.attr("index").is_some_and(|index| index.len() > 1),
            name => name == "rkt",
        }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::validate;

    /// Returns whether a valid CIB with this content in one section is relabeled.
    fn is_relabeled(section: &'static str, content: &str) -> bool {
        let mut cib = xml::parse(
            "<cib validate-with='pacemaker-3.9' admin_epoch='0' epoch='1' num_updates='0'><configuration><crm_config/><nodes/>\
             <resources><primitive id='r' class='lsb' type='r'/></resources><constraints/></configuration><status/></cib>",
        )
        .unwrap();
        let section = cib.child_or_insert("configuration").child_or_insert(section);
        *section = section.clone().with_child(xml::parse(content).unwrap());
        assert_eq!(validate(&cib), [], "{content}");
        let new = relabel_valid(cib.clone());
        assert_eq!(validate(&new), [], "{content}");
        new != cib
    }

    #[test]
    fn removed_options_need_an_upgrade() {
        let with = |pair: &str| {
            is_relabeled(
                "crm_config",
                &format!("<cluster_property_set id='s'><nvpair {pair}/></cluster_property_set>"),
            )
        };
        assert!(with("id='p' name='stonith-action' value='off'") && with("id-ref='r'"));
        for pair in [
            "id='p' name='stonith-action' value=' poweroff'",
            "id='p' name='stonith-action ' value='off'",
            "id='p' name='crmd-transition-delay' value='1'",
            "id='p' name='crmd-finalization-timeout' value='1'",
            "id='p' name='crmd-integration-timeout' value='1'",
            "id='p' name='remove-after-stop' value='1'",
            "id='p' name='batch-limit'",
            "id-ref='r' name='other'",
        ] {
            assert!(!with(pair), "{pair}");
        }
    }

    #[test]
    fn removed_elements_and_attributes_need_an_upgrade() {
        assert!(is_relabeled(
            "resources",
            "<primitive id='ping' class='ocf' provider='pacemaker' type='ping'/>"
        ));
        let rule = |id, spec| {
            format!(
                "<rule id='{id}' score='1'><date_expression id='{id}e' operation='date_spec'>\
                 <date_spec id='{id}s' {spec}='1'/></date_expression></rule>"
            )
        };
        let location = |rules: String| format!("<rsc_location id='l' rsc='r'>{rules}</rsc_location>");
        assert!(is_relabeled("constraints", &location(rule("a", "hours"))));
        let meta = |name| {
            format!("<meta_attributes id='s'><nvpair id='p' name='{name}' value='x'/></meta_attributes>")
        };
        for (section, content) in [
            ("nodes", "<node id='1' uname='n' type=' ping'/>"),
            ("resources", "<template id='t' class='upstart' type='x'/>"),
            ("resources", "<template id='t' class='nagios' type='x'/>"),
            ("rsc_defaults", &meta("restart-type")),
            ("op_defaults", &meta("can_fail")),
            ("op_defaults", &meta("role_after_failure")),
            ("resources", "<master id='m'><primitive id='p' class='lsb' type='x'/></master>"),
            ("resources", "<bundle id='b'><rkt image='i'/></bundle>"),
            ("resources", "<bundle id='b'><docker image='i' masters='1'/></bundle>"),
            ("fencing-topology", "<fencing-level id='f' target='n' index='10' devices='r'/>"),
            ("constraints", &location(rule("a", "moon"))),
            ("constraints", &location(rule("a", "hours") + &rule("b", "hours"))),
        ] {
            assert!(!is_relabeled(section, content), "{content}");
        }
    }
}
