// SPDX-License-Identifier: GPL-2.0-or-later
//! The files in `schemas/` as Pacemaker's libraries use them, in programs such as sbd.

use super::all_examples;
use cib::schema::{self, SchemaVersion};
use std::path::PathBuf;
use std::process::Command;

/// Larger examples add time, and no syntax.
const EXAMPLE_BYTES_MAX: usize = 12_000;

fn schemas() -> PathBuf {
    dev_support::root().join("schemas")
}

#[test]
fn the_stylesheet_takes_a_valid_cib_into_every_later_series() {
    if !dev_support::installed("xsltproc", "xsltproc") {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("cib.xml");
    let series = [(2, 0), (3, 0), (4, 0)].map(|(major, minor)| SchemaVersion::new(major, minor).unwrap());
    let mut reduced = 0;
    for example in all_examples().iter().filter(|example| example.size <= EXAMPLE_BYTES_MAX) {
        let Some(own) = example.claimed.filter(|own| schema::is_valid(&example.tree, *own)) else { continue };
        let mut later = series.iter().filter(|first| **first > own);
        if later.clone().all(|first| schema::is_valid(&example.tree, *first)) {
            continue;
        }
        std::fs::write(&file, example.tree.to_string()).unwrap();
        let output =
            Command::new("xsltproc").arg(schemas().join("upgrade-3.10-0.xsl")).arg(&file).output().unwrap();
        let result = xml::parse_bytes(&output.stdout).unwrap();
        let issues = later.find_map(|first| schema::validate_against(&result, *first).into_iter().next());
        assert_eq!(issues.map(|issue| issue.to_string()), None, "{}", example.name);
        assert_eq!(result.child("status").is_some(), example.tree.child("status").is_some());
        reduced += 1;
    }
    assert!(reduced > 0);
}

#[test]
fn the_installed_library_reads_cibs_of_every_series() {
    if !dev_support::installed("/usr/sbin/crm_mon", "pacemaker-cli-utils") {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("cib.xml");
    let alert = "<alerts><alert id='a' path='/bin/true'/></alerts>";
    for (schema, kind, rest) in [("1.2", "normal", ""), ("2.10", "normal", alert), ("3.9", "member", alert)] {
        let cib = format!(
            "<cib validate-with='pacemaker-{schema}' admin_epoch='0' epoch='1' num_updates='0' dc-uuid='1' have-quorum='1'>\
             <configuration><crm_config/><nodes><node id='1' uname='n1' type='{kind}'/></nodes><resources/><constraints/>\
             {rest}</configuration><status>\
             <node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'/></status></cib>"
        );
        std::fs::write(&file, cib).unwrap();
        let mut crm_mon = Command::new("/usr/sbin/crm_mon");
        let output = crm_mon
            .args(["-1", "--xml-file"])
            .arg(&file)
            .env("PCMK_schema_directory", schemas())
            .output()
            .unwrap();
        assert!(String::from_utf8_lossy(&output.stdout).contains("Online: [ n1 ]"), "{schema}: {output:?}");
    }
}
