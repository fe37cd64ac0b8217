// SPDX-License-Identifier: GPL-2.0-or-later
//! No file changes the records of real fencing tests.

use super::commands::{HARD, Stage};
use std::fs;

/// Runs a script beside `old.xml`, a backup in which n1 has passed both tests. Returns the CIB afterwards.
fn after(script: &str) -> String {
    let stage = Stage::new();
    fs::write(stage.path("cib.xml"), HARD).unwrap();
    let ran = stage.shell(&format!(
        "set_on_n1() {{ crm_attribute --node n1 --name $1 --update $2; }}
         set_on_n1 rack 7; set_on_n1 fencing-proof 1760000000; set_on_n1 watchdog-proof 1760000000
         systole config backup old.xml
         {script}"
    ));
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
    fs::read_to_string(stage.path("cib.xml")).unwrap()
}

#[test]
fn a_backup_brings_no_proof_to_a_rebuilt_cluster() {
    for command in ["restore", "restore --include all", "apply --base current"] {
        let cib = after(&format!("cibadmin --empty > cib.xml; systole config {command} --yes old.xml"));
        assert!(cib.contains("\"rack\"") && !cib.contains("-proof"), "{command}: {cib}");
    }
}

#[test]
fn a_backup_erases_no_failure() {
    let cib = after(
        "set_on_n1 fencing-proof 0; set_on_n1 rack 8; systole config restore --include all --yes old.xml",
    );
    assert!(
        cib.contains("name=\"rack\" value=\"7\"") && cib.contains("name=\"fencing-proof\" value=\"0\""),
        "{cib}"
    );
}
