// SPDX-License-Identifier: GPL-2.0-or-later
//! Every scenario names the rule of `docs/internals/protocol.md` that it guards.

#[test]
fn every_scenario_names_a_rule() {
    let protocol = include_str!("../../../../../docs/internals/protocol.md");
    for entry in std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/scenarios")).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            continue;
        }
        let text = std::fs::read_to_string(&path).unwrap();
        let rule = text.lines().nth(1).and_then(|line| line.strip_prefix("# Rule "));
        let exists = rule.is_some_and(|rule| protocol.contains(&format!("\n**{rule} ")));
        assert!(
            exists,
            "{}: line 2 must be like '# Rule L1.', with a rule of docs/internals/protocol.md",
            path.display()
        );
    }
}
