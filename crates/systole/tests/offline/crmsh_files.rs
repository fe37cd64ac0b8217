// SPDX-License-Identifier: GPL-2.0-or-later
//! The round trip through crmsh's syntax, for configurations of the corpus. `SYSTOLE_SEED` and `SYSTOLE_ROUNDS` select them.

use super::commands::{HARD, Stage, meaning, some_of_corpus};
use std::fs;
use xml::Element;

/// What crmsh's own statements lose or change.
const TOPOLOGY: &str = r#"<fencing-topology><fencing-level id="l1" target-pattern="n.*" index="1" devices="plain"/>
<fencing-level id="l3" target-pattern="n.*" index="3" devices="hard"/></fencing-topology>
<acls><acl_role id="r"><acl_permission id="p" kind="write" reference="i1-1"/></acl_role></acls></configuration>"#;

fn configuration(stage: &Stage, file: &str) -> Element {
    let cib = xml::parse_bytes(&fs::read(stage.path(file)).unwrap()).unwrap();
    let mut configuration = merge::without_managed(cib.child("configuration").unwrap());
    normalize(&mut configuration);
    configuration
}

/// Removes the differences that have no effect, and that a restore into an empty cluster may make.
fn normalize(element: &mut Element) {
    let tag = element.name().to_owned();
    element.retain_attrs(|attribute| {
        !matches!(
            (tag.as_str(), attribute.name().as_str(), attribute.value()),
            ("node", "type", "normal" | "member")
                | ("fencing-level", "id", _)
                | ("rule", "boolean-op", "and")
                | ("rule", "score", "INFINITY" | "+INFINITY")
                | ("expression", "value-source", "literal")
                | ("expression", "type", "string")
                | ("resource_set", "sequential" | "require-all", "true")
        )
    });
    for attribute in element.clone().attributes().iter() {
        let (name, value) = (attribute.name(), attribute.value());
        let role =
            value.parse::<model::Role>().ok().filter(|_| name.ends_with("role")).map(|it| it.to_string());
        let score =
            value.parse::<model::Score>().ok().filter(|_| name.as_str() == "score").map(|it| it.to_string());
        element.set_attr_opt(name.clone(), role.or(score));
    }
    element.elements_mut().for_each(normalize);
}

#[test]
fn a_backup_restores_the_whole_configuration_into_an_empty_cluster() {
    if !dev_support::installed("/usr/sbin/crm", "crmsh") {
        return;
    }
    let stage = Stage::new();
    fs::write(stage.path("hard.xml"), HARD.replace("</configuration>", TOPOLOGY)).unwrap();
    let (mut restored, mut faults) = (0, Vec::new());
    let inputs = Vec::from_iter([stage.path("hard.xml")].into_iter().chain(some_of_corpus(5)));
    for input in &inputs {
        // A masked password would be refused.
        fs::write(
            stage.path("cib.xml"),
            String::from_utf8_lossy(&fs::read(input).unwrap()).replace("****", "sesame"),
        )
        .unwrap();
        // Some cases are invalid on purpose.
        if !stage.shell("cibadmin --upgrade --force").status.success() {
            continue;
        }
        let ran = stage.shell(
            "systole config backup --syntax crm site.crm
             CIB_file= cibadmin --empty > new.xml
             CIB_file=new.xml systole config restore --yes site.crm",
        );
        if !ran.status.success() {
            faults.push(format!("{}: {}", input.display(), String::from_utf8_lossy(&ran.stderr)));
            continue;
        }
        let [old, new] = ["cib.xml", "new.xml"].map(|file| configuration(&stage, file));
        let order = |configuration: &Element| {
            let resources = configuration.child("resources").unwrap().descendants();
            Vec::from_iter(
                resources.filter(|it| it.name() == "primitive").map(|it| it.id().unwrap().to_owned()),
            )
        };
        let (old_lines, new_lines) = (meaning(&old), meaning(&new));
        let lost = old_lines.iter().find(|line| !new_lines.contains(line));
        let added = new_lines.iter().find(|line| !old_lines.contains(line));
        if old_lines != new_lines || order(&old) != order(&new) {
            faults.push(format!("{}:\n- {lost:?}\n+ {added:?}", input.display()));
        }
        restored += 1;
    }
    println!("{restored} of {} restored", inputs.len());
    assert!(faults.is_empty() && restored > inputs.len() / 2, "{}", faults.join("\n"));
}
