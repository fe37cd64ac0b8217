// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests the redaction functions of the `crm_report` script, without collecting a report.

use std::fs;
use std::process::Command;

/// Masks the file `log`. The stubs keep the test away from the host's cluster and secrets.
const DRIVER: &str = "
ask() { :; }
find() { :; }
work=. cib=cib.xml masked=
names=$(secret_names)
find_secrets
masked_text <log
";

#[test]
fn secrets_of_equal_length_are_all_masked() {
    let script = fs::read_to_string(dev_support::root().join("packaging/root/usr/sbin/crm_report")).unwrap();
    let functions = ["secret_names", "find_secrets", "one_tag_a_line", "masked_text"].map(|name| {
        let rest = &script[script.find(&format!("\n{name}() {{")).unwrap()..];
        rest.split_inclusive("\n}\n").next().unwrap()
    });
    // The last one contains the first, so it must be masked before it.
    let secrets = ["apple", "lemon", "mango", "apple-crumble"];
    let cib = secrets.map(|secret| format!("<nvpair name=\"password\" value=\"{secret}\"/>\n"));
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("cib.xml"), cib.concat()).unwrap();
    fs::write(folder.path().join("log"), format!("tried {}\n", secrets.join(" "))).unwrap();

    let output = Command::new("sh")
        .arg("-c")
        .arg(functions.concat() + DRIVER)
        .current_dir(folder.path())
        .output()
        .unwrap();
    assert_eq!(String::from_utf8_lossy(&output.stdout), "tried **** **** **** ****\n", "{output:?}");
}
