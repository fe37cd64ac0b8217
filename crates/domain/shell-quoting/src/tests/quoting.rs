// SPDX-License-Identifier: GPL-2.0-or-later
//! Quoted words reach a program unchanged.

use crate::*;

#[test]
fn a_shell_reads_back_what_was_meant() {
    let hostile = "it's $(date) `x` \\ \"*\"\n!";
    let script = format!("printf %s {}; {}", quote(hostile), here_document("cat", "$HOME\nEND\n'"));
    let said = std::process::Command::new("/bin/sh").args(["-c", &script]).output().unwrap();
    assert_eq!(String::from_utf8(said.stdout).unwrap(), format!("{hostile}$HOME\nEND\n'\n"));
    assert_eq!(quote("ocf:heartbeat:IPaddr2"), "ocf:heartbeat:IPaddr2");
    assert_eq!(quote(""), "''");
}

#[test]
fn lines_are_taken_apart_as_by_a_shell() {
    assert_eq!(split("a  'b c' \"d 'e'\" f'g'h").unwrap(), ["a", "b c", "d 'e'", "fgh"]);
    assert_eq!(split(r"'it'\''s' ''").unwrap(), ["it's", ""]);
    assert_eq!(split("a 'b"), None);
}
