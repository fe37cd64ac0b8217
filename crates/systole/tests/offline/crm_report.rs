// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests the redaction functions of the `crm_report` script, without collecting a report.

use model::secret::{ENDINGS, MASK, WORDS, is_secret};
use std::fs;
use std::process::Command;

/// Masks the file `log`. The stubs keep the test away from the host's cluster and secrets.
const DRIVER: &str = "
ask() { cat cib.xml; }
find() { :; }
work=. cib=cib.xml masked=
names=$(secret_names)
find_secrets
masked_text <log
";

fn masked(cib: &str, log: &str) -> String {
    let script = fs::read_to_string(dev_support::root().join("packaging/root/usr/sbin/crm_report")).unwrap();
    let functions = ["secret_names", "find_secrets", "one_tag_a_line", "masked_text"].map(|name| {
        let rest = &script[script.find(&format!("\n{name}() {{")).unwrap()..];
        rest.split_inclusive("\n}\n").next().unwrap()
    });
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("cib.xml"), cib).unwrap();
    fs::write(folder.path().join("log"), log).unwrap();

    let output = Command::new("sh")
        .arg("-c")
        .arg(functions.concat() + DRIVER)
        .current_dir(folder.path())
        .output()
        .unwrap();
    assert!(output.stderr.is_empty(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn pair(name: &str, value: &str) -> String {
    format!("<nvpair name=\"{name}\" value=\"{value}\"/>\n")
}

#[test]
fn secrets_of_equal_length_are_all_masked() {
    // The last one contains the first, so it must be masked before it.
    let secrets = ["apple", "lemon", "mango", "apple-crumble"];
    let cib = secrets.map(|secret| pair("password", secret)).concat();
    assert_eq!(masked(&cib, &format!("tried {}\n", secrets.join(" "))), "tried **** **** **** ****\n");
}

#[test]
fn the_script_agrees_with_the_definition_of_a_secret() {
    let stems = WORDS.iter().chain(&ENDINGS).chain(&["api-key", "pass_phrase", "key", "user", "port"]);
    let forms = |stem: &&str| {
        [
            stem.to_uppercase(),
            format!("db_{stem}"),
            format!("x{stem}2"),
            format!("{stem}-x"),
            format!("{stem}ive"),
        ]
    };
    let names: Vec<String> = stems.flat_map(forms).collect();
    let lines = |value: fn(&str) -> &'static str| -> String {
        names.iter().map(|name| format!("{}{name}={}\n", pair(name, value(name)), value(name))).collect()
    };
    assert_eq!(masked("", &lines(|_| "v")), lines(|name| if is_secret(name) { MASK } else { "v" }));
}

#[test]
fn private_parameters_and_urls_are_masked_but_not_corosyncs_token() {
    let history = "<op op-secure-params=\"  pin  \"/>\n<op op-secure-params=\"  user passwd  \"/>\n";
    let cib = pair("pin", "4711") + &pair("user", "ann") + history;
    assert_eq!(
        masked(&cib, "ann 4711 pg://a:b@c@db/x http://h:80/\n\ttoken: 3000\n"),
        "ann **** pg://a:****@db/x http://h:80/\n\ttoken: 3000\n"
    );
}
